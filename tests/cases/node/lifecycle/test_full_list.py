"""Clients that came and went lock nobody out: in a full list of nodes, an absent non-voter without a log makes room."""

import asyncio

import pytest
from msgspec.structs import replace

from cases.node.supervision.test_node_changes import admin, join, new_host, roles, stop, works
from support.node_clusters import VIRTUAL, Live, Member, cluster_test, until
from vsync import tools
from vsync.errors import InputError
from vsync.node.net.requests import answer_of
from vsync.node.operations.kept_directories import standing_reason_to_keep
from vsync.node.supervision import absences, enrolment, node_changes


@pytest.fixture(autouse=True)
def short_list(monkeypatch):
    monkeypatch.setattr(node_changes, "NODES_MAX", 3)


async def client(live: Live, host: int | None = None, **own):
    """Start a non-voter, and give it the time to join."""
    node = await join(live, host, voting=False, **own)
    await asyncio.sleep(3)
    return node


async def fill(live: Live, **own) -> None:
    await (await live.start())[0].ready()
    for _ in range(2):
        await client(live, **own)


def hosts(live: Live) -> set[int]:
    return {live.addresses.index(address) + 1 for address in live.nodes[1].status()["cluster"]}


async def minutes_pass(live: Live, minutes: int) -> None:
    await asyncio.sleep(6)
    for address in live.addresses:
        live.wires.skew[address] = live.wires.skew.get(address, 0) + 60 * minutes
    await asyncio.sleep(2)


@pytest.mark.parametrize("own", [{}, {"directory": ""}], ids=["with a directory", "without"])
@cluster_test(1, worlds=VIRTUAL, remember=True)
async def test_a_stopped_client_makes_room_and_adds_itself_again(live: Live, own):
    """The voter still knows of the stops after its restart, and takes the earlier one."""
    await fill(live, **own)
    await stop(live, 3)
    await asyncio.sleep(3)
    await stop(live, 2)
    live.crash(1)
    await (await live.start(1))[0].ready()
    await client(live, **own)
    assert hosts(live) == {1, 2, 4}
    await client(live, 3, **own)
    assert hosts(live) == {1, 3, 4}
    await works(*map(Member, live.nodes.values()))


@cluster_test(1, worlds=VIRTUAL, remember=True)
async def test_a_silent_client_makes_room_after_an_hour_and_survives_that(live: Live):
    """Its earlier clean stop does not count, and a restart of the voter does not begin the hour again."""
    await fill(live)
    await stop(live, 3)
    silent = await client(live, 3)
    await client(live)
    live.cut(3)
    await minutes_pass(live, 58)
    assert hosts(live) == {1, 2, 3}
    live.crash(1)
    await live.start(1)
    await minutes_pass(live, 2)
    assert hosts(live) == {1, 2, 4}
    live.cuts.clear()
    await until(lambda: "the limit" in silent.status()["waits_for"])
    await stop(live, 2)
    await until(lambda: silent.status()["ready"])


@cluster_test(2, worlds=VIRTUAL, remember=True)
async def test_neither_a_voter_nor_a_node_with_a_log_makes_room(live: Live):
    """The node that decides has not heard either since its start."""

    async def serve(node) -> None:
        service = tools.Service(node, "till")
        tools.Counter(service, "total")
        tools.Recovery(service)
        async with service:
            await service.serve()

    for node in await live.start():
        await node.ready()
    await client(live)
    serving = asyncio.gather(*map(serve, live.nodes.values()), return_exceptions=True)
    await until(lambda: live.supervisor(3).watermarks.logs)
    serving.cancel()
    await asyncio.wait([serving])
    serving.exception()
    await stop(live, 3)
    live.crash(1)
    await (await live.start(1))[0].ready()
    await stop(live, 2)
    late = await client(live)
    await minutes_pass(live, 120)
    assert "the limit" in late.status()["waits_for"]


@cluster_test(1, worlds=VIRTUAL, remember=True)
async def test_a_new_entry_does_not_inherit_the_stop_of_its_number(live: Live):
    await fill(live)
    await stop(live, 2)
    await stop(live, 3)
    for port in (8001, 8002):
        await admin(live).add(f"127.0.0.1:{port}", voting=False)
    with pytest.raises(InputError, match="the limit"):
        await admin(live).add("127.0.0.1:8003", voting=False)


