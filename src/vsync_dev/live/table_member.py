"""A member of the replicated table that `vsync_dev.live.table` and `puts` measure.

It answers each of its commands with one number:

- ``[WORKLOAD, IN_FLIGHT, SECONDS]``: the operations per second of that workload.
- ``["leader"]``: the node of the oldest member.
- ``["gap", SECONDS]``: the longest time between two puts.

The last release may run this file, so it uses only those parts of vsync that both have.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable
from functools import partial
from random import random
from typing import Final

from vsync import tools
from vsync.node import Node, run
from vsync.tools.data.boards import Table
from vsync_dev.live.commands import listen, obey

MEMBERS: Final = 3
KEYS: Final = [f"key {number}" for number in range(1000)]
VALUE: Final = bytes(64)

Operation = Callable[[], Awaitable[object]]


def any_key() -> str:
    """Choose a key at random."""
    return KEYS[int(random() * len(KEYS))]


async def rate(operation: Operation, in_flight: int, seconds: float) -> float:
    """Return the operations per second of so many tasks, each of which waits for its result."""

    async def repeat() -> int:
        times = 0
        while not times or time.monotonic() < began + seconds:
            await operation()
            times += 1
        return times

    began = time.monotonic()
    return sum(await asyncio.gather(*(repeat() for _ in range(in_flight)))) / (time.monotonic() - began)


async def gap(operation: Operation, seconds: float) -> float:
    """Repeat an operation, and return the longest time that it takes."""
    began = last = time.monotonic()
    longest = 0.0
    while last < began + seconds:
        await operation()
        longest, last = max(longest, time.monotonic() - last), time.monotonic()
    return longest


async def main(node: Node) -> None:
    """Serve the table in memory, with a log, and with transactions; and run the workloads that are asked for."""
    listen()
    plain = tools.Service(node, "plain", in_memory=True)
    durable, bank = tools.Service(node, "durable"), tools.Service(node, "bank")
    in_memory = tools.Replicated(plain, "table", Table)
    doors, store = tools.Semaphores(plain), tools.Store(bank, "accounts", bytes)
    balances = tools.Map(bank, "balances", bytes)
    values = tools.Map(durable, "values", bytes)
    tools.Recovery(durable)
    tools.Recovery(bank)

    async def lock() -> None:
        async with doors.hold("door"):
            pass

    async def transaction() -> None:
        first = int(random() * (len(KEYS) - 1))
        async with store.transaction() as each:
            for key in KEYS[first : first + 2]:
                await each.get(key, for_update=True)
                await each.put(key, VALUE)

    async def transact() -> None:
        """The reads can be local, because the commit checks their revisions."""
        first = int(random() * (len(KEYS) - 1))
        while True:
            seen = {key: await balances.record(key, linearizable=False) for key in KEYS[first : first + 2]}
            if await balances.transact(seen, dict.fromkeys(seen, VALUE)):
                return

    async def leader() -> int:
        return durable.members[0].site

    operations: dict[str, Operation] = {
        "put": lambda: values.put(any_key(), VALUE),
        "memory": lambda: in_memory.update({any_key(): VALUE}),
        "read": lambda: values.get(any_key()),
        "local": lambda: values.get(any_key(), linearizable=False),
        "lock": lock,
        "transaction": transaction,
        "transact": transact,
    }
    async with plain, durable, bank:
        for service in plain, durable, bank:
            while len(service.members) < MEMBERS:
                await asyncio.sleep(0.05)
        loads = {workload: partial(rate, operation) for workload, operation in operations.items()}
        await obey({**loads, "leader": leader, "gap": partial(gap, operations["put"])})


if __name__ == "__main__":
    run(main)
