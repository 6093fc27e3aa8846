"""A sick member leaves, is named, and returns; a healthy one stays. Times are virtual."""

import asyncio
import contextlib
import statistics
from types import SimpleNamespace

import pytest

from support import effort
from vsync import Excluded, tools
from vsync.cli.cluster.status import _rows
from vsync.node.durability.sickness import MEMORY_SECONDS
from vsync.node.host.metrics import open_metrics
from vsync.testing import block, simulate

SICK = "127.0.0.1:7003"


class SlowToSave:
    def __init__(self, seconds):
        self.seconds = seconds

    def update(self, change):
        pass

    def read(self, query):
        pass

    def checkpoint(self):
        block(self.seconds)
        return [b""]

    def restore(self, chunks):
        pass


class Scene:
    """A logged map at each node, and a client at node 2 that puts four times a second."""

    def __init__(self, checkpoint_seconds):
        self.checkpoint_seconds = checkpoint_seconds
        self.services, self.tables = {}, {}
        self.puts = []  # when each began, and how long it took
        self.joins = []  # when, and at which node

    async def main(self, node):
        service = tools.Service(node, "kv")
        table = tools.Map(service, "table", int)
        if self.checkpoint_seconds:
            tools.Replicated(service, "slow", lambda: SlowToSave(self.checkpoint_seconds))
        tools.Recovery(service)
        async with service:
            self.services[node.number], self.tables[node.number] = service, table
            self.joins.append((now(), node.number))
            await service.serve()

    async def put_all_the_time(self):
        while True:
            began = now()
            with contextlib.suppress(tools.CallFailed, Excluded):
                await self.tables[2].put("key", 1)
            self.puts.append((began, now() - began))
            await asyncio.sleep(0.25)

    @property
    def members(self):
        return sorted(member.site for member in self.services[2].members)

    def latencies(self, since, until=float("inf")):
        return [seconds for began, seconds in self.puts if since <= began < until]

    def returns(self, number):
        return [when for when, each in self.joins if each == number][1:]


def now():
    return asyncio.get_running_loop().time()


def play(faults, *, is_idle=False, checkpoint_seconds=0, **settings):
    scene = Scene(checkpoint_seconds)

    async def run(cluster):
        while len(scene.tables) < len(cluster.numbers):
            await asyncio.sleep(0.1)
        if not is_idle:
            cluster.run_at(2, scene.put_all_the_time())
        await asyncio.sleep(1)
        await faults(cluster, scene)
        cluster.crash(*cluster.numbers)

    simulate(scene.main, faults=run, directories=True, seconds=400, trust_refusals=False, **settings)


FAULTS = {
    "slow": lambda cluster, number: cluster.slow_disk(number, 2),
    "throttled": lambda cluster, number: cluster.slow_disk(number, 0.3),
    "hung": lambda cluster, number: cluster.hang_disk(number),
}


@pytest.mark.parametrize(
    ("fault", "victim", "daemons"), effort.one_in(3, [("slow", 1, False), ("throttled", 3, True), ("hung", 1, False)])
)
def test_puts_are_back_at_their_median_within_3_s_of_a_disk_fault(fault, victim, daemons):
    """The member stays away as long as its disk is sick, and returns after the repair."""

    async def faults(cluster, scene):
        usual, began = statistics.median(scene.latencies(0)), now()
        FAULTS[fault](cluster, victim)
        await asyncio.sleep(6)
        assert max(when + seconds for when, seconds in scene.puts if seconds > 0.1) < began + 3
        assert statistics.median(scene.latencies(began + 3, began + 5)) < 1.25 * usual
        assert not scene.returns(victim)
        cluster.repair_disk(victim)
        await asyncio.sleep(5)
        assert scene.members == [1, 2, 3]

    play(faults, daemons=daemons)


@pytest.mark.long
def test_a_node_that_is_killed_every_2_s_stalls_puts_for_less_than_15_percent_of_a_minute():
    """Afterwards it returns by itself."""

    async def faults(cluster, scene):
        for _ in range(30):
            cluster.crash(3)
            cluster.start(3)
            await asyncio.sleep(2)
        assert sum(seconds for seconds in scene.latencies(0) if seconds > 0.05) < 0.15 * 60
        assert cluster.sites[1].status()["sick_members"] == [{"service": "kv", "node": SICK, "cause": "flapping"}]
        await asyncio.sleep(3)
        assert scene.members == [1, 2, 3]

    play(faults)


