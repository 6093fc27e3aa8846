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
