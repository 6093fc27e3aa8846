"""The members remember the results of sessions alike, whoever joins or leaves, and only as long as a session lasts."""

import asyncio
import contextlib
import contextvars
from concurrent.futures import ThreadPoolExecutor

import pytest

import vsync
from support.node_clusters import VIRTUAL, Live, cluster_test, until
from support.services import logged_services, services, serving
from vsync import tools
from vsync.tools.members import results
from vsync.tools.members.session_calls import as_process, calls_of, repeated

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

    def read(self, query: None) -> list[str]:
        return self.notes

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


def without_results(service: tools.Service) -> tools.Item:
    """A member that neither serves the requests of sessions, nor passes their results on to a joiner."""
    item, member = notes(service), service._member
    for entry in (results.OPEN, results.WRITE, results.CHECK, results.FORGET, results.COMPARE):
        del member.entries.required[entry]
    member.states.optional.clear()
    member.states.transient.pop(results.RESULTS)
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
            old, knowing = await join(client.node, without_results), await join(client.node)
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
    successor._member.hooks.warm_ups.append(lambda predecessor: asyncio.Event().wait())
    with contextlib.suppress(tools.LockLost):
        async with tools.Session(client.node):
            await notes(client).update("before")
            old = await join(client.node, lambda service: migrating(service, without_results))
            knowing = await join(client.node, migrating)
            await leave(first)
            asyncio.gather(successor.migration.replacing(knowing.me).__aenter__(), return_exceptions=True)
            await until(lambda: successor.is_open)
            await leave(old)
            await notes(client).update("after")
    assert knowing.tool.data.notes == item.data.notes


@pytest.mark.guarantee("AtMostOnceInv")
@one_node
async def test_the_memories_are_compared_although_the_service_has_a_level(live: Live) -> None:
    """One member no longer knows the session, though no member is of an older release."""
    (knowing,), client = await services(live, notes, 1)
    loading = await join(client.node)
    assert knowing._member.level
    with contextlib.suppress(tools.LockLost):
        async with tools.Session(client.node):
            await notes(client).update("before")
            loading._member.share(results.ResultMemory).clear()
            await join(client.node)
            await notes(client).update("after")
    assert knowing.tool.data.notes == loading.tool.data.notes == ["before"]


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


# -- The holder's calls -----------------------------------------------------------------------------------


def silence(live: Live, service: tools.Service) -> None:
    """The member continues to serve, but its answers to checks and renewals of sessions are lost."""
    live.patch.setattr(service._member.doubts, "post", lambda route, answer: None)


@one_node
async def test_reads_that_outlast_their_session_are_not_told_that_it_is_lost(live: Live) -> None:
    """They ask whether new members know the session. By the time of the answer, its holder has had it forgotten."""
    (first,), client = await services(live, notes, 1)
    async with tools.Session(client.node):
        await notes(client).update("a")
        await join(client.node)
        silence(live, first)
        reads = asyncio.gather(*(notes(client).read() for _ in range(2)), return_exceptions=True)
        await asyncio.sleep(0.1)
    first.node.abort()
    assert await reads == [["a"], ["a"]]


@one_node
async def test_a_read_whose_check_is_repeated_after_the_release_is_not_told_of_a_loss(live: Live) -> None:
    """The member has refused the first check, because it had not confirmed its view yet."""
    (first,), client = await services(live, notes, 1)
    holder, delayed = await client.node.ready(), []

    def delay_the_first(route, answer) -> None:
        if route[0] == (holder,) and not delayed:
            delayed.append((route, answer))
        else:
            post(route, answer)

    async with tools.Session(client.node):
        await notes(client).update("a")
        answers = (await join(client.node))._member.doubts
        await leave(first)
        post, answers.post = answers.post, delay_the_first
        reading = asyncio.create_task(notes(client).read())
        await until(lambda: delayed)
    post(*delayed[0])
    assert await reading == ["a"]


@one_node
async def test_a_read_is_not_answered_by_members_that_have_replaced_those_that_knew_the_session(live: Live) -> None:
    (first,), client = await services(live, notes, 1)
    answers = []

    async def read_late(own: tools.Client) -> list[str]:
        if first.is_open:
            await leave(first)
            await join(client.node)
        return await notes(own).read()

    with contextlib.suppress(tools.LockLost):
        async with tools.Session(client.node):
            await notes(client).update("a")
            answers.append(await repeated(client, read_late))
    assert answers == []


@one_node
async def test_a_write_waits_for_the_renewal_at_its_own_service_only(live: Live) -> None:
    """One that is cancelled meanwhile does not hold up the next."""
    (member,), client = await services(live, notes, 1)
    replica = notes(other := tools.Service(await client.node.spawn().__aenter__(), "other"))
    item = notes(tools.Client(client.node, "other"))
    async with other, tools.Session(client.node):
        await asyncio.gather(notes(client).update("a"), item.update("a"))
        younger = await join(client.node)
        silence(live, member)
        exclude(client.node)
        cancelled, writing = (asyncio.create_task(notes(client).update(note)) for note in "bc")
        await item.update("d")
        await asyncio.sleep(0.3)
        assert (replica.data.notes, younger.tool.data.notes) == (["a", "d"], ["a"])
        cancelled.cancel()
        member.node.abort()
        await asyncio.wait([writing], timeout=0.5)
        assert younger.tool.data.notes == ["a", "c"]


@one_node
async def test_a_write_that_waits_for_its_turn_when_the_block_ends_is_still_in_the_session(live: Live) -> None:
    updates = []

    def build(service: tools.Service) -> tools.Map:
        @service.filter
        def exclude_at_the_second(request: tools.Request) -> None:
            updates.extend([request] * ("update" in request.entry))
            if len(updates) == 2 and request in updates:
                exclude(live.nodes[1])

        return tools.Map(service, "m")

    _, client = await services(live, build, 1)
    async with tools.Session(client.node):
        putting = asyncio.gather(*(tools.Map(client, "m").put(key, 0) for key in "ab"), return_exceptions=True)
        await asyncio.sleep(0)
    assert await putting == [1, 2]


