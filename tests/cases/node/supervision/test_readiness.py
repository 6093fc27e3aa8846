"""A node that is not ready names the one cause that applies, and the remedy."""

from __future__ import annotations

import asyncio
import contextlib

import pytest

from support.effort import one_in, sample
from support.node_clusters import EMBEDDED, VIRTUAL, Live, Log, Member, cluster_test, until
from vsync import tools
from vsync.errors import InputError
from vsync.node.operations.force_quorum import find_quorum_loss
from vsync.testing import block, simulate


@cluster_test(worlds=EMBEDDED)
async def test_a_majority_bootstraps_a_cluster_only_if_it_is_new(live: Live) -> None:
    """The third node joins later."""
    one, _ = await live.start(1, 2)
    await asyncio.sleep(0.6)
    assert one.status()["waits_for"].startswith(f"{live.addresses[2]} to bootstrap the cluster: all nodes must")
    live.crash(1, 2)
    members = [Member(node) for node in await live.start(1, 2, new=True)]
    await until(lambda: members[0].size == 2)
    members.append(Member(*await live.start(3)))
    await until(lambda: all(each.size == 3 for each in members))


def waits_for(live: Live, number: int) -> str:
    return live.nodes[number].status()["waits_for"]


@cluster_test(worlds=VIRTUAL)
async def test_nodes_that_restarted_without_data_directories_name_the_command_that_helps(live: Live) -> None:
    """Two of three are killed, one after the other, and start again. All three give the same remedy."""
    await live.members()
    one, two, three = live.addresses
    for number in (1, 2):
        live.crash(number)
        await asyncio.sleep(5)
    assert waits_for(live, 3).startswith(f"more than half of its view: {two} cannot be reached; reconnect")
    await live.start(1, 2)
    await asyncio.sleep(3)
    cause = f"{two} restarted without a data directory and cannot vote; to continue, run `vsync force-quorum {three}`"
    assert waits_for(live, 3) == f"more than half of its view: {cause}"
    assert waits_for(live, 1) == waits_for(live, 2) == f"admission by {three}, which has lost its majority: {cause}"
    network = live.plug("an operator")
    with pytest.raises(InputError, match=f"force-quorum {three}"):
        await find_quorum_loss(one, network)
    assert await (await find_quorum_loss(three, network)).force_quorum(network)
    Member(live.nodes[1]), Member(live.nodes[2])
    await until(lambda: not any(waits_for(live, number) for number in live.nodes))


@cluster_test(5, worlds=VIRTUAL, remember=True)
async def test_a_restarted_node_names_the_nodes_whose_votes_are_missing(live: Live) -> None:
    """Its own stored vote counts, but two of five are too few."""
    await live.members(1)
    live.cut(1)
    live.crash(2, 3, 4, 5)
    await asyncio.sleep(2)
    live.cuts.clear()
    await live.start(2)
    await asyncio.sleep(8)
    cause = f": {', '.join(live.addresses[2:])} cannot be reached; reconnect them, or restart them with their data"
    assert cause in waits_for(live, 1)
    assert cause in waits_for(live, 2)


@cluster_test(worlds=VIRTUAL)
async def test_a_node_names_the_member_that_it_cannot_reach(live: Live) -> None:
    """The cluster has a majority, so there is no word of forcing one."""
    await live.members(1)
    one, two, three = live.addresses
    live.crash(3)
    await asyncio.sleep(3)
    live.cuts |= {(two, three), (three, two)}
    await live.start(3)
    await asyncio.sleep(3)
    remedy = f"check the network between this node and {two}"
    assert waits_for(live, 3) == f"admission by {one}, which requires a connection with every member: {remedy}"


@pytest.mark.parametrize("case", ["a firewall refuses", "they were down before the partition"])
def test_refused_connections_are_no_reason_to_advise_forcing_a_quorum(case: str) -> None:
    """The other two nodes are a majority, and run."""

    async def main(node) -> None:
        await asyncio.Event().wait()

    async def cut_off(cluster) -> None:
        await cluster.ready()
        if case == "a firewall refuses":
            cluster.cut(1, reject=True)
        else:
            cluster.crash(2, 3)
            await asyncio.sleep(1)
            cluster.cut(1)
            cluster.start(2, 3)
        await asyncio.sleep(3)
        await until(lambda: cluster.sites[2].status()["ready"], seconds=15)
        assert cluster.sites[1].status()["waits_for"].endswith("follow the page Recovery of the manual")
        cluster.crash(1, 2, 3)

    simulate(main, faults=cut_off, directories=True, trust_refusals=True, seconds=30)


def test_a_node_that_waits_for_a_blocking_save_does_not_suggest_forcing_quorum() -> None:
    """The donor is alive, and has the only copy of the state."""

    class Blocking(Log):
        def save(self) -> bytes:
            block(5)
            return super().save()

    async def main(node) -> None:
        await asyncio.sleep(node.number - 1)
        await Member(node, log=Blocking()).task

    async def watch(cluster) -> None:
        await asyncio.sleep(4)
        status = cluster.nodes[2].status()
        assert f"{status['cluster'][0]} is blocked in a state transfer; wait for it" in status["waits_for"]

    simulate(main, nodes=2, faults=watch, seconds=4.5)


