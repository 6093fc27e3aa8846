"""Tools and entries are added to a running service node by node."""

import asyncio

import pytest

import vsync
from support.node_clusters import Live, Log, cluster_test, until
from support.services import VIRTUAL, logged_services, services, serving
from vsync import tools
from vsync.testing import block, simulate
from vsync.tools.rpc.envelopes import ENTRIES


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
    b._member.rollout._send_enable((b.group.view.number - 1, {"item notes": None}))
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
async def test_the_state_of_the_application_cannot_be_added_undeclared(live: Live) -> None:
    """Nobody knows which entries change it, unless they say so."""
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


@cluster_test(worlds=("virtual",))
async def test_the_state_of_the_application_is_added_with_the_entries_that_update_it(live: Live) -> None:
    """All begin with the state of the oldest member, although each has made another."""
    members, client = await services(live, old, 2)
    logs = [Log([1]), Log([2])]
    for member, log in zip(members, logs, strict=True):
        with pytest.raises(vsync.Refused, match="unknown entry"):
            await client.ask("add", 0)
        member.stop()
        await member.task
        service = serving(member.node, old, state=log)
        service.entry(lambda request, log=log: log.append(request.body), name="add", requires="abcast", updates=True)
        await until(lambda service=service: service.is_open)
    await service.ask("add", 3)
    assert logs == [[1, 3], [1, 3]]


def logged(service):
    service.recovery = tools.Recovery(service)
    return old(service)


@cluster_test(worlds=VIRTUAL, remember=True)
async def test_logs_are_added_node_by_node_and_then_have_all_earlier_updates(live: Live) -> None:
    """Until then, updates go on without them, and one may go back."""
    (a, b, c), client = await services(live, old)
    prices = tools.Board(client, "prices", int)
    await prices.post("before", 1)
    c = await replace(await replace(await replace(c, logged), old), logged)
    b = await replace(b, logged)
    await c.tool.post("between", 2)
    a = await replace(a, logged)
    await until(lambda: all(each._member.is_logged for each in (a, b, c)))
    await prices.post("after", 3)
    with pytest.raises(vsync.Refused, match=r"keep \['recovery'\]"):
        await (await replace(b, old)).task
    live.crash(1, 2, 3)
    await asyncio.wait([a.task, c.task])
    members = [serving(node, logged) for node in await live.start()]
    await until(lambda: all(len(each.members) == 3 for each in members))
    assert await members[1].tool.read() == {"before": 1, "between": 2, "after": 3}


@cluster_test(worlds=("virtual",), remember=True)
async def test_a_client_from_before_the_logs_waits_for_them_in_a_linearizable_read(live: Live) -> None:
    """It has learnt the entries of the service once."""

    def counted(service):
        return tools.Counter(service, "n")

    (a, b), client = await services(live, counted, 2)
    await counted(client).add()
    for member in (b, a):
        a = await replace(member, lambda service: (tools.Recovery(service), counted(service)))
    await asyncio.sleep(1)
    writer, may_write = a.tool[0]._writer, asyncio.Event()
    write = writer._write

    async def late(*given) -> None:
        await may_write.wait()
        await write(*given)

    writer._write = late
    adding = asyncio.create_task(a.tool[1].add())
    await asyncio.sleep(0.2)
    reading = asyncio.create_task(counted(client).get())
    await asyncio.sleep(1)
    assert not reading.done()
    may_write.set()
    assert (await reading, await adding) == (2, 2)


@cluster_test(worlds=("virtual",), remember=True)
async def test_a_log_is_not_replaced_by_the_state_of_a_group_without_logs(live: Live) -> None:
    """After a total failure, a member without ``Recovery`` has created the group."""
    members, _ = await logged_services(live, old)
    await members[0].tool.post("x", 1)
    for member in members:
        member.stop()
        await member.task
    a = serving(members[0].node, old)
    await until(lambda: a.is_open)
    with pytest.raises(tools.StorageError, match="runs without logs"):
        await serving(members[2].node, logged).task


