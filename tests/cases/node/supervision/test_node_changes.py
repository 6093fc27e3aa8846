"""The list of nodes changes while the cluster runs, and a node that stops cleanly gives up its vote."""

import asyncio
import contextlib
import shutil
import threading

import pytest

import vsync
from support.node_clusters import VIRTUAL, Live, Member, cluster_test, until
from vsync import tools
from vsync.errors import InputError
from vsync.modelcheck.validation.agreement import _check_protocol
from vsync.node.host.log import Log as NodeLog
from vsync.node.lifecycle import discovery
from vsync.node.operations.force_quorum import find_quorum_loss
from vsync.node.site import driver
from vsync.testing.cluster import joined_by_run
from vsync.testing.local import free_addresses
from vsync.tools.durability.log_writer import LogWriter
from vsync.types import SITE_MAX, SiteView


def admin(live: Live, number: int = 1, **options) -> vsync.Admin:
    return vsync.Admin(live.addresses[number - 1], keys=(), network=live.plug("the operator"), **options)


def new_host(live: Live) -> int:
    """Give the cluster's fixture one more address, which the first list does not have."""
    live.settings.setdefault("cluster", list(live.addresses))
    live.addresses.append(f"127.0.0.1:{7001 + len(live.addresses)}" if live.wires else free_addresses(1)[0])
    return len(live.addresses)


async def join(live: Live, host: int | None = None, through: int = 1, **own) -> vsync.Node:
    (node,) = await live.start(host or new_host(live), join=live.addresses[through - 1], cluster=[], **own)
    return node


def roles(node: vsync.Node) -> list[str]:
    return [each["role"] for each in node.status()["nodes"]]


async def stop(live: Live, number: int) -> None:
    await live.nodes.pop(number).__aexit__(None)
    if live.sockets:
        await live.daemons.pop(number).__aexit__()


async def works(*members: Member) -> None:
    """The group has these members, and delivers a multicast to all."""
    await until(lambda: all(each.size == len(members) for each in members))
    await members[0].group.abcast(word := f"word {len(members[0].log)}")
    await until(lambda: all(each.log == members[0].log and word in each.log for each in members))


@cluster_test(remember=True)
async def test_a_node_joins_with_one_address_and_then_votes(live: Live):
    """It gets the state, and all processes learn its address. Two of five may then fail."""
    a, b, c = await live.members()
    await works(a, b, c)
    four, five = await join(live), await join(live, through=2)
    d, e = Member(four), Member(five)
    await works(a, b, c, d, e)
    assert {four.number, five.number} == {4, 5}
    for node in live.nodes.values():
        assert sorted(node.cluster) == sorted(live.addresses)
        assert node.address_of(d.group.me) == four.address == live.addresses[3]
    await until(lambda: roles(four) == ["voter"] * 5)
    live.crash(1, 2)
    await works(c, d, e)


@cluster_test(worlds=VIRTUAL, remember=True)
async def test_a_newcomer_does_not_vote_until_it_has_its_states(live: Live):
    """The state is too large for its slow link."""
    a, _, _ = await live.members()
    a.log.append("x" * 3_000_000)
    live.wires.bandwidth[live.addresses[0]] = 300_000
    d = Member(four := await join(live))
    await asyncio.sleep(6)
    assert (roles(four)[3], d.size) == ("learner", 0)
    await until(lambda: roles(four)[3] == "voter")
    assert d.log == a.log


@cluster_test(worlds=VIRTUAL)
async def test_non_voters_neither_cost_nor_make_a_majority(live: Live):
    """Three of six sites fail, and it continues; then four of six are no majority."""
    a, b, c = await live.members()
    clients = [Member(await join(live, voting=False)) for _ in range(3)]
    await works(a, b, c, *clients)
    await asyncio.sleep(4)
    assert roles(live.nodes[1]) == ["voter"] * 3 + ["non-voter"] * 3
    live.crash(4, 5, 6)
    await works(a, b, c)
    await works(a, b, c, *[Member(await join(live, host, voting=False)) for host in (4, 5, 6)])
    live.cut(1, 2)
    await until(lambda: a.size == 2)
    assert not any(live.nodes[number].has_majority for number in (3, 4, 5, 6))


