"""Access control for joins and requests."""

import asyncio
import concurrent.futures
import contextlib
import inspect
from types import SimpleNamespace

import pytest

import vsync
from support.node_clusters import Live, cluster_test, until
from support.services import VIRTUAL, services, serving
from vsync import tools
from vsync.testing import simulate
from vsync.tools import EntryFailed, Service
from vsync.tools.members.prefetch import PREFETCH, Fetch
from vsync.tools.members.protection import ADMITTED
from vsync.types import Address


@cluster_test(worlds=VIRTUAL)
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


@cluster_test(worlds=("virtual",))
async def test_filters_see_replies_direct_messages_and_news(live: Live) -> None:
    """What one refuses, or raises at, is dropped. After its block, everything arrives again."""
    (a, b), client = await services(live, lambda service: service.entry(lambda request: request.rank, name="rank"), 2)
    node, seen = client.node, []

    def check(arrival: tools.Arrival) -> bool:
        seen.append((arrival.kind, arrival.about))
        return arrival.sender != a.me and arrival.body + 1

    async with tools.filtering(node, check), tools.News(node, "n").subscribe() as postings:
        with pytest.raises(tools.EntryFailed, match="filter") as failure:
            await client.ask("rank")
        assert failure.value.replies == [(1, b.me)]
        for member, body in ((a, 1), (b, "raises"), (b, 2)):
            await member.node.cbcast(await node.ready(), body)
            await tools.News(member.node, "n").post(body)
            await member.node.flush()
        assert (await node.receive()).body == (await anext(postings)).body == 2
    assert set(seen) == {("reply", "rank"), ("message", ""), ("news", "n")}
    assert (await client.ask("rank")).bodies == [0, 1]
    async with tools.filtering(node, lambda arrival: True), tools.filtering(node, lambda arrival: False):
        with pytest.raises(tools.EntryFailed, match="filter"):
            await client.ask("rank")


@cluster_test(1, worlds=("virtual",), seconds=20)
async def test_a_filter_does_not_see_the_replies_of_the_tools(live: Live) -> None:
    """So it cannot break them."""

    def build(of: tools.Client) -> list:
        named = [tool(of, "x") for tool in (tools.Map, tools.Counter, tools.Queue, tools.Board)]
        return [*named, tools.Configuration(of, "x", int, 0), tools.Sensors(tools.Clock(of), keep=1)]

    _, client = await services(live, build, 1)
    map, counter, queue, board, configuration, sensors = build(client)
    async with tools.filtering(client.node, lambda arrival: False):
        change = asyncio.ensure_future(anext(map.watch(after=0)))
        await asyncio.gather(map.get("k"), counter.get(), queue.counts(), board.read(), configuration.get())
        await sensors.between(0)
        await asyncio.sleep(0.1)
        await asyncio.gather(map.put("k", 1), change)


alone = cluster_test(1, worlds=("virtual",), seconds=20)


async def says_no(*_) -> bool:
    return False


async def yields_no(*_):
    yield False


class Policy:
    __call__ = says_no


NO_ANSWERS = {
    "a coroutine": lambda *_: says_no(),
    "an async __call__": Policy(),
    "a task": lambda *_: asyncio.ensure_future(says_no()),
    "the future of a thread": lambda *_: concurrent.futures.Future(),
    "an async generator": yields_no,
    "a generator": lambda *_: (False for _ in "x"),
    "a method": lambda *_: "x".isdigit,
    "an error": lambda *_: 1 / 0,
    "False": lambda *_: False,
    "0": lambda *_: 0,
    "an empty set": lambda *_: set(),
}


@pytest.mark.parametrize("guard", ["check_senders", "filter", "filtering", "check_joins"])
def test_a_check_admits_only_on_a_true_answer(guard: str) -> None:
    """A filter also lets pass what it says nothing about. `check_joins` gets the answer of an async function."""
    answers = NO_ANSWERS | {"None": lambda *_: None, "True": lambda *_: True, "a name": lambda *_: "alice"}
    admitted, chosen = [], []

    def check(*arguments) -> object:
        return answers[chosen[-1]](*arguments)

    async def check_later(*arguments) -> object:
        return check(*arguments)

    def build(node: vsync.Node) -> Service:
        service = Service(node, "s", credentials="sesame" if guard == "check_senders" else "")
        service.entry(lambda request: 42, name="secret")
        if guard == "check_joins":
            tools.check_joins(service, check_later)
        elif guard != "filtering":
            (Service.filter if guard == "filter" else tools.check_senders)(service, check)
        return service

    async def main(node: vsync.Node) -> None:
        async with build(node), node.spawn() as other, contextlib.AsyncExitStack() as block:
            if guard == "filtering":
                await block.enter_async_context(tools.filtering(other, check))
            for name in answers:
                chosen.append(name)
                with contextlib.suppress(EntryFailed, vsync.WrongCredentials):
                    async with build(other) if guard == "check_joins" else contextlib.nullcontext():
                        assert await tools.Client(other, "s").call("secret") == 42
                    admitted.append(name)

    assert simulate(main, nodes=1, seconds=20).results == {1: None}
    assert admitted == ["None"] * guard.startswith("filter") + ["True", "a name"]


