"""Service discovery and a job runner with no code for failures, as in the manual: how long the leader pauses."""

import asyncio
from itertools import pairwise

import pytest

import vsync
from support.effort import sample
from vsync import tools
from vsync.testing import Cluster, simulate

TICK_SECONDS = 0.5


def now() -> float:
    return asyncio.get_running_loop().time()


class Runner:
    """Each process registers, works on jobs, and stands for leader. The leader counts, and queues a job for each count.

    Either all three are members, or the first keeps the data and the others are its clients.
    """

    def __init__(self, *, are_members: bool) -> None:
        self.are_members = are_members
        self.ticks: list[tuple[float, int, int]] = []  # the time, the leader's node, and the count
        self.done: list[int] = []
        self.deregistered: list[str] = []
        self.starts = 0

    @staticmethod
    def tools_of(client: tools.Client) -> tuple:
        kinds = tools.Map, tools.Queue, tools.Counter
        return *(kind(client, "app") for kind in kinds), tools.Semaphores(client)

    async def main(self, node: vsync.Node) -> None:
        self.starts += 1
        if self.are_members:
            own = self.tools_of(service := tools.Service(node, "app", rejoin=True))
            tools.Recovery(service)
            async with service:
                await self.work(node, *own)
        elif node.number == 1:
            self.tools_of(service := tools.Service(node, "app"))
            tools.Recovery(service, nodes=node.cluster[:1])
            await service.serve()
        else:
            await self.work(node, *self.tools_of(tools.Client(node, "app", wait=True)))

    async def work(self, node: vsync.Node, hosts, jobs, counter, locks) -> None:
        async def take_jobs() -> None:
            while True:
                async with jobs.take(session=session) as job:
                    self.done.append(job.body)

        async def watch_hosts() -> None:
            async for key, value, _ in hosts.watch(after=0):
                if value is None:
                    self.deregistered.append(key)

        async with tools.Session(node) as session, asyncio.TaskGroup() as tasks:
            await hosts.put(f"host {node.number}", node.number, ephemeral=session)
            tasks.create_task(take_jobs())
            tasks.create_task(watch_hosts())
            async with tools.Election(locks, "cron").lead(session=session):
                while True:
                    await jobs.put(count := await counter.add())
                    self.ticks.append((now(), node.number, count))
                    await asyncio.sleep(TICK_SECONDS)

    def run(self, faults, **settings) -> float:
        """Return the longest time between two ticks, from the first on."""
        ends = []

        async def script(cluster: Cluster) -> None:
            while len(self.ticks) < 2:
                await asyncio.sleep(0.1)
            await faults(cluster)
            await asyncio.sleep(1.5)
            ends.append(now())
            cluster.crash(1, 2, 3)

        simulate(self.main, faults=script, directories=True, seconds=30, **settings)
        return max(later - earlier for earlier, later in pairwise([*(tick[0] for tick in self.ticks), *ends]))


@pytest.mark.parametrize(("are_members", "daemons"), [(False, False), (True, True)])
def test_a_partition_of_two_seconds_pauses_the_leader_for_at_most_four(are_members: bool, daemons: bool) -> None:
    """It stays the leader, no host is deregistered, and each count is added and queued once."""
    runner = Runner(are_members=are_members)

    async def blip(cluster: Cluster) -> None:
        cluster.cut(runner.ticks[-1][1])
        await asyncio.sleep(2)
        cluster.heal()

    assert 2 < runner.run(blip, daemons=daemons) <= 4
    _, leaders, counts = zip(*runner.ticks, strict=True)
    assert (len(set(leaders)), runner.deregistered, runner.starts) == (1, [], 3)
    assert list(counts) == list(range(1, len(counts) + 1))
    assert sorted(runner.done)[: len(counts) - 1] == list(counts[:-1])


def test_a_leader_rides_out_blips_that_put_its_member_on_probation() -> None:
    """After the fourth, the member has to stay away for 4 s. Its program continues as a client."""
    runner = Runner(are_members=True)

    async def blips(cluster: Cluster) -> None:
        for _ in range(4):
            cluster.cut(runner.ticks[-1][1])
            await asyncio.sleep(2)
            cluster.heal()
            await asyncio.sleep(3.8)

    assert runner.run(blips) <= 4
    assert (runner.deregistered, runner.starts) == ([], 3)


@pytest.mark.parametrize("are_members", sample([False, True], True))
def test_a_rolling_deployment_pauses_the_leader_for_at_most_two_seconds(are_members: bool) -> None:
    runner = Runner(are_members=are_members)

    async def deploy(cluster: Cluster) -> None:
        for number in (1, 2, 3) if are_members else (2, 3):
            await cluster.stop(number)
            cluster.start(number)
            await asyncio.sleep(1)

    assert runner.run(deploy) <= 2
    assert len({leader for _, leader, _ in runner.ticks}) > 1