@cluster_test(worlds=VIRTUAL, remember=True)
async def test_a_non_voter_does_not_keep_the_voters_from_restarting(live: Live):
    await live.members()
    client = await join(live, voting=False)
    await client.ready()
    before = client.status()["system"]
    live.crash(1, 2, 3)
    await works(*map(Member, await live.start(1, 2)))
    await until(lambda: client.status()["ready"])
    assert client.status()["system"] == live.nodes[1].status()["system"] != before


@cluster_test(remember=True)
async def test_a_removed_node_stops_and_stays_out(live: Live):
    """Down to one node, which cannot be removed. Once it is added again, its old directory and settings do."""
    a, b, _ = await live.members()
    third = live.supervisor(3)
    assert [each.number for each in await admin(live, 3).remove(3)] == [1, 2]
    await until(lambda: not third.is_open)
    assert "has been removed" in third.failure
    await works(a, b)
    await admin(live).remove(live.addresses[0])
    await works(b)
    assert live.nodes[2].cluster == (live.addresses[1],)
    with pytest.raises(InputError, match="last voter"):
        await admin(live, 2).remove(2)
    live.crash(3)
    await live.start(3)
    with pytest.raises(InputError, match="has been removed"):
        await live.supervisor(3).ready()
    live.crash(3)
    await admin(live, 2).add(live.addresses[2])
    await works(b, Member(*await live.start(3)))


@cluster_test(worlds=VIRTUAL, remember=True)
async def test_a_node_that_was_removed_while_it_was_away_learns_that(live: Live):
    """One was partitioned and one was down. They can be added again."""
    for _ in range(2):
        live.addresses.append(f"127.0.0.1:{7001 + len(live.addresses)}")
    a, b, c, _, _ = await live.members()
    live.cut(4)
    live.crash(5)
    await works(a, b, c)
    await admin(live).remove(4)
    await admin(live).remove(5)
    live.cuts.clear()
    await live.start(5)
    for number in (4, 5):
        await until(lambda: not live.supervisor(number).is_open)  # noqa: B023
        with pytest.raises(InputError, match="has been removed"):
            await live.nodes[number].ready()
    live.crash(4, 5)
    await join(live, 5)
    await until(lambda: not live.supervisor(5).is_open)
    live.crash(5)
    await admin(live).add(live.addresses[4])
    await works(a, b, c, Member(five := await join(live, 5)))
    assert five.number == 4


@cluster_test(worlds=VIRTUAL, remember=True)
async def test_a_removal_that_would_cost_the_majority_is_refused(live: Live):
    """Removing the node that is down is the remedy."""
    a, b, _ = await live.members()
    live.crash(3)
    await works(a, b)
    with pytest.raises(InputError, match=f"would cost the majority.*{live.addresses[2]}"):
        await admin(live).remove(2)
    with pytest.raises(InputError, match="would cost the majority"):
        await admin(live).replace(2, "127.0.0.1:7009")
    assert [each.running for each in await admin(live).nodes()] == [True, True, False]
    await admin(live).remove(3)
    await admin(live).remove(2)
    await works(a)


@cluster_test(worlds=VIRTUAL, remember=True)
async def test_the_only_member_of_a_logged_service_is_not_removed(live: Live):
    """Once another node has the state, it is."""
    one, _, three = await live.start()
    services = [tools.Service(node, "ledger") for node in (three, one)]
    tools.Recovery(services[0], nodes=[three.address])
    tools.Recovery(services[1])

    async def serve(service: tools.Service) -> None:
        with contextlib.suppress(vsync.Excluded):
            async with service:
                await service.serve()

    tasks = [asyncio.create_task(serve(services[0]))]
    await until(lambda: "ledger" in one.status()["groups"])
    await asyncio.sleep(0.5)
    with pytest.raises(InputError, match="has the state of 'ledger'"):
        await admin(live).remove(3)
    tasks.append(asyncio.create_task(serve(services[1])))
    await asyncio.sleep(0.5)
    assert len(await admin(live).remove(3)) == 2


