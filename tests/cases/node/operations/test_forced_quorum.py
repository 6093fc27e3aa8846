"""What a forced quorum leaves behind, which orders the nodes refuse, and when stored votes make an order needless."""

import asyncio
import shutil

import pytest

import vsync
from support.node_clusters import VIRTUAL, Live, Member, cluster_test, until
from support.services import logged_services
from vsync import tools
from vsync.errors import InputError
from vsync.messages import Commitment, Heartbeat
from vsync.node.net.network import Connection
from vsync.node.net.requests import answer_of
from vsync.node.operations.force_quorum import find_quorum_loss
from vsync.node.site.quorum_recovery import BACKOFF_SECONDS, FORCE_SECONDS, RETRY_SECONDS
from vsync.node.values import frames
from vsync.node.values.frames import ForceQuorum
from vsync.testing import Cluster, simulate
from vsync.testing.virtual_network import Plug
from vsync.types import Address, SiteView
from vsync.wire.codec import encode

COUNTING = "counting the stored votes of restarted nodes"


def counter(client: tools.Client) -> tools.Counter:
    return tools.Counter(client, "c")


def roles(node: vsync.Node) -> list[str]:
    return [each["role"] for each in node.status()["nodes"]]


async def lose(live: Live, *numbers: int) -> None:
    """Crash these nodes together, and wait until the others miss them all."""
    live.cut(*numbers)  # a closed connection would be noticed at once, and a view proposed for each node
    live.crash(*numbers)
    await until(lambda: all(len(node.status()["suspected"]) >= len(numbers) for node in live.nodes.values()))
    live.cuts.clear()


async def order(live: Live, number: int, sites) -> str:
    """Send one node the order that the command sends to each survivor, and return its refusal."""
    frame = ForceQuorum(tuple(map(Address.parse, sites)))
    return (await answer_of(live.addresses[number - 1], Plug(live.wires, "operator"), frame)).refusal


def sites_of(live: Live, *numbers: int) -> list[str]:
    return [live.nodes[number].status()["site"] for number in numbers]


async def logged_service(node: vsync.Node) -> None:
    tools.Recovery(service := tools.Service(node, "s"))
    await service.serve()


async def start_with_logs(live: Live) -> None:
    """Start all nodes, with the watermark by which they know of a logged service. To run one takes much longer."""
    await live.members(1)
    live.supervisor(1).raise_watermark("starts of s", 1)
    await asyncio.sleep(0.1)


async def exclude(live: Live, *numbers: int) -> None:
    """Crash these nodes in turn, so that the others install a view without each."""
    for number in numbers:
        live.crash(number)
        await until(lambda: all(len(node.status()["sites"]) == len(live.nodes) for node in live.nodes.values()))


def logged(caplog, event: str) -> list[str]:
    return [each.getMessage() for each in caplog.records if getattr(each, "event", "") == event]


# -- With a logged service --------------------------------------------------------------------------------


@cluster_test(worlds=VIRTUAL, remember=True, seconds=30)
async def test_the_survivor_serves_alone_in_one_new_era_in_which_sessions_work(live: Live) -> None:
    """A second order changes nothing."""
    _, client = await logged_services(live, counter)
    node, lost, network = client.node, sites_of(live, 1, 2), Plug(live.wires, "operator")
    await counter(client).add()
    await lose(live, 1, 2)
    assert await (await find_quorum_loss(live.addresses[2], network)).force_quorum(network)
    await asyncio.sleep(0.3)
    era = node.status()["era"]
    assert (roles(node), era > 0) == (["learner", "learner", "voter"], True)
    async with tools.Session(node):
        assert [await counter(client).get(), await counter(client).add(), await counter(client).add()] == [1, 2, 3]
    assert [await order(live, 3, lost), await order(live, 3, [])] == ["", ""]
    await asyncio.sleep(1.2)
    assert node.status()["era"] == era


