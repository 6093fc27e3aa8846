"""The speed of three real nodes on this machine, by the clock on the wall.

Spec: none. Paper: Birman and Joseph 1987, section 7, Figure 2.
"""

from __future__ import annotations

import asyncio
import json
from typing import Any, Final

from vsync.dev.live import member
from vsync.errors import EngineError
from vsync.node.local import LocalCluster

LONE_MESSAGES: Final = 500
SECONDS_MAX: Final = 60
"""How long a measurement may take beyond its own time."""


def throughput(kind: str, senders: int, size: int, seconds: float, **settings: str) -> float:
    """How many messages the slowest member reads a second, while so many multicast as fast as they can."""
    return float(min(asyncio.run(_printed(("flood", kind, senders, size, seconds), seconds, settings))))


def latency(kind: str, size: int, **settings: str) -> tuple[float, float]:
    """The seconds from the call until the last member has read a lone message: the median, and the 99th percentile."""
    took = sorted(map(max, *asyncio.run(_printed(("lone", kind, size, LONE_MESSAGES), 0, settings))))
    return took[len(took) // 2], took[len(took) * 99 // 100]


async def _printed(arguments: tuple[object, ...], seconds: float, settings: dict[str, str]) -> list[Any]:
    cluster = LocalCluster([member.__file__, *map(str, arguments)], 3, **settings)
    try:
        async with cluster, asyncio.timeout(seconds + SECONDS_MAX):
            await cluster.start()
            return [json.loads((await cluster.line())[1]) for _ in cluster.addresses]
    except TimeoutError:
        raise EngineError(f"expected figures of the nodes, but none came in {seconds + SECONDS_MAX} s") from None