@one_node
async def test_the_wait_for_a_plain_lock_continues_at_the_next_members(live: Live) -> None:
    (first,), client = await services(live, tools.Semaphores, 1)
    await first.tool.acquire("x")
    async with tools.Session(client.node):
        waiting = asyncio.gather(tools.Semaphores(client).acquire("x"), return_exceptions=True)
        await asyncio.sleep(0.1)
        first.node.abort()
        await asyncio.sleep(0.3)
        assert not waiting.done()
        await join(client.node, tools.Semaphores)
        assert not isinstance(*await waiting, Exception)


@one_node
async def test_a_write_in_a_session_uses_the_multicast_that_its_item_requires(live: Live) -> None:
    _, client = await services(live, lambda service: tools.Replicated(service, "n", Notes, updates="gbcast"), 1)
    async with tools.Session(client.node):
        await notes(client).update("a")
        before = (live.folder / "1.jsonl").read_text().count("gbcast")
        await notes(client).update("b")
        assert (live.folder / "1.jsonl").read_text().count("gbcast") > before


async def attempts_after(client: tools.Client, fail) -> int:
    """Make a call whose first attempt runs ``fail``, and return how many attempts were made."""
    attempts = []

    async def attempt(own: tools.Client) -> None:
        attempts.append(own)
        if len(attempts) == 1:
            await fail(own)

    with contextlib.suppress(vsync.Excluded, tools.Unanswered):
        await repeated(client, attempt)
    return len(attempts)


@one_node
async def test_a_call_is_repeated_only_after_an_error_that_the_next_attempt_may_not_have(live: Live) -> None:
    """Otherwise it would be repeated for as long as the session lasts."""
    (member,), client = await services(live, lambda service: service.entry(lambda request: None, name="silent"), 1)
    spawned = tools.Client(await client.node.spawn().__aenter__(), "s")

    async def lose_a_lock(own: tools.Client) -> None:
        raise tools.LockLost("of another session")

    async def exclude_the_holder(own: tools.Client) -> None:
        exclude(client.node)
        await asyncio.sleep(0.01)
        raise vsync.Excluded("excluded")

    async with tools.Session(client.node):
        assert [await attempts_after(each, lose_a_lock) for each in (client, member)] == [1, 1]
        assert await attempts_after(client, lambda own: own.call("silent")) == 1
        assert await attempts_after(spawned, exclude_the_holder) == 2


@one_node
async def test_a_call_on_behalf_of_one_process_is_not_repeated_by_the_next(live: Live) -> None:
    """Tools make such calls for what ends with the process, such as a worker's place in line."""
    _, client = await services(live, notes, 1)

    async def fail(own: tools.Client) -> None:
        exclude(client.node)
        await notes(own).update("lost")

    async with tools.Session(client.node):
        assert await attempts_after(as_process(client, await client._caller()), fail) == 1


@one_node
async def test_a_call_that_outlasts_its_session_is_not_repeated(live: Live) -> None:
    _, client = await services(live, notes, 1)

    async def fail_later(own: tools.Client) -> None:
        await asyncio.sleep(0.2)
        exclude(client.node)
        await notes(own).read()

    async with tools.Session(client.node):
        calling = asyncio.create_task(attempts_after(client, fail_later))
        await asyncio.sleep(0.1)
    assert await calling == 1


@one_node
async def test_a_session_in_doubt_can_end_while_its_calls_are_being_interrupted(live: Live) -> None:
    """They are told the first reason."""
    _, client = await services(live, notes, 1)

    async def slow_to_cancel(own: tools.Client) -> None:
        try:
            await asyncio.sleep(10)
        finally:
            await asyncio.sleep(0.5)

    with contextlib.suppress(tools.LockLost):
        async with tools.Session(client.node, timeout=0.3) as session:
            await notes(client).update("a")
            calling = asyncio.create_task(repeated(client, slow_to_cancel))
            await asyncio.sleep(0.05)
            async with client.node._starting:  # the next process has to wait
                exclude(client.node)
                asyncio.get_running_loop().call_later(0.5, session._keeper.end, "a later reason")
                await slow_to_cancel(client)
    with pytest.raises(tools.LockLost, match="excluded"):
        await calling


@one_node
async def test_a_call_in_another_event_loop_is_not_in_the_session(live: Live) -> None:
    """A thread can inherit the context of the block, but must not use the futures of its loop."""
    _, client = await services(live, notes, 1)

    async def is_in_session() -> bool:
        return calls_of(client) is not None

    async with tools.Session(client.node):
        with ThreadPoolExecutor() as threads:
            elsewhere = threads.submit(contextvars.copy_context().run, asyncio.run, is_in_session()).result()
        assert (await is_in_session(), elsewhere) == (True, False)


@one_node
async def test_a_write_that_was_applied_is_not_called_refused_if_the_next_member_lacks_its_item(live: Live) -> None:
    """``Refused`` would say that nothing was sent."""
    (first,), client = await services(live, notes, 1)
    with contextlib.suppress(tools.LockLost):
        async with tools.Session(client.node):
            await notes(client).update("before")
            live.patch.setattr(first._member.replies, "send", lambda held: None)
            writing = asyncio.gather(notes(client).update("applied"), return_exceptions=True)
            await until(lambda: "applied" in first.tool.data.notes)
            first.node.abort()
            await join(client.node, lambda service: None)
            await asyncio.shield(writing)
    assert [*map(type, await writing)] == [tools.Unanswered]