@pytest.mark.parametrize("is_rolled_out", [True, False])
@cluster_test(2, worlds=("virtual",), remember=True)
async def test_a_session_from_before_the_logs_survives_a_restart_if_its_keys_do(live: Live, is_rolled_out) -> None:
    """Its client has seen only members without logs. If the logs begin with the restart, the keys are lost."""

    def logged(service):
        return tools.Map(service, "m"), tools.Recovery(service)

    async def hold_a_key() -> None:
        async with tools.Session(client.node) as session:
            await keys.put("k", 1, ephemeral=session)
            await asyncio.Event().wait()

    members, client = await services(live, lambda service: tools.Map(service, "m"), 2)
    keys, holder = tools.Map(client, "m"), asyncio.create_task(hold_a_key())
    await asyncio.sleep(1)
    if is_rolled_out:
        members = [await replace(each, logged) for each in members]
        await asyncio.sleep(1)
    for each in members:
        each.task.cancel()
    await asyncio.sleep(1)
    members = [serving(each.node, logged) for each in members]
    await asyncio.sleep(3)
    assert await keys.get("k") == (1 if is_rolled_out else None)
    holder.cancel()
    with pytest.raises(asyncio.CancelledError if is_rolled_out else tools.LockLost):
        await holder


def account(*entries: str):
    """Return how to build a member whose state is a list, to which each of these entries appends."""

    def build(service):
        service.states["the application"] = log = Log()
        for name in entries:
            service.entry(lambda request: log.append(request.body), name=name, requires="abcast", updates=True)
        return log

    return build


@cluster_test(worlds=VIRTUAL)
async def test_a_new_updating_entry_is_used_once_all_members_have_it(live: Live) -> None:
    """A member's call waits, and a client's is refused, whichever member it asks. The old entry works meanwhile."""
    (a, b, c), client = await services(live, account("deposit"))
    c = await replace(c, account("deposit", "bonus"))
    early = asyncio.create_task(c.ask("bonus", 2))
    b = await replace(b, account("deposit", "bonus"))
    await b.ask("deposit", 1)
    for node in (a.node, b.node, c.node, client.node):
        with pytest.raises(vsync.Refused, match="unknown entry"):
            await tools.Client(node, "s").send("bonus", 0)
    a = await replace(a, account("deposit", "bonus"))
    await early
    await asyncio.sleep(0.1)
    await client.ask("bonus", 3)
    assert [each.tool for each in (a, b, c)] == [[1, 2, 3]] * 3


@cluster_test(worlds=("virtual",))
async def test_a_joiner_lists_the_updating_entries_that_all_members_have(live: Live) -> None:
    """Also for a client that asks before the joiner has heard from the members. An unused entry can be removed."""
    (a, b), client = await services(live, account("deposit", "unused"), 2)
    b.stop()
    await b.task
    b, lists = serving(b.node, account("deposit")), []
    while not lists or len(lists[-1]) < 2:
        lists.append(await client.ask(ENTRIES))
    assert all("deposit" in each for replies in lists for each in replies.bodies)
    await b.ask("deposit", 1)
    assert (a.tool, b.tool) == ([1], [1])


def test_a_restarted_member_uses_a_known_entry_while_another_is_slow_to_load() -> None:
    """Like a client, it needs only one answer."""

    class Slow(Log):
        seconds = 1

        async def load(self, data: bytes) -> None:
            await asyncio.sleep(self.seconds)

    async def main(node) -> None:
        service = tools.Service(node, "s", state=(state := Slow()))
        service.entry(lambda request: "done", name="deposit", requires="abcast", updates=True)
        start, state.seconds = {1: (0, 0), 2: (2, 1), 3: (2.3, 30)}[node.number]
        await asyncio.sleep(start)
        async with service:
            replies[node.number] = await service.call("deposit")
            await service.serve()

    replies = {}
    simulate(main, seconds=5)
    assert replies == {1: "done", 2: "done"}


def test_two_joiners_do_not_wait_for_each_others_entries():
    """Node 2 stands still just before it asks the older member, node 1, for the entries in use.

    Meanwhile node 1 leaves and joins again. So it has the same address, but it is younger, and asks node 2 in turn.
    """

    class Empty:
        def save(self):
            return b""

        def load(self, data):
            pass

    def build(node):
        service = tools.Service(node, "s", state=Empty())
        stalls = [1] if node.number == 2 else []
        service.on_view(lambda view: block(stalls.pop()) if stalls else None)
        service.entry(lambda request: True, name="add", updates=True)
        return service

    async def main(node):
        if node.number == 1:
            async with build(node):
                await asyncio.sleep(1.3)
        await asyncio.sleep({1: 0.1, 2: 1, 3: 100}[node.number])
        await build(node).serve()

    async def call_as_a_new_client(cluster):
        await asyncio.sleep(4)
        async with asyncio.timeout(1):
            assert await cluster.run_at(3, tools.Client(cluster.nodes[3], "s").call("add"))
        cluster.crash(*cluster.numbers)

    simulate(main, daemons=True, faults=call_as_a_new_client)