def test_tokens_exceed_those_that_the_evicted_nodes_have_issued_without_the_survivor() -> None:
    """It is partitioned while they elect a leader, and then they are destroyed."""
    tokens = []

    async def lead(node: vsync.Node) -> None:
        async with tools.Election(node, "e").lead() as token:
            tokens.append(token)

    async def faults(cluster: Cluster) -> None:
        await asyncio.sleep(1.5)
        cluster.skew_clock(3, -1)
        cluster.cut(3)
        await asyncio.sleep(2)
        await cluster.run_at(1, lead(cluster.nodes[1]))
        cluster.crash(1, 2)
        await asyncio.sleep(1.1)
        assert await cluster.force_quorum(3)
        await asyncio.sleep(0.5)
        assert cluster.nodes[3].status()["watermarks"].get("tokens", 0) > tokens[0]
        cluster.skew_clock(3, -60)
        await cluster.run_at(3, lead(cluster.nodes[3]))

    simulate(logged_service, faults=faults, directories=True, seconds=8)
    assert tokens[0] < tokens[1]


def test_the_new_era_follows_every_start_of_a_service_although_the_clock_is_behind() -> None:
    """Otherwise the logs from before the order would win against those of the new era."""

    async def faults(cluster: Cluster) -> None:
        await asyncio.sleep(1)
        await (await cluster.nodes[1]._running()).raise_watermark("starts of other", starts := 10**6)
        cluster.crash(2)
        await asyncio.sleep(1.2)
        assert await cluster.force_quorum(1)
        await asyncio.sleep(0.3)
        assert cluster.nodes[1].status()["era"] > starts

    simulate(logged_service, nodes=2, faults=faults, directories=True, seconds=3)


def test_voters_that_were_excluded_one_by_one_lose_their_votes() -> None:
    """The survivor has a majority of its view, but not half of the list, so the order names no site."""

    async def faults(cluster: Cluster) -> None:
        await asyncio.sleep(1.5)
        for number in (2, 3):
            await cluster.stop(number)
            await asyncio.sleep(1)
        assert not cluster.nodes[1].status()["ready"]
        assert await cluster.force_quorum(1)
        assert roles(cluster.nodes[1]) == ["voter", "learner", "learner"]

    simulate(logged_service, faults=faults, directories=True, seconds=5)


def test_two_survivors_keep_their_votes() -> None:
    async def faults(cluster: Cluster) -> None:
        await asyncio.sleep(1)
        cluster.crash(2, 3)
        await asyncio.sleep(1.2)
        assert await cluster.force_quorum(1)
        await asyncio.sleep(0.8)
        assert [each["ready"] for each in (cluster.nodes[1].status(), cluster.nodes[4].status())] == [True, True]
        assert roles(cluster.nodes[1]) == ["voter", "learner", "learner", "voter"]

    simulate(logged_service, nodes=4, faults=faults, directories=True, seconds=9)


@cluster_test(4, worlds=VIRTUAL, remember=True, seconds=30, trace="", trust_refusals=True)
async def test_a_lost_node_loses_its_vote_although_the_next_view_still_has_it(live: Live) -> None:
    """The survivors notice one crash before the other, and have voted for a view with the second node."""
    await start_with_logs(live)
    lost = sites_of(live, 2, 3)
    live.cut(2)
    live.crash(2, 3)
    await asyncio.sleep(1.5)
    for number in (1, 4):
        assert await order(live, number, lost) == ""
    await until(lambda: live.nodes[1].status()["era"])
    assert roles(live.nodes[1]) == ["voter", "learner", "learner", "voter"]


@cluster_test(5, worlds=VIRTUAL, remember=True, seconds=30, trace="")
async def test_one_era_begins_if_the_coordinator_is_the_last_to_get_the_order(live: Live) -> None:
    """The list that the other survivor has asked for is installed at that moment. A second era would end sessions."""
    await start_with_logs(live)
    await exclude(live, 5, 4, 3)
    assert await order(live, 2, []) == ""
    await asyncio.sleep(0.7)
    assert roles(live.nodes[1]) == ["voter"] * 5
    assert await order(live, 1, []) == ""
    await asyncio.sleep(0.7)
    assert roles(live.nodes[1]) == ["voter"] * 2 + ["learner"] * 3
    assert live.nodes[1].status()["list_version"] == 1


