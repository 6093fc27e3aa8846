"""A running cluster is upgraded from the last release. The nodes of older ones are refused, and it goes on."""

import asyncio
import signal
from collections import Counter, defaultdict

import msgspec
import pytest

import vsync
from support.node_clusters import EMBEDDED, Live, Member, cluster_test, until
from support.old_programs import accounts, plant, shop, tickets
from support.previous_release import command_of_previous_release, release_commits
from vsync.errors import InputError
from vsync.node.client import attached
from vsync.node.daemon import Daemon
from vsync.node.net.keys import write_key
from vsync.node.net.operator_network import OperatorNetwork
from vsync.node.net.requests import status_of
from vsync.node.operations.force_quorum import find_quorum_loss
from vsync.node.supervision.status import StatusReporter
from vsync.node.values.releases import too_old
from vsync.testing.local import PYTHON, LocalCluster, free_addresses
from vsync.version import OLDEST_PEER

*_, BEFORE_THE_LAST, LAST = release_commits()


@pytest.fixture
def key(tmp_path):
    write_key(tmp_path / "key")
    return str(tmp_path / "key")


def test_the_oldest_peer_is_the_last_release():
    """After a release, raise `OLDEST_PEER` in `vsync/version.py`, and delete what only served the release before."""
    assert OLDEST_PEER == LAST


@pytest.mark.parametrize("release", [LAST, vsync.__version__, f"{LAST}.post1", "0.100.0.dev0", "1.0.0"])
def test_the_last_release_and_later_versions_are_accepted(release):
    assert too_old(release) == ""


@pytest.mark.parametrize("release", [BEFORE_THE_LAST, f"{LAST}.dev0", "0.9.0", "", "no version"])
def test_anything_else_is_refused(release):
    assert f"works only with {LAST} or later" in too_old(release)


def announce_release(live: Live, number: int, release: str) -> None:
    supervisor = live.supervisor(number)
    hello = supervisor._hello
    supervisor._hello = lambda: msgspec.structs.replace(hello(), release=release)
    supervisor.announce()


@cluster_test(worlds=EMBEDDED)
async def test_an_older_node_is_refused_until_it_is_upgraded(live: Live):
    """Each side names the remedy."""
    a, b, _ = await live.members()
    live.crash(3)
    await until(lambda: a.size == b.size == 2)
    (old,) = await live.start(3)
    announce_release(live, 3, "")

    def reason(node, number):
        return node.status()["unconnected"].get(live.addresses[number - 1], "")

    await until(lambda: "it runs vsync 0.7.0 or earlier" in reason(live.nodes[1], 3))
    await until(lambda: "upgrade this node" in old.status()["waits_for"])
    assert len(live.nodes[1].status()["sites"]) == 2
    live.crash(3)
    Member(*await live.start(3))
    await until(lambda: a.size == 3)
    assert reason(live.nodes[1], 3) == ""


@cluster_test(worlds=("virtual",), remember=True)
async def test_a_node_that_one_member_refuses_says_so(live: Live):
    """The others would admit it, as nodes of the release between the two do."""
    await live.members()
    live.crash(3)
    await asyncio.sleep(3)
    live.supervisor(1).peers._incompatibility = lambda hello: ""
    announce_release(live, 2, BEFORE_THE_LAST)
    (new,) = await live.start(3)
    expected = f"admission by {live.addresses[0]}, but cannot work with {live.addresses[1]}: it runs vsync"
    await until(lambda: new.status()["waits_for"].startswith(expected))


@cluster_test(worlds=("real",))
async def test_no_quorum_is_forced_beside_an_older_node_that_runs(live: Live):
    """Commands refuse that node, but must not take it for a dead one."""
    await live.members()
    status = live.supervisor(1).status()
    live.supervisor(1).status = lambda: status | {"has_majority": False, "suspected": live.addresses[1:]}
    for number in (2, 3):
        old = live.supervisor(number).status() | {"releases": {}}
        live.supervisor(number).status = old.copy
    with pytest.raises(InputError, match=r"runs vsync 0\.7\.0 or earlier.*: upgrade that node"):
        await status_of(live.addresses[1], OperatorNetwork())
    with pytest.raises(InputError, match="could cause split brain"):
        await find_quorum_loss(live.addresses[0], OperatorNetwork())