@cluster_test(worlds=(*VIRTUAL, "virtual daemons"), remember=True)
async def test_a_removal_waits_until_another_node_has_logged_the_state(live: Live):
    """However slow the disk of the new member is. It would otherwise wait for the log of the removed node."""
    one, _, three = await live.start()
    is_fast, write = asyncio.Event(), LogWriter._write

    async def slow_write(self: LogWriter, *arguments) -> None:
        if self.service.node is one:
            await is_fast.wait()
        await write(self, *arguments)

    async def serve(node: vsync.Node) -> None:
        tools.Recovery(service := tools.Service(node, "ledger"), nodes=[node.address] * (node is three))
        with contextlib.suppress(vsync.Excluded):
            async with service:
                await service.serve()

    live.patch.setattr(LogWriter, "_write", slow_write)
    tasks = [asyncio.create_task(serve(three))]
    await until(lambda: "ledger" in one.status()["groups"])
    tasks.append(asyncio.create_task(serve(one)))
    await asyncio.sleep(1)
    with pytest.raises(vsync.ChangeUnconfirmed, match="no other node has logged the state of 'ledger'"):
        await admin(live, timeout_seconds=10).remove(3)
    is_fast.set()
    assert len(await admin(live, timeout_seconds=0.9).remove(3)) == 2


@cluster_test(worlds=(*VIRTUAL, "virtual daemons"), remember=True)
async def test_a_service_restarts_without_what_a_removed_node_has_logged_last(live: Live):
    """That node logs a view while it stops, and the other members fail before they do."""
    nodes, write = await live.start(), LogWriter._write
    serving, stalled = set(), set()

    async def stalling_write(self: LogWriter, *arguments) -> None:
        await until(lambda: self.service.node not in stalled)
        await write(self, *arguments)

    async def serve(node: vsync.Node) -> None:
        tools.Recovery(service := tools.Service(node, "ledger"))
        with contextlib.suppress(vsync.Excluded):
            async with service:
                serving.add(node)
                await service.serve()

    live.patch.setattr(LogWriter, "_write", stalling_write)
    live.patch.setattr(live.supervisor(3), "_on_removal", lambda: None)
    tasks = [asyncio.create_task(serve(node)) for node in nodes]
    await until(lambda: len(serving) == 3)
    await asyncio.sleep(1)
    tasks.append(asyncio.create_task(admin(live).remove(3)))
    await until(lambda: live.supervisor(3).is_removed)
    stalled.update(nodes[:2])
    tasks[1].cancel()
    await asyncio.sleep(0.2)
    live.crash(1, 2, 3)
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)
    nodes = await live.start(1, 2)
    tasks += [asyncio.create_task(serve(node)) for node in nodes]
    await until(lambda: serving.issuperset(nodes))


@cluster_test(worlds=VIRTUAL, remember=True, prefer_availability=True)
async def test_the_only_latest_log_is_not_removed_while_its_service_is_stopped(live: Live):
    """Not even after the node has restarted. Nodes that do not vote, and are down, do not hold up the first start."""
    nodes = await live.start()
    await admin(live).add("127.0.0.1:7008", voting=False)
    await admin(live).add("127.0.0.1:7009")

    async def run_members(*nodes: vsync.Node) -> None:
        """They stop in this order."""
        serving = []

        async def serve(node: vsync.Node) -> None:
            tools.Recovery(service := tools.Service(node, "ledger"))
            async with service:
                serving.append(node)
                await service.serve()

        tasks = [asyncio.create_task(serve(node)) for node in nodes]
        await until(lambda: len(serving) == len(nodes))
        for task in tasks:
            task.cancel()
            await asyncio.sleep(0.5)

    await run_members(*nodes)
    live.crash(3)
    await (three := (await live.start(3))[0]).ready()
    with pytest.raises(InputError, match=f"only {three.address} has the latest log of 'ledger'"):
        await admin(live).remove(3)
    await run_members(three, nodes[0])
    assert len(await admin(live).remove(3)) == 4


