"""The members remember the results of sessions alike, whoever joins or leaves, and only as long as a session lasts."""

import asyncio
import contextlib

import pytest

import vsync
from support.node_clusters import VIRTUAL, Live, cluster_test, until
from support.services import logged_services, services, serving
from vsync import tools
from vsync.tools.members import results

one_node = cluster_test(1, worlds=VIRTUAL, seconds=20)
two_nodes = cluster_test(2, worlds=VIRTUAL, seconds=20)
LARGE = 10_000


class Notes:
    """The notes so far. A note that ends with "!" is kept, and raised as an error; "large" has a large result."""

    def __init__(self) -> None:
        self.notes = []

    def update(self, note: str) -> str:
        self.notes.append(note)
        if note.endswith("!"):
            raise vsync.Refused(note)
        return "x" * LARGE if note == "large" else note

    def checkpoint(self):
        return map(str.encode, self.notes)

    def restore(self, chunks) -> None:
        self.notes = [*map(bytes.decode, chunks)]


class SavedWhole(tools.Service):
    """A service with its own ``save``, whose result shows all that a joiner gets."""

    def save(self) -> bytes:
        return super().save()


def notes(client: tools.Client) -> tools.Item:
    return tools.Replicated(client, "n", Notes) if isinstance(client, tools.Service) else tools.Item(client, "n")


def of_release_0_3(service: tools.Service) -> tools.Item:
    """That release neither serves the requests of sessions, nor passes their results on to a joiner."""
    item, member = notes(service), service._member
    for entry in (results.OPEN, results.WRITE, results.CHECK, results.FORGET, results.COMPARE):
        del member.entries.required[entry]
    member.optional.clear()
    member.transient.pop(results.RESULTS)
    return item


async def join(node: vsync.Node, build=notes, **named) -> tools.Service:
    service = serving(await node.spawn().__aenter__(), build, **named)
    await until(lambda: service.is_open)
    await asyncio.sleep(0.02)
    return service


async def leave(service: tools.Service) -> None:
    service.stop()
    await service.task


def exclude(node: vsync.Node) -> None:
    node._process.line.fail("excluded")


@pytest.mark.guarantee("AtMostOnceInv")
@one_node
async def test_replicas_stay_equal_if_an_older_member_has_given_one_of_them_its_state(live: Live) -> None:
    """Only the other one knows the session. If that applied the next write alone, they would differ for good."""
    (first,), client = await services(live, notes, 1)
    with contextlib.suppress(tools.LockLost):
        async with tools.Session(client.node):
            await notes(client).update("before")
            old, knowing = await join(client.node, of_release_0_3), await join(client.node)
            await leave(first)
            ignorant = await join(client.node)
            await leave(old)
            await notes(client).update("after")
    assert knowing.tool.data.notes == ignorant.tool.data.notes


@pytest.mark.guarantee("AtMostOnceInv")
@one_node
async def test_replicas_stay_equal_if_that_one_is_a_successor_without_a_rank_yet(live: Live) -> None:
    def migrating(service: tools.Service, build=notes) -> tools.Item:
        service.migration = tools.Migration(service)
        return build(service)

    (first,), client = await services(live, migrating, 1)
    item = migrating(successor := tools.Service(await client.node.spawn().__aenter__(), "s"))
    successor._member.warm_ups.append(asyncio.Event().wait)
    with contextlib.suppress(tools.LockLost):
        async with tools.Session(client.node):
            await notes(client).update("before")
            old = await join(client.node, lambda service: migrating(service, of_release_0_3))
            knowing = await join(client.node, migrating)
            await leave(first)
            asyncio.gather(successor.migration.replacing(knowing.me).__aenter__(), return_exceptions=True)
            await until(lambda: successor.is_open)
            await leave(old)
            await notes(client).update("after")
    assert knowing.tool.data.notes == item.data.notes


@pytest.mark.parametrize("first_request", ["begins", "ends"])
def test_a_session_survives_a_join_after_which_another_one(first_request, tmp_path, caplog, monkeypatch) -> None:
    """The members must not take that other session for a difference between their memories."""

    async def body(live: Live) -> None:
        (first,), client = await services(live, notes, 1)
        async with tools.Session(client.node):
            await notes(client).update("a")
            if first_request == "begins":
                joiner = await join(client.node)
            async with tools.Session(client.node):
                await notes(client).update("b")
                if first_request == "ends":
                    joiner = await join(client.node)
            await notes(client).update("c")
        assert first.tool.data.notes == joiner.tool.data.notes == ["a", "b", "c"]

    one_node(body)("virtual", tmp_path, caplog, monkeypatch)