@pytest.mark.sockets
@pytest.mark.parametrize("older", ["daemon", "application"])
def test_a_daemon_and_an_application_refuse_an_older_partner(older, tmp_path, monkeypatch):
    (address,) = free_addresses(1)
    if older == "daemon":
        monkeypatch.setattr(StatusReporter, "_releases", lambda self: {address: BEFORE_THE_LAST})
    else:
        monkeypatch.setattr(attached, "__version__", BEFORE_THE_LAST)

    async def run():
        async with Daemon(vsync.Settings(address=address, cluster=(address,), socket=str(tmp_path / "s"))):
            with pytest.raises(InputError, match=f"the {older} runs vsync {BEFORE_THE_LAST}, but .*: upgrade it"):
                async with vsync.Node(socket=str(tmp_path / "s")):
                    pass

    asyncio.run(run())


@pytest.mark.sockets
def test_an_application_attaches_to_a_daemon_of_the_last_release(tmp_path):
    (tmp_path / "daemon.py").write_text("from vsync.cli import main; main(['node'])")

    async def run():
        async with LocalCluster((), 1, socket=str(tmp_path / "s")) as cluster, asyncio.timeout(120):
            cluster.commands[1] = command_of_previous_release(tmp_path, str(tmp_path / "daemon.py"))
            await cluster.start()
            await until((tmp_path / "s").exists, 100)
            async with vsync.Node(socket=str(tmp_path / "s")) as node, node.join("chat"):
                assert list(node.status()["releases"].values()) == [LAST]

    asyncio.run(run())


@pytest.mark.sockets
def test_a_real_node_of_the_release_before_the_last_is_refused(tmp_path, key):
    """The others draw tickets all the time."""
    old = command_of_previous_release(tmp_path, tickets.__file__, BEFORE_THE_LAST)
    operator = OperatorNetwork([key])

    async def draws(cluster, members):
        for _ in range(5):
            while (await cluster.line())[1].split()[0] != members:
                pass

    async def run():
        async with LocalCluster([tickets.__file__], 3, directory=f"{tmp_path}/{{number}}", keys=key) as cluster:
            await cluster.start()
            await draws(cluster, "3")
            await cluster.kill(3)
            cluster.commands[3] = old
            await cluster.start(3)
            await until(lambda: b"upgrade this node" in cluster.errors.get(3, b""), 100)
            await until(lambda: f"it runs vsync {BEFORE_THE_LAST}".encode() in cluster.errors[1], 100)
            before = (await status_of(cluster.addresses[1], operator))["counts"]["deliveries"]
            while (status := await status_of(cluster.addresses[1], operator))["counts"]["deliveries"] < before + 50:
                await draws(cluster, "2")
            assert f"works only with {LAST} or later: upgrade it" in status["unconnected"][cluster.addresses[3]]
            assert len(status["sites"]) == 2

    asyncio.run(asyncio.wait_for(run(), 200))


@pytest.mark.sockets
def test_a_cluster_is_upgraded_node_by_node_and_rolled_back_only_before_the_last(tmp_path, key):
    """The state is in memory only, so each release has to give it to the other."""
    old, new = command_of_previous_release(tmp_path, shop.__file__), [*PYTHON, shop.__file__]

    async def run():
        async def sees_all(number):
            while (line := await cluster.line()) != (number, "3 42"):
                assert line[1].endswith(" 42") or not had_sold, line

        async with LocalCluster((), 3, keys=key) as cluster, asyncio.timeout(120):
            cluster.commands, had_sold = dict.fromkeys(cluster.addresses, old), False
            await cluster.start()
            for number in cluster.addresses:
                await sees_all(number)
            had_sold = True
            for number, command in ((1, new), (2, new), (1, old), (1, new), (3, new)):
                await cluster.kill(number)
                while (await cluster.line())[1] != "2 42":
                    pass
                cluster.commands[number] = command
                await cluster.start(number)
                await sees_all(number)
            for _ in range(20):  # node 2 is the oldest, and looks at the releases once a second, or every ten lines
                await sees_all(2)
            await cluster.kill(1)
            cluster.commands[1] = old
            await cluster.start(1)
            await until(lambda: b": upgrade this member" in cluster.errors[1], 100)

    asyncio.run(run())


