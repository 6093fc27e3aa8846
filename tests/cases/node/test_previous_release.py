"""Earlier releases: their files open, and their nodes work in one cluster with these."""

import asyncio
import gzip
import signal
from collections import Counter, defaultdict

import pytest

from support.node_clusters import Live, Log, Member, cluster_test, until
from support.old_programs import plant, shop, tickets
from support.paths import DATA
from support.previous_release import command_of_previous_release, release_commits
from vsync.node.net.peers import Peers
from vsync.testing import simulate
from vsync.testing.local import PYTHON, LocalCluster

FILES = DATA / "0.1.0-2"


def test_its_data_directory_and_its_log_open(tmp_path):
    """They have one sale."""
    for packed in FILES.glob("*.sqlite.gz"):
        (tmp_path / packed.stem).write_bytes(gzip.decompress(packed.read_bytes()))
    for expected in ((200, 8), (300, 7)):
        assert simulate(shop.sell, nodes=1, directory=tmp_path).results[1] == expected


@pytest.mark.sockets
def test_a_cluster_is_upgraded_and_downgraded_node_by_node(tmp_path):
    """The state is in memory only, so each release has to give it to the other."""
    old, new = command_of_previous_release(tmp_path, shop.__file__), [*PYTHON, shop.__file__]

    async def run():
        async def sees_all(number):
            while (line := await cluster.line()) != (number, "3 42"):
                assert line[1].endswith(" 42") or not had_sold, line

        async with LocalCluster((), 3) as cluster, asyncio.timeout(120):
            cluster.commands, had_sold = dict.fromkeys(cluster.addresses, old), False
            await cluster.start()
            for number in cluster.addresses:
                await sees_all(number)
            had_sold = True
            for number, command in ((1, new), (2, new), (3, new), (1, old)):
                await cluster.kill(number)
                while (await cluster.line())[1] != "2 42":
                    pass
                cluster.commands[number] = command
                await cluster.start(number)
                await sees_all(number)

    asyncio.run(run())


@pytest.mark.sockets
def test_a_cluster_of_0_3_0_is_upgraded_node_by_node_under_load(tmp_path):
    """All nodes draw tickets from a logged counter all the time. A lost update would show as a ticket drawn twice.

    Two of them do so in sessions. In the end, a member of that release joins while the others remember their results.
    """
    old, new = command_of_previous_release(tmp_path, tickets.__file__, "0.3.0"), [*PYTHON, tickets.__file__]
    drawn = []

    async def each_draws(cluster, numbers):
        """Wait until each of these nodes has drawn five tickets in a view with just them."""
        missing = dict.fromkeys(numbers, 5)
        while any(count > 0 for count in missing.values()):
            number, line = await cluster.line()
            members, ticket = map(int, line.split())
            drawn.append(ticket)
            if number in missing and members == len(numbers):
                missing[number] -= 1

    async def run():
        async with LocalCluster((), 3, directory=f"{tmp_path}/{{number}}") as cluster, asyncio.timeout(120):
            cluster.commands = dict.fromkeys(cluster.addresses, old)
            await cluster.start()
            await each_draws(cluster, {1, 2, 3})
            for number, command in ((1, new), (2, new), (3, new), (1, old)):
                await cluster.kill(number)
                await each_draws(cluster, {1, 2, 3} - {number})
                cluster.commands[number] = command
                await cluster.start(number)
                await each_draws(cluster, {1, 2, 3})
            assert not any(b"Traceback" in errors for errors in cluster.errors.values())

    asyncio.run(run())
    assert len(set(drawn)) == len(drawn)