def test_a_client_at_a_node_that_has_flapped_is_answered_after_its_probation():
    """The members have to know the node's latest site, which has begun after their own."""

    async def faults(cluster, scene):
        for _ in range(3):
            cluster.crash(3)
            await asyncio.sleep(1.2)
            cluster.start(3)
            await asyncio.sleep(0.8)
        began = now()
        async with cluster.nodes[3].spawn() as node, asyncio.timeout(5):
            await tools.Map(tools.Client(node, "kv"), "table", int).put("late", 1)
        assert now() - began > 0.5

    play(faults, is_idle=True)


def test_a_node_that_is_paused_again_and_again_is_flapping():
    """The time in which it is paused or excluded is no part of its probation."""

    async def faults(cluster, scene):
        for _ in range(5):
            cluster.pause(3)
            await asyncio.sleep(1.5)
            cluster.resume(3)
            await asyncio.sleep(1.5)
        assert len(scene.returns(3)) == 2

    play(faults, is_idle=True)


@pytest.mark.long
def test_nobody_leaves_if_all_disks_are_slow_in_the_same_bursts():
    """A burst begins and ends at slightly different times at each node, and may outlast the limit for a hung disk."""

    async def faults(cluster, scene):
        for latency, seconds in [(2, 3), (0.3, 2), (1.5, 1), (12, 12), (0.6, 2)]:
            for each in (latency, 0.001):
                for number in cluster.chance.sample(cluster.numbers, 3):
                    cluster.slow_disk(number, each)
                    await asyncio.sleep(0.02)
                await asyncio.sleep(seconds if each == latency else 1)
        assert len(scene.joins) == 3
        assert scene.members == [1, 2, 3]

    play(faults)


@pytest.mark.parametrize(("stuttering", "remaining"), [([1], [2, 3]), ([1, 2, 3], [1, 2, 3])])
def test_a_disk_that_is_fast_now_and_then_leaves_unless_all_are_alike(stuttering, remaining):
    async def faults(cluster, scene):
        for _ in range(8):
            for latency, seconds in ((0.7, 1), (0.001, 0.3)):
                for number in stuttering:
                    cluster.slow_disk(number, latency)
                await asyncio.sleep(seconds)
        assert (scene.members, len(scene.joins)) == (remaining, 3)

    play(faults)


@pytest.mark.parametrize(
    ("nodes", "slow", "remaining"), effort.one_in(2, [(3, [1, 3], [1, 2, 3]), (5, [1, 3], [2, 4, 5])])
)
def test_slow_members_leave_only_if_a_healthy_majority_remains(nodes, slow, remaining):
    """Two of five may leave at once."""

    async def faults(cluster, scene):
        for number in slow:
            cluster.slow_disk(number, 0.4)
        await asyncio.sleep(4)
        assert scene.members == remaining

    play(faults, nodes=nodes)


def test_a_sick_member_returns_at_once_when_it_is_needed():
    """It then stays, although its disk is still slow."""

    async def faults(cluster, scene):
        cluster.slow_disk(3, 0.15)
        await asyncio.sleep(6)
        assert scene.members == [1, 2]
        cluster.crash(1, only="application")
        began = now()
        await asyncio.sleep(7)
        assert (scene.members, len(scene.returns(3))) == ([2, 3], 1)
        assert scene.latencies(began + 0.2, began + 4), "no put has succeeded"

    play(faults, daemons=True, hang_seconds_max=3)


def test_of_two_members_one_leaves_only_when_its_disk_hangs():
    """One of two is no majority, but it can acknowledge updates."""

    async def faults(cluster, scene):
        cluster.hang_disk(1)
        await asyncio.sleep(9)
        assert scene.members == [1, 2]
        await asyncio.sleep(2)
        assert scene.members == [2]

    play(faults, nodes=2)


def test_disk_seconds_max_wins():
    """A disk that takes less stays, and one that takes longer leaves although it is not the only one."""

    async def faults(cluster, scene):
        cluster.slow_disk(3, 2)
        await asyncio.sleep(5)
        assert scene.members == [1, 2, 3]
        cluster.repair_disk(3)
        await asyncio.sleep(0.1)
        cluster.hang_disk(1)
        cluster.hang_disk(3)
        await asyncio.sleep(4)
        assert scene.members == [2]

    play(faults, disk_seconds_max=3)