@alone
async def test_no_synchronous_callback_is_silently_left_unawaited(live: Live) -> None:
    """An `async def` is refused at once, and a hidden one at its call. One that only notifies may start a task."""
    hidden, (node,) = NO_ANSWERS["a coroutine"], await live.start()
    service, started = Service(node, "s"), []
    for register in (service.filter, service.on_view, lambda check: tools.check_senders(service, check)):
        with pytest.raises(vsync.Refused, match="says_no is async"):
            register(says_no)
    with pytest.raises(vsync.Refused, match="says_no is async"):
        await tools.filtering(node, says_no).__aenter__()
    service.on_view(lambda view: started.append(task := asyncio.create_task(says_no())) or task)
    service.entry(hidden, name="updates", updates=True)
    tools.coordinated(service, name="participants", participants=hidden)(lambda request: 1)
    data = tools.Replicated(service, "data", lambda: SimpleNamespace(update=hidden, read=hidden))
    async with service:
        for call in (service.ask("updates"), service.ask("participants"), data.update(1), data.read()):
            with pytest.raises((EntryFailed, vsync.Refused), match="nothing awaits its coroutine"):
                await call
        with pytest.raises(vsync.Refused, match=r"nothing awaits its .*Task"):
            await service.until(NO_ANSWERS["a task"])
    assert len(started) == 1
    (service := Service(node, "t")).on_view(lambda view: started.append(work := says_no()) or work)
    with pytest.raises(vsync.Refused, match="nothing awaits its coroutine"):
        async with service:
            pass
    assert inspect.getcoroutinestate(started[1]) == inspect.CORO_CLOSED  # or Python would warn of it, too


@alone
async def test_the_oldest_member_alone_is_asked_once_for_each_joiner(live: Live) -> None:
    """So no other member can admit whom it refuses."""
    asked, (node,) = [], await live.start()

    def build(service: Service) -> None:
        tools.check_joins(service, lambda *_: asked.append(service.rank) or len(asked) < 5)

    members = []
    for _ in range(3):
        members.append(serving(await node.spawn().__aenter__(), build))
        await asyncio.sleep(0.1)
    assert (asked, [each.is_open for each in members]) == ([0, 0], [True] * 3)


@alone
async def test_a_request_that_a_filter_has_answered_reaches_no_entry(live: Live) -> None:
    """Nor a later filter."""
    seen = []

    def build(service: Service) -> None:
        service.filter(lambda request: request.refuse("closed") if request.body else None)
        service.filter(lambda request: seen.append("filter"))
        service.entry(lambda request: seen.append("entry"), name="open")

    _, client = await services(live, build, 1)
    with pytest.raises(EntryFailed, match="closed"):
        await client.ask("open", True)
    await client.ask("open", False)
    assert seen == ["filter", "entry"]


@alone
async def test_a_stranger_gets_no_state_and_calls_no_entry_of_the_members(live: Live) -> None:
    """The tools' own entries pass no filter, so they check by themselves."""
    (node,) = await live.start()
    async with Service(node, "s", credentials="sesame") as locked, Service(node, "t") as public, node.spawn() as other:

        def prefetch(service: Service, credentials: str):
            return tools.Client(other, service.name).ask(PREFETCH, Fetch(service.me, 1, 0, [], credentials))

        with pytest.raises(EntryFailed, match="needs credentials"):
            await prefetch(locked, "guess")
        assert [len(await prefetch(each, "sesame")) for each in (locked, public)] == [1, 1]
        with pytest.raises(EntryFailed, match="only members"):
            await tools.Client(other, "t").ask("vsync.enable", (0, {}))
        assert (await public.ask("vsync.enable", (0, {}))).skipped == [public.me]