@one_node
async def test_a_member_that_rejoins_without_the_state_does_not_know_the_sessions_that_wrote_to_it(live: Live) -> None:
    """The new group has as many members as the old one, and its view has the same number."""
    (node,) = await live.start()
    rejoining, other = await join(node, rejoin=True), await join(node)
    item, is_lost = notes(tools.Client(node, "s")), True
    with contextlib.suppress(tools.LockLost):
        async with tools.Session(node):
            await item.update("lost")
            other.node.abort()
            exclude(rejoining.node)
            await asyncio.sleep(0.3)
            await join(node)
            await item.update("builds on what is lost")
            is_lost = False
    assert (is_lost, rejoining.tool.data.notes) == (True, [])


@two_nodes
async def test_the_results_of_a_failed_holder_reach_joiners_until_its_session_expires(live: Live) -> None:
    """The holder is at another node. An older member delays the end, and no request is repeated while it stays."""
    node, holder = await live.start()

    async def member() -> tools.Service:
        notes(service := SavedWhole(await node.spawn().__aenter__(), "s"))
        service.task = asyncio.gather(service.serve(), return_exceptions=True)
        await until(lambda: service.is_open)
        return service

    async def write_and_fail() -> None:
        with contextlib.suppress(tools.LockLost):
            async with holder.spawn() as process, tools.Session(process, timeout=0.5):
                await notes(tools.Client(process, "s")).update("large")
                process.abort()

    await member()
    await write_and_fail()
    joiner = await member()
    assert len(joiner.save()) > LARGE
    await asyncio.sleep(0.7)
    assert len(joiner.save()) < LARGE
    await write_and_fail()
    old = await join(node, lambda service: [notes(service), service._member.entries.required.pop(results.FORGET)])
    await asyncio.sleep(0.7)
    multicasts = node.status()["counts"]["multicasts"]
    await asyncio.sleep(0.2)
    assert node.status()["counts"]["multicasts"] == multicasts
    await leave(old)
    await asyncio.sleep(0.1)
    assert len(joiner.save()) < LARGE


@pytest.mark.guarantee("AtMostOnceInv")
@one_node
async def test_a_write_whose_error_resembles_that_of_an_older_member_is_not_sent_again(live: Live) -> None:
    (member,), client = await services(live, notes, 1)
    errors = ["unknown entry 'of the address book'!", f"{results.WRITE!r} is no name for a note!"]
    async with tools.Session(client.node):
        await asyncio.gather(*map(notes(client).update, errors), return_exceptions=True)
    assert member.tool.data.notes == errors


@two_nodes
async def test_no_node_can_open_a_session_under_the_name_of_another_one(live: Live) -> None:
    """An opening discards the results below its number, and counts as a sign of life of the holder."""
    _, client = await services(live, notes, 1)
    name = f"{live.nodes[1].status()['system']}/{await live.nodes[1].ready()}~1~10"
    with pytest.raises(tools.EntryFailed, match="not a session of the node"):
        await client.ask(results.OPEN, results.Open(name, 5), by="abcast")


@one_node
async def test_a_write_that_a_filter_refuses_leaves_nothing_that_a_joiner_cannot_read(live: Live) -> None:
    def filtered(service: tools.Service) -> tools.Item:
        service.filter(lambda request: request.body != "forbidden")
        return notes(service)

    _, client = await services(live, filtered, 1)
    async with tools.Session(client.node):
        with pytest.raises(tools.EntryFailed):
            await notes(client).update("forbidden")
        joiner = serving(await client.node.spawn().__aenter__(), filtered)
        await asyncio.sleep(0.1)
        assert joiner.is_open
        assert await notes(client).update("allowed") == "allowed"


@cluster_test(worlds=VIRTUAL, remember=True, seconds=20)
async def test_the_refusal_of_a_repeated_write_waits_for_the_logs_and_that_of_a_new_one_does_not(live: Live) -> None:
    """The log of an absent node could have the earlier attempt. One member of three is too few to rule that out."""
    once = []

    def refusing(service: tools.Service) -> tools.Item:
        @service.filter
        def refuse(request: tools.Request) -> bool:
            while once:
                once.pop()()
            return request.body == "allowed"

        return notes(service)

    (_, *others), client = await logged_services(live, refusing)
    async with tools.Session(client.node):
        await notes(client).update("allowed")
        await asyncio.gather(*map(leave, others))
        with pytest.raises(tools.EntryFailed):
            await notes(client).update("new")
        once.append(lambda: exclude(client.node))
        writing = asyncio.create_task(notes(client).update("repeated"))
        await asyncio.sleep(0.5)
        assert not writing.done()
        await join(live.nodes[2], lambda service: (tools.Recovery(service), refusing(service)))
        with pytest.raises(tools.EntryFailed):
            await writing
