"""Applications on the tools that note each value they see, and runs of them with crashes and restarts.

``seen`` is the check of a replay that does not depend on the replay's own comparison of calls. As a program, this runs
the application ``sys.argv[1]`` on a real node, and appends what it sees to a file beside its journal.
"""

import asyncio
import contextlib
import itertools
import os
import sys
from pathlib import Path
from random import Random

import vsync
from vsync import tools


async def counting(node, see):
    service = tools.Service(node, "shop")
    stock, locks = tools.Map(service, "stock", int), tools.Semaphores(service)
    tools.Recovery(service, log_bytes=2000)
    async with service:
        while True:
            async with locks.hold("till") as token:
                sold = (await stock.get("sold") or 0) + 1
                see(token, sold, await stock.put("sold", sold))
            await asyncio.sleep(0.05)


async def racing(node, see):
    """Tasks update, watch and time out concurrently, and keys expire."""
    service = tools.Service(node, "shop")
    stock, clock = tools.Map(service, "stock", int), tools.Clock(service)
    tools.Recovery(service)

    async def sell(name):
        while True:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(0.02):
                    before = await stock.get("sold")
                    see(name, before, await stock.compare_and_set("sold", before, (before or 0) + 1))
            await stock.put(f"offer/{node.number}{name}", 1, ttl=0.1)
            await asyncio.sleep(0.2)

    async def watch():
        async for change in stock.watch("offer/"):
            see(change, await clock.now(), node.has_majority, node.status()["ready"])

    async with service, asyncio.TaskGroup() as tasks:
        for work in (sell("a"), sell("b"), watch()):
            tasks.create_task(work)


async def queueing(node, see):
    service = tools.Service(node, "mail")
    jobs = tools.Queue(service, "jobs", str)
    tools.Recovery(service)
    tools.check_joins(service, lambda process, credentials: True)
    async with service:
        for number in itertools.count():
            see(await jobs.put(f"{node.number}.{number}", delay=number % 3 / 20))
            async with jobs.take() as job:
                see(job.body, job.attempt)
                await asyncio.sleep(0.05)


async def banking(node, see):
    service = tools.Service(node, "bank")
    accounts = tools.Store(service, "accounts", int)
    tools.Recovery(service)
    async with service:
        for number in itertools.count(node.number):
            with contextlib.suppress(tools.Deadlock):
                async with accounts.transaction() as transaction:
                    for name, amount in [("a", 1), ("b", -1)][:: 1 if number % 2 else -1]:
                        see(name, balance := await transaction.get(name) or 0)
                        await transaction.put(name, balance + amount)
                see("committed")
            await asyncio.sleep(0.1)


async def registering(node, see):
    """Node 3 is a client."""
    service = tools.Client(node, "registry", wait=True) if node.number == 3 else tools.Service(node, "registry")
    hosts, locks = tools.Map(service, "hosts", str), tools.Semaphores(service)
    async with contextlib.AsyncExitStack() as block:
        if node.number < 3:
            tools.Recovery(service, nodes=node.cluster[:2])
            await block.enter_async_context(service)
        while True:
            try:
                async with tools.Session(node, timeout=1) as session:
                    await hosts.put(f"web/{node.number}", node.address, ephemeral=session)
                    async with locks.hold("deploy", session=session) as token:
                        see(token, dict(await hosts.scan("web/")))
                        await asyncio.sleep(0.1)
            except (tools.LockLost, tools.CallFailed) as error:
                see(error)
                await asyncio.sleep(0.1)


async def electing(node, see):
    service = tools.Service(node, "reports")
    reports, election = tools.Counter(service, "reports"), tools.Election(node, "reporter", int)
    tools.Recovery(service)

    async def observe():
        async for leader in election.observe():
            see(leader)

    async with service, asyncio.TaskGroup() as tasks:
        tasks.create_task(observe())
        while True:
            async with election.lead(node.number) as token:
                see(token, await reports.add(1))
                await asyncio.sleep(0.2)


class History(list):
    def save(self):
        return " ".join(self).encode()

    def load(self, data):
        self[:] = data.decode().split()


