"""The workloads: each runs in virtual time, exercises what it checks, and reports a history that is wrong."""

import asyncio
import logging
from random import Random

import pytest

from support.effort import one_in, sample
from vsync.testing import History, simulate
from vsync.testing.campaign.workloads import WORKLOADS


def run(name, seed=0, daemons=False):
    """Run a workload through a partition and a crash; return it."""
    workload = WORKLOADS[name](Random(seed), History())

    async def faults(cluster):
        await asyncio.sleep(2)
        with workload.fault("partition", 3):
            cluster.cut(3)
            await asyncio.sleep(2.5)
            cluster.heal()
        await asyncio.sleep(2)
        with workload.fault("crash", 1):
            cluster.crash(1)
            cluster.start(1)
        await workload.recovery(30)
        await asyncio.sleep(6 if name == "queue" else 0)  # one of its jobs can take 2.5 s
        cluster.crash(*cluster.numbers)

    simulate(
        workload.main, seed=seed, faults=faults, directories=True, daemons=daemons, seconds=60, **workload.settings
    )
    return workload


@pytest.fixture(autouse=True)
def _quiet(caplog):
    caplog.set_level(logging.CRITICAL, "vsync")


EMBEDDED, AT_DAEMONS = ([(name, daemons) for name in WORKLOADS] for daemons in (False, True))


@pytest.mark.parametrize(
    ("name", "daemons"), one_in(3, EMBEDDED) + sample(AT_DAEMONS, ("isolation", True), ("locks", True))
)
def test_a_workload_passes_its_checks(name, daemons):
    """Through a partition and a crash, nothing is violated, and the clients work again afterwards."""
    workload = run(name, seed=int(daemons), daemons=daemons)
    for verdict in workload.check():
        verdict.require()
    assert sum(workload.counts().get(action, 0) for action in workload.PROGRESS) > 5


@pytest.mark.long
def test_members_stop_restarting_while_their_clients_cannot_finish(monkeypatch):
    """On a busy host, the calls of a client take longer than the members stay. That is no lack of progress."""
    monkeypatch.setattr("vsync.testing.campaign.workloads.hosting.STARVED_SECONDS", 2)
    workload = WORKLOADS["map"](Random(0), History())
    workload.variant["restarts"], workload.ticks_per_start = True, 1

    async def faults(cluster):
        await asyncio.sleep(1)
        await workload.recovery(20)
        cluster.crash(*cluster.numbers)

    simulate(workload.main, faults=faults, directories=True, seconds=60, **workload.settings)
    assert workload.stalled() == []


def test_a_node_keeps_its_role_if_it_restarts_in_a_larger_cluster():
    """Otherwise the service has no member once the added nodes are gone, and a correct run fails."""
    workload = WORKLOADS["register"](Random(0), History())
    workload.variant["members"] = 1

    async def faults(cluster):
        await cluster.ready()
        added = await cluster.add()
        with workload.fault("crash", 3, added):
            await cluster.ready()
            cluster.crash(3)
            cluster.start(3)
            await asyncio.sleep(2)
            await cluster.remove(added)
        await workload.recovery(10)
        cluster.crash(*cluster.numbers)

    simulate(workload.main, faults=faults, seconds=60, directories=True)
    assert workload.stalled() == []


def test_a_seed_gives_one_history():
    """A workload draws from its own seed only."""
    assert [*map(str, run("register", 1).history)] == [*map(str, run("register", 1).history)]


def verdicts(name, *rows):
    """The properties that a workload reports for rows (start, end, process, action, argument, result[, key]).

    An end of None leaves the outcome unknown.
    """
    workload, running = WORKLOADS[name](Random(0), History()), {}
    rows = [(0, 0, f"n{number}/0", "start", 3, None) for number in (1, 2, 3)] + list(rows)
    events = [(row[side], index, side) for index, row in enumerate(rows) for side in (0, 1) if row[side] is not None]
    for time, index, is_end in sorted(events):
        _, _, process, action, argument, result, *key = rows[index]
        if is_end:
            running[index].ok(result)
            running[index].end = time
        else:
            running[index] = workload.history.invoke(process, action, argument, key=key[0] if key else None)
            running[index].start = time
    return {verdict.property for verdict in workload.check() if not verdict}


ADD = (1, 2, "n1/0", "add", 2, 2, "counter g")
CREATED, SAVE, LOST = (
    (0, 1, "n1/0", "join", None, "created"),
    (11, 11, "n1/0", "save", None, None, "g"),
    (10, 12, "n2/1", "join", None, "created"),
)
RESTART = (9, 10, "driver", "crash", [2, 3], None)
LOGGED = [(1, 1, "n1/0", "view", [1, 2], None), (1, 2, "n1/0", "add", "x", None), (3, 4, "n1/0", "read", None, ["x"])]
UNKNOWN = [(5, None, f"n2/{n}", "add", f"y{n}", None) for n in range(30)]
EMPTY = (9, 10, "n1/1", "read", None, [])


def lost(time, node):
    return time, time, "driver", "lost files", [node], None


def repaired(time, node):
    return (time, time, f"n{node}/1", "view", [1, 2, 3], None), (time, time, f"n{node}/1", "read", None, ["x"])


HANG = (10, 20, "driver", "hang", [3], None)
READS = [(5, 6, f"n{number}/0", "read", None, 0, "counter g") for number in (1, 2, 3)]