@pytest.mark.long
@pytest.mark.java
@cluster_test(1, worlds=VIRTUAL, remember=True, steps=True)
async def test_tlc_follows_changes_of_the_list(live: Live):
    """In the run in which the voter is replaced, and in the next. A commit without a new voter's vote is rejected."""
    await live.members()
    second = await join(live)
    await until(lambda: roles(second) == ["voter", "voter"])
    await admin(live, 2).remove(1)
    live.crash(1, 2)
    await works(Member(await join(live, 2, trace=live.folder / "later.jsonl")))
    first, later = joined_by_run(sorted(live.folder.glob("*.jsonl")))
    wrong = live.folder / "wrong"
    without_leases = "".join(line for line in first.read_text().splitlines(keepends=True) if '"Lease!' not in line)
    wrong.write_text(without_leases.replace('"voters": [1]', '"voters": [1, 2]'))
    results = [result for result, _ in _check_protocol([first, later, wrong], threading.Event(), None, 1)]
    assert [(each.accepted, each.unchecked) for each in results[:2]] == [(True, 0)] * 2
    assert "SiteViews!Commit" in wrong.read_text().splitlines()[results[2].line - 1]


@cluster_test(worlds=VIRTUAL)
async def test_a_donor_that_stops_cleanly_is_not_waited_for(live: Live):
    """Its port stays open while it gives up its vote, as if it were blocked in ``save``."""
    a, b = await live.members(2)
    a.log.append("x" * 3_000_000)
    live.wires.bandwidth[live.addresses[0]] = 1_000_000
    c = Member(live.nodes[3])
    await asyncio.sleep(0.5)
    del live.wires.bandwidth[live.addresses[0]]
    async with asyncio.timeout(0.5):
        await live.supervisor(1).resign()
    await works(b, c)


@cluster_test(worlds=VIRTUAL, remember=True)
async def test_a_non_voter_is_not_advised_to_continue_alone(live: Live):
    await live.start()
    await (client := await join(live, voting=False)).ready()
    live.crash(1, 2, 3)
    await until(lambda: "vsync restore" in client.status()["waits_for"])
    with pytest.raises(InputError, match="no voter is left"):
        await find_quorum_loss(client.address, live.plug("the operator"))


@cluster_test(2, worlds=VIRTUAL, remember=True)
async def test_two_removals_at_once_leave_one_node(live: Live):
    """Each of the two nodes is asked to remove the other."""
    members = await live.members()
    results = await asyncio.gather(admin(live, 1).remove(2), admin(live, 2).remove(1), return_exceptions=True)
    ((left,),) = [each for each in results if isinstance(each, list)]
    assert ["last voter" in str(each) for each in results].count(True) == 1
    await works(members[left.number - 1])


@cluster_test(remember=True)
async def test_every_node_is_replaced_and_the_new_ones_restart(live: Live):
    """They keep the numbers, and members of the past keep their addresses."""
    members = await live.members()
    await works(*members)
    for number in (1, 2, 3):
        host, old = new_host(live), members[number - 1].group.me
        await admin(live, number).replace(number, live.addresses[host - 1])
        live.crash(number)
        node = await join(live, host, through=number + 1)
        members[number - 1] = Member(node)
        await works(*members)
        assert node.number == number
        witness = live.nodes[number + 1 if number < 3 else 4]
        assert witness.address_of(old) == live.addresses[number - 1]
        assert witness.address_of(members[number - 1].group.me) == node.address
        await until(lambda: roles(node) == ["voter"] * 3)  # noqa: B023
    assert members[0].log[0] == "word 0"
    if live.wires:
        live.crash(4, 5, 6)
        await works(*[Member(await join(live, host)) for host in (5, 6)])  # their contact is long gone