async def each_draws(cluster, numbers, drawn):
    """Wait until each of these nodes has drawn five tickets in a view with just them."""
    missing = dict.fromkeys(numbers, 5)
    while any(count > 0 for count in missing.values()):
        number, line = await cluster.line()
        members, ticket = map(int, line.split())
        drawn.append(ticket)
        if number in missing and members == len(numbers):
            missing[number] -= 1


@pytest.mark.sockets
@pytest.mark.parametrize("has_key", [True, False])
def test_a_logged_service_is_upgraded_node_by_node_under_load(tmp_path, key, has_key):
    """All nodes draw tickets from a logged counter all the time. A lost update would show as a ticket drawn twice.

    Two of them do so in sessions. One member is rolled back, and joins while the others remember their results.
    Nodes without the setting `keys` have the user's key.
    """
    old, new = command_of_previous_release(tmp_path, tickets.__file__), [*PYTHON, tickets.__file__]
    drawn = []

    async def run():
        settings = {"directory": f"{tmp_path}/{{number}}", "keys": key if has_key else ""}
        async with LocalCluster((), 3, **settings) as cluster, asyncio.timeout(120):
            cluster.commands = dict.fromkeys(cluster.addresses, old)
            await cluster.start()
            await each_draws(cluster, {1, 2, 3}, drawn)
            for number, command in ((1, new), (2, new), (1, old), (1, new), (3, new)):
                await cluster.kill(number)
                await each_draws(cluster, {1, 2, 3} - {number}, drawn)
                cluster.commands[number] = command
                await cluster.start(number)
                await each_draws(cluster, {1, 2, 3}, drawn)
            assert not any(b"Traceback" in errors for errors in cluster.errors.values())

    asyncio.run(run())
    assert len(set(drawn)) == len(drawn)


@pytest.mark.long
@pytest.mark.sockets
@pytest.mark.parametrize("daemons_first", [False, True])
def test_daemons_and_their_applications_are_upgraded_under_load(tmp_path, key, daemons_first):
    """Either together, or all daemons before the first application. In the end, an older member is refused."""
    (tmp_path / "daemon.py").write_text("from vsync.cli import main; main(['node'])")
    old_daemon = command_of_previous_release(tmp_path, str(tmp_path / "daemon.py"))
    old, new = command_of_previous_release(tmp_path, tickets.__file__), [*PYTHON, tickets.__file__]
    settings = {"directory": f"{tmp_path}/{{number}}", "socket": f"{tmp_path}/{{number}}.s", "keys": key}
    settings |= {"failure_seconds": "10", "lease_seconds": "8"}
    daemons, applications = LocalCluster((), 3, **settings), LocalCluster((), 3, **settings)
    drawn = []

    async def restart(number, application, *, with_daemon):
        await applications.kill(number)
        if with_daemon:
            daemons.processes[number].terminate()
            assert await daemons.processes[number].wait() == 0
            await daemons.kill(number)
        await each_draws(applications, {1, 2, 3} - {number}, drawn)
        if with_daemon:
            daemons.commands[number] = [*PYTHON, str(tmp_path / "daemon.py")]
            await daemons.start(number)
            await until((tmp_path / f"{number}.s").exists, 100)
        applications.commands[number] = application
        await applications.start(number)

    async def run():
        async with daemons, applications, asyncio.timeout(340):
            daemons.commands = dict.fromkeys(daemons.addresses, old_daemon)
            applications.commands, applications.addresses = dict.fromkeys(daemons.addresses, old), daemons.addresses
            await daemons.start()
            await until(lambda: len(list(tmp_path.glob("*.s"))) == 3, 100)
            await applications.start()
            await each_draws(applications, {1, 2, 3}, drawn)
            for application in (old, new) if daemons_first else (new,):
                for number in (1, 2, 3):
                    await restart(number, application, with_daemon=application is old or not daemons_first)
                    await each_draws(applications, {1, 2, 3}, drawn)
            for _ in range(16):  # four seconds or more: the oldest member looks at a status that its daemon has cached
                await each_draws(applications, {1, 2, 3}, drawn)
            assert not any(b"Traceback" in each for each in (*daemons.errors.values(), *applications.errors.values()))
            await restart(1, old, with_daemon=False)
            await until(lambda: b": upgrade this member" in applications.errors[1], 100)

    asyncio.run(run())
    assert len(set(drawn)) == len(drawn)