@pytest.mark.long
@pytest.mark.sockets
@pytest.mark.parametrize("release", ["0.7.0", list(release_commits())[-1]])
def test_a_service_with_all_tools_is_upgraded_member_by_member_under_load(tmp_path, release):
    """A new member is also stopped beside old ones, and beside new ones. It cuts off no payment."""
    old, new = command_of_previous_release(tmp_path, plant.__file__, release), [*PYTHON, plant.__file__]
    seen = defaultdict(list)

    async def read(cluster):
        number, line = await cluster.line()
        what, value = line.split()
        seen[what].append(value)
        return number, what, value

    async def each_works(cluster, numbers):
        """Wait until each of these nodes has used all tools three times in a view with just them."""
        missing = Counter(dict.fromkeys(numbers, 3))
        while +missing:
            number, what, value = await read(cluster)
            missing[number] -= (what, value) == ("members", str(len(numbers)))

    async def stop(cluster, number):
        """Return how many payments that has cut off, and of how many the outcome is unknown."""
        cut, unknown = len(seen["cut"]), len(seen["unknown"])
        cluster.processes[number].send_signal(signal.SIGUSR1)
        while (await read(cluster))[:2] != (number, "left"):
            pass
        assert await cluster.processes[number].wait() == 0
        await cluster.kill(number)
        assert b"Traceback" not in cluster.errors[number], cluster.errors[number].decode()
        return len(seen["cut"]) - cut, len(seen["unknown"]) - unknown

    async def run():
        stops = []
        settings = {"directory": f"{tmp_path}/{{number}}", "failure_seconds": "10", "lease_seconds": "8"}
        async with LocalCluster((), 3, **settings) as cluster, asyncio.timeout(400):
            cluster.commands = dict.fromkeys(cluster.addresses, old)
            await cluster.start()
            await each_works(cluster, {1, 2, 3})
            for number in (1, 1, 2, 3, 1):
                stops.append(await stop(cluster, number))
                await each_works(cluster, {1, 2, 3} - {number})
                cluster.commands[number] = new
                await cluster.start(number)
                await each_works(cluster, {1, 2, 3})
            tickets = set(seen["ticket"])
            while not all(tickets.issubset(seen[what]) for what in ("job", "alarm")):
                await read(cluster)
            assert not any(b"Traceback" in errors for errors in cluster.errors.values())
        return stops

    stops = asyncio.run(run())
    print(stops, seen["left"], {what: len(values) for what, values in seen.items()})
    assert (stops[1][0], stops[4]) == (0, (0, 0))
    for what in ("ticket", "total", "locked", "balance", "payment"):  # a lost update would show as a repetition
        assert len(set(seen[what])) == len(seen[what]) > 0, what


@pytest.fixture
def mixed(monkeypatch):
    """All nodes act as they do while one of that release is in the view."""
    monkeypatch.setattr(Peers, "any_is_old", lambda self, sites: True)


@pytest.mark.usefixtures("mixed")
@cluster_test()
async def test_a_whole_state_arrives_although_its_connection_breaks(live: Live):
    """The joiner asks for the rest."""
    one, two, _ = await live.start()
    a = Member(one, log=Log(["x" * 5_000_000]))
    await until(lambda: a.size)
    await two.ready()
    site, blocks = live.supervisor(2).driver.site, []
    received = site.bulk_received

    def breaking(block):
        blocks.append(block.number)
        if len(blocks) == 3:
            live.supervisor(2).peers.close()
        return received(block)

    site.bulk_received = breaking
    b = Member(two)
    await until(lambda: b.size)
    assert b.log == a.log
    assert len(blocks) > 3


@pytest.mark.usefixtures("mixed")
@cluster_test(worlds=("virtual",), trace="", unread_bytes_max=100_000)
async def test_a_sender_that_knows_no_backpressure_is_slowed_down_all_the_same(live: Live):
    """The site of the slow reader stops acknowledging."""
    a, b = await live.members(2)
    live.supervisor(1).services.flow.update = lambda: None
    b.react = lambda group, event: asyncio.Event().wait()

    async def flood():
        for _ in range(1000):
            await a.group.abcast("x" * 10_000)

    flooding = asyncio.create_task(flood())
    await asyncio.sleep(5)
    assert 10 < len(a.log) < 400
    flooding.cancel()


@pytest.mark.usefixtures("mixed")
@cluster_test(worlds=("virtual", "virtual daemons"), trace="", unread_bytes_max=100_000)
async def test_what_waits_behind_a_whole_state_is_bounded(live: Live):
    """The joiner is excluded when too much has come meanwhile."""
    a, b = await live.members(2)
    async with live.nodes[3].join("h", state=Log()):
        joiner = Member(live.nodes[2], "h")
        await asyncio.sleep(1)
        for _ in range(50):
            await a.group.abcast("x" * 10_000)
        await until(lambda: joiner.task.done() and b.task.done(), seconds=3)
    assert "while it waited for a state" in str(b.task.exception())