@cluster_test(worlds=VIRTUAL, remember=True)
async def test_a_node_moves_with_its_data_directory(live: Live):
    """Without the setting join, a directory at another address is taken for a mistake."""
    a, b, _ = await live.members()
    await stop(live, 3)
    host = new_host(live)
    with pytest.raises(InputError, match="set join"):
        await live.start(host, directory=live.folder / "3", cluster=[*live.addresses[:2], live.addresses[3]])
    await works(a, b, Member(node := await join(live, host, directory=live.folder / "3")))
    assert (node.number, roles(node)) == (3, ["voter"] * 3)
    assert live.nodes[1].cluster == (*live.addresses[:2], live.addresses[3])


@cluster_test(worlds=VIRTUAL, remember=True)
async def test_a_majority_of_an_outdated_list_does_not_restart(live: Live):
    """Nodes 1 and 2 are two of the first three, but the cluster runs on without them behind a partition."""
    _, _, c = await live.members()
    d, e = Member(await join(live)), Member(await join(live))
    await until(lambda: all(roles(node) == ["voter"] * 5 for node in live.nodes.values()))
    live.crash(1, 2)
    live.cut(1, 2)
    await live.start(1, 2)
    await asyncio.sleep(15)
    assert not live.nodes[1].status()["system"]
    await works(c, d, e)


@cluster_test(worlds=VIRTUAL)
async def test_voters_without_directories_get_no_other_voters(live: Live):
    """They could all forget those, and bootstrap a second cluster beside them. The remedy of the message works."""
    members = await live.members()
    four = await join(live)
    await until(lambda: "data directories" in four.status()["waits_for"])
    for change in (admin(live).add("127.0.0.1:7009"), admin(live).replace(3, "127.0.0.1:7009"), admin(live).remove(3)):
        with pytest.raises(InputError, match=f"Restart {live.addresses[0]}, {live.addresses[1]}.* with the setting"):
            await change
    for number in (1, 2, 3):
        assert len(await admin(live).nodes()) == 3
        await stop(live, number)
        await asyncio.sleep(0.1)
        if number == 3:  # those that run are a majority, and have directories
            break
        members[number - 1] = Member(*await live.start(number, directory=live.folder / str(number)))
        await works(*members)
    await works(*members[:2], Member(four))


@cluster_test(worlds=(*VIRTUAL, "virtual daemons"), remember=True)
async def test_nodes_without_directories_learn_the_list_again(live: Live):
    """It does not matter whether their setting has the first list or the present one."""
    a, b, _ = await live.members()
    host = new_host(live)
    await admin(live).add(live.addresses[host - 1])
    d = Member(*await live.start(host, cluster=live.addresses, directory=""))
    live.crash(3)
    await works(a, b, d, Member(*await live.start(3, directory="")))
    assert live.nodes[3].cluster == tuple(live.addresses)


@cluster_test(1, worlds=VIRTUAL, remember=True)
async def test_a_founder_that_has_lost_its_directory_does_not_split_the_cluster(live: Live):
    """It joins if the others dial it in time. Behind a partition it bootstraps, and stops when they reach it."""
    await live.members()
    b, c = Member(await join(live)), Member(await join(live))
    await until(lambda: roles(live.nodes[1]) == ["voter"] * 3)
    live.crash(1)
    await works(b, c)
    await works(b, c, Member(*await live.start(1, directory=live.folder / "second")))
    live.crash(1)
    await works(b, c)
    live.cut(1)
    await works(Member(*await live.start(1, directory=live.folder / "third")))
    live.cuts.clear()
    await until(lambda: not live.supervisor(1).is_open, 5)
    assert "has bootstrapped a second cluster" in live.supervisor(1).failure
    await works(b, c)