@cluster_test(worlds=("virtual", "virtual daemons"), services="shop, mail")
async def test_a_node_is_ready_only_while_it_runs_its_services(live: Live) -> None:
    """A member at another node does not count, nor does one that is loading its state, or has left."""

    class Slow(Log):
        async def load(self, data: bytes) -> None:
            await may_load.wait()

    async def lacking() -> list[str]:
        await asyncio.sleep(2)
        assert one.status()["ready"] == (not one.status()["lacks_services"])
        return one.status()["lacks_services"]

    may_load, (one, two, _) = asyncio.Event(), await live.start()
    async with tools.Service(two, "shop", state=Log()):
        assert await lacking() == ["mail", "shop"]
        assert waits_for(live, 1).startswith("a member of 'mail', 'shop' at this node: start the application")
        shop = asyncio.create_task(tools.Service(one, "shop", state=Slow()).serve())
        assert await lacking() == ["mail", "shop"]
        assert waits_for(live, 1).startswith("the state of 'shop'; and for a member of 'mail' at this node")
        may_load.set()
        async with tools.Service(one, "mail"):
            assert await lacking() == []
        assert await lacking() == ["mail"]
        shop.cancel()


@pytest.mark.parametrize("daemons", [False, True])
def test_a_rolling_restart_that_waits_for_readiness_keeps_the_state_of_slow_starters(daemons: bool, caplog) -> None:
    """The state is in memory only. The log says what is missing meanwhile."""
    counters = {}

    async def main(node) -> None:
        await asyncio.sleep(5)
        counters[node.number] = tools.Counter(service := tools.Service(node, "shop"), "sold")
        await service.serve()

    async def roll(cluster) -> None:
        await cluster.ready()
        await cluster.run_at(1, counters[1].add(7))
        for number in (1, 2, 3):
            await cluster.stop(number)
            cluster.start(number)
            await cluster.ready()
        counters["sold"] = await cluster.run_at(3, counters[3].get())

    simulate(main, faults=roll, daemons=daemons, services=["shop"], seconds=30)
    assert counters["sold"] == 7
    assert "a member of 'shop' at this node" in caplog.text


def test_logged_services_become_ready_at_the_first_start_and_after_a_restart_of_all_nodes() -> None:
    """Their members need each other, but nobody's readiness."""
    states = []

    async def main(node) -> None:
        tools.Recovery(service := tools.Service(node, "shop"))
        await service.serve()

    async def restart(cluster) -> None:
        for _ in range(2):
            await cluster.ready()
            states.append(len(cluster.sites[1].status()["groups"]["shop"]["members"]))
            cluster.crash(1, 2, 3)
            cluster.start(1, 2, 3)

    simulate(main, faults=restart, daemons=True, directories=True, services=["shop"], seconds=8)
    assert states == [3, 3]


@pytest.mark.parametrize("daemons", [False, True])
def test_a_node_is_ready_only_once_its_member_could_serve_alone(daemons: bool) -> None:
    """A rolling restart goes on as soon as it is. Slow disks leave time between the state and the admission."""

    async def main(node):
        tables[node.number] = tools.Map(service := tools.Service(node, "shop"), "stock", int)
        tools.Recovery(service)
        await service.serve()

    async def rolling_restart(cluster):
        await cluster.ready()
        await cluster.run_at(1, tables[1].put("pears", 1))
        await cluster.stop(2)
        cluster.slow_disk(1, 0.2)
        cluster.start(2)
        await asyncio.sleep(0.05)
        while not (status := cluster.sites[2].status())["ready"]:
            seen.add((*status["lacks_admission"], status["waits_for"].partition(":")[0]))
            await asyncio.sleep(0.01)
        await cluster.stop(1)
        await cluster.run_at(2, tables[2].put("plums", 2))
        assert await cluster.run_at(2, tables[2].scan()) == {"pears": 1, "plums": 2}
        cluster.crash(2)

    tables, seen = {}, set()
    simulate(main, nodes=2, faults=rolling_restart, directories=True, daemons=daemons, services="shop", seconds=20)
    assert ("shop", "the admission of its member of 'shop'") in seen


# -- Without the setting services ---------------------------------------------------------------


@pytest.mark.parametrize(("daemons", "only"), one_in(3, [(False, None), (True, None), (True, "application")]))
def test_a_rolling_restart_that_waits_for_readiness_keeps_a_map_in_memory(daemons, only) -> None:
    maps, found = {}, []

    async def main(node) -> None:
        await asyncio.sleep(5)
        maps[node.number] = tools.Map(service := tools.Service(node, "shop"), "stock", int)
        await service.serve()

    async def faults(cluster) -> None:
        await asyncio.sleep(7)
        await cluster.run_at(1, maps[1].put("apples", 3))
        for number in (1, 2, 3):
            await cluster.stop(number, only=only)
            cluster.start(number)
            await asyncio.sleep(1)
            await until(lambda number=number: cluster.sites[number].status()["ready"], seconds=10)
        await asyncio.sleep(5)
        found.append(await cluster.run_at(1, maps[1].get("apples")))
        cluster.crash(1, 2, 3)

    simulate(main, faults=faults, seconds=60, daemons=daemons)
    assert found == [3]


