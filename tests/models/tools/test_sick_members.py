"""A sick member leaves, is named, and returns; a healthy one stays. Times are virtual."""

import asyncio
import contextlib
import statistics

import pytest

from vsync import Excluded, tools
from vsync.cli.cluster.status import _rows
from vsync.node.host.metrics import open_metrics
from vsync.testing import simulate
from vsync.tools.durability import health

pytestmark = pytest.mark.slow

SICK = "127.0.0.1:7003"


class Scene:
    """A logged map at each node, and a client at node 2 that puts four times a second."""

    def __init__(self):
        self.services, self.tables = {}, {}
        self.puts = []  # when each began, and how long it took
        self.joins = []  # when, and at which node

    async def main(self, node):
        service = tools.Service(node, "kv")
        table = tools.Map(service, "table", int)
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


def play(faults, *, is_idle=False, **settings):
    scene = Scene()

    async def run(cluster):
        while len(scene.tables) < len(cluster.numbers):
            await asyncio.sleep(0.1)
        if not is_idle:
            cluster.run_at(2, scene.put_all_the_time())
        await asyncio.sleep(1)
        await faults(cluster, scene)
        cluster.crash(*cluster.numbers)

    simulate(scene.main, faults=run, directories=True, seconds=300, trust_refusals=False, **settings)


FAULTS = {
    "slow": lambda cluster, number: cluster.slow_disk(number, 2),
    "throttled": lambda cluster, number: cluster.slow_disk(number, 0.3),
    "hung": lambda cluster, number: cluster.hang_disk(number),
}


@pytest.mark.parametrize(
    ("fault", "victim", "daemons"), [("slow", 1, False), ("throttled", 3, True), ("hung", 1, False)]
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


@pytest.mark.parametrize(("nodes", "slow", "remaining"), [(3, [1, 3], [1, 2, 3]), (5, [1, 3], [2, 4, 5])])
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

    play(faults, daemons=True)


def test_of_two_members_one_leaves_only_when_its_disk_hangs():
    """One of two is no majority, but it can acknowledge updates."""

    async def faults(cluster, scene):
        cluster.hang_disk(1)
        await asyncio.sleep(9)
        assert scene.members == [1, 2]
        await asyncio.sleep(2)
        assert scene.members == [2]

    play(faults, nodes=2)


def test_a_hung_member_leaves_although_the_others_cannot_vouch(monkeypatch):
    """An older release lacks the entries."""
    add_entry = tools.members.member.Member.add_entry

    def add_known_entry(member, name, *rest):
        if member.service.node.number == 3 or name not in (health.VOUCH, health.SICK, health.STANDING):
            add_entry(member, name, *rest)

    async def faults(cluster, scene):
        cluster.hang_disk(3)
        await asyncio.sleep(11)
        assert scene.members == [1, 2]
        cluster.repair_disk(3)
        await asyncio.sleep(1)
        assert scene.members == [1, 2, 3]

    monkeypatch.setattr(tools.members.member.Member, "add_entry", add_known_entry)
    play(faults)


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
        assert f'vsync_sick_member{{service="kv",node="{SICK}",cause="{cause}"}} 1' in metrics
        if fault == "hang_disk":
            assert words in cluster.sites[3].status()["waits_for"]
        cluster.repair_disk(3)
        cluster.start(3)  # a node that cannot store a vote stops
        await asyncio.sleep(4)
        assert scene.members == [1, 2, 3]
        assert all(each.status()["ready"] and not each.status()["sick_members"] for each in cluster.sites.values())

    play(faults)


def test_a_node_that_cannot_keep_a_lease_blames_its_disk():
    """Its disk is why it has no majority, and no remedy at the other nodes would help."""

    async def faults(cluster, scene):
        cluster.slow_disk(3, 2)
        await asyncio.sleep(6)
        assert cluster.sites[3].status()["waits_for"].startswith("a faster disk")

    play(faults)