@pytest.mark.parametrize(
    ("cause", "fault", "words"),
    [("slow_disk", "hang_disk", "its disk hangs"), ("full_disk", "fill_disk", "its disk is full")],
)
def test_the_log_the_status_readiness_and_a_metric_name_the_member_and_the_cause(cause, fault, words, caplog):
    """All nodes tell, until the member is back."""

    async def faults(cluster, scene):
        getattr(cluster, fault)(3)
        await asyncio.sleep(1.9)
        assert max(scene.latencies(now() - 0.5)) < 0.05
        told = [each.fields for each in caplog.records if each.event == "continuing without a sick member"]
        assert [(each["peer"], each["cause"]) for each in told] == [(SICK, cause)] * 2
        site = cluster.sites[1]
        assert site.status()["ready"]
        assert any(what == "sick member" and f"kv at {SICK}: {words}" in text for what, text in _rows(site.status()))
        metrics = open_metrics(site.status(), site.supervisor.latencies).splitlines()
        assert f'vsync_sick_member{{cause="{cause}",node="{SICK}",service="kv"}} 1.0' in metrics
        if fault == "hang_disk":
            assert words in cluster.sites[3].status()["waits_for"]
        cluster.repair_disk(3)
        cluster.start(3)  # a node that cannot store a vote stops
        await asyncio.sleep(4)
        assert scene.members == [1, 2, 3]
        assert all(each.status()["ready"] and not each.status()["sick_members"] for each in cluster.sites.values())

    play(faults)


def named(cluster, number):
    """The causes that the status of a node names, by the last digit of the sick node's address."""
    return {int(each["node"][-1]): each["cause"] for each in cluster.sites[number].status()["sick_members"]}


def logged(caplog):
    """The same for the warnings of all nodes."""
    told = [each.fields for each in caplog.records if "sick" in each.event]
    return {int(each.get("peer", each["node"])[-1]): each["cause"] for each in told}


@pytest.mark.parametrize("fault", ["slow", "hung"])
def test_a_node_that_starts_on_a_bad_disk_is_named(fault, caplog):
    """On the slow one it cannot keep a lease, and on the hung one it cannot open its log. So it never has a member."""

    async def faults(cluster, scene):
        cluster.crash(3)
        cluster.slow_disk(3, 2 if fault == "slow" else 0.001)
        cluster.start(3)
        if fault == "hung":
            cluster.hang_disk(3)
        await asyncio.sleep(12)
        assert named(cluster, 1) == named(cluster, 3) == logged(caplog) == {3: "slow_disk"}
        waits_for = cluster.sites[3].status()["waits_for"]
        assert waits_for.startswith("a faster disk" if fault == "slow" else "the recovery of its member")
        cluster.repair_disk(3)
        await asyncio.sleep(8)
        assert (scene.members, named(cluster, 1), named(cluster, 3)) == ([1, 2, 3], {}, {})

    play(faults, is_idle=True)


def test_a_member_whose_disk_hangs_is_still_named_after_the_others_have_restarted():
    async def faults(cluster, scene):
        cluster.hang_disk(1)
        await asyncio.sleep(7)
        for number in (2, 3):
            cluster.crash(number, only="application")
            await asyncio.sleep(0.5)
            cluster.start(number)
            await asyncio.sleep(2)
        assert named(cluster, 1) == named(cluster, 2) == {1: "slow_disk"}
        assert "its disk hangs" in cluster.sites[1].status()["waits_for"]

    play(faults, daemons=True, hang_seconds_max=3)


BESIDE_A_BROKEN_LINK = {
    "slow_disk": lambda cluster: cluster.slow_disk(1, 0.3),
    "full_disk": lambda cluster: cluster.fill_disk(1, free=3_000_000),
    "hung": lambda cluster: cluster.pause(1, only="application"),
}


@pytest.mark.parametrize("cause", effort.one_in(3, BESIDE_A_BROKEN_LINK))
def test_a_node_with_a_sick_member_gives_way_to_the_one_that_it_does_not_reach_and_is_named(cause, caplog):
    """Nodes 2 and 3 are a healthy majority, but the view has 1 and 2, so the member at node 1 cannot just leave."""

    async def faults(cluster, scene):
        cluster.cut_link(1, 3)
        await asyncio.sleep(4)
        assert scene.members == [1, 2]
        BESIDE_A_BROKEN_LINK[cause](cluster)
        client = cluster.run_at(2, scene.put_all_the_time())
        while scene.members != [2, 3]:
            await asyncio.sleep(1)
        client.cancel()
        assert now() < scene.puts[0][0] + 15
        await cluster.run_at(2, scene.tables[2].put("key", 2))
        assert named(cluster, 1) == named(cluster, 2) == logged(caplog) == {1: cause}
        assert "the recovery of its member of 'kv'" in cluster.sites[1].status()["waits_for"]

    play(faults, is_idle=True, daemons=cause == "hung")


