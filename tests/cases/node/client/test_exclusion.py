"""No call survives the exclusion of its process, and no identifier is issued twice."""

import asyncio
import contextlib

import pytest

import vsync
from support.node_clusters import Live, cluster_test
from vsync import tools
from vsync.testing import simulate


class Register:
    value = 0

    def update(self, value: int) -> None:
        self.value = value

    def read(self, query: None) -> int:
        return self.value


@cluster_test(worlds=("virtual", "virtual daemons"))
async def test_every_call_of_an_excluded_process_raises_excluded(live: Live):
    """The node has long since started another process, which is a member again."""
    node, *_ = await live.start()

    def build():
        service = tools.Service(node, "s")
        service.entry(lambda request: 1, name="one")
        made = tools.Replicated(service, "r", Register), tools.Store(service, "t", int), tools.Semaphores(service)
        return service, *made, tools.Board(service, "b"), tools.Configuration(service, "c", int, 0)

    async def member():
        async with service, node.join("g") as groups["g"]:
            await asyncio.Event().wait()

    service, item, store, locks, board, mode = build()
    groups, task = {}, asyncio.create_task(member())
    await asyncio.sleep(1)
    group, commit = groups["g"], contextlib.AsyncExitStack()
    transaction = await commit.enter_async_context(store.transaction())
    await transaction.put("key", 1)
    await locks.acquire("lock", free_on_failure=True)  # the release of any other permit outlasts the exclusion
    live.cut(1)
    await asyncio.sleep(3)
    live.cuts.clear()
    with pytest.raises(vsync.Excluded):
        await task
    await node.acknowledge_exclusion()
    again, _, new_store, *_ = build()

    async def release():
        locks.release("lock")

    async with again:
        for call in (
            lambda: service.call("one"),
            lambda: service.send("one"),
            lambda: service.until(lambda: True),
            lambda: item.update(1),
            lambda: item.send(1),
            item.read,
            lambda: item.read(linearizable=True),
            item.current,
            service.serve,
            lambda: transaction.get("key"),
            lambda: transaction.nested().__aenter__(),
            commit.aclose,
            lambda: store.transaction().__aenter__(),
            lambda: locks.acquire("other"),
            lambda: locks.hold("other").__aenter__(),
            release,
            lambda: board.post("topic", 1),
            board.read,
            lambda: mode.set(1),
            lambda: group.abcast(1),
            lambda: group.configure("key", "value"),
            lambda: anext(group),
            group.flush,
            group.leave,
            group.kill,
        ):
            with pytest.raises(vsync.Excluded):
                await call()
        assert not new_store._table.data.values


@cluster_test(worlds=("virtual",))
async def test_a_transaction_does_not_commit_through_a_later_membership(live: Live):
    """Its process has left, and joined again."""
    node, *_ = await live.start()
    old, new = (tools.Store(tools.Service(node, "s"), "t", int) for _ in range(2))
    async with old.service:
        commit = contextlib.AsyncExitStack()
        await (await commit.enter_async_context(old.transaction())).put("key", 1)
    async with new.service:
        with pytest.raises(vsync.Refused, match="member"):
            await commit.aclose()
        await asyncio.sleep(1)
        assert not new._table.data.values


@pytest.mark.parametrize("directories", [True, False])
def test_fencing_tokens_increase_and_ids_differ_across_restarts(directories):
    """With data directories, even if each next holder's wall clock is a day behind."""
    tokens, ids, turn = [], [], [1]

    async def main(node):
        while node.number != turn[0]:
            await asyncio.sleep(0.1)
        locks = tools.Semaphores(service := tools.Service(node, "s"))
        service.entry(lambda request: request.id, name="id")
        async with service:
            ids.append(await service.call("id"))
            async with locks.hold("job") as token:
                tokens.append(token)
                await service.serve()

    async def faults(cluster):
        for days, (victims, holder) in enumerate([((1,), 2), ((1, 2, 3), 1), ((1, 2, 3), 1)], 1):
            await asyncio.sleep(3)
            cluster.crash(*victims)
            if directories or len(victims) == 1:
                cluster.skew_clock(holder, -86_400 * days)
            turn[0] = holder
            cluster.start(*victims)
        await asyncio.sleep(3)

    simulate(main, faults=faults, directories=directories, seconds=13)
    assert len(tokens) == len(set(ids)) == 4
    assert tokens == sorted(set(tokens))


def test_a_service_that_joins_again_leaves_the_exclusion_of_a_plain_group_to_the_program():
    async def main(node):
        service = tools.Service(node, "s", rejoin=True)
        tools.Replicated(service, "r", Register)
        async with service, node.join("g"), node.spawn() as other:
            await other.kill("g")
            await asyncio.sleep(3)
            assert await other.lookup("s") == (await node.ready(),)
            with pytest.raises(vsync.Excluded):
                await node.lookup("g")
        return "told"

    assert simulate(main, nodes=1).results == {1: "told"}


def test_added_reports_a_group_that_was_lost_before_it_was_handed_out():
    async def main(node):
        async with node.spawn() as guest, node.spawn() as host, host.join("g") as group:
            await group.add(await guest.ready())
            await node.kill("g")
            with pytest.raises(vsync.Excluded):
                await guest.added().__aenter__()
        return "told"

    assert simulate(main, nodes=1).results == {1: "told"}


@pytest.mark.parametrize("source", ["group", "sites", "majority"])
def test_an_exclusion_that_any_read_has_raised_is_not_raised_again(source):
    async def main(node):
        sources = {"group": node.join("inner"), "sites": node.monitor(), "majority": node.monitor_majority()}
        async with node.join("outer"), node.spawn() as other:
            async with sources[source] as events:
                await other.kill("outer")
                with pytest.raises(vsync.Excluded):
                    await anext(events)
            with contextlib.suppress(vsync.Excluded):  # it would restart main for ever
                return await node.lookup("outer")

    assert simulate(main, nodes=1).results == {1: ()}


@pytest.mark.parametrize("daemons", [False, True])
@pytest.mark.parametrize("program", ["new", "client", "told", "member"])
def test_has_majority_returns_without_a_call_unless_that_would_hide_a_lost_group(program, daemons):
    """A program that waits for it makes no call that would start its next process."""

    async def main(node):
        async with node.spawn() as other, contextlib.AsyncExitStack() as blocks:
            if program == "client":
                await other.ready()
                other._process.line.fail("it is too slow")
            elif program != "new":
                group = await blocks.enter_async_context(other.join("g"))
                await node.kill("g")
            if program == "told":
                with pytest.raises(vsync.Excluded):
                    await group.flush()
                await blocks.aclose()
            for _ in range(3):
                await asyncio.sleep(1)
                has_majority = other.has_majority
            return has_majority

    assert simulate(main, nodes=1, daemons=daemons, seconds=9).results == {1: program != "member"}


def test_the_log_names_an_exclusion_that_comes_out_of_nested_task_groups(caplog) -> None:
    """The text of a group would read like a bug of the application."""

    async def nested(group, depth: int) -> None:
        if not depth:
            async for _ in group:
                pass
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(nested(group, depth - 1))

    async def main(node) -> None:
        async with node.join("g") as group:
            await nested(group, 3)

    async def faults(cluster) -> None:
        await asyncio.sleep(1)
        cluster.cut(3)
        await asyncio.sleep(3)
        cluster.heal()

    simulate(main, faults=faults, seconds=7)
    (restart,) = [each for each in caplog.records if getattr(each, "event", "") == "restarting the application"]
    assert "excluded" in restart.fields["reason"]
