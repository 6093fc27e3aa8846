"""A state that is loaded has nothing of an earlier one, as when a member joins a second time."""

import contextlib

from support.node_clusters import Live, cluster_test
from support.services import services
from vsync import tools


def build(service: tools.Service) -> list:
    service.stores = [tools.Store(service, name, int) for name in "xy"]
    return [
        tools.Map(service, "m", int),
        tools.Queue(service, "q", int),
        tools.Counter(service, "c"),
        tools.Board(service, "b", int),
        tools.Configuration(service, "setting", int, 0),
        tools.Semaphores(service),
    ]


@cluster_test(1, worlds=("virtual",))
async def test_a_member_that_has_used_each_tool_saves_what_it_has_loaded(live: Live) -> None:
    (member,), _ = await services(live, build, 1)
    map, queue, counter, board, setting, locks = member.tool
    first = member.save()
    await map.put("k", 1, ttl=60)
    await queue.put(1, key="k", remember=60)
    await counter.add()
    await board.post("k", 1)
    await setting.set(1)
    await locks.acquire("door")
    async with contextlib.AsyncExitStack() as block:
        for store in member.stores:
            transaction = await block.enter_async_context(store.transaction())
            await transaction.put("k", 1)
    assert member.save() != first
    await member._member.states.transferable.load_whole(first)
    assert member.save() == first
