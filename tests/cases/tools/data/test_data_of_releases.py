"""Maps and queues in one service with real members and clients of the releases since 0.3.0."""

import ast
import asyncio
import importlib.util
import sys
from random import Random

import pytest

from support.old_programs import console
from support.previous_release import command_of_previous_release
from vsync.node.client.state import paced, run_synchronously
from vsync.node.values.bodies import decoder_of, encoded
from vsync.testing.local import PYTHON, LocalCluster
from vsync.tools.data import queue_data
from vsync.tools.data.hosted import Signals

OLD, NEW = 1, 2
REFUSED = "finish the upgrade first"
EDIT = "await map.transact({'own': await map.record('own')}, {'own': 3, 'c': 3}, keep_lifetime=True)"
SAME_REPLICAS = None

STEPS = [
    # Both are members.
    (OLD, "map.transact({}, {'a': 1, 'b': 1})", True),
    (OLD, "map.put('own', 1, ephemeral=True)", 3),
    (NEW, "changes(0, 3)", "a b. own."),
    (NEW, "await map.compare_and_set('own', await map.record('own'), 2, keep_lifetime=True)", True),
    (NEW, "bool((await map.record('own')).owner)", True),
    (NEW, EDIT, REFUSED),
    (NEW, "(await queue.put('exits', key='k', attempts=1)).added", None),
    (NEW, "queue.cancel(1)", REFUSED),
    (NEW, "[await work(vsync.Excluded(''), count_interruptions=True) for _ in range(6)]", [("exits", 1)] * 6),
    (OLD, "[tuple(job) for job in await queue.failed()]", [("exits", 1, 1)]),
    (OLD, "queue.put('later', delay=1000)", 3),
    SAME_REPLICAS,
    # The new one is alone, and has an old client.
    (OLD, "leave()", None),
    (NEW, EDIT, True),
    (NEW, "['given back' in job.error for job in await queue.failed()]", [True]),
    (NEW, "[(await queue.put('next', key='n', attempts=1)).added for _ in 'ab']", [True, False]),
    (NEW, "await queue.cancel(await queue.put('never', delay=1000))", True),
    (NEW, "queue.retry(1)", True),
    (OLD, "work(KeyError())", ("next", 1)),
    (OLD, "changes(0, 6)", "a b own own own c"),
    # The old one joins again, with what the new calls have left. Then it is alone, and the new one is its client.
    (OLD, "join()", None),
    (NEW, "queue.cancel(3)", REFUSED),
    (NEW, "work(KeyError('lost'))", ("exits", 1)),
    (NEW, "asyncio.sleep(2)", None),  # for the new member to log the time of the delay
    SAME_REPLICAS,
    (NEW, "leave()", None),
    (NEW, "[job.error for job in await queue.failed()]", ["", ""]),
    (NEW, "changes(0, 6)", "a b own own own c."),
    (NEW, "map.delete_prefix('')", 4),
    (NEW, "join()", None),
    SAME_REPLICAS,
]

CONFIRM = "await map.transact({{'{0}': await map.record('{0}')}}, {{'{0}': 2}})"
KEPT = "[key for key in await map.scan() if (await map.record(key)).ttl]"
INTERRUPT = "[(await work(vsync.Excluded('')))[0] for _ in range({})]"

STEPS_WITH_0_4_0 = [
    # Both are members. A call means what it means in the release of its caller, at every member and in every log.
    (OLD, "map.transact({}, {'new': 1, 'old': 1}, ttl=1000)", True),
    (OLD, CONFIRM.format("old"), True),
    (NEW, CONFIRM.format("new"), True),
    (OLD, KEPT, ["old"]),
    (NEW, "[await queue.put(job, attempts=1) for job in ('long', 'short')]", [1, 2]),
    (NEW, INTERRUPT.format(8), ["long"] * 8),
    SAME_REPLICAS,
    # The new one is alone, and postpones the job. Then the old one joins again.
    (OLD, "leave()", None),
    (NEW, INTERRUPT.format(7), ["long"] * 6 + ["short"]),
    (OLD, "join()", None),
    SAME_REPLICAS,
    (OLD, "map.put('in the log', 1, ttl=1000)", 5),
    (OLD, CONFIRM.format("in the log"), True),
    (NEW, KEPT, ["in the log", "old"]),
]

STOP_WORKER = "[(await work(vsync.Excluded(''), backoff=0.05))[0] for _ in range({})]"