# -- A node whose disk is slow ----------------------------------------------------------------------


def view_at(cluster, number):
    return cluster.sites[number].status()["view"]


@pytest.mark.parametrize("seconds", effort.sample([20, 300], 20))
def test_a_node_with_a_slow_disk_stays_out_so_that_new_sessions_keep_their_pace(seconds):
    """It says why, also while its disk has to prove itself, and then returns."""

    async def put_in_a_new_session(scene):
        async with asyncio.timeout(0.25), tools.Session(scene.services[2].node):
            await scene.tables[2].put("key", 1)

    async def faults(cluster, scene):
        before, began = view_at(cluster, 2), now()
        cluster.slow_disk(3, 2)
        await cluster.run_at(2, scene.tables[2].put("key", 1))
        await asyncio.sleep(began + 3 - now())
        while now() < began + seconds:
            await cluster.run_at(2, put_in_a_new_session(scene))
            await asyncio.sleep(0.7)
        assert (view_at(cluster, 2) - before, named(cluster, 2)) == (1, {3: "slow_disk"})
        cluster.repair_disk(3)
        told = set()
        while scene.members != [1, 2, 3]:
            told.add(cluster.sites[3].status()["waits_for"])
            await asyncio.sleep(0.5)
        assert {"a faster disk: storing a ", "a faster disk: it is fast"} <= {each[:25] for each in told}
        assert not any("fast again" in each and "repair" in each for each in told)
        assert now() < began + seconds + 9

    play(faults, is_idle=True)


def test_a_node_that_depends_on_one_with_a_slow_disk_blames_that_disk():
    async def faults(cluster, scene):
        cluster.slow_disk(3, 2)
        await cluster.run_at(2, scene.tables[2].put("key", 1))
        await asyncio.sleep(12)
        cluster.crash(2)
        told, slow = set(), cluster.sites[3].status()["address"]
        for _ in range(40):
            await asyncio.sleep(0.5)
            told.add(cluster.sites[1].status()["waits_for"])
        blaming = [each for each in told if each.startswith("a lease") or f"{slow} cannot be reached" in each]
        assert blaming
        assert all(f"a slow disk can keep {slow} " in each and "lease_seconds" not in each for each in blaming)
        cluster.repair_disk(3)

    play(faults, is_idle=True)


@pytest.mark.parametrize("part", effort.one_in(2, ["application", None]))
def test_a_node_with_a_slow_disk_returns_when_a_majority_needs_it(part):
    """Either the service or the view lacks it. From outside, the node sees that only in the status of another."""

    async def faults(cluster, scene):
        cluster.slow_disk(3, 1.2)
        await cluster.run_at(2, scene.tables[2].put("key", 1))
        cluster.crash(3)
        cluster.start(3)
        await asyncio.sleep(12)
        assert SICK not in cluster.sites[2].status()["sites"].values()
        cluster.crash(1, only=part)
        async with asyncio.timeout(30):
            while SICK not in cluster.sites[2].status()["sites"].values():
                await asyncio.sleep(0.25)

    play(faults, is_idle=True, daemons=True)


@pytest.mark.long
def test_a_node_stays_out_only_for_a_disk_that_is_slower_than_the_others():
    """Neither a member that keeps crashing, nor a disk that is as slow as all, keeps it from the view."""

    async def faults(cluster, scene):
        for _ in range(5):
            cluster.crash(3)
            await asyncio.sleep(1.2)
            cluster.start(3)
            await asyncio.sleep(0.8)
            assert cluster.sites[3].status()["has_majority"]
        assert named(cluster, 3) == {3: "flapping"}
        for number in cluster.numbers:
            cluster.slow_disk(number, 0.15)
        cluster.crash(3)
        await asyncio.sleep(5)
        cluster.start(3)
        await asyncio.sleep(5)
        assert cluster.sites[3].status()["has_majority"]

    play(faults, is_idle=True, lease_seconds=0.12)