@cluster_test(1, worlds=VIRTUAL, remember=True)
async def test_a_client_that_is_displaced_as_it_joins_adds_itself_again(live: Live):
    """It finds itself in a view whose list lacks it."""
    await fill(live)
    with live.patch.context() as patch:
        patch.setattr(absences.Absences, "dispensable", lambda *_: live.supervisor(3).roster.me)
        patch.setattr(live.supervisor(3), "learn_from", lambda hello: None)  # the view arrives first
        await client(live)
    assert hosts(live) == {1, 2, 4}
    await stop(live, 2)
    await until(lambda: hosts(live) == {1, 3, 4} and live.nodes[3].status()["ready"])


@cluster_test(1, worlds=VIRTUAL, remember=True)
async def test_a_client_that_an_operator_removes_stays_out(live: Live):
    """One runs meanwhile, and one is down."""
    await fill(live)
    await stop(live, 3)
    for number in (2, 3):
        await admin(live).remove(number)
    await client(live, 3)
    assert all("has been removed" in live.supervisor(number).failure for number in (2, 3))
    assert hosts(live) == {1}


@cluster_test(1, worlds=VIRTUAL, remember=True)
async def test_a_client_that_is_displaced_as_it_moves_adds_itself_again(live: Live):
    """It has seen its entry, which is gone when its request for the new address arrives."""

    async def overtaken(address, network, request):
        if request.action == "move":
            await admin(live).add("127.0.0.1:8001", voting=False)
        return await answer_of(address, network, request)

    await fill(live)
    await stop(live, 3)
    live.patch.setattr(enrolment, "answer_of", overtaken)
    moved = await client(live, directory=live.folder / "3")
    await stop(live, 2)
    await until(lambda: moved.status()["ready"])


@cluster_test(1, worlds=VIRTUAL, remember=True)
async def test_a_displaced_client_remembers_its_role_across_a_restart(live: Live):
    """Only its entry has made it a non-voter, and it warns that its settings say otherwise."""
    await fill(live, directory="")
    await stop(live, 3)
    assert "staying a non-voter" not in live.caplog.text
    await join(live, 3)
    await until(lambda: "staying a non-voter" in live.caplog.text)
    await stop(live, 3)
    await client(live)
    waiting = await join(live, 3)
    await until(lambda: "the limit" in waiting.status()["waits_for"])
    await stop(live, 3)
    await stop(live, 2)
    await (await join(live, 3)).ready()
    assert roles(live.nodes[1]) == ["voter", "non-voter", "non-voter"]


@cluster_test(1, worlds=VIRTUAL, remember=True)
async def test_a_change_of_the_list_does_not_wait_for_clients_that_have_gone(live: Live):
    """The voter is away for a moment. Each of their hosts would take seconds to time out."""
    await fill(live)
    operator = admin(live, timeout_seconds=5)
    await operator.nodes()
    for number in (2, 3):
        await stop(live, number)
        live.cuts.add(("the operator", live.addresses[number - 1]))
    live.crash(1)
    await live.start(1)
    await operator.add("127.0.0.1:8001")


@cluster_test(1, worlds=VIRTUAL, remember=True)
async def test_a_client_that_has_gone_is_rarely_dialled_and_yet_admitted_at_once(live: Live):
    await fill(live)
    await stop(live, 3)
    await asyncio.sleep(10)
    network, dialled = live.supervisor(1).network, []
    dial = network.dial
    live.patch.setattr(network, "dial", lambda *arguments: dialled.append(arguments) or dial(*arguments))
    await asyncio.sleep(20)
    assert 0 < len(dialled) <= 7
    dialled.clear()
    await until(lambda: dialled)
    await asyncio.sleep(0.1)
    await asyncio.wait_for((await join(live, 3, voting=False)).ready(), 1)


@cluster_test(1, worlds=VIRTUAL, remember=True)
async def test_clients_with_directories_may_get_each_other_s_addresses(live: Live):
    await fill(live)
    await stop(live, 2)
    await stop(live, 3)
    await client(live, 2, directory=live.folder / "3")
    await client(live, 3, directory=live.folder / "2")
    await works(*map(Member, live.nodes.values()))


