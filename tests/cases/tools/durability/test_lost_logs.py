"""Recovery never restarts from a log that may be behind by itself, and never overwrites one that is ahead."""

import asyncio

import pytest

from support.effort import one_in
from vsync import Refused, tools
from vsync.cli.cluster.force_recovery import warning_for
from vsync.errors import InputError
from vsync.node.durability import restarts
from vsync.node.durability.joins import is_ahead
from vsync.node.durability.marks import Mark
from vsync.node.operations.operator_commands import force_restart, waiting_to_restart
from vsync.testing import simulate
from vsync.testing.virtual_network import Plug

LOG = "till.log.*"


class Total:
    value = 0

    def update(self, amount: int) -> int:
        self.value += amount
        return self.value


class Tills:
    """Members at the nodes in `running`; node 4 has none. `errors` has what has ended them."""

    def __init__(self, *, is_named=True):
        self.running, self.items, self.errors, self.is_named = {1, 2, 3}, {}, {}, is_named

    async def main(self, node):
        while node.number not in self.running:
            await asyncio.sleep(0.1)
        item = tools.Replicated(service := tools.Service(node, "till"), "total", Total)
        tools.Recovery(service, nodes=node.cluster[:3] if self.is_named else ())
        try:
            async with service:
                self.items[node.number] = item
                await service.serve()
        except tools.StorageError as error:
            self.errors[node.number] = str(error)

    async def restart(self, cluster, running, damage=None):
        cluster.crash(*cluster.numbers)
        if damage:
            await damage()
        self.running = set(running)
        self.items.clear()
        cluster.start(*cluster.numbers)
        await asyncio.sleep(3)

    def values(self):
        return {number: item.data.value for number, item in self.items.items()}

    async def leave_node_2_behind(self, cluster):
        """Its log has 1, and a view with nodes 1 and 2. Nodes 1 and 3 log 101. Return a backup of node 1 with 1."""
        await asyncio.sleep(2)
        await self.items[1].update(1)
        self.running.remove(3)
        self.items[3].service.stop()
        await asyncio.sleep(1)
        backup = cluster.backup(1)
        cluster.crash(2)
        await asyncio.sleep(1)
        cluster.crash(3)
        self.running.add(3)
        cluster.start(3)
        await asyncio.sleep(2)
        assert await self.items[1].update(100) == 101
        return backup


def run(script):
    async def faults(cluster):
        await script(tills, cluster)
        cluster.crash(*cluster.numbers)

    tills = Tills()
    simulate(tills.main, nodes=5, faults=faults, seconds=60, directories=True)


@pytest.mark.parametrize("damage", one_in(4, ["lost log", "lost directory", "outdated log", "outdated directory"]))
def test_the_group_waits_for_the_latest_log(damage):
    """Nodes 1 and 2 are all of the latest view that they know of. When node 3 comes, nothing is lost."""

    async def script(tills, cluster):
        backup = await tills.leave_node_2_behind(cluster)
        files = LOG if "log" in damage else "*"
        spoil = (
            (lambda: cluster.lose_files(1, files)) if "lost" in damage else lambda: cluster.restore(1, backup, files)
        )
        await tills.restart(cluster, {1, 2}, spoil)
        assert tills.values() == {}
        assert cluster.nodes[1].status()["lacks_states"] == ["till"]
        cause = cluster.nodes[1].status()["waits_for"]
        assert f"no member runs at {', '.join(cluster.nodes[1].cluster[2:])}" in cause
        assert "`vsync force-recovery 127.0.0.1:7001 till`" in cause
        tills.running.add(3)
        await asyncio.sleep(3)
        assert tills.values() == {1: 101, 2: 101, 3: 101}

    run(script)