@cluster_test(2, worlds=VIRTUAL, remember=True)
async def test_a_directory_of_another_cluster_is_reported(live: Live):
    """Its node is told to join that cluster."""
    warnings: list[str] = []
    live.patch.setattr(NodeLog, "warning", lambda self, event, **fields: warnings.append(event))
    await live.members()
    live.crash(1, 2)
    host = new_host(live)
    await live.start(host, cluster=live.addresses[-1:])
    await join(live, 2, through=host)
    await until(lambda: "the setting join names another cluster" in warnings)


@cluster_test(worlds=VIRTUAL, remember=True)
async def test_the_setting_cluster_counts_until_the_cluster_has_run(live: Live):
    """A mistake can be corrected. Later, the stored list wins."""
    await live.start(1, cluster=[live.addresses[0], "127.0.0.1:7099"])
    live.crash(1)
    _, b, c = await live.members()
    live.crash(1)
    await works(b, c, Member(*await live.start(1, cluster=[*live.addresses, "127.0.0.1:7099"])))
    assert live.nodes[1].cluster == tuple(live.addresses)


@cluster_test(0, worlds=VIRTUAL, remember=True, cluster=["nodes.test:7000"])
async def test_a_host_name_with_several_addresses_is_the_list(live: Live):
    """It is the first list, and later tells a new node whom to ask. The first address may be dead."""
    live.addresses += [f"127.0.0.{host}:7000" for host in (1, 2, 3)]
    live.settings["insecure"] = True
    live.wires.names["nodes.test:7000"] = live.addresses
    _, b, c = await live.members()
    live.crash(1)
    live.addresses.append("127.0.0.4:7000")
    await works(b, c, d := Member(*await live.start(4)))
    await works(b, c, d, Member(*await live.start(1)))
    assert live.nodes[1].cluster == tuple(live.addresses)


@cluster_test(worlds=VIRTUAL, remember=True)
async def test_bad_requests_are_refused(live: Live):
    await live.members()
    for change, message in (
        (admin(live).add(live.addresses[1]), "already, as node 2"),
        (admin(live).add("10.0.0.1:7001"), "key is required"),
        (admin(live).replace(3, "10.0.0.1:7001"), "key is required"),
        (admin(live).replace(3, live.addresses[2]), "just start"),
        (admin(live).replace(3, live.addresses[1]), "already, as node 2"),
        (admin(live).replace("127.0.0.1:7008", "127.0.0.1:7009"), "interrupted, add 127.0.0.1:7009"),
        (admin(live).add("no port"), "invalid address"),
        (admin(live).remove(7), "no node 7"),
    ):
        with pytest.raises(InputError, match=message):
            await change
    assert len(await admin(live).nodes()) == 3
    live.crash(2, 3)
    await until(lambda: not live.nodes[1].has_majority)
    with pytest.raises(vsync.ChangeUnconfirmed, match="nothing was changed"):
        await admin(live, timeout_seconds=2).remove(3)
    assert [each.running for each in await admin(live).nodes()] == [None] * 3


@pytest.mark.parametrize("at_once", [False, True])
@pytest.mark.parametrize("remember", [False, True])
def test_clean_stops_leave_the_last_node_working(at_once: bool, remember: bool, tmp_path, caplog, monkeypatch):
    """Also if refusals are not trusted. The others can come back."""

    @cluster_test(remember=remember, trust_refusals=False)
    async def test(live: Live):
        a, _, _ = await live.members()
        if at_once:
            await asyncio.gather(stop(live, 2), stop(live, 3))
        else:
            await stop(live, 2)
            await stop(live, 3)
        await works(a)
        await works(a, *map(Member, await live.start(2, 3)))

    test("virtual", tmp_path, caplog, monkeypatch)


@cluster_test(worlds=VIRTUAL, remember=True)
async def test_nodes_that_gave_up_their_votes_do_not_restart_without_the_last(live: Live):
    """It may have acknowledged updates alone."""
    await live.members()
    await stop(live, 1)
    await stop(live, 2)
    live.crash(3)
    one, _ = await live.start(1, 2)
    await asyncio.sleep(10)
    assert f"{live.addresses[2]}, which ran last" in one.status()["waits_for"]
    await live.start(3)
    await works(*map(Member, live.nodes.values()))