async def restarted_beside_a_group(live: Live, **own):
    await live.members(1)
    live.crash(3)
    (node,) = await live.start(3, **own)
    await node.ready()
    await asyncio.sleep(2)
    return node


@cluster_test(worlds=VIRTUAL)
async def test_a_voter_waits_for_a_member_of_a_running_group_for_a_minute(live: Live) -> None:
    await restarted_beside_a_group(live)
    await asyncio.sleep(50)
    assert waits_for(live, 3).startswith("a member of 'g' at this node, for up to 60 s: start the")
    await asyncio.sleep(10)
    assert not waits_for(live, 3)


@cluster_test(worlds=VIRTUAL)
async def test_a_node_that_was_ready_stays_so_when_a_member_leaves_or_a_group_is_created(live: Live) -> None:
    node = await restarted_beside_a_group(live)
    async with node.join("g", state=Log()):
        await asyncio.sleep(1)
    async with live.nodes[1].join("later"):
        await asyncio.sleep(1)
        assert not any(waits_for(live, number) for number in (1, 2, 3))


@cluster_test(worlds=("virtual",), seconds=90)
async def test_a_node_waits_for_a_minute_after_the_process_with_its_last_member_has_died(live: Live) -> None:
    await live.members(1)
    first, second = [await live.nodes[3].spawn().__aenter__() for _ in range(2)]
    async with contextlib.AsyncExitStack() as groups:
        for node, name in (first, "g"), (second, "g"), (second, "only here"):
            await groups.enter_async_context(node.join(name, state=Log()))
        await asyncio.sleep(2)
        first.abort()
        await asyncio.sleep(2)
        assert not waits_for(live, 3)
        second.abort()
        await asyncio.sleep(50)
        assert waits_for(live, 3).startswith("a member of 'g' at this node")
        await asyncio.sleep(11)
        assert not waits_for(live, 3)


@cluster_test(worlds=VIRTUAL)
async def test_a_node_with_the_setting_waits_for_no_other_group(live: Live) -> None:
    node = await restarted_beside_a_group(live, services=["own"])
    async with node.join("own"):
        assert not waits_for(live, 3)


@pytest.mark.parametrize("is_logged", [False, True])
@pytest.mark.parametrize(("voting", "members", "waits"), [(True, 2, True), (False, 2, False), (False, 1, True)])
def test_a_node_waits_for_a_group_that_may_need_it_and_cluster_ready_never_does(is_logged, voting, members, waits):
    """A non-voter does not if two voters have members."""

    async def main(node) -> None:
        if node.number <= members:
            service = tools.Service(node, "s")
            if is_logged:
                tools.Recovery(service, nodes=node.cluster[:members])
            async with service, tools.Session(node):
                await service.serve()

    async def faults(cluster) -> None:
        await asyncio.sleep(2)
        async with asyncio.timeout(20):
            number = await cluster.add(voting=voting)
            await cluster.ready()
        await asyncio.sleep(2)
        assert cluster.sites[number].status()["ready"] != waits
        cluster.crash(*cluster.numbers)

    simulate(main, faults=faults, seconds=60, directories=True)


@pytest.mark.parametrize("is_logged", sample([False, True], False))
@pytest.mark.parametrize("hosts", sample([[1, 2], [4, 1], [4, 5]], [4, 1]), ids=["voters", "both", "non-voters"])
def test_a_rolling_restart_by_readiness_keeps_a_state_that_no_log_has(is_logged, hosts) -> None:
    """The application takes two seconds to start. Nodes 4 and 5 have no vote."""
    states = {}

    async def main(node) -> None:
        await asyncio.sleep(2)
        if node.number in hosts:
            states[node.number] = state = Log()
            service = tools.Service(node, "s", state=state, in_memory=True)
            if is_logged:
                tools.Recovery(service, nodes=[f"127.0.0.1:700{number}" for number in hosts])
            await service.serve()

    async def faults(cluster) -> None:
        for _ in range(2):
            await cluster.add(voting=False)
        await asyncio.sleep(4)
        for state in states.values():
            state.append("Ann")
        for number in hosts:
            await cluster.stop(number)
            cluster.start(number)
            await asyncio.sleep(0.1)
            await until(lambda number=number: cluster.sites[number].status()["ready"], seconds=10)
        await asyncio.sleep(3)
        assert [states[number] for number in hosts] == [["Ann"], ["Ann"]]
        cluster.crash(*cluster.numbers)

    simulate(main, faults=faults, seconds=60, directories=True)