async def chatting(node, see):
    """A plain group with a state, a spawned process, and generators that are left to the garbage collector."""

    async def talk(group):
        for number in itertools.count():
            await (group.abcast if number % 2 else group.cbcast)(f"{node.number}.{number}")
            await asyncio.sleep(0.05)

    async def listen():
        async with node.spawn() as other, other.join("lurkers") as group:
            async for event in group:
                see("spawned", event)

    async with node.join("chat", state=(history := History())) as group, asyncio.TaskGroup() as tasks:
        tasks.create_task(talk(group))
        tasks.create_task(listen())
        while True:
            history.append(await anext(event.body async for event in group if isinstance(event, vsync.Message)))
            see(len(history), history[-1], group.view, asyncio.get_running_loop().time())


PROGRAMS = {each.__name__: each for each in (counting, racing, queueing, banking, registering, electing, chatting)}


def noting(program, seen_by):
    """Return the ``main`` that runs a program, and appends what it sees to the list or file ``seen_by(node)``."""

    async def main(node):
        append = seen_by(node)
        append(f"main at {await node.ready()}")
        await program(node, lambda *values: append(repr(values)))

    return main


def replayed(program, journal, tail=None):
    """Return the replay of a program on a journal, and what the program saw before the journal ended.

    What it saw after the last entry is also appended to the list ``tail``.
    """
    from vsync.testing.journals import JournalReplay

    def append(line):
        if not replay.player.is_over:
            seen.append(line)
            if tail is not None and replay.reader.head is None:
                tail.append(line)

    seen = []
    replay = JournalReplay(noting(program, lambda node: append), journal)
    replay.run()
    return replay, seen


def simulated(program, seed, folder, counts, *, is_long):
    """Run a program under faults. Return what it saw by the journal of each start, without the data directories."""
    from vsync.testing import simulate

    chance, seen = Random(seed), {}

    def seen_by(node):
        recorder = node._access._recorder
        lines = seen.setdefault(recorder._file._first, [])
        return lambda line: recorder.is_open and lines.append(line)

    async def faults(cluster):
        await asyncio.sleep(1.5 if is_long else 0.8)
        second = chance.choice(["blackout", "partition", "pause", "damage", "hung disk"])
        for fault in ["crash", second] if is_long else ["blackout" if seed % 2 else "crash"]:
            counts[fault] += 1
            victim = chance.choice(cluster.numbers)
            match fault:
                case "crash":
                    cluster.crash(victim, power=not is_long or chance.random() < 0.5)
                case "blackout":
                    cluster.crash(*cluster.numbers)
                case "partition":
                    cluster.cut(victim)
                case "pause":
                    cluster.pause(victim)
                case "damage":
                    await cluster.damage_files(victim, "*.log.sqlite*", at=chance.random())
                case "hung disk":
                    cluster.hang_disk(victim)
                    await asyncio.sleep(2)
                    cluster.crash(victim)
            await asyncio.sleep(chance.uniform(0.1, 2) if is_long else 0.2)
            cluster.heal()
            cluster.resume(victim)
            cluster.start(*cluster.numbers)
            await asyncio.sleep(chance.uniform(2, 3.5) if is_long else 2)  # a crash costs a lease
        cluster.crash(*cluster.numbers)

    settings = {"journal": folder / "n.journal", "disk_seconds_max": 1, "daemons": seed % 3 == 2}
    simulate(noting(program, seen_by), seed=seed, faults=faults, directories=True, **{"seconds": 60} | settings)
    return {path: seen.get(path, []) for path in sorted(folder.glob("*.journal"))}


def seen_file(journal):
    return Path(f"{journal}.seen")


if __name__ == "__main__":

    def seen_by(node):
        descriptor = os.open(seen_file(node._access._recorder._file._first), os.O_WRONLY | os.O_APPEND | os.O_CREAT)

        def append(line):
            os.write(descriptor, f"{line}\n".encode())
            print("seen")

        return append

    vsync.run(noting(PROGRAMS[sys.argv[1]], seen_by))