@pytest.mark.parametrize("old", ["", "sesame"])
@alone
async def test_an_added_check_of_joins_survives_a_last_member_that_admits_and_leaves(live: Live, old: str) -> None:
    """The joiner has the group's old credentials then, and gets no state that says so."""
    (node,) = await live.start()
    async with node.spawn() as second, node.spawn() as third:
        async with Service(node, "s", credentials=old):
            last = serving(
                second, lambda service: tools.check_joins(service, lambda *_: service.stop() or True), credentials=old
            )
            await until(lambda: last.is_open)
        heir = serving(third, lambda service: tools.check_joins(service, lambda *_: False), credentials="new")
        await until(lambda: heir.is_open)
        assert heir.group.brought_state
        assert live.caplog.text.count("the group has no credentials") == (0 if old else 1), "only the heir has any"
        with pytest.raises(vsync.WrongCredentials):
            async with Service(node, "s", credentials=old):
                pass


@pytest.mark.parametrize("before", ["", "sesame"])
@cluster_test(worlds=("virtual",))
async def test_a_check_is_added_member_by_member(live: Live, before: str) -> None:
    """The service may have had the credentials, or have been open. Afterwards only the check lets anybody in.

    A member that has credentials warns if its group has none, since that may be a mistake of whoever created it.
    """

    def build(service: Service) -> None:
        tools.check_joins(service, lambda process, credentials: credentials == "sesame")

    nodes, members = await live.start(), []
    for node in nodes:
        members.append(serving(await node.spawn().__aenter__(), lambda service: None, credentials=before))
        await until(lambda: members[-1].is_open)
    for old in members:
        old.stop()
        await old.task
        new = serving(old.node, build, credentials="sesame")
        await until(lambda new=new: new.is_open)
    assert len(new.members) == 3
    assert live.caplog.text.count("the group has no credentials") == (0 if before else 3)
    for tool, credentials in (build, ""), (build, "guess"), (lambda service: None, before):
        with pytest.raises(vsync.WrongCredentials):
            await serving(nodes[0], tool, credentials=credentials).task


@cluster_test(1, worlds=("virtual",))
async def test_an_admission_is_for_one_join(live: Live) -> None:
    """The group is older than the check, so its credentials keep nobody out."""
    (node,) = await live.start()
    answers = [True]

    def build(service: Service) -> None:
        tools.check_joins(service, lambda *_: answers and answers.pop())

    async with Service(node, "s"):
        member = serving(await node.spawn().__aenter__(), build)
        await until(lambda: member.is_open)
    build(guest := Service(node, "s"))
    async with guest:
        pass
    with pytest.raises(vsync.WrongCredentials):
        async with Service(node, "s"):
            pass
    with pytest.raises(vsync.WrongCredentials, match="not admitted"):
        await serving(node, build).task


@cluster_test(1, worlds=("virtual",))
async def test_a_group_that_began_with_the_check_relies_on_its_credentials_alone(live: Live) -> None:
    """Its oldest member announces no admission, so a member that expected one would withhold the state."""
    announced = []

    def build(service: Service) -> None:
        tools.check_joins(service, lambda *_: True)
        service._member.entries.observe(ADMITTED, announced.append)

    (member,), client = await services(live, build, 1)
    for _ in range(2):
        before, member = member, serving(await client.node.spawn().__aenter__(), build)
        await until(lambda joiner=member: joiner.is_open)
        before.stop()
        await before.task
    assert not announced


@pytest.mark.parametrize("kind", ["plain", "logged", "rejoining", "joined"])
def test_a_service_that_checks_only_its_senders_is_refused(kind: str) -> None:
    """A refused client could join it, and would get the state. A logged one does not first wait for the other nodes."""

    async def main(node: vsync.Node) -> None:
        if node.number == 1:
            service = Service(node, "s", rejoin=kind == "rejoining")
            if kind == "logged":
                tools.Recovery(service)
            async with service if kind == "joined" else contextlib.nullcontext():
                tools.check_senders(service, lambda request: False)
                await service.serve()

    with pytest.raises(vsync.Refused, match="any process may join it"):
        simulate(main, directories=True, seconds=3)


def test_the_check_of_joiners_may_be_added_after_that_of_senders() -> None:
    async def main(node: vsync.Node) -> bool:
        service = Service(node, "s")
        tools.check_senders(service, lambda request: False)
        tools.check_joins(service, lambda process, credentials: False)
        async with service:
            return service.is_open

    assert simulate(main, nodes=1).results[1]