@cluster_test(2, worlds=VIRTUAL, remember=True, seconds=60, trace="", lease_seconds=FORCE_SECONDS + 3)
async def test_an_order_that_has_expired_takes_no_vote_away_when_the_partition_heals(live: Live) -> None:
    """It could not be carried out, because the other node still had its lease."""
    await start_with_logs(live)
    live.cut(2)
    await until(lambda: live.nodes[1].status()["suspected"])
    assert await order(live, 1, sites_of(live, 2)) == ""
    await asyncio.sleep(FORCE_SECONDS + 0.2)
    live.cuts.clear()
    await until(lambda: not live.nodes[1].status()["suspected"])
    await asyncio.sleep(0.5)
    assert (roles(live.nodes[1]), live.nodes[1].status()["era"]) == (["voter"] * 2, 0)


# -- Orders -----------------------------------------------------------------------------------------------


def test_without_a_logged_service_the_list_stays_and_the_eviction_is_reported_once(caplog) -> None:
    async def faults(cluster: Cluster) -> None:
        await cluster.ready()
        await asyncio.sleep(0.3)
        cluster.cut(1)  # they fall silent together, so one view evicts both
        cluster.crash(2, 3)
        await asyncio.sleep(2)
        assert await cluster.force_quorum(1)
        await asyncio.sleep(0.7)
        assert (roles(cluster.nodes[1]), cluster.nodes[1].status()["era"]) == (["voter"] * 3, 0)

    traces = simulate(lambda node: asyncio.sleep(0), faults=faults, seconds=60, directories=True).traces
    warnings = logged(caplog, "forcing quorum")
    assert [("2.1" in each, "3.1" in each) for each in warnings] == [(True, True)]
    assert b"".join(traces).count(b'"label": "writes off"') == 1


def test_no_survivor_is_evicted_with_the_sites_of_a_view_that_was_being_agreed(caplog) -> None:
    """The survivors notice one crash before the other, and vote for a view that still has the second node."""

    async def faults(cluster: Cluster) -> None:
        await cluster.ready()
        await asyncio.sleep(0.3)
        cluster.crash(4, power=False)
        cluster.crash(3)
        await asyncio.sleep(1.5)
        assert await cluster.force_quorum(1)

    simulate(lambda node: asyncio.sleep(0), nodes=4, faults=faults, seconds=60)
    warnings = " ".join(logged(caplog, "forcing quorum"))
    assert [f'"{number}.1"' in warnings for number in (1, 2, 3, 4)] == [False, False, True, True]


@cluster_test(4, worlds=VIRTUAL, seconds=30)
async def test_an_order_is_refused_if_a_further_node_has_failed_since_the_operator_looked(live: Live) -> None:
    await live.members(1)
    network = Plug(live.wires, "operator")
    await lose(live, 3, 4)
    loss = await find_quorum_loss(live.addresses[0], network)
    live.crash(2)
    await asyncio.sleep(1.5)
    with pytest.raises(InputError, match="cannot reach has changed"):
        await loss.force_quorum(network)
    await asyncio.sleep(1)
    assert not live.nodes[1].status()["ready"]


@cluster_test(4, worlds=VIRTUAL, seconds=30, trace="")
async def test_an_order_that_could_not_be_carried_out_in_time_expires(live: Live) -> None:
    """The other survivor is partitioned meanwhile. The operator was told of a failure, and may have restarted nodes."""
    await live.members(1)
    lost = sites_of(live, 3, 4)
    await lose(live, 3, 4)
    live.cut(2)
    assert await order(live, 1, lost) == ""
    await asyncio.sleep(FORCE_SECONDS + 0.5)
    assert len(live.nodes[1].status()["sites"]) == 4
    live.cuts.clear()
    await until(lambda: len(live.nodes[1].status()["suspected"]) < 3)
    await asyncio.sleep(2)
    assert [(len(node.status()["sites"]), node.status()["ready"]) for node in live.nodes.values()] == [(4, False)] * 2


