"""One exercise each for a `Counter`, a `Board`, a `Configuration` and `News`."""

from __future__ import annotations

import asyncio

from models.toolkit.reference import raising
from vsync import Refused, Unreadable, tools

LEAST, GREATEST = -(2**63), 2**63 - 1


async def count_far_down(counter, life):
    return await counter.add(LEAST + 1)


async def count_to_the_limits(counter, life, value):
    assert await counter.get() == value == LEAST + 1
    assert await counter.add(-1) == LEAST
    with raising(Refused):
        await counter.add(-1)
    assert not await counter.compare_and_set(0, 1)
    assert await counter.compare_and_set(LEAST, GREATEST)
    with raising(Refused):
        await counter.add()
    assert await counter.add(-GREATEST) == 0


async def fill_a_board(board, life):
    """A topic has a value beside its postings, and its name begins that of another."""
    for topic in "ab", "a", "b":
        await board.post(topic, 0)
    return [await board.add(topic, 0) for topic in ("a", "ab", "a")]


async def edit_a_board(board, life, ids):
    first, other, second = ids
    assert await board.read("a") == {"a": 0, "ab": 0}
    assert await board.wait_for("a") == 0
    assert [*await board.postings("a")] == [first, second]
    await board.remove("a", first)
    await board.remove("a", other)
    third = await board.add("a", 3)
    await board.post("a", None)
    await board.post("c", 1)
    assert await board.read() == {"ab": 0, "b": 0, "c": 1}
    assert [*(await board.postings("a")).items()] == [(second, 0), (third, 3)]
    assert await board.postings("ab") == {other: 0}
    with raising(TimeoutError):
        await asyncio.wait_for(board.wait_for("a"), 0.1)
    await board.post("a", 2)
    for write, value in (board.post, "text"), (board.add, "text"), (board.add, None):
        with raising(Refused):
            await write("a", value)
    assert await board.read("a") == {"a": 2, "ab": 0}


async def clear_a_setting(setting, life):
    await setting.set(None)


async def change_a_setting(setting, life, _):
    assert (await setting.get(), setting.value) == (None, None)
    await setting.set((2,))
    with raising(Refused):
        await setting.set("text")
    assert (setting.value, await setting.get()) == ((2,), (2,))


async def subscribe_twice(news, life):
    """The subscriptions of one process are independent, and a read that is cancelled loses nothing."""
    await news.post(-1)
    with raising(Refused):
        await news.post(object())
    async with news.subscribe() as first:
        with raising(TimeoutError):
            await asyncio.wait_for(anext(first), 0.01)
        async with news.subscribe() as second:
            await news.post(0)
            await tools.News(life.node, news.subject).post("text")
            for postings in second, first:
                posting = await anext(postings)
                assert posting.body == 0
                assert isinstance(await anext(postings), Unreadable)
        unwanted = ("news", posting.sender, -2, news.subject)
        async with tools.filtering(life.node, lambda arrival: arrival != unwanted):
            for body in -2, -3:
                await news.post(body, ordered=False)
            assert (await anext(first)).body == -3
