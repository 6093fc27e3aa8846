"""A tool keeps the same promises at a member and at a client, and for an error as for a result."""

import asyncio
import contextlib

import pytest

from support.node_clusters import Live, cluster_test, until
from support.services import services, serving
from vsync import tools
from vsync.tools.data.hosted import POLL_SECONDS
from vsync.tools.data.replicated import item_of_tool

virtual = cluster_test(worlds=("virtual",))
at_both = pytest.mark.parametrize("role", ["member", "client"])


@contextlib.asynccontextmanager
async def lagging(member: tools.Service):
    """The member handles no event for the first half second of the block."""
    pause = asyncio.create_task(member._member.process.between_events("s", lambda _: asyncio.sleep(0.5)))
    await asyncio.sleep(0.01)
    yield
    await pause


class Seats:
    def __init__(self) -> None:
        self.free = {"1A": "window"}

    def update(self, seat: str) -> None:
        del self.free[seat]

    def read(self, outcome: str) -> str | None:
        return self.free["1A"] if outcome == "error" else self.free.get("1A")


@at_both
@pytest.mark.parametrize("outcome", ["result", "error"])
@virtual
async def test_all_members_have_what_a_linearizable_read_has_shown(live: Live, role, outcome) -> None:
    def build(service: tools.Client) -> tools.Item:
        return item_of_tool(service, "seats", Seats)

    (a, b, _), client = await services(live, build)
    seats = a.tool if role == "member" else build(client)
    async with lagging(b):
        await seats.send("1A")
        with pytest.raises((KeyError, tools.EntryFailed)) if outcome == "error" else contextlib.nullcontext():
            assert await seats.read(outcome, linearizable=True) is None
        assert not b.tool.data.free


@at_both
@virtual
async def test_all_members_have_a_configuration_that_is_set_and_get_returns_a_copy(live: Live, role) -> None:
    def build(service: tools.Client) -> tools.Configuration:
        return tools.Configuration(service, "ports", list[int], [])

    (a, b, _), client = await services(live, build)
    ports = a.tool if role == "member" else build(client)
    async with lagging(b):
        await ports.set([80])
        assert b.tool.value == [80]
    (await ports.get()).append(443)
    assert await ports.get() == ports.value == [80]


@at_both
@virtual
async def test_a_clock_continues_when_the_oldest_member_fails(live: Live, role) -> None:
    (_, b, _), client = await services(live, lambda service: tools.Clock(service, every=0.1))
    clock = b.tool if role == "member" else tools.Clock(client, every=0.1)
    began = await clock.now()
    await asyncio.sleep(0.1)
    live.crash(1)
    await clock.sleep_until(began + 5)
    assert await clock.now() == pytest.approx(began + 5, abs=0.1)


def table(service: tools.Client) -> tools.Map:
    return tools.Map(service, "m", int)


@at_both
@virtual
async def test_the_cursor_of_a_quiet_watch_follows_the_changes_of_other_keys(live: Live, role) -> None:
    (a,), client = await services(live, table, 1)
    watch = (a.tool if role == "member" else table(client)).watch("quiet/")
    reading = asyncio.ensure_future(anext(watch))
    await until(lambda: watch.revision is not None)
    revision = await a.tool.put("busy/1", 1)
    await asyncio.sleep(POLL_SECONDS + 1)
    assert watch.revision == revision
    reading.cancel()


@at_both
@virtual
async def test_a_quiet_watch_notices_that_its_map_was_lost(live: Live, role) -> None:
    nodes = await live.start()
    member = serving(nodes[0], table, rejoin=True)
    await until(lambda: member.is_open)
    watch = (member.tool if role == "member" else table(tools.Client(nodes[1], "s"))).watch("quiet/", after=0)
    await member.tool.put("quiet/1", 1)
    await anext(watch)
    await nodes[2].kill("s")
    await until(lambda: member.is_open and not member.tool._hosted.data.rows)
    await member.tool.put("busy/1", 1)
    with pytest.raises(tools.Compacted):
        await asyncio.wait_for(anext(watch), POLL_SECONDS + 1)
