"""The programs of the nodes that are measured: `python member.py PROGRAM ARGUMENT...`.

Each prints JSON, one value a line, and runs until it is killed, or its standard input ends.
"""

from __future__ import annotations

import asyncio
import json
import struct
import sys
import time
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Final

from vsync.node import Group, Message, Node, View, run
from vsync_dev.live.commands import end_with_the_parent, listen, obey

WARM_UP_SECONDS: Final = 0.5
PAUSE_SECONDS: Final = 0.002
"""The pause between two messages whose latency is measured."""
STEADY_SECONDS: Final = 0.01


async def flood(kind: str, senders: str, size: str, seconds: str, node: Node) -> None:
    """Multicast as fast as possible, and print how many messages are read per second."""

    async def send() -> None:
        multicast, body = _multicast(group, kind), bytes(int(size))
        while node.number <= int(senders):
            await multicast(body)

    async def measure() -> None:
        await asyncio.sleep(WARM_UP_SECONDS)
        began, before = time.monotonic(), read
        await asyncio.sleep(float(seconds))
        print((read - before) / (time.monotonic() - began))

    read = 0
    async with node.join("g", messages=bytes) as group, asyncio.TaskGroup() as tasks:
        await _wait_for_all(group, node)
        tasks.create_task(send())
        tasks.create_task(measure())
        async for _ in group:
            read += 1


async def latency(kind: str, size: str, count: str, node: Node) -> None:
    """The first node multicasts the time, now and then; all print how many seconds each message took to be read."""
    async with node.join("g", messages=tuple[float, bytes]) as group:
        await _wait_for_all(group, node)
        took = []
        for _ in range(int(count)):
            if node.number == 1:
                await asyncio.sleep(PAUSE_SECONDS)
                await _multicast(group, kind)((time.perf_counter(), bytes(int(size))))
            event = await anext(group)
            assert isinstance(event, Message)
            took.append(round(time.perf_counter() - event.body[0], 6))
        print(took)
        await asyncio.Event().wait()


async def bursts(kind: str, node: Node) -> None:
    """Stay in one group, and answer each command on the standard input with the result of a short measurement."""

    async def flood(size: int, senders: int, seconds: float) -> tuple[int, float, float]:
        """Return how many messages were read, and from when to when. An empty message is a sender's last."""

        async def send() -> None:
            body, is_over = bytes(size), list[bool]()
            asyncio.get_running_loop().call_later(seconds, is_over.append, True)
            while not is_over:
                await multicast(body)
            await multicast(b"")

        read, began = 0, time.monotonic()
        async with asyncio.TaskGroup() as tasks:
            if node.number <= senders:
                tasks.create_task(send())
            async for event in group:
                assert isinstance(event, Message), "a member was excluded: the host is too busy"
                read += 1
                if not event.body and not (senders := senders - 1):
                    break
        return read, began, time.monotonic()

    async def latency(size: int, count: int) -> list[float]:
        took = []
        for _ in range(count):
            if node.number == 1:
                await asyncio.sleep(PAUSE_SECONDS / 2)
                await multicast(struct.pack("d", time.monotonic()).ljust(size))
            event = await anext(group)
            assert isinstance(event, Message), "a member was excluded: the host is too busy"
            took.append(round(time.monotonic() - struct.unpack_from("d", event.body)[0], 7))
        return took

    listen()
    async with node.join("g", messages=bytes) as group:
        await _wait_for_all(group, node)
        multicast = _multicast(group, kind)
        print(json.dumps("ready"))
        await obey({"flood": flood, "latency": latency})


async def steady(node: Node) -> None:
    """Multicast at a steady pace. Print for each message whether this member leads, as 1 or 0; for a view, `view`."""

    async def send() -> None:
        while True:
            await group.abcast(bytes(64))
            await asyncio.sleep(STEADY_SECONDS)

    async with node.join("g") as group, asyncio.TaskGroup() as tasks:
        await _wait_for_all(group, node)
        tasks.create_task(send())
        async for event in group:
            print(int(node.number == 1) if isinstance(event, Message) else "view")


async def _wait_for_all(group: Group, node: Node) -> None:
    async for event in group:
        if isinstance(event, View) and len(event.members) == len(node.cluster):
            return


def _multicast(group: Group, kind: str) -> Callable[[object], Awaitable[None]]:
    return partial(group.abcast, uniform=True) if kind == "uniform" else getattr(group, kind)


if __name__ == "__main__":
    if sys.argv[1] != "bursts":
        end_with_the_parent()
    programs: dict[str, Callable[..., Awaitable[None]]] = {
        "flood": flood,
        "latency": latency,
        "bursts": bursts,
        "steady": steady,
    }
    run(partial(programs[sys.argv[1]], *sys.argv[2:]))