@pytest.mark.long
@pytest.mark.sockets
def test_a_service_with_all_tools_is_upgraded_member_by_member_under_load(tmp_path, key):
    """A new member is also stopped beside old ones, and beside new ones. It cuts off no payment."""
    old, new = command_of_previous_release(tmp_path, plant.__file__), [*PYTHON, plant.__file__]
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
        settings = {"directory": f"{tmp_path}/{{number}}", "failure_seconds": "10", "lease_seconds": "8", "keys": key}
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


@pytest.mark.long
@pytest.mark.sockets
def test_services_are_upgraded_while_updates_raise_and_members_join(tmp_path, key):
    """Updates raise at all members all the time, so donors are often in doubt, and node 3 keeps rejoining a service.

    In each mixture of the releases, updates also raise at node 1 alone and at node 2 alone, which must then get a
    correct replica. The program compares the replicas. A lost update would show as a balance that is reached twice.
    """
    old, new = command_of_previous_release(tmp_path, accounts.__file__), [*PYTHON, accounts.__file__]
    balances = defaultdict(list)  # by service
    events = Counter()

    async def read(cluster):
        number, line = await cluster.line()
        service, event, members, balance = line.split()
        events[event] += 1
        if event == "deposited":
            balances[service].append(balance)
        return number, service, event, int(members)

    async def each_deposits(cluster, numbers):
        """Wait until each of these nodes has made three deposits in each service, in a view with just them."""
        missing = Counter({(number, service): 3 for number in numbers for service in accounts.SERVICES})
        while +missing:
            number, service, event, members = await read(cluster)
            if event == "deposited" and members == len(numbers):
                missing[number, service] -= 1

    async def diverge_and_rejoin(cluster, number):
        cluster.processes[number].stdin.write(b"\n")
        expected = {service: ["diverged", "joined"] for service in accounts.SERVICES}
        while any(expected.values()):
            sender, service, event, _ = await read(cluster)
            if sender == number and expected[service][:1] == [event]:
                del expected[service][0]
        await each_deposits(cluster, {1, 2, 3})

    async def run():
        settings = {"directory": f"{tmp_path}/{{number}}", "failure_seconds": "10", "lease_seconds": "8", "keys": key}
        async with LocalCluster((), 3, **settings) as cluster, asyncio.timeout(340):
            cluster.commands = dict.fromkeys(cluster.addresses, old)
            await cluster.start()
            await each_deposits(cluster, {1, 2, 3})
            for number in (1, 3, 2):
                await cluster.kill(number)
                await each_deposits(cluster, {1, 2, 3} - {number})
                cluster.commands[number] = new
                await cluster.start(number)
                await each_deposits(cluster, {1, 2, 3})
                await diverge_and_rejoin(cluster, 1)
                await diverge_and_rejoin(cluster, 2)
            await cluster.kill(1)
            cluster.commands[1] = old
            await cluster.start(1)
            await until(lambda: b": upgrade this member" in cluster.errors[1], 100)  # so the level has risen

    asyncio.run(run())
    print(dict(events))
    for service in accounts.SERVICES:
        assert len(set(balances[service])) == len(balances[service]), f"{service} has lost a deposit"