STEPS_WITH_0_5_0 = [
    # The new one demotes a job only while it is alone.
    (NEW, "[await queue.put('bad', priority=1), await queue.put('plain')]", [1, 2]),
    (NEW, STOP_WORKER.format(7), ["bad"] * 7),
    SAME_REPLICAS,
    (OLD, "leave()", None),
    (NEW, STOP_WORKER.format(2), ["bad", "plain"]),
    (OLD, "join()", None),
    SAME_REPLICAS,
    # What the old one postpones keeps its priority at the new member, too.
    (OLD, "await queue.put('worse', priority=2) > 2", True),
    (OLD, STOP_WORKER.format(7), ["worse"] * 7),
    (OLD, "leave()", None),
    (NEW, "work()", ("worse", 1)),
    (OLD, "join()", None),
]


@pytest.mark.sockets
@pytest.mark.parametrize(
    ("release", "steps"),
    [("0.3.0", STEPS), ("0.4.0", STEPS_WITH_0_4_0), ("0.5.0", STEPS_WITH_0_5_0)],
    ids=["0.3.0", "0.4.0", "0.5.0"],
)
def test_the_replicas_of_both_releases_agree_and_the_old_log_opens(tmp_path, release, steps) -> None:
    """New calls are refused only while an old member is there, and never keep it from joining."""
    old, new = command_of_previous_release(tmp_path, console.__file__, release), [*PYTHON, console.__file__]

    async def run() -> None:
        async def evaluate(number: int, line: str) -> object:
            cluster.processes[number].stdin.write(f"{line}\n".encode())
            return ast.literal_eval((await cluster.line())[1])

        async with LocalCluster((), 2, directory=f"{tmp_path}/{{number}}", failure_seconds="10") as cluster:
            cluster.commands = {OLD: old, NEW: new}
            await cluster.start()
            await asyncio.gather(evaluate(OLD, "join()"), evaluate(NEW, "join()"))
            for step in steps:
                if step is SAME_REPLICAS:
                    assert await evaluate(OLD, "replica()") == await evaluate(NEW, "replica()")
                else:
                    assert await evaluate(*step[:2]) == step[2], step
            await evaluate(NEW, "leave()")
            await evaluate(OLD, "queue.put('only in the old log')")
            before = await evaluate(OLD, "replica()")
            await cluster.kill(OLD, NEW)
            cluster.commands[OLD] = new
            await cluster.start()
            await asyncio.gather(evaluate(OLD, "join()"), evaluate(NEW, "join()"))
            assert await evaluate(NEW, "replica()") == before
            assert not any(b"Traceback" in each or b"different results" in each for each in cluster.errors.values())

    asyncio.run(asyncio.wait_for(run(), 120))


class NoTimers:
    def begin(self, key: str, version: int, seconds: float) -> None: ...

    def end(self, key: str) -> None: ...


def random_change(chance: Random, data: queue_data.QueueData) -> queue_data.Change:
    """One of those that new processes send while an old member is there."""
    ticket, owner, key = f"t{chance.randrange(4)}", chance.choice("xy"), chance.choice(["", "", "k", "l"])
    job = chance.choice([b"\1", b"\2"]), chance.randrange(3), chance.randrange(3), key
    due = [(f"job {id}", each.job.place) for id, each in data.delayed.items()]
    due += [(f"key {key}", each.id) for key, each in data.remembered.items()]
    return chance.choice(
        [
            queue_data.TimedPut(*job, chance.choice([0, 1]), 5 if key else 0),
            queue_data.Take(ticket, owner),
            queue_data.TakeInSession(ticket, owner, "z"),
            queue_data.Settle(ticket, chance.choice(["done", "failed", "unused"])),
            queue_data.GiveBack(ticket),
            queue_data.Fail(ticket, chance.choice([0, 1]), "an error"),
            queue_data.Reap(chance.choice("xyz")),
            chance.choice([queue_data.Retry, queue_data.Discard])(chance.choice([0, *data.failed])),
            queue_data.Expire(chance.sample(due, min(len(due), 1)), 700),
        ]
    )


def test_both_releases_apply_the_changes_of_a_queue_alike(tmp_path, monkeypatch) -> None:
    """Now and then, each continues from a checkpoint of the other."""
    command_of_previous_release(tmp_path, "", "0.3.0")
    spec = importlib.util.spec_from_file_location("old_queue_data", tmp_path / "src/vsync/tools/data/queue_data.py")
    monkeypatch.setitem(sys.modules, spec.name, released := importlib.util.module_from_spec(spec))
    spec.loader.exec_module(released)
    chance = Random(0)
    old, new = (module.QueueData(Signals(), NoTimers()) for module in (released, queue_data))
    for _ in range(40):
        for _ in range(100):
            change = random_change(chance, new)
            assert encoded(new.update(change)) == encoded(old.update(decoder_of(released.Change)(encoded(change))))
            assert new.read(None) == old.read(None)
        saved = new.checkpoint(), old.checkpoint()
        old, new = (module.QueueData(Signals(), NoTimers()) for module in (released, queue_data))
        for data, chunks in zip((old, new), saved, strict=True):
            run_synchronously(data.restore(paced(chunks)))