@cluster_test(worlds=VIRTUAL, seconds=30)
async def test_a_node_with_a_majority_takes_no_order(live: Live) -> None:
    """It refuses to evict sites that run, and accepts an order of which a part is carried out already."""
    await live.members(1)
    second, third = sites_of(live, 2, 3)
    assert "has changed" in await order(live, 1, [third])
    live.crash(3)
    await until(lambda: len(live.nodes[1].status()["sites"]) == 2)
    assert await order(live, 1, [second, third]) == ""
    await asyncio.sleep(0.3)
    assert len(live.nodes[1].status()["sites"]) == 2


@cluster_test(worlds=VIRTUAL, seconds=30, trace="", lease_seconds=3)
async def test_a_node_that_is_about_to_exclude_the_sites_by_itself_refuses_the_order(live: Live) -> None:
    """It has a majority, and only waits for their leases."""
    await live.members(1)
    live.cut(3)
    await until(lambda: live.nodes[1].status()["suspected"])
    assert "has changed" in await order(live, 1, sites_of(live, 3))


@cluster_test(worlds=VIRTUAL, seconds=30, trace="")
async def test_the_rest_of_an_order_is_carried_out_if_a_view_has_excluded_some_of_its_sites(live: Live) -> None:
    await live.members(1)
    lost = sites_of(live, 2, 3)
    await exclude(live, 3)
    await lose(live, 2)
    assert await order(live, 1, lost) == ""
    await until(lambda: live.nodes[1].status()["ready"], seconds=1)


@cluster_test(2, worlds=VIRTUAL, seconds=60, trace="", lease_seconds=3, trust_refusals=True)
async def test_an_order_that_the_return_of_the_majority_has_made_needless_is_not_kept_for_later(live: Live) -> None:
    """The partition is one-way, so the other node does not take over, and no new view follows."""
    await live.members(1)
    live.cuts.add((live.addresses[1], live.addresses[0]))
    await until(lambda: live.nodes[1].status()["suspected"])
    assert await order(live, 1, sites_of(live, 2)) == ""
    live.cuts.clear()
    await asyncio.sleep(FORCE_SECONDS + 0.2)
    live.crash(2)
    await asyncio.sleep(0.5)
    assert (len(live.nodes[1].status()["sites"]), live.nodes[1].status()["ready"]) == (2, False)


@cluster_test(4, worlds=VIRTUAL, seconds=30, trace="", trust_refusals=True)
async def test_the_sites_that_were_joining_when_the_majority_was_lost_are_evicted_too(live: Live) -> None:
    """The survivor's next view has them. A joiner that gets an order has nothing to do."""
    await live.members(1)
    await exclude(live, 4, 3)
    live.wires.delay_seconds = 0.02, 0.02
    joiners = await live.start(3, 4)
    await until(lambda: all(each.status()["site"] for each in joiners))
    live.cut(2)
    await asyncio.sleep(0.2)
    assert (await order(live, 3, sites_of(live, 2)), joiners[0].status()["sites"]) == ("", {})
    live.cut(1)
    live.crash(2, 3, 4)
    await until(lambda: live.nodes[1].status()["suspected"])
    network = Plug(live.wires, "operator")
    assert await (await find_quorum_loss(live.addresses[0], network)).force_quorum(network)


@cluster_test(worlds=VIRTUAL, seconds=30, trace="", lease_seconds=3)
async def test_the_next_site_of_a_lost_node_is_evicted_with_its_last_one(live: Live) -> None:
    """The node had restarted and asked to join, while the view still waited for the lease of its last site."""
    await live.members(1)
    lost = sites_of(live, 2, 3)
    live.crash(3)
    (restarted,) = await live.start(3)
    await until(lambda: restarted.status()["site"])
    await asyncio.sleep(0.1)
    await lose(live, 2, 3)
    assert await order(live, 1, lost) == ""
    await asyncio.sleep(6)
    assert live.nodes[1].status()["ready"]


# -- Stored votes -----------------------------------------------------------------------------------------


@cluster_test(4, worlds=VIRTUAL, remember=True, seconds=30)
async def test_a_survivor_continues_at_once_with_the_stored_votes_of_two_nodes(live: Live) -> None:
    """Neither is enough alone."""
    (survivor,) = await live.members(1)
    await lose(live, 2, 3, 4)
    await live.start(2, 3)
    await asyncio.sleep(2)
    assert (live.nodes[1].status()["ready"], survivor.task.done()) == (True, False)


