"""Group RPC, entries, tasks and filters; coordinator-cohort; protection; migration."""

from __future__ import annotations

import asyncio

import pytest
from msgspec.msgpack import decode

import vsync
from support.node_clusters import Live, Log, story, until
from vsync import tools
from vsync.tools import Client, EntryFailed, Request, Service, Unanswered
from vsync.tools.cohorts import line_of
from vsync.types import Address

VIRTUAL = ("virtual", "virtual daemons")


def serving(node: vsync.Node, build, **named) -> Service:
    """A member of the service s, in a ``task``; ``tool`` is what ``build`` has returned."""
    service = Service(node, "s", **named)
    service.tool, service.task = build(service), asyncio.create_task(service.serve())
    service.task.add_done_callback(lambda task: task.cancelled() or task.exception())
    return service


async def services(live: Live, build, how_many: int = 3) -> tuple[list[Service], Client]:
    """Members at the first nodes, each a process of its own, and a client at the last node."""
    members = []
    for node in (nodes := await live.start())[:how_many]:
        members.append(serving(await node.spawn().__aenter__(), build))
        await until(lambda: all(len(each.members) == len(members) for each in members))
    await asyncio.sleep(0.05)
    return members, Client(nodes[-1], "s")


def ranks(service: Service) -> None:
    @service.entry
    async def rank(request: Request[list[float | None]]) -> int | None:
        if (pause := request.body[request.rank]) is not None:
            await asyncio.sleep(pause)
            request.reply(request.rank)
            return -1  # a second reply
        return None


@story()
async def test_a_caller_gets_as_many_replies_as_it_wants(live: Live) -> None:
    """Null replies do not count; late and second ones go nowhere. A member may ask, too."""
    (a, b, c), client = await services(live, ranks)
    assert await client.ask("rank", [0.1, 0, 0]) == [(0, a.me), (1, b.me), (2, c.me)]
    assert await client.call("rank", [30, 0, 30], by="abcast") == 1
    assert len(await client.ask("rank", [0, 0, 0], wants=2, by="gbcast")) == 2
    assert await client.ask("rank", [None] * 3, wants=0) == []
    replies = await b.ask("rank", [0, None, 0], by="uniform")
    assert (replies.bodies, replies.passed) == ([0, 2], [b.me])
    with pytest.raises(Unanswered, match="1 did, 2 passed, 0 failed"):
        await client.ask("rank", [None, None, 0], wants=2)
    assert not (await client.node.process()).inbox.behind


@story(worlds=VIRTUAL)
async def test_a_call_ends_when_those_have_failed_who_got_it(live: Live) -> None:
    """It does not wait for who has joined since. The error has what has come."""
    (a, b), client = await services(live, ranks, 2)
    two, every = (asyncio.create_task(client.ask("rank", [0, 50], wants=wants)) for wants in (2, tools.ALL))
    await asyncio.sleep(0.1)
    c = serving(live.nodes[3], ranks)
    await until(lambda: c.is_open)
    b.node.abort()
    with pytest.raises(Unanswered) as raised:
        await two
    assert raised.value.replies == await every == [(0, a.me)]
    assert (await every).failed == [b.me]
    a.stop(), c.stop()
    await asyncio.sleep(0.5)
    with pytest.raises(Unanswered, match="no group 's'"):
        await client.ask("rank")


@story(worlds=VIRTUAL)
async def test_wrong_requests_and_entries_stop_nobody(live: Live) -> None:
    """The caller is told what it was."""
    told = []

    def build(service: Service) -> None:
        def to_nobody(request) -> None:
            with pytest.raises(vsync.Refused, match="wants no reply"):
                request.reply(1)
            told.append(request.id)

        ranks(service)
        service.entry(to_nobody)
        service.entry(lambda request: 1 / request.body, name="divide", requires="abcast")
        service.entry(lambda request: asyncio.Event().wait(), name="hang", seconds=2)
        service.entry(lambda request: object(), name="odd")
        tools.coordinated(service, name="once")(lambda request: 1 / 0)
        service.filter(lambda request: {}["filter"] if request.body == "raise" else request.body != "no")
        service.filter(lambda request: request.body != "cached" or request.reply(7))

    (a, *_), client = await services(live, build)
    await client.node.cbcast("s", "no request")
    for error, said, call in [
        (vsync.Refused, "'rank'.*'rnak' came", client.send("rnak")),
        (vsync.Refused, "by abcast; cbcast came", client.send("divide", 1, by="cbcast")),
        (vsync.Refused, "ALL or QUORUM", client.ask("divide", wants=-1)),
        (vsync.Refused, "cannot be sent", client.ask("divide", object())),
        (vsync.Refused, "'update nothing' came", tools.Item(client, "nothing").update(1)),
        (EntryFailed, "ZeroDivisionError", client.ask("divide", 0)),
        (EntryFailed, "ZeroDivisionError", client.call("once")),
        (EntryFailed, "Expected `array`", client.ask("rank", 5)),
        (EntryFailed, "has another type", client.call("divide", 1, returns=str)),
        (EntryFailed, "not ended in 2 s", client.call("hang")),
        (EntryFailed, "cannot be sent", client.call("odd")),
        (EntryFailed, "KeyError", client.ask("divide", "raise")),
        (EntryFailed, "a filter has refused", client.ask("divide", "no")),
    ]:
        with pytest.raises(error, match=said):
            await call
    with pytest.raises(vsync.Refused, match="before 's' joins"):
        tools.Semaphores(a)
    await client.send("to_nobody")
    assert (await client.ask("divide", "cached")).bodies == [7] * 3
    assert told == told[:1] * 3 != []


