"""No call waits for ever for a member that has joined with `node.join`, and so serves no requests."""

import asyncio

import pytest

import vsync
from support.node_clusters import Live, Log, Member, cluster_test, until
from support.services import VIRTUAL, services, serving
from vsync import tools
from vsync.testing import simulate


class Indifferent:
    """A state that accepts any bytes. Its member gets the state of a service, so the donor takes it for one."""

    def save(self) -> bytes:
        return b""

    def load(self, data: bytes) -> None:
        pass


def build(service: tools.Service) -> tools.Map:
    service.entry(lambda request: 1, name="one")
    tools.coordinated(service, name="act")(lambda request: "done")
    return tools.Map(service, "m")


@cluster_test(2, worlds=VIRTUAL)
async def test_a_plain_member_leaves_a_service_before_any_call(live: Live) -> None:
    """So it keeps no rank, and never becomes the oldest. Its reader is told, and may go on reading other groups."""
    (service,), client = await services(live, build, 1)
    async with client.node.join("s"), client.node.join("g") as other:
        await asyncio.sleep(1)
        assert service.members == (service.me,)
        events = client.node.events()
        with pytest.raises(vsync.Refused, match="'s' is the group of a service"):
            async for _ in events:
                pass
        await other.cbcast("still here")
        async for _, event in events:
            if isinstance(event, vsync.Message):
                break
        assert event.body == "still here"


def test_a_plain_member_that_was_not_told_leaves_at_the_first_update(monkeypatch) -> None:
    """The oldest member does not notice one that joins in the same view as a service."""
    monkeypatch.setattr("vsync.tools.members.member.Member._dismiss_plain_joiner", lambda self, view: None)

    async def main(node):
        map = build(service := tools.Service(node, "s"))
        async with service, node.spawn() as plain, plain.join("s"):
            await asyncio.sleep(1)
            before = len(service.members)
            await map.put("k", 1)
            await asyncio.sleep(1)
            return before, len(service.members)

    assert simulate(main, nodes=1).results[1] == (2, 1)


@cluster_test(2, worlds=("virtual",))
async def test_calls_are_answered_by_the_members_that_serve(live: Live) -> None:
    """The plain member reads nothing. It is at the caller's node, so it would be the coordinator."""
    (service,), client = await services(live, build, 1)
    calls = [
        (lambda: client.ask("one"), [(1, service.me)]),
        (lambda: tools.Destinations(client.node, ["s"]).ask("one"), [(1, service.me)]),
        (lambda: client.call("act"), "done"),
        (lambda: tools.Map(client, "m").put("k", 1), 1),
    ]
    for call, result in calls:
        async with client.node.spawn() as plain, plain.join("s", state=Indifferent()) as group, asyncio.timeout(2):
            await until(lambda: len(service.members) == 2)
            assert await call() == result
            await until(lambda: len(service.members) == 1)
            with pytest.raises(vsync.Refused, match="so this process has left it again"):
                async for _ in group:
                    pass


@cluster_test(2, worlds=("virtual",))
async def test_a_plain_group_refuses_clients_and_services_and_is_not_disturbed(live: Live) -> None:
    """Its member has joined first, with a state or without."""
    one, two = await live.start()
    member = Member(one, "s", Log([1]))
    await until(lambda: member.size)
    async with asyncio.timeout(2), one.join("stateless"):
        with pytest.raises(tools.EntryFailed, match="is no service"):
            await tools.Client(two, "s", wait=True).ask("one")
        with pytest.raises(vsync.Refused, match="not that of a service"):
            await serving(two, build).task
        with pytest.raises(vsync.Refused, match="all members must be services"):
            await tools.Service(two, "stateless").serve()
    assert member.log == [1]
    assert not member.task.done()
