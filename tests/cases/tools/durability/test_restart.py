"""A logged service restarts without the members whose nodes are down, if a log has every acknowledged update.

Spec: DurabilityDecisions (SufficesByTheWatermark).
"""

import asyncio
import contextlib
from functools import partial

import pytest
from msgspec.structs import replace

from support.node_clusters import until
from vsync import Refused, tools
from vsync.node.durability.joins import Fate, fate_of, replacing
from vsync.node.durability.marks import Known, Mark, restarted
from vsync.node.values.events import LOBBY
from vsync.testing import simulate
from vsync.tools.logs.log import CHANGES, LogFile

RESTART_SECONDS = 9


class Total:
    value = 0

    def update(self, amount: int) -> int:
        self.value += amount
        return self.value


def run(script, members=3):
    """Three nodes, of which the first have members. The script gets their recoveries and totals, by node number."""
    tills = {}

    async def main(node):
        if node.number <= members:
            total = tools.Replicated(service := tools.Service(node, "till"), "total", Total)
            total.recovery = tools.Recovery(service, nodes=node.cluster[:members])
            async with service:
                tills[node.number] = total
                await service.serve()

    async def faults(cluster):
        async def come_back(*numbers):
            tills.clear()
            cluster.start(*numbers)
            await asyncio.sleep(RESTART_SECONDS)
            assert all(cluster.nodes[number].status()["has_majority"] for number in numbers)
            return {number: total.data.value for number, total in tills.items()}

        await asyncio.sleep(2)
        await tills[1].update(1)
        await script(cluster, tills, come_back)
        cluster.crash(*cluster.numbers)

    simulate(main, faults=faults, seconds=60, directories=True)


def test_the_absent_member_joins_later_and_keeps_a_copy_of_what_only_it_has_logged():
    """That update was never acknowledged. The member has missed two restarts."""

    async def script(cluster, tills, come_back):
        path = tills[3].recovery.path
        cluster.crash(1, 2, 3, power=False)
        await asyncio.sleep(0.1)
        with contextlib.closing(LogFile(path)) as file:
            log = file.read()
            file.append(replace(log.mark, updates=2), [(CHANGES, item, [change]) for item, change in log.changes])
        assert await come_back(1, 2) == {1: 1, 2: 1}
        await tills[1].update(10)
        cluster.crash(1, 2)
        assert await come_back(1, 2) == {1: 11, 2: 11}
        cluster.start(3)
        await asyncio.sleep(2)
        assert tills[3].data.value == 11
        with contextlib.closing(LogFile(path.with_name("till.log.sqlite.discarded"))) as file:
            assert file.mark().updates == 2

    run(script)


def test_a_majority_waits_for_the_only_log_with_an_acknowledged_update():
    """Node 3 has no member, but its watermark shows that node 1 has continued without node 2."""

    async def script(cluster, tills, come_back):
        cluster.crash(2)
        await tills[1].update(10)
        cluster.crash(1, 3)
        assert await come_back(2, 3) == {}
        assert "no member runs at 127.0.0.1:7001" in cluster.nodes[2].status()["waits_for"]
        cluster.start(1)
        await asyncio.sleep(2)
        assert tills[2].data.value == 11

    run(script, members=2)


def test_a_majority_that_is_only_half_of_the_last_view_recovers_from_the_logs():
    """Node 1 fails, then node 3, and node 1 is back. Node 2 holds nothing but the logged service."""

    async def script(cluster, tills, come_back):
        cluster.crash(1)
        await tills[2].update(10)
        cluster.crash(3)
        tills.clear()
        cluster.start(1)
        await until(lambda: len(tills) == 2)
        assert tills[1].data.value == tills[2].data.value == 11

    run(script)


def test_a_member_that_was_slow_to_load_its_log_does_not_undo_a_later_start(monkeypatch):
    """Node 3 decides to restart the group. Before it has done so, the others do, and they fail again."""
    reload, may_continue = tools.Recovery._reload, []

    async def slowly(self, stored):
        await until(lambda: self.service.node.number != 3 or may_continue, seconds=100)
        await reload(self, stored)

    async def script(cluster, tills, come_back):
        cluster.crash(1)
        await tills[3].update(10)
        tills[2].service.stop()
        await asyncio.sleep(1)
        cluster.crash(2, 3)
        monkeypatch.setattr(tools.Recovery, "_reload", slowly)
        assert await come_back(1, 2, 3) == {1: 11, 2: 11}
        await tills[1].update(100)
        for number in (1, 2):
            tills.pop(number).service.stop()
        await asyncio.sleep(1)
        may_continue.append(True)
        await asyncio.sleep(3)
        assert not tills

    run(script)