@cluster_test(worlds=VIRTUAL, remember=True, seconds=30, trace="", trust_refusals=True)
async def test_the_youngest_site_does_not_back_off_from_a_witness_that_agrees(live: Live) -> None:
    await live.members(1)
    await lose(live, 1, 2)
    await live.start(1)
    await until(lambda: live.nodes[3].status()["view"] > 1, seconds=BACKOFF_SECONDS)


@cluster_test(worlds=VIRTUAL, remember=True, seconds=30, trace="", lease_seconds=1.45, trust_refusals=False)
async def test_a_survivor_continues_as_soon_as_the_witness_may_vote(live: Live) -> None:
    """The witness ignores the proposal until the leases that it may have granted have expired."""
    await live.members(1)
    await lose(live, 2, 3)
    await live.start(2)
    await until(lambda: live.nodes[1].status()["view"] > 1, seconds=1.45 + 3 * RETRY_SECONDS)


@cluster_test(5, worlds=VIRTUAL, remember=True, seconds=30, trace="")
async def test_two_coordinators_do_not_outbid_each_other_for_ever(live: Live) -> None:
    """They do not reach each other. While one waits for the slow witness, the other can outbid it at the fast one."""
    await live.members(1)
    live.cut(1)
    live.cut(2)
    live.crash(3, 4, 5)
    await asyncio.sleep(1.5)
    live.cuts &= {tuple(live.addresses[:2]), tuple(live.addresses[1::-1])}
    await live.start(3)
    await asyncio.sleep(0.5)
    live.wires.delay_seconds, live.wires.bandwidth[live.addresses[3]] = (0.0002, 0.0002), 15_000
    await live.start(4)
    await until(lambda: any(live.nodes[number].status()["view"] > 1 for number in (1, 2)), seconds=1.5)


async def continue_with_the_vote_of_a_joiner(live: Live) -> None:
    """Node 3 is admitted, but crashes before it learns of that. Then node 1 needs its vote."""
    live.wires.delay_seconds = 0.02, 0.02
    await live.start(3)
    await until(lambda: len(live.nodes[1].status()["sites"]) == 3)
    before = live.nodes[1].status()
    await lose(live, 2, 3)
    await live.start(3)
    await until(lambda: live.nodes[1].status()["ready"], seconds=4)
    assert live.nodes[1].status()["site"] == before["site"]


@cluster_test(worlds=VIRTUAL, remember=True, seconds=30, trace="")
async def test_a_node_that_has_the_votes_of_two_sites_is_the_witness_of_the_one_in_the_view(live: Live) -> None:
    await live.members(1)
    await exclude(live, 3)
    await continue_with_the_vote_of_a_joiner(live)


@cluster_test(worlds=VIRTUAL, remember=True, seconds=30, trace="")
async def test_a_node_that_has_never_stored_a_view_is_a_witness(live: Live) -> None:
    await live.members(1)
    await exclude(live, 3)
    shutil.rmtree(live.folder / "3")
    await continue_with_the_vote_of_a_joiner(live)


@cluster_test(worlds=VIRTUAL, remember=True, seconds=30, trace="")
async def test_a_survivor_keeps_its_state_if_the_stored_votes_are_from_before_a_restart_of_the_cluster(live: Live):
    """Their view has a greater number than its own, and lacks its site."""
    await live.members(1)
    for _ in range(2):
        await exclude(live, 1)
        await (await live.start(1))[0].ready()
    live.crash(1, 2, 3)
    one, _ = await live.start(1, 2)
    survivor = Member(one)
    await until(lambda: survivor.size)
    await lose(live, 2)
    await live.start(3)
    await asyncio.sleep(1)
    assert not survivor.task.done()


