"""A callback that lets a ``CancelledError`` out has failed, as with any other error."""

import asyncio
import concurrent.futures
import dataclasses
import datetime
from functools import partial
from types import SimpleNamespace

import pytest

from support.node_clusters import Live, cluster_test, until
from support.services import services, serving
from vsync import Refused, tools
from vsync.node.client.user_code import call_synchronously, stray_cancellation_as_error

alone = cluster_test(1, worlds=("virtual",), seconds=20)


def stray(*_) -> None:
    raise asyncio.CancelledError


@alone
async def test_the_scheduler_runs_the_next_action(live: Live) -> None:
    """The one that has failed counts as done."""
    ran = []
    (a,), _ = await services(live, lambda s: tools.Scheduler(tools.Clock(s), "x", lambda x: stray(ran.append(x))), 1)
    for key in "ab":
        await a.tool.set(key, 0, key)
    await until(lambda: ran == ["a", "b"])


@alone
async def test_a_service_continues_after_an_entry_an_update_or_a_filter(live: Live) -> None:
    """The caller gets the error."""

    class Data:
        update = staticmethod(stray)

    def build(service: tools.Service) -> None:
        service.entry(stray)
        service.entry(lambda request: 1, name="one")
        tools.Replicated(service, "data", Data)

    _, client = await services(live, build, 1)
    with pytest.raises(tools.EntryFailed, match="CancelledError"):
        await client.call("stray")
    with pytest.raises(tools.EntryFailed, match="CancelledError"):
        await tools.Item(client, "data").update(0)
    async with tools.filtering(client.node, stray):
        with pytest.raises(tools.EntryFailed, match="filter"):
            await client.call("one")
    joiner = serving(client.node, build)
    await until(lambda: joiner.is_open)


@alone
async def test_the_block_of_a_monitor_ends(live: Live) -> None:
    """It does not continue without reports."""
    (node,) = await live.start()
    with pytest.raises(RuntimeError, match="CancelledError"):
        async with tools.watching(node, joined=stray, present=True):
            await asyncio.sleep(1)


@alone
async def test_a_joiner_whose_state_cannot_be_loaded_gets_the_error(live: Live) -> None:
    """It does not seem to be cancelled."""
    (node,) = await live.start()
    state = SimpleNamespace(save=lambda: b"", load=stray)
    donor = serving(node, id, state=state)
    await until(lambda: donor.is_open)
    joiner = serving(await node.spawn().__aenter__(), id, state=state)
    await asyncio.wait([joiner.task])
    assert not joiner.task.cancelled()
    assert isinstance(joiner.task.exception(), RuntimeError)


@alone
async def test_a_supervised_program_is_started_again(live: Live) -> None:
    """Its launcher continues."""
    starts = []
    async with tools.Launcher(*await live.start(), {"p": lambda node: stray(starts.append(node))}, always=["p"]):
        await until(lambda: len(starts) > 1)


@alone
async def test_a_joiner_that_is_cancelled_while_it_loads_is_cancelled(live: Live) -> None:
    """That is no failure of its callback."""
    (node,) = await live.start()
    state = SimpleNamespace(save=lambda: b"", load=lambda data: asyncio.sleep(10))
    donor = serving(node, id, state=state)
    await until(lambda: donor.is_open)
    joiner = serving(await node.spawn().__aenter__(), id, state=state)
    await asyncio.sleep(0.5)
    joiner.task.cancel()
    await asyncio.wait([joiner.task])
    assert joiner.task.cancelled()


@alone
async def test_a_caller_gets_one_reason_from_each_kind_of_callback(live: Live) -> None:
    """It is that of earlier releases, since members remember the reasons of updates, and journals have them."""

    async def later(request) -> None:
        stray()

    class Data:
        update = read = staticmethod(stray)

    def build(service: tools.Service) -> None:
        service.entry(stray)
        service.entry(later)
        tools.coordinated(service, name="action")(stray)
        tools.Replicated(service, "data", Data)

    _, client = await services(live, build, 1)
    item = tools.Item(client, "data")
    for call in (*(partial(client.call, name) for name in ("stray", "later", "action")), item.update, item.read):
        with pytest.raises(tools.EntryFailed, match=r"CancelledError\(\)"):
            await call(0)


@alone
async def test_a_member_that_reads_its_own_replica_does_not_seem_to_be_cancelled(live: Live) -> None:
    """No site has to know of ``CancelledError``: it becomes an error where the callback is called."""

    class Data:
        update = read = staticmethod(stray)

    (member,), _ = await services(live, lambda service: tools.Replicated(service, "data", Data), 1)
    with pytest.raises(RuntimeError, match="CancelledError"):
        await member.tool.read(0)


@alone
async def test_the_cancellation_in_a_condition_reaches_the_task_that_waits_for_it(live: Live) -> None:
    """``until`` raises what its condition raises, as if the task had evaluated that itself."""
    (node,) = await live.start()
    async with tools.Service(node, "s") as service:
        with pytest.raises(asyncio.CancelledError):
            await service.until(stray)


@dataclasses.dataclass
class Undecodable:
    __post_init__ = stray


class Unencodable(datetime.tzinfo):
    utcoffset = stray


def decodes(request: tools.Request[Undecodable]) -> None:
    pass


def encodes(change) -> datetime.datetime:
    return datetime.datetime(2000, 1, 1, tzinfo=Unencodable())


class Decodes:
    def update(self, change: Undecodable) -> None:
        pass


class Encodes:
    update = staticmethod(encodes)


@pytest.mark.parametrize("calls", [1, 3])
@pytest.mark.parametrize("name", ["decodes", "encodes", "Decodes", "Encodes"])
@alone
async def test_a_service_continues_after_the_code_of_a_body_or_a_result(live: Live, name: str, calls: int) -> None:
    """Decoding and encoding run code of the application too, for single calls as for batched ones."""

    def build(service: tools.Service) -> None:
        service.entry(lambda request: 1, name="one")
        service.entry(decodes)
        service.entry(lambda request: encodes(None), name="encodes")
        for data in Decodes, Encodes:
            tools.Replicated(service, data.__name__, data)

    _, client = await services(live, build, 1)
    call = partial(client.call, name) if name.islower() else tools.Item(client, name).update
    errors = await asyncio.gather(*(call({}) for _ in range(calls)), return_exceptions=True)
    assert all(isinstance(each, tools.EntryFailed) and "CancelledError" in str(each) for each in errors), errors
    assert await client.call("one") == 1


def test_the_cancellation_of_the_task_itself_is_no_error() -> None:
    async def callback() -> None:
        with stray_cancellation_as_error():
            asyncio.current_task().cancel()
            await asyncio.sleep(0)

    with pytest.raises(asyncio.CancelledError):
        asyncio.run(callback())


def test_only_a_callback_whose_result_is_not_needed_may_return_a_future() -> None:
    future = concurrent.futures.Future()
    assert call_synchronously(lambda: future, may_start_work=True) is future
    with pytest.raises(Refused, match="nothing awaits its Future"):
        call_synchronously(lambda: future)
