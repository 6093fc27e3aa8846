"""Tools and entries are added to a running service node by node."""

import asyncio

import pytest

import vsync
from support.node_clusters import Live, cluster_test, until
from support.services import VIRTUAL, services, serving
from vsync import tools


def old(service):
    return tools.Board(service, "prices", int)


def new(service):
    old(service)

    @tools.coordinated(service)
    def where(request):
        return service.node.number

    return tools.Board(service, "notes", str)


async def replace(member, build):
    """Stop a member, and start another at its node."""
    member.stop()
    await member.task
    successor = serving(member.node, build)
    await until(lambda: successor.members or successor.task.done())
    return successor


@cluster_test(worlds=VIRTUAL)
async def test_a_new_item_is_used_once_all_members_have_it(live: Live) -> None:
    """An update waits until then, so no joiner misses it. One may go back before, and is refused afterwards."""
    (a, b, c), client = await services(live, old)
    c = await replace(c, new)
    posting = asyncio.create_task(c.tool.post("x", "early"))
    for build in (new, old, new):
        b = await replace(b, build)
    await asyncio.sleep(1)
    assert (await c.tool.read(), posting.done()) == ({}, False)
    with pytest.raises(vsync.Refused, match="unknown entry"):
        await tools.Item(client, "notes").update({"y": None})
    a = await replace(a, new)
    assert [await each.tool.wait_for("x") for each in (a, b, c)] == ["early"] * 3
    with pytest.raises(vsync.Refused, match=r"keep \['item notes'\]"):
        await (await replace(b, old)).task


@cluster_test(worlds=("virtual",))
async def test_a_tool_is_not_enabled_in_a_later_view(live: Live) -> None:
    """A member without it may have joined since all were asked.  Spec: Rollout!Enable."""
    (a, b), _ = await services(live, old, 2)
    b = await replace(b, new)
    b._member.rollout._send_enable((b.group.view.number - 1, ["item notes"], 0))
    await b.caught_up()
    assert b._member.rollout.pending == {"item notes"}
    a.stop()
    await until(lambda: not b._member.rollout.pending)


@cluster_test(worlds=("virtual",))
async def test_cohorts_skip_a_member_that_lacks_a_new_entry(live: Live) -> None:
    """The member at the caller's site would be the coordinator."""
    (a, _, _), client = await services(live, old)
    a = await replace(a, new)
    (await client._resolve("update prices"))[1].entries["where"] = None  # as if the new member had listed the entries
    assert await client.call("where") == 1


@cluster_test(worlds=("virtual",))
async def test_the_state_of_the_application_cannot_be_added(live: Live) -> None:
    """Nobody knows which entries change it."""
    (_, b), _ = await services(live, old, 2)
    b.stop()
    await b.task
    service = tools.Service(b.node, "s", state=old(tools.Service(b.node, "other"))._item._replica)
    old(service)
    with pytest.raises(vsync.Refused, match="cannot be added to a running service"):
        await service.serve()


@cluster_test(worlds=("virtual",))
async def test_added_semaphores_continue_after_all_earlier_fencing_tokens(live: Live) -> None:
    """An earlier start of the service may have had semaphores, too."""
    (a, b), client = await services(live, old, 2)
    async with tools.Election(client.node, "e").lead() as earlier:
        pass

    def locked(service):
        return old(service) and tools.Semaphores(service)

    b = await replace(b, locked)
    acquiring = asyncio.create_task(b.tool.acquire("door"))
    await replace(a, locked)
    assert await acquiring > earlier
