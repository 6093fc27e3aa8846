"""Each state of a logged service is restored after all members have failed, or is known to end with them."""

import asyncio
import contextlib

import pytest

from support.node_clusters import Live, as_in_run, cluster_test, until
from support.services import logged_services, serving
from vsync import tools
from vsync.node.values.eras import first_count
from vsync.testing import simulate
from vsync.tools.logs.log import LogFile
from vsync.tools.logs.log_copies import log_path


def switch(client):
    return tools.Configuration(client, "mode", str, "first")


async def restarted(live: Live, members: list, build) -> list:
    """Crash all nodes at once, and start a logged member at each."""
    live.crash(1, 2, 3)
    await asyncio.wait([each.task for each in members])
    members = [serving(node, lambda s: (tools.Recovery(s), build(s))[1]) for node in await live.start()]
    await until(lambda: all(len(each.members) == 3 for each in members))
    return members


@cluster_test(worlds=("virtual daemons",), remember=True)
async def test_a_configuration_survives_from_the_updates_and_from_the_checkpoint(live: Live) -> None:
    """A member sets it, and then a client. The last restart finds it only in the checkpoints of the one before."""
    members, _ = await logged_services(live, switch)
    await members[1].tool.set("by a member")
    members = await restarted(live, members, switch)
    assert [await each.tool.get() for each in members] == ["by a member"] * 3
    await switch(tools.Client(members[2].node, "s")).set("by a client")
    for _ in range(2):
        members = await restarted(live, members, switch)
        assert [await each.tool.get() for each in members] == ["by a client"] * 3


@cluster_test(worlds=("virtual",), remember=True)
async def test_a_change_of_a_configuration_returns_only_when_all_members_have_logged_it(live: Live) -> None:
    """One disk is slow."""
    (a, _, c), client = await logged_services(live, switch)
    writer, may_write = c._member.recovery._writer, asyncio.Event()
    write = writer._write

    async def late(*given) -> None:
        await may_write.wait()
        await write(*given)

    writer._write = late
    changes = [asyncio.create_task(each.set("changed")) for each in (a.tool, switch(client))]
    await asyncio.sleep(0.5)
    assert (c.tool.value, [each.done() for each in changes]) == ("changed", [False, False])
    may_write.set()
    await asyncio.gather(*changes)


def test_each_state_of_a_tool_is_logged_or_listed_as_ending_with_the_members() -> None:
    """If a new tool fails here, log its state, or add it to the table in docs/guides/tools.md."""

    async def main(node) -> set[str]:
        service = tools.Service(node, "s")
        for tool in (tools.Map, tools.Queue, tools.Board, tools.Store):
            tool(service, tool.__name__, int)
        tools.Counter(service, "counter"), switch(service), tools.Semaphores(service), tools.Migration(service)
        tools.Scheduler(clock := tools.Clock(service), "jobs", print), tools.Sensors(clock, keep=1)
        member = service._member
        assert not member.rollout.states_of_application()
        states = service.states | member.states.logged
        return {name for name, state in states.items() if state not in member.states.replicas.values()}

    assert simulate(main, nodes=1).results[1] == {"locks Store", "migration", "sensors", "past readings"}


# -- Removed tools ------------------------------------------------------------------------------


def earlier(service):
    return {"users": tools.Map(service, "users", int)}


def later(service):
    added = {"carts": tools.Map(service, "carts", int), "jobs": tools.Queue(service, "jobs", int)}
    return earlier(service) | added | {"mode": switch(service)}


async def rolled_back(live: Live) -> list:
    """Members of the earlier release, after those of the later one have used all of its tools."""
    live.patch.setattr("vsync.tools.members.sessions.TIMEOUT_SECONDS", 0.1)
    members, _ = await logged_services(live, later)
    made = members[0].tool
    await made["carts"].put("kept", 1)
    as_in_run(members[0].node)
    await made["carts"].put("ephemeral", 2, ephemeral=True)
    await made["jobs"].put(3)
    await made["mode"].set("changed")
    members = await restarted(live, members, earlier)
    await members[1].tool["users"].put("ann", 4)
    return members