@cluster_test(worlds=(*VIRTUAL, "virtual daemons"), remember=True)
async def test_views_and_incarnations_go_beyond_16_bits(live: Live):
    """The cluster begins just below that."""
    first = discovery.DiscoveryMachine.bootstrap_view.fget
    late = property(lambda self: (view := first(self)) and SiteView(id=SITE_MAX - 2, sites=view.sites))
    live.patch.setattr(discovery.DiscoveryMachine, "bootstrap_view", late)
    members = await live.members()
    for number in (1, 2, 3, 1):
        live.crash(number)
        members[number - 1] = Member(*await live.start(number))
        await works(*members)
    assert all(each.group.me.incarnation > SITE_MAX for each in members[::2])


@cluster_test(worlds=VIRTUAL)
async def test_a_site_that_has_used_all_process_numbers_is_succeeded(live: Live):
    live.patch.setattr(driver, "NUMBER_MAX", 3)
    one, _, _ = await live.start()
    started = [await one.ready()]
    for _ in range(4):
        async with one.spawn() as other:
            started.append(await other.ready())
    assert [each.number for each in started] == [1, 2, 3, 1, 2]


@cluster_test(worlds=VIRTUAL, remember=True)
async def test_a_removal_does_not_count_on_a_voter_that_has_just_fallen_silent(live: Live):
    """Nobody suspects it yet when the request comes."""
    a, b, _ = await live.members()
    live.cut(3)
    with pytest.raises(InputError, match="would cost the majority"):
        await admin(live).remove(2)
    await works(a, b)


@cluster_test(1, worlds=VIRTUAL, remember=True)
async def test_a_learner_votes_only_if_it_wants_to_and_has_a_directory(live: Live):
    """So the failure of the others costs no majority."""
    (a,) = await live.members()
    await (await join(live, directory="")).ready()
    await admin(live).add(live.addresses[(host := new_host(live)) - 1])
    await join(live, host, voting=False)
    await asyncio.sleep(6)
    assert roles(live.nodes[1]) == ["voter", "learner", "non-voter"]
    live.crash(2, 3)
    await works(a)


@cluster_test(worlds=VIRTUAL, remember=True, trace="")
async def test_a_copy_of_a_running_node_stops(live: Live):
    """It does not wait to take the place of the original."""
    a, b, _ = await live.members()
    shutil.copytree(live.folder / "3", live.folder / "4")
    copy = await join(live)
    with pytest.raises(InputError, match="node 3 is still running"):
        await copy.ready()
    live.crash(3)
    await asyncio.sleep(3)
    await works(a, b, Member(*await live.start(3)))


@cluster_test(worlds=VIRTUAL, remember=True, trace="")
async def test_a_refused_copy_stays_refused_until_an_operator_lifts_that(live: Live):
    """It is started again while the original is down."""
    a, b, _ = await live.members()
    shutil.copytree(live.folder / "3", live.folder / "4")
    with pytest.raises(InputError, match=r"stays refused.* delete \S+refused-copy"):
        await (await join(live)).ready()
    live.crash(3, 4)
    await asyncio.sleep(3)
    with pytest.raises(vsync.StorageError, match=r"is a copy.* delete \S+refused-copy"):
        await (await join(live, 4)).ready()
    (live.folder / "4" / "refused-copy").unlink()
    moved = await join(live, 4)
    await works(a, b, Member(moved))
    assert moved.number == 3


@cluster_test(worlds=VIRTUAL, remember=True)
async def test_any_state_of_an_old_process_may_be_logged(live: Live):
    """So its only holder is not removed."""
    await live.members(1)
    for client in live.supervisor(1).clients():
        client.version = 1
        client.driver.old_clients.add(client.address)
    await asyncio.sleep(1.5)
    with pytest.raises(InputError, match="has the state of"):
        await admin(live, 2).remove(1)