def test_an_operator_forces_one_restart_and_the_later_log_is_kept():
    """That member refuses to join, however far the group has got since. The manual's way back to its log works."""

    async def script(tills, cluster):
        address, network = cluster.nodes[4].address, Plug(cluster._wires, "an operator")
        await tills.leave_node_2_behind(cluster)
        with pytest.raises(Refused, match="no member waits"):
            await tools.force_recovery(cluster.nodes[4], "till")
        with pytest.raises(InputError, match="is running"):
            await waiting_to_restart(address, "till", network)
        await tills.restart(cluster, {1, 2}, lambda: cluster.lose_files(1, LOG))
        with pytest.raises(InputError, match="these do: 'till'"):
            await waiting_to_restart(address, "tll", network)
        lobby = await waiting_to_restart(address, "till", network)
        assert lobby.nodes == list(cluster.nodes[4].cluster[:2])
        assert "would restart from the most recent log" in warning_for(lobby)
        assert await force_restart(address, lobby, network)
        await asyncio.sleep(1)
        for _ in range(5):
            await tills.items[1].update(1)
        tills.running.add(3)
        await asyncio.sleep(3)
        assert tills.values() == {1: 6, 2: 6}
        assert "has updates that 'till' lacks" in tills.errors[3]

        async def move_the_others_away():
            for number in (1, 2):
                await cluster.lose_files(number, LOG)

        await tills.restart(cluster, {1, 2, 3}, move_the_others_away)
        assert tills.values() == {}  # the first order is used up
        await tools.force_recovery(cluster.nodes[4], "till")
        await asyncio.sleep(3)
        assert tills.values() == {1: 101, 2: 101, 3: 101}

    run(script)


@pytest.mark.long
def test_the_operator_is_told_that_members_on_new_disks_would_start_empty():
    async def script(tills, cluster):
        address, network = cluster.nodes[4].address, Plug(cluster._wires, "an operator")
        await tills.leave_node_2_behind(cluster)
        await tills.restart(cluster, {1}, lambda: cluster.lose_files(1))
        await asyncio.sleep(6)
        lobby = await waiting_to_restart(address, "till", network)
        assert "'till' would start EMPTY" in warning_for(lobby)
        assert await force_restart(address, lobby, network)
        await asyncio.sleep(1)
        assert tills.values() == {1: 0}

    run(script)


@pytest.mark.long
def test_an_order_holds_only_for_the_members_that_the_operator_saw():
    """The one with the approved log fails before it has acted. Another, whose log is lost, does not restart."""

    async def script(tills, cluster):
        address, network = cluster.nodes[4].address, Plug(cluster._wires, "an operator")
        await tills.leave_node_2_behind(cluster)
        await tills.restart(cluster, {2}, lambda: cluster.lose_files(1, LOG))
        lobby = await waiting_to_restart(address, "till", network)
        cluster.pause(2)
        cluster.nodes[4]._access.supervisor.raise_watermark(lobby.watermark, lobby.start)
        cluster.crash(2)
        tills.running.add(1)
        await asyncio.sleep(5)
        assert tills.values() == {}
        with pytest.raises(InputError, match="have changed"):
            await force_restart(address, lobby, network)

    run(script)


def test_the_group_waits_when_the_nodes_that_continued_have_lost_everything():
    """The third has an old log, and an old watermark that it reaches."""

    async def faults(cluster):
        await asyncio.sleep(2)
        cluster.crash(3)
        await tills.items[1].update(100)

        async def replace_two_disks():
            for number in (1, 2):
                await cluster.lose_files(number)

        await tills.restart(cluster, {1, 2, 3}, replace_two_disks)
        await asyncio.sleep(7)  # empty nodes first listen for their old cluster
        assert tills.values() == {}
        assert cluster.nodes[3].status()["lacks_states"] == ["till"]
        assert "if it is lost or outdated, run `vsync force-recovery" in cluster.nodes[3].status()["waits_for"]

    tills = Tills()
    simulate(tills.main, faults=faults, directories=True, seconds=15)


def holders_of_the_farthest_log(marks, listing):
    return listing.counted(restarts.best_of(marks))