async def contents(made: dict) -> list:
    await asyncio.sleep(0.5)  # for the ephemeral key to go
    carts = [await made["carts"].get(key) for key in ("kept", "ephemeral")]
    return [*carts, (await made["jobs"].counts()).ready, await made["mode"].get(), await made["users"].get("ann")]


@pytest.mark.long
@cluster_test(worlds=("virtual",), remember=True)
async def test_the_data_of_removed_tools_is_in_every_log_until_they_return(live: Live) -> None:
    """The earlier release restarts from logs that it has written itself, too."""
    members = await restarted(live, await rolled_back(live), earlier)
    await asyncio.sleep(0.2)
    for member in members:
        member.stop()
        await member.task
        with contextlib.closing(LogFile(log_path(member.node.settings.directory, "s"))) as file:
            assert len(file.read().checkpoint) == 4
    assert await contents((await restarted(live, members, later))[2].tool) == [1, None, 1, "changed", 4]


@pytest.mark.long
@cluster_test(worlds=("virtual",), remember=True)
async def test_removed_tools_return_node_by_node_with_their_data(live: Live) -> None:
    """Members with and without the tools hand it on. Once they are enabled, a joiner gets their current state."""
    members = await rolled_back(live)

    async def replace(index: int, build) -> None:
        members[index].stop()
        await members[index].task
        members[index] = serving(members[index].node, lambda s: (tools.Recovery(s), build(s))[1])
        await until(lambda: len(members[index].members) == 3)
        await asyncio.sleep(0.1)

    for index, build in ((0, later), (1, earlier), (2, earlier), (1, later), (2, later)):
        for each in members if (index, build) == (1, later) else ():  # one has the tools, and two retain the items
            each._member.states.begin_era(1)
        await replace(index, build)
    assert len(revisions := {each.tool["carts"]._hosted.data.revision for each in members}) == 1
    assert min(revisions) >= first_count(1)
    assert [await contents(each.tool) for each in members] == [[1, None, 1, "changed", 4]] * 3
    await members[0].tool["carts"].put("kept", 5)
    await replace(1, later)
    assert await members[1].tool["carts"].get("kept") == 5
    assert await contents((await restarted(live, members, later))[0].tool) == [5, None, 1, "changed", 4]


def test_the_data_of_a_removed_tool_is_reported_and_deleted_only_on_request(tmp_path, caplog) -> None:
    """Naming an item whose tool is there does nothing."""

    def release(names: list[str], discard: tuple[str, ...] = ()) -> list[int]:
        async def main(node) -> list[int]:
            tools.Recovery(service := tools.Service(node, "s"), discard=discard)
            counters = [tools.Counter(service, name) for name in names]
            async with service:
                return [await each.add() for each in counters]

        return simulate(main, nodes=1, directory=tmp_path).results[1]

    assert release(["a", "b", "c"]) == [1, 1, 1]
    assert release(["a"], discard=("counter a", "counter b")) == [2]
    reported = [(each.event.split()[0], each.fields["item"]) for each in caplog.records if "item" in each.fields]
    assert reported == [("discarding", "counter b"), ("keeping", "counter c")]
    assert release(["a", "b", "c"]) == [3, 1, 2]


def test_a_filter_does_not_drop_the_replies_to_a_logged_configuration() -> None:
    async def main(node):
        setting = switch(service := tools.Service(node, "s"))
        tools.Recovery(service)
        async with service, node.spawn() as other, tools.filtering(other, lambda arrival: False):
            await switch(tools.Client(other, "s")).set("second")
            return setting.value

    assert simulate(main, nodes=1, directories=True, seconds=10).results == {1: "second"}


def test_a_configuration_that_was_sent_is_not_refused_if_its_member_leaves() -> None:
    """`Refused` would say that nothing has changed."""

    async def main(node):
        setting = switch(service := tools.Service(node, "s"))
        async with service:
            await asyncio.sleep(1 if node.number == 2 else 3)
            if node.number == 1:
                return setting.value
            change = asyncio.create_task(setting.set("second"))
            await asyncio.sleep(0)
        with pytest.raises(tools.CallFailed, match="may have taken effect"):
            await change

    assert simulate(main, nodes=2, seconds=6).results == {1: "second", 2: None}
