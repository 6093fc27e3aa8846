"""The runs whose files are stored for each release: traces, recordings, journals, a log and a student's work.

`python released_files.py FOLDER` writes them with the vsync that it imports. The folder gets a copy of this file as
`program.py`, so the journals keep their program when this one changes.
"""

import asyncio
import contextlib
import json
import logging
import os
import shutil
import sys
import tempfile
from pathlib import Path

import vsync
from vsync import tools
from vsync.cli import main as command
from vsync.testing import simulate

PRICE = 3
"""A test changes this, to see that a replay notices."""


async def shop(node):
    """Nodes 1 and 2 keep a logged map, locks and a queue. Node 3 is their client. Each returns what it has seen."""
    service = tools.Client(node, "shop", wait=True) if node.number == 3 else tools.Service(node, "shop")
    stock, locks, mail = tools.Map(service, "stock", int), tools.Semaphores(service), tools.Queue(service, "mail", int)
    async with contextlib.AsyncExitStack() as block:
        if node.number < 3:
            tools.Recovery(service, nodes=node.cluster[:2])
            await block.enter_async_context(service)
        async with tools.Session(node) as session, locks.hold("till", session=session) as token:
            await stock.put(f"clerk/{node.number}", token, ephemeral=session)
            takings = (await stock.get("takings") or 0) + PRICE
            await stock.put("takings", takings)
        await mail.put(takings)
        async with mail.take() as job:
            seen = [token, takings, job.body]
        await _until(4.5 if node.number == 3 else 5)
        return [*seen, await stock.get("takings")]


class Lines(list):
    def save(self):
        return json.dumps(self).encode()

    def load(self, data):
        self[:] = json.loads(data)


async def chat(node):
    """A plain group with a state, and each kind of multicast."""

    async def listen():
        async for event in group:
            if isinstance(event, vsync.Message):
                lines.append(event.body)

    async with node.join("chat", state=(lines := Lines())) as group:
        for multicast in (group.cbcast, group.abcast, group.gbcast):
            await multicast(PRICE * node.number)
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout_at(8):
                await listen()
    return list(lines)


async def _until(seconds):
    await asyncio.sleep(seconds - asyncio.get_running_loop().time())


async def restart_after_a_failure(cluster):
    """A process fails, and then a node restarts, which has not seen that."""
    await _until(1.5)
    cluster.crash(2, only="application")
    await _until(1.8)
    cluster.crash(2)
    await _until(2)
    cluster.start(2)


async def broken_link(cluster):
    await _until(1.5)
    cluster.cut_link(1, 3)
    await _until(4.5)
    cluster.heal()


async def broken_link_of_an_old_non_voter(cluster):
    await _until(0.8)
    await cluster.add(voting=False)
    for number in (1, 2, 3):
        await asyncio.sleep(0.6)
        await cluster.stop(number)
        cluster.start(number)
    await asyncio.sleep(1)
    cluster.cut_link(4, 3)
    await asyncio.sleep(2.5)
    cluster.heal()


RUNS = {
    "shop": (shop, restart_after_a_failure, True),
    "chat-link": (chat, broken_link, False),
    "chat-non-voter": (chat, broken_link_of_an_old_non_voter, False),
}
"""For each folder: the program, the faults, and whether the nodes are daemons."""


def record(folder, program, faults, daemons):
    """Write `logs`, `recordings`, `journals`, and in `results.json` what the program of each journal returned."""

    async def main(node):
        results[node._access._recorder._file._first.name] = await program(node)

    def keep_logs(_joined):
        for pattern in ("vsync-cluster-*/[0-9]*.jsonl", "vsync-cluster-*/*.steps"):
            for path in Path().glob(pattern):
                shutil.copy(path, folder / "logs")

    results = {}
    (folder / "journals").mkdir(parents=True)
    (folder / "logs").mkdir()
    files = {"journal": folder / "journals/n.journal", "record": folder / "recordings", "on_trace": keep_logs}
    simulate(
        main, faults=faults, daemons=daemons, directories=True, steps=True, trust_refusals=daemons, seconds=60, **files
    )
    (folder / "results.json").write_text(json.dumps(results))


def record_log_of_locks(folder):
    """Write the log of the service `vault`. Of its locks, only `released` is not taken."""

    async def main(node):
        for name in ("in the checkpoint", "in a change"):
            locks = tools.Semaphores(service := tools.Service(node, "vault"))
            tools.Recovery(service, running)
            async with service:
                await locks.acquire("released")
                locks.release("released")
                await locks.acquire(name)
                # A copy, since the member writes a checkpoint when it stops.
                shutil.copytree(running, folder, dirs_exist_ok=True)

    with tempfile.TemporaryDirectory() as running:
        simulate(main, nodes=1)


STUDENT_WORK = {
    "won 01-groups": True,
    "solved 03-fifo": True,
    "code fifo": "def deliverable(number, delivered):\n    return number == delivered + 1  # ≥ is wrong\n",
    "code fifo replaced": "an earlier attempt",
    "rule 04-causal.7 Cbcast!Deliverable": "Deliverable(m, rank, delivered) == FALSE",
    "run 01-groups.8": {"protocol": "right", "moves": ["A multicasts update"], "ahead": []},
    "run free": {"protocol": "right", "moves": ["A multicasts m1"], "ahead": ["arrive A>B"], "version": 2},
    "run free: A multicasts m1,arrive A>B": {
        "version": 2, "protocol": "right", "moves": ["A multicasts m1"], "ahead": ["arrive A>B"], "time": 2,
        "isReplaced": False,
    },
    "run free forks": [{"protocol": "right", "moves": ["crash B"]}],
    "run free: crash C": {
        "version": 2, "protocol": "right", "moves": ["crash C"], "ahead": [], "time": 1, "isReplaced": True,
    },
    "dark": True,
}  # fmt: skip
"""The kinds of values that the pages of `vsync learn` keep."""


def record_student_work(path):
    from vsync.learn.student_work import StudentWork  # a later release imports this program, and may lack the module

    StudentWork(path=path).updated(STUDENT_WORK)


if __name__ == "__main__":
    logging.disable()
    shutil.copy(__file__, Path(sys.argv[1], "program.py"))
    os.chdir(sys.argv[1])
    tempfile.tempdir = "."  # the files name the data directories
    for name, run in RUNS.items():
        record(Path(name), *run)
    record_log_of_locks(Path("vault"))
    record_student_work(Path("lessons.sqlite"))
    sys.exit(command(["simulate", "--seed", "3", "--additions", "1", "--kills", "1", "-o", "simulated.jsonl"]))