@pytest.mark.parametrize("is_broken", [False, True])
def test_the_group_waits_when_the_only_holder_that_missed_a_join_has_continued_and_is_lost(is_broken, monkeypatch):
    """Nodes 2 and 3 look like a majority of the holders. The planted bug shows that the run gets to that point."""

    async def faults(cluster):
        async def lose_the_watermarks():
            await cluster.lose_files(1)
            await cluster.lose_files(3, "memory.*")

        tills.running = {1, 2}
        await asyncio.sleep(2)
        await cluster.add()
        await asyncio.sleep(4)
        cluster.hang_disk(1)
        tills.running.add(3)
        await asyncio.sleep(0.4)
        cluster.crash(1, 2, 3)
        cluster.repair_disk(1)
        tills.running = {1}
        tills.items.clear()
        cluster.start(1, 3)
        await asyncio.sleep(10)  # the cluster first waits for node 2
        assert await tills.items[1].update(100) == 100
        await tills.restart(cluster, {1, 2, 3}, lose_the_watermarks)
        await asyncio.sleep(7)  # empty nodes first listen for their old cluster
        assert tills.values() == ({1: 0, 2: 0, 3: 0} if is_broken else {})
        assert is_broken or cluster.nodes[2].status()["lacks_states"] == ["till"]
        cluster.crash(1, 2, 3)

    if is_broken:
        monkeypatch.setattr(restarts, "sure_holders", holders_of_the_farthest_log)
    tills = Tills(is_named=False)
    simulate(tills.main, nodes=2, faults=faults, seconds=60, directories=True)


@pytest.mark.long
def test_a_member_that_has_missed_restarts_joins():
    """Its log is behind, not ahead."""

    async def script(tills, cluster):
        await tills.leave_node_2_behind(cluster)
        for _ in range(2):
            await tills.restart(cluster, {1, 3})
            await tills.items[1].update(1)
        tills.running.add(2)
        await asyncio.sleep(3)
        assert tills.values() == {1: 103, 2: 103, 3: 103}

    run(script)


@pytest.mark.parametrize(
    ("log", "group", "expected"),
    [
        (Mark(), Mark(2, 5, 9), False),
        (Mark(2, 3, 10), Mark(2, 5, 9), False),  # it has logged a CBCAST of a sender that failed with it
        (Mark(2, 7, 10), Mark(2, 5, 9), True),
        (Mark(1, 4, 9), Mark(3, 2, 9), False),  # the previous release has restarted the group
        (Mark(1, 4, 10), Mark(3, 2, 9), True),
        (Mark(1, 4, 5), Mark(4, 2, 20, restarts=(Mark(3, 6, 9),)), False),
        (Mark(3, 6, 9), Mark(4, 2, 20, restarts=(Mark(3, 6, 9),)), False),
        (Mark(3, 6, 10), Mark(4, 2, 20, restarts=(Mark(3, 6, 9),)), True),
        (Mark(3, 1, 5), Mark(4, 2, 20, restarts=(Mark(),)), True),
        (Mark(4, 1, 5, starter="a"), Mark(4, 2, 20, starter="b"), True),  # two forced starts, without watermarks
        (Mark(4, 1, 5, starter="a"), Mark(5, 2, 30, restarts=(Mark(4, 2, 20, starter="b"),)), True),
    ],
)
def test_which_logs_are_ahead(log, group, expected):
    """Logs of the previous release name no restarts."""
    assert is_ahead(log, group) == expected


def test_a_wait_for_other_logs_is_a_warning_only_when_it_lasts(caplog):
    tills = Tills()

    async def faults(cluster):
        await asyncio.sleep(2)
        await tills.items[1].update(1)
        await tills.restart(cluster, {1})
        assert "waits for the logs of others" not in caplog.text
        await asyncio.sleep(12)
        assert caplog.text.count("waits for the logs of others") == 1
        cluster.crash(*cluster.numbers)

    caplog.set_level("WARNING", "vsync")
    simulate(tills.main, faults=faults, directories=True, seconds=30)