@story()
async def test_quorums_copies_and_signals(live: Live) -> None:
    """All run the entry, and the two oldest reply. A third process gets the copies."""
    ran = []

    def build(service: Service) -> None:
        @service.entry(quorum=2)
        def vote(request: Request[Address]) -> None:
            ran.append(request.rank)
            request.reply(request.rank, cc=[request.body])

        service.on_signal("TERM", service.stop)

    members, client = await services(live, build)
    third = live.nodes[1]
    assert (await client.ask("vote", await third.ready(), wants=tools.QUORUM)).bodies == [0, 1]
    assert {decode((await third.receive(tools.Answer)).body.body) for _ in range(2)} == {0, 1}
    await client.signal("TERM")
    await asyncio.gather(*(each.task for each in members))
    assert sorted(ran) == [0, 1, 2]


def test_the_coordinator_is_the_one_of_the_paper() -> None:
    """The first at the caller's site; else one on its machine; else its site is the index of a circular scan."""
    a, b, c, d = listed = [Address.parse(each) for each in ("1.1.1", "2.1.1", "2.1.2", "3.1.1")]
    assert line_of(listed, Address.parse("2.1.9"), lambda who: who.site) == [b, c, d, a]
    assert line_of(listed, Address.parse("7.1.1"), lambda who: who.site) == [d, a, b, c]
    assert line_of(listed, Address.parse("7.1.1"), lambda who: who.site % 6) == [a, d, b, c]


@story(worlds=VIRTUAL)
async def test_cohorts_take_over_and_an_action_may_call_its_own_entry(live: Live) -> None:
    """The cohort that is left gets each result."""
    acted, copies = [], []

    def build(service: Service) -> None:
        @tools.coordinated(service, got_reply=lambda request, result: copies.append((service.me.site, result)))
        async def factorial(request: Request[int]) -> int:
            acted.append(service.me.site)
            await asyncio.sleep(1)
            return request.body * await service.call("factorial", request.body - 1) if request.body > 1 else 1

    (*_, c), client = await services(live, build)
    asyncio.get_running_loop().call_later(0.5, c.node.abort)
    assert (await client.ask("factorial", 3)).bodies == [6]
    await until(lambda: len(copies) == 3)
    assert (acted, copies) == ([3, 1, 1, 1], [(2, 1), (2, 2), (2, 6)])


@story(worlds=VIRTUAL)
async def test_an_external_action_is_not_repeated(live: Live) -> None:
    """The coordinator fails right after it. The next one looks, or says that it cannot."""
    paid = []

    def build(service: Service) -> None:
        def pay(request: Request[int]) -> None:
            paid.append(request.id)
            service.node.abort()

        tools.external(service, outcome=lambda request: "paid" if request.id in paid else None)(pay)
        tools.external(service, name="pay blindly")(pay)

    _, client = await services(live, build)
    assert await client.call("pay", 5) == "paid"
    with pytest.raises(EntryFailed, match="is unknown"):
        await client.call("pay blindly", 5)
    assert len(paid) == len(set(paid)) == 2


@story(worlds=VIRTUAL)
async def test_routines_decide_who_joins_and_who_is_heard(live: Live) -> None:
    """The oldest member fails while it checks, and the next one does it. Nobody gets past the check."""

    def build(service: Service) -> None:
        def admits(process: Address, credentials: str) -> bool:
            if credentials == "late" and service.me.site == 1:
                service.node.abort()
            return credentials != "wrong"

        tools.check_joins(service, admits)
        tools.check_senders(service, lambda request: request.body == "please")
        service.entry(lambda request: str(request.sender), name="who")

    (_, b), client = await services(live, build, 2)
    for attempt in (serving(client.node, build, credentials="wrong").task, client.node.join("s").__aenter__()):
        with pytest.raises(vsync.WrongCredentials):
            await attempt
    with pytest.raises(EntryFailed, match="not trusted"):
        await client.call("who")
    assert await client.call("who", "please") == str(await client.node.ready())
    c = serving(client.node, build, credentials="late")
    await until(lambda: c.is_open)
    assert (await c.ask("who")).members == (b.me, c.me)


@story(worlds=VIRTUAL)
async def test_a_process_migrates_in_one_event(live: Live) -> None:
    """Each request gets one reply of each rank, with the state. If the old one fails midway, the new has its place."""

    def build(service: Service) -> tools.Migration:
        service.states["log"] = log = Log()
        service.entry(lambda request: log.append(1) or (request.rank, len(log)), name="count")
        service.on_view(lambda view: sizes.append(len(view.members)))
        return tools.Migration(service)

    async def count() -> None:
        for number in range(1, 40):
            assert sorted((await client.ask("count")).bodies) == [[0, number], [1, number]]

    sizes = []
    (a, b), client = await services(live, build, 2)
    sizes.clear()
    counting = asyncio.create_task(count())
    async with client.node.spawn() as other, build(Service(other, "s")).replacing(a.me) as new:
        await asyncio.gather(a.task, counting)
        assert b.members == (new.me, b.me)
        newer = Service(client.node, "s")
        newer.on_view(lambda view: b.node.abort())
        async with build(newer).replacing(b.me):
            await until(lambda: new.members == (new.me, newer.me))
            assert set(sizes) == {2}