@pytest.mark.parametrize(
    ("log", "restarts", "expected"),
    [
        (Mark(1, 5, 9), (Mark(1, 4, 8, sufficed=True),), True),
        (Mark(1, 5, 9), (Mark(1, 4, 8),), False),  # an operator has forced the restart
        (Mark(2, 1, 9), (Mark(1, 4, 8, sufficed=True),), True),  # it has restarted the group, and failed at once
        (Mark(1, 5, 9), (Mark(1, 4, 8), Mark(2, 3, 8, sufficed=True)), False),
        (Mark(1, 5, 9, starter="a"), (Mark(1, 4, 8, starter="b", sufficed=True),), False),
    ],
)
def test_which_logs_are_ahead_only_by_unacknowledged_updates(log, restarts, expected):
    """The group is in its third start."""
    assert bool(replacing(log, Mark(3, 2, 20, restarts=restarts))) == expected


@pytest.mark.parametrize(
    ("log", "sufficed", "expected"),
    [
        (Mark(2, 4, 1, starter="a"), True, Fate.GIVEN_UP),  # the same numbers, but from the other side of the partition
        (Mark(2, 3, 1, starter="a"), True, Fate.GIVEN_UP),  # that side has made fewer views
        (Mark(2, 4, 0, starter="a"), True, Fate.CONTAINED),
        (Mark(1, 2, 1, starter="b"), True, Fate.CONTAINED),
        (Mark(2, 4, 1, starter="a"), False, Fate.CONTAINED),  # a forced recovery continues one history
    ],
)
def test_a_log_that_a_forced_quorum_has_overruled_is_kept_however_short_it_is(log, sufficed, expected):
    """Both sides of a partition count their own views and updates, so the numbers do not show what the group lacks."""
    minority = replace(restarted(Mark(1, 2, 1, starter="b"), 2, "a", sufficed=True), view=4)
    group = replace(restarted(minority, 90, "a forced quorum", sufficed=sufficed), era=90, view=5)
    assert fate_of(log, group, Known()) is expected


def test_a_member_reports_the_updates_that_a_rolled_back_disk_has_lost():
    """Node 1 is put back to a snapshot with its watermarks, and restarts the service with node 3, which was down."""

    async def script(cluster, tills, come_back):
        snapshot = cluster.backup(1)
        cluster.crash(3)
        assert await tills[1].update(10) == 11
        await asyncio.sleep(0.1)
        cluster.crash(1, 2)
        await cluster.restore(1, snapshot)
        assert await come_back(1, 3) == {1: 1, 3: 1}
        await come_back(2)

    with pytest.raises(tools.StorageError, match="lost the updates that were acknowledged since that copy"):
        run(script)


@pytest.mark.parametrize("nodes", [1, 3])
@pytest.mark.parametrize("copy_comes_after", [0, 0.1])
def test_only_the_best_log_at_a_node_restarts_the_service(nodes, copy_comes_after, tmp_path):
    """A second copy of the application has an empty directory, and comes to the lobby before or after the member."""
    outages, totals = [], {}

    async def member(node, name, directory=""):
        total = tools.Replicated(service := tools.Service(node, "till"), "total", Total)
        tools.Recovery(service, directory)
        with contextlib.suppress(Refused):
            async with service:
                totals[name] = await total.update(7 if name == 1 and not outages else 0)
                await service.serve()

    async def copy(node):
        await asyncio.sleep(copy_comes_after)
        async with node.spawn() as other:
            await member(other, "copy", tmp_path)

    async def main(node):
        await node.ready()
        async with asyncio.TaskGroup() as tasks:
            if outages and node.number == 1:
                tasks.create_task(copy(node))
            await asyncio.sleep(0.05 if node.number == 1 else 0.5)
            await member(node, node.number)

    async def faults(cluster):
        await asyncio.sleep(3)
        cluster.crash(*cluster.nodes, power=False)
        outages.append(totals.clear())
        cluster.start(*range(1, nodes + 1))

    simulate(main, nodes=nodes, faults=faults, directories=True, seconds=10)
    assert totals == dict.fromkeys(range(1, nodes + 1), 7)


@pytest.mark.parametrize(("name", "warns"), [("tickets", True), (LOBBY + "tickets", False)])
def test_who_enters_a_lobby_as_the_last_member_leaves_is_not_told_of_a_lost_state(name, warns, caplog) -> None:
    """A lobby has no data, so that would be a false alarm at a restart. Some of these delays hit the moment."""

    async def main(delay: float, node) -> None:
        if node.number < 3:
            await asyncio.sleep(1 + delay * (node.number - 1))
            async with tools.Service(node, name):
                await asyncio.sleep(0.1)

    for milliseconds in range(100, 118, 3):
        simulate(partial(main, milliseconds / 1000), on_trace=len)
    assert ("group state lost" in caplog.text) == warns