# the workload; the property; a good history; a bad one
CASES = {
    "stale plain read": (
        "register",
        "freshness of plain reads",
        [ADD, (1.5, 4, "n2/0", "plain read", None, 0, "counter g")],
        [ADD, (3, 4, "n2/0", "plain read", None, 0, "counter g")],
    ),
    "plain reads go back": (
        "register",
        "freshness of plain reads",
        [
            (1, None, *ADD[2:]),
            *((t, t, p, "plain read", None, v, "counter g") for t, p, v in [(2, "n2/0", 2), (3, "n3/0", 0)]),
        ],
        [(1, None, *ADD[2:]), *((t, t, "n2/0", "plain read", None, v, "counter g") for t, v in [(2, 2), (3, 0)])],
    ),
    "plain read of the future": (
        "register",
        "freshness of plain reads",
        [ADD, (0, 1.5, "n2/0", "plain read", None, 2, "counter g")],
        [ADD, (0, 0.5, "n2/0", "plain read", None, 2, "counter g")],
    ),
    "call after the exclusion": (
        "register",
        "membership",
        [(0, 0, "n1/0", "excluded", None, None), (1, None, *ADD[2:])],
        [(0, 0, "n1/0", "excluded", None, None), ADD],
    ),
    "a node never recovers": (
        "register",
        "progress",
        [(1, 2, "driver", "crash", [1], None), *READS],
        [(1, 2, "driver", "crash", [1], None), *READS[1:]],
    ),
    "request id repeats": (
        "locks",
        "uniqueness of request ids",
        [(1, 2, "n1/0", "ticket", "a", "id 1"), (3, 4, "n1/1", "ticket", "b", "id 2")],
        [(1, 2, "n1/0", "ticket", "a", "id 1"), (3, 4, "n1/1", "ticket", "b", "id 1")],
    ),
    "a revision has two changes": (
        "map",
        "agreement of watches",
        [(1, 1, "n1/0", "change", ["a", "x"], 7), (2, 2, "n2/0", "change", ["a", "x"], 7)],
        [(1, 1, "n1/0", "change", ["a", "x"], 7), (2, 2, "n2/0", "change", ["a", "y"], 7)],
    ),
    "a job is handed out when it is done": (
        "queue",
        "delivery of jobs",
        [(1, None, "n1/0", "done", None, None, "j"), (3, 3, "n2/0", "acquire", None, 2, "j")],
        [(1, 2, "n1/0", "done", None, None, "j"), (3, 3, "n2/0", "acquire", None, 2, "j")],
    ),
    "donor is excluded": (
        "state",
        "survival of the state",
        [CREATED, RESTART, SAVE, LOST, (11.5, 13, "driver", "crash", [1], None)],
        [CREATED, RESTART, SAVE, LOST],
    ),
    "loss of a log that has a copy": (
        "recovery",
        "durability",
        [*LOGGED, (5, 6, "driver", "lost files", [1], None), (7, 8, "driver", "outdated files", [2], None), EMPTY],
        [*LOGGED, (5, 6, "driver", "lost files", [1], None), (7, 8, "driver", "outdated files", [3], None), EMPTY],
    ),
    "a service waits although most disks are intact": (
        "recovery",
        "progress",
        [*LOGGED, lost(5, 1), lost(7, 2)],
        [*LOGGED, lost(5, 1), *repaired(6, 1), lost(7, 2)],
    ),
    "loss although a disk was repaired in time": (
        "recovery",
        "durability",
        [*LOGGED, lost(5, 1), lost(7, 2), lost(8, 3), EMPTY],
        [*LOGGED, lost(5, 1), *repaired(6, 1), lost(7, 2), lost(8, 3), EMPTY],
    ),
    "order changes among many unknown adds": (
        "recovery",
        "linearizability",
        [*LOGGED, *UNKNOWN, (9, 10, "n1/0", "read", None, ["x", "y29"])],
        [*LOGGED, *UNKNOWN, (9, 10, "n1/0", "read", None, ["y29", "x"])],
    ),
    "replicas differ": (
        "replicas",
        "agreement of replicas",
        [(1, 2, "n1/0", "read", None, ["g", "u", 7]), (1, 2, "n2/0", "read", None, ["g", "t", 8])],
        [(1, 2, "n1/0", "read", None, ["g", "u", 7]), (1, 2, "n2/0", "read", None, ["g", "u", 8])],
    ),
    "healthy group stands still": (
        "isolation",
        "isolation of groups",
        [(10, 12, "driver", "partition", [1], None), (11, 15, "n1/0", "sell", None, None), (16, 16, *READS[0][2:])],
        [HANG, (11, 15, "n1/0", "sell", None, None), (16, 16, *READS[0][2:])],
    ),
    "call waits for a stopped process": (
        "isolation",
        "eviction of hung processes",
        [HANG, (10.5, 15, "n1/0", "ask", None, None)],
        [HANG, (10.5, 20, "n1/0", "ask", None, None)],
    ),
}


@pytest.mark.parametrize("case", CASES)
def test_a_workload_tells_a_bad_history_from_a_good_one(case):
    """The workloads' own checks report what is wrong, and excuse what a fault explains."""
    name, checked, good, bad = CASES[case]
    assert checked not in verdicts(name, *good)
    assert checked in verdicts(name, *bad)
