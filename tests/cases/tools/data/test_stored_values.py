"""Members keep values as bytes. So neither their types nor the `==` of a class decide anything."""

import dataclasses

import pytest

import vsync
from support.node_clusters import Live, cluster_test
from support.services import services
from vsync import tools


@dataclasses.dataclass
class Task:
    priority: int
    worker: str = dataclasses.field(compare=False)


@cluster_test(worlds=("virtual",))
async def test_a_map_compares_values_as_they_are_stored(live: Live) -> None:
    """A record still stands for what was read when its value has been edited."""
    (member,), _ = await services(live, lambda service: tools.Map(service, "m", Task), 1)
    await member.tool.put("k", Task(1, "a"))
    assert not await member.tool.compare_and_set("k", Task(1, "b"), None)
    record = await member.tool.record("k")
    record.value.priority = 2
    assert await member.tool.compare_and_set("k", record, record.value)


@cluster_test(worlds=("virtual",))
async def test_a_member_keeps_a_value_that_it_cannot_read(live: Live) -> None:
    """A later release of the application may write another type."""
    (member,), client = await services(live, lambda s: (tools.Map(s, "m", Task), tools.Store(s, "s", Task)), 1)
    map, store = tools.Map(client, "m", str), tools.Store(client, "s", str)
    await map.put("k", "text")
    async with store.transaction() as transaction:
        await transaction.put("k", "text")
    for read in member.tool[0].get("k"), member.tool[1].snapshot():
        with pytest.raises(vsync.Refused):
            await read
    assert await map.scan() == await store.snapshot() == {"k": "text"}