# -- A process that hangs at a daemon -------------------------------------------------------------


async def block_loop(seconds):
    block(seconds)


def test_a_stopped_process_holds_up_updates_for_4_s_at_most_is_named_and_returns(caplog):
    """Its daemon runs, so no node is suspected."""

    async def faults(cluster, scene):
        cluster.pause(1, only="application")
        await asyncio.sleep(5)
        assert 2 < max(scene.latencies(0)) < 4.1
        assert named(cluster, 1) == named(cluster, 3) == logged(caplog) == {1: "hung"}
        assert "its process is stopped" in cluster.sites[1].status()["waits_for"]
        assert cluster.sites[1].status()["processes"] == [], "the deputy of the daemon has not ended"
        cluster.resume(1, only="application")
        await asyncio.sleep(4)
        assert (scene.members, named(cluster, 1)) == ([1, 2, 3], {})

    play(faults, daemons=True, hang_seconds_max=3)


@pytest.mark.parametrize(
    ("paused", "times", "sick", "remaining"),
    effort.one_in(3, [([1], 3, {1: "hung"}, [2, 3]), ([1], 2, {}, [1, 2, 3]), ([1, 2, 3], 4, {}, [1, 2, 3])]),
    ids=["one", "two hiccups", "all alike"],
)
def test_the_short_hangs_of_a_process_add_up(paused, times, sick, remaining):
    """None of them is long enough by itself."""

    async def faults(cluster, scene):
        for _ in range(times):
            cluster.pause(*paused, only="application")
            await asyncio.sleep(2.5)
            cluster.resume(*paused, only="application")
            await asyncio.sleep(0.5)
        assert (scene.members, named(cluster, 2), len(scene.joins)) == (remaining, sick, 3)

    play(faults, daemons=True, hang_seconds_max=3)


@pytest.mark.guarantee("MajorityRemainsInv")
def test_stopped_processes_stay_if_no_majority_would_remain():
    """They are named meanwhile. Their nodes stay ready, and the third member still answers reads."""

    async def faults(cluster, scene):
        await cluster.run_at(2, scene.tables[2].put("key", 1))
        await cluster.run_at(2, scene.tables[2].get("key", linearizable=False))
        cluster.pause(1, 3, only="application")
        await asyncio.sleep(7)
        assert (scene.members, named(cluster, 2)) == ([1, 2, 3], {1: "hung", 3: "hung"})
        assert cluster.sites[1].status()["ready"]
        assert await asyncio.wait_for(cluster.run_at(2, scene.tables[2].get("key", linearizable=False)), 1) == 1
        cluster.resume(1, 3, only="application")
        await asyncio.sleep(3)
        assert (len(scene.joins), named(cluster, 2)) == (3, {})

    play(faults, is_idle=True, daemons=True, hang_seconds_max=3)


@pytest.mark.guarantee("AlikeStayInv")
@pytest.mark.parametrize(
    "case", effort.one_in(3, ["all block", "overloaded host", "long checkpoints", "setting", "only holder"])
)
def test_a_process_that_blocks_for_6_s_stays_if_it_has_an_excuse(case):
    """Without one, it would be excluded after 4 s."""

    async def hold_a_state(node):
        async with node.join("own", state=SimpleNamespace(save=bytes, load=bytes)):
            await block_loop(6)
            await asyncio.sleep(1)

    async def faults(cluster, scene):
        if case == "all block":
            cluster.run_at(2, block_loop(1.5))
            cluster.run_at(3, block_loop(1.5))
        if case == "overloaded host":
            cluster.pause(1, only="daemon")
            await asyncio.sleep(2.5)
            cluster.resume(1, only="daemon")
        if case == "long checkpoints":
            await asyncio.sleep(MEMORY_SECONDS)
        cluster.run_at(1, hold_a_state(cluster.nodes[1]) if case == "only holder" else block_loop(6))
        await asyncio.sleep(7)
        assert (scene.members, len(scene.joins)) == ([1, 2, 3], 3)

    settings = {"setting": {"hang_seconds_max": 7}, "overloaded host": {"failure_seconds": 3}}.get(case, {})
    settings = {"hang_seconds_max": 3} | settings
    play(faults, is_idle=True, daemons=True, checkpoint_seconds=1.5 * (case == "long checkpoints"), **settings)