@cluster_test(1, worlds=VIRTUAL, remember=True)
async def test_a_removed_client_stays_out_at_a_new_address(live: Live):
    """At its second start, its stored list no longer has its entry."""
    await fill(live)
    await stop(live, 3)
    await admin(live).remove(3)
    for host in (4, 5):
        await client(live, directory=live.folder / "3")
        assert "has been removed" in live.supervisor(host).failure
    await admin(live).add(live.addresses[4], voting=False)
    await (await client(live, 5, directory=live.folder / "3")).ready()


@pytest.mark.parametrize("is_partitioned", [False, True])
@cluster_test(1, worlds=VIRTUAL, remember=True)
async def test_a_client_returns_although_another_has_got_its_address(live: Live, is_partitioned):
    """Both claim one entry. The one that loses it adds itself again."""
    await live.start()
    await client(live)
    await stop(live, 2)
    await client(live, 2, directory="")
    if is_partitioned:
        live.cut(2)
        await asyncio.sleep(6)
    await client(live, directory=live.folder / "2")
    live.cuts.clear()
    await until(lambda: all(node.status()["ready"] for node in live.nodes.values()))
    assert hosts(live) == {1, 2, 3}


@pytest.mark.parametrize("has_directory", [False, True])
@cluster_test(1, worlds=VIRTUAL)
async def test_clients_add_themselves_again_when_the_voters_have_forgotten_them(live: Live, has_directory):
    """The voter has no data directory, and restarts with the first list."""
    await live.start()
    await client(live)
    await client(live, directory=live.folder / "3" if has_directory else "")
    live.crash(1)
    await asyncio.sleep(2)
    await live.start(1)
    await until(lambda: all(node.status()["ready"] for node in live.nodes.values()))
    assert hosts(live) == {1, 2, 3}


@cluster_test(1, worlds=VIRTUAL)
async def test_forgotten_clients_that_are_contacts_of_each_other_return(live: Live):
    """They answer sooner than the voter, and must not keep giving each other the list that it has forgotten."""

    async def far_from_the_voter(address, network, request):
        await asyncio.sleep(0.05 * (address == live.addresses[0]))
        return await answer_of(address, network, request)

    live.patch.setattr(enrolment, "answer_of", far_from_the_voter)
    await live.start()
    own = {"join": live.addresses, "cluster": [], "voting": False}
    for host in (new_host(live), new_host(live)):
        await live.start(host, directory=live.folder / str(host), **own)
        await asyncio.sleep(3)
    live.crash(1, 3)
    await asyncio.sleep(2)
    await live.start(3, directory=live.folder / "3", **own)
    await asyncio.sleep(3)
    await live.start(1)
    await until(lambda: all(node.status()["ready"] for node in live.nodes.values()))


@cluster_test(1, worlds=VIRTUAL, remember=True)
async def test_an_answer_that_was_overtaken_takes_no_client_back_to_an_earlier_list(live: Live):
    """Lifecycle!Adopt takes only later lists. The voter answers just before it adds the client."""
    versions = []

    async def overtaken(address, network, request):
        answer = await answer_of(address, network, request)
        if not versions:
            roster = live.supervisor(2).roster
            adopt = roster.adopt
            roster.adopt = lambda *given: (adopt(*given), versions.append(roster.listed.version))
            await answer_of(address, network, replace(request, action="add", voting=False))
            while not roster.me:
                await asyncio.sleep(0.0001)
        return answer

    await (await live.start())[0].ready()
    live.patch.setattr(enrolment, "answer_of", overtaken)
    await (await client(live)).ready()
    assert versions == [1]


@cluster_test(1, worlds=VIRTUAL, remember=True)
async def test_the_status_takes_neither_a_move_nor_a_displacement_for_a_removal(live: Live):
    """A logged service is down, so after a removal it would have too few copies."""

    async def warning() -> str:
        return await standing_reason_to_keep(live.addresses[0], live.nodes[1].status(), live.plug("the operator"))

    await fill(live)
    await stop(live, 2)
    await stop(live, 3)
    tools.Recovery(service := tools.Service(live.nodes[1], "till"))
    async with service:
        pass
    before = await warning()
    await client(live)
    displaced = await warning()
    await client(live, directory=live.folder / "3")
    assert (before, displaced, await warning()) == ("", "", "")
    await admin(live).remove(3)
    assert "'till'" in await warning()
