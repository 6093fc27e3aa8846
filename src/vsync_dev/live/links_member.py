"""The program of the nodes under `vsync dev links`: `python links_member.py SECONDS`.

When all three nodes are members, each keeps two ABCASTs in flight for that long, of sizes up to the limit. It prints
the bytes that it has sent when all of them have arrived, or `excluded`. It runs until its standard input ends.
"""

from __future__ import annotations

import asyncio
import sys
import time
from random import Random
from typing import Final

from vsync.node import Excluded, Message, Node
from vsync_dev.live.commands import end_with_the_parent

NODES: Final = 3
SIZES: Final = (64, 20_000, 300_000, (1 << 20) - 100)
IN_FLIGHT: Final = 2


async def _load(node: Node, seconds: float) -> None:
    chance, sent, in_flight, end = Random(node.number), 0, 0, None
    async with node.join("g", messages=bytes) as group:
        async for event in group:
            if not isinstance(event, Message):
                if end is not None:
                    raise Excluded("another node was excluded")
                end = time.monotonic() + seconds if len(group.view.members) == NODES else None
            elif event.sender.site == node.number:
                sent, in_flight = sent + len(event.body), in_flight - 1
                if not in_flight and end and time.monotonic() >= end:
                    print(sent)
            while end and time.monotonic() < end and in_flight < IN_FLIGHT:
                await group.abcast(bytes(chance.choice(SIZES)), uniform=True)
                in_flight += 1


async def _main(seconds: float) -> None:
    async with Node() as node:
        try:
            await _load(node, seconds)
        except Excluded:
            print("excluded")


if __name__ == "__main__":
    end_with_the_parent()
    asyncio.run(_main(float(sys.argv[1])))
