"""Coordinator-cohort: who acts, who takes over, and actions that must not be repeated."""

import asyncio

import pytest

from support.node_clusters import Live, cluster_test, until
from support.services import VIRTUAL, services, serving
from vsync import tools
from vsync.tools import EntryFailed, Request, Service
from vsync.tools.members.cohorts import coordinator_order
from vsync.types import Address


def test_the_coordinator_is_the_one_of_the_paper() -> None:
    """The first at the caller's site; else one on its machine; else its site is the index of a circular scan."""
    a, b, c, d = listed = [Address.parse(each) for each in ("1.1.1", "2.1.1", "2.1.2", "3.1.1")]
    assert coordinator_order(listed, Address.parse("2.1.9"), lambda who: who.site) == [b, c, d, a]
    assert coordinator_order(listed, Address.parse("7.1.1"), lambda who: who.site) == [d, a, b, c]
    assert coordinator_order(listed, Address.parse("7.1.1"), lambda who: who.site % 6) == [a, d, b, c]


@cluster_test(worlds=VIRTUAL)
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


@cluster_test(worlds=VIRTUAL)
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


@cluster_test(worlds=("virtual", "virtual daemons"))
async def test_an_action_without_a_timeout_survives_a_rolling_restart(live: Live) -> None:
    """Joiners stand by for it, and it ends once. Later joiners do not get it any more."""
    ended, gate = [], asyncio.Event()

    def build(service: Service) -> None:
        @tools.coordinated(service, seconds=None)
        async def act(request: tools.Request[tuple[int, int]]) -> None:
            await gate.wait()
            ended.append(request.body)

    async def restart_all() -> None:
        for index, member in enumerate(members):
            member.task.cancel()
            await asyncio.sleep(0.5)
            members[index] = serving(member.node, build)
            await asyncio.sleep(0.5)

    members, client = await services(live, build)
    await client.send("act", (1, 2))
    await asyncio.sleep(0.1)
    await restart_all()
    await restart_all()
    gate.set()
    await asyncio.sleep(0.1)
    assert ended == [(1, 2)]
    await restart_all()
    assert ended == [(1, 2)]


@pytest.mark.parametrize("end", ["exclusion", "divergence", "leaving"])
@cluster_test(2, worlds=("virtual",))
async def test_the_late_reply_of_a_former_member_does_not_silence_its_successor(live: Live, end: str) -> None:
    """The caller ignores that reply, even if its sender has joined again. So it needs the successor's."""
    begun = []

    def build(service: Service) -> None:
        tools.coordinated(service, name="render")(lambda request: (request.defer(), begun.append(request)))

    one, two = await live.start()
    first = serving(await one.spawn().__aenter__(), build, rejoin=True)
    await until(lambda: first.members)
    second = serving(two, build)
    await until(lambda: len(second.members) == 2)
    call = asyncio.create_task(tools.Client(one, "s").call("render"))
    await until(lambda: begun)
    if end == "exclusion":
        first.node._process.line.fail("excluded")
    elif end == "divergence":
        first._member.exclude("it has diverged")
    else:
        first.task.cancel()
    await asyncio.sleep(2)
    late, successors = begun
    late.reply("late")
    await asyncio.sleep(1)
    successors.reply("done")
    assert await asyncio.wait_for(call, 1) == "done"


@pytest.mark.parametrize("change", ["name", "multicast", "plain entry", "body", "filter", "participants"])
@cluster_test(2, worlds=("virtual",))
async def test_a_cohort_takes_over_from_one_that_refuses_before_the_action(live: Live, change: str) -> None:
    """In a rolling restart, only the member with the new release refuses the request of an old client."""

    def text(request: Request[str]) -> str:
        return "new"

    def new(service: Service) -> None:
        if change == "plain entry":
            service.entry(text, name="pay", requires="abcast")
            return
        if change == "filter":
            service.filter(lambda request: False)
        tools.coordinated(
            service,
            name="other" if change == "name" else "pay",
            requires="abcast" if change == "multicast" else None,
            participants=lambda request: request.body["who"] if change == "participants" else request.members,
        )(text if change == "body" else lambda request: "new")

    (old,), client = await services(live, lambda s: tools.coordinated(s, name="pay")(lambda request: "old"), 1)
    await client.call("pay", 5)
    serving(await client.node.spawn().__aenter__(), new)
    await until(lambda: len(old.members) == 2)
    assert await asyncio.wait_for(client.call("pay", 5), 1) == "old"