@cluster_test(4, worlds=VIRTUAL, remember=True, seconds=30, trace="")
async def test_a_survivor_takes_only_the_answers_of_its_witnesses_to_its_own_requests(live: Live) -> None:
    """Each of these answers would end its site. It counts on one witness, which is too few."""
    (survivor,) = await live.members(1)
    system, (own, witness, other) = live.nodes[1].status()["system"], map(Address.parse, sites_of(live, 1, 2, 3))
    await lose(live, 2, 3, 4)
    await live.start(2)
    await until(lambda: logged(live.caplog, COUNTING))
    exclusion = encode(Commitment(views=(SiteView(id=2, sites=(witness, other)),)))
    for answer in (
        frames.Testimony("an earlier system", own, witness, exclusion),
        frames.Testimony(system, Address.of_site(1, 2), witness, exclusion),
        frames.Testimony(system, own, other, exclusion),
        frames.Testimony(system, own, witness, encode(Heartbeat())),
    ):
        await Plug(live.wires, "a node").dial(live.addresses[0], connection := Connection(lambda *_: None))
        connection.send(answer)
        await asyncio.sleep(0.05)
        assert not survivor.task.done(), answer


@cluster_test(4, worlds=VIRTUAL, remember=True, seconds=30)
async def test_a_partitioned_node_learns_of_its_exclusion_from_votes_of_sites_that_it_never_knew(live: Live) -> None:
    """The others have each restarted since, so they remember no site of its view that it could ask.

    The first node that it hears from had crashed before the partition, and knows no later view.
    """
    *_, excluded = await live.members(3)
    await exclude(live, 4)
    live.cut(3)
    await until(lambda: len(live.nodes[1].status()["sites"]) == 2)
    for number in (1, 2):
        live.crash(number)
        await live.start(number)
        await live.nodes[number].ready()
        await asyncio.sleep(0.3)
    live.crash(1, 2)
    live.cuts.clear()
    await live.start(4)
    await asyncio.sleep(0.5)
    await live.start(1)
    await asyncio.sleep(1.5)
    assert excluded.task.done()
    assert isinstance(excluded.task.exception(), vsync.Excluded)


def test_a_survivor_keeps_its_state_if_the_stored_votes_show_a_later_view_with_it() -> None:
    """It was partitioned for a moment, and the news of that view was lost with the power of the others."""

    async def faults(cluster: Cluster) -> None:
        await cluster.ready()
        await asyncio.sleep(0.3)
        before = cluster.nodes[5].status()
        cluster.cut(5)
        cluster.crash(4)
        await until(lambda: len(cluster.nodes[1].status()["sites"]) == 4)
        cluster.crash(1, 2, 3, power=False)
        cluster.start(2, 3)
        await asyncio.sleep(1.2)
        cluster.heal()
        await asyncio.sleep(2.5)
        after = cluster.nodes[5].status()
        assert (after["system"], after["site"], after["ready"]) == (before["system"], before["site"], True)

    simulate(lambda node: asyncio.sleep(0), nodes=5, faults=faults, directories=True, seconds=10)


@cluster_test(worlds=VIRTUAL, remember=True, seconds=30)
async def test_a_survivor_keeps_its_state_if_the_stored_votes_show_an_earlier_view_without_it(live: Live) -> None:
    """They are from before its own restart, so the operator is not told that they count."""
    await live.members(1)
    live.crash(2)
    await until(lambda: len(live.nodes[1].status()["sites"]) == 2)
    live.crash(3)
    survivor = Member(*await live.start(3))
    await until(lambda: survivor.size == 2)
    await lose(live, 1)
    await live.start(2)
    earlier = logged(live.caplog, COUNTING)
    await asyncio.sleep(1)
    assert not survivor.task.done()
    assert logged(live.caplog, COUNTING) == earlier


@cluster_test(worlds=VIRTUAL, remember=True, seconds=30, steps=True)
async def test_the_use_of_stored_votes_is_in_the_trace(live: Live) -> None:
    """It explains a view that has no majority of the one before."""
    await live.members(1)
    await lose(live, 2, 3)
    await live.start(2)
    await asyncio.sleep(1.5)
    live.crash(1)
    assert b"counts on witnesses" in (live.folder / "1.jsonl").read_bytes()
    assert any(b"SiteViews!Testify" in path.read_bytes() for path in live.folder.glob("2*.jsonl"))
