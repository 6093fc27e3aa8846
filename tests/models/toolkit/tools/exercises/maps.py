"""The conditions of a `Map`, the ends of its history, and results that need several replies."""

from __future__ import annotations

import asyncio

from models.toolkit.reference import raising
from vsync import Refused, tools

HISTORY = 4
PAGE = bytes(2**18)  # a value that fills a reply


async def store_values(map, life):
    await map.transact({}, {"": False, "dict": {"a": 1, "b": 2}, "list": [2, 1], "zero": 0})
    return await map.record("zero")


async def compare_values(map, life, zero):
    assert await map.get("") is False
    assert not await map.compare_and_set("zero", None, None)
    assert not await map.compare_and_set("zero", False, 1)
    assert not await map.compare_and_set("zero", None, 1)
    assert not await map.transact({"zero": 0, "list": [1, 2]}, {"zero": 1})
    assert await map.compare_and_set("zero", zero, 0)
    assert not await map.compare_and_set("zero", zero, 1), "a record matches after an equal value was written"
    assert not await map.transact({"zero": zero}, {"zero": 1})
    assert await map.transact({"dict": {"b": 2, "a": 1}, "absent": None}, {"absent": None})
    assert await map.compare_and_set("absent", None, None)
    edited = await map.record("dict")
    edited.value.clear()
    assert await map.compare_and_set("dict", edited, None)
    found = await map.scan()
    assert ([*found.items()], found.revision) == ([("", False), ("list", [2, 1]), ("zero", 0)], 6)


async def compare_with_a_type(map, life, zero):
    """Only the handle knows that the order of a set does not count."""
    sets = tools.Map(tools.Client(life.node, life.system.tools["map"].service), map.name, set[int])
    assert not await sets.compare_and_set("list", {1}, {3})
    assert not await sets.transact({"list": {1, 2}, "zero": None}, {"list": {3}})
    assert await sets.compare_and_set("list", {1, 2}, {3})
    with raising(Refused):
        await sets.get("zero")
    for key, value, ttl in ("k", 0, None), ("k", None, None), ("k", {1}, 0), ("k" * 1025, {1}, None):
        with raising(Refused):
            await sets.put(key, value, ttl=ttl)
    assert await sets.put("k" * 1024, set()) == 6
    assert await map.delete_prefix("list") == 1
    assert await map.delete("zero")
    assert not await map.delete("zero")


async def overfill_the_history(map, life):
    return [await map.put("old", number) for number in range(HISTORY + 1)][-1]


async def watch_from_far_behind(map, life, revision):
    for after in 0, revision + 1:
        with raising(tools.Compacted):
            await anext(map.watch("old", after=after))
    assert await anext(map.watch("old", after=1)) == ("old", 1, 2)
    watch = map.watch("a/", after=(await map.scan("a/")).revision)
    await map.transact({}, {"a/2": 0, "a/": 0} | {f"b/{number}": 0 for number in range(20)})
    for prefix in "a/2", "b/0", "b/19":  # a transaction counts as one change
        assert await _next_keys(map.watch(prefix, after=revision)) == [prefix]
    for key in "a/1", *"c" * HISTORY, "a/3":  # a watch that has asked lately outlasts the history
        await map.put(key, 0)
    assert [await _next_keys(watch) for _ in range(3)] == [["a/2", "a/"], ["a/1"], ["a/3"]]


async def read_pages(map, life):
    """A scan is of one revision, although keys on both of its pages change meanwhile."""
    await map.transact({}, {"a": 0, "b": PAGE, "c": 0, "d": 0})
    watch = map.watch(after=0)
    assert await _next_keys(watch) == [*"abcd"]
    found, _ = await asyncio.gather(map.scan(), map.transact({}, {"a": None, "c": 1, "aa": 1}))
    assert found.pop("b") == PAGE
    assert [*found.items()] == {4: [("a", 0), ("c", 0), ("d", 0)], 7: [("aa", 1), ("c", 1), ("d", 0)]}[found.revision]
    assert await _next_keys(watch) == ["a", "c", "aa"]


async def watch_from_now(map, life, zero):
    """A read that is cancelled loses nothing, and one watch does not disturb another."""
    first, second = map.watch("l"), map.watch("z")
    assert first.revision is None
    for watch in first, second:
        while watch.revision is None:
            with raising(TimeoutError):
                await asyncio.wait_for(anext(watch), 0.1)
    began = life.history.now()

    async def write():
        await map.put("l", 0)
        await map.delete_prefix("")

    assert await asyncio.gather(_next_keys(first), _next_keys(second), write()) == [["l"], ["zero"], None]
    assert await _next_keys(first) == ["l", "list"]
    assert life.history.now() < began + 3, "a watch is not woken"


async def _next_keys(watch):
    """Read the changes of one transaction."""
    changes = [await anext(watch)]
    while not changes[-1].ends_transaction:
        changes.append(await anext(watch))
    return [change.key for change in changes]


EXERCISES = (
    (store_values, compare_values),
    (overfill_the_history, watch_from_far_behind),
    (store_values, watch_from_now),
    (None, read_pages),
    (store_values, compare_with_a_type),
)
