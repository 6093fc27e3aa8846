"""The watermark by which a service that has lost its locks knows for how long sessions may still rely on them.

Its value, a *mark*, is a generation in the high bits and a timeout in the low ones. So within a generation the
watermark keeps the longest timeout, and the next generation can begin with a shorter one.

Spec: GracePeriod.
"""

from __future__ import annotations

import hashlib
import math
from typing import Final

from vsync.node.client.process import Process
from vsync.node.values.watermark_names import NAME_BYTES_MAX

GENERATION: Final = 1 << 30
"""More milliseconds than any timeout has."""
SECONDS_MIN: Final = 1
"""A holder with a shorter timeout has this long to notice a restart."""


async def read_mark(process: Process, service: str) -> int:
    """Return the mark as this node knows it. That is the latest one if the node has a lease afterwards."""
    return (await process.raise_watermark(_watermark_of(service), 0)).value


async def raise_mark(process: Process, service: str, mark: int) -> int:
    """Return this mark once all nodes have it."""
    await process.raise_watermark(_watermark_of(service), mark)
    return mark


async def cover(process: Process, service: str, timeout: float) -> int:
    """Make the next grace period at least this long, and return the mark.  Spec: GracePeriod!Cover."""
    return await raise_mark(process, service, mark_of(await read_mark(process, service) // GENERATION, timeout))


async def begin(process: Process, service: str) -> int:
    """Begin a grace period and return its mark, or 0 if none is needed.  Spec: GracePeriod!Start."""
    if mark := await read_mark(process, service):
        await raise_mark(process, service, mark)  # a member may have failed while it raised this
    return await raise_mark(process, service, mark + GENERATION) if seconds_of(mark) else 0


def mark_of(generation: int, *timeouts: float) -> int:
    """Return the mark that covers these timeouts."""
    return generation * GENERATION + max((math.ceil(1000 * max(each, SECONDS_MIN)) for each in timeouts), default=0)


def seconds_of(mark: int) -> float:
    """Return the length of a grace period."""
    return mark % GENERATION / 1000


def is_current(covered: int, mark: int) -> bool:
    """Whether the present mark still covers what an earlier one did.  Spec: GracePeriod!IsCurrent."""
    return covered <= mark and covered // GENERATION == mark // GENERATION


def _watermark_of(service: str) -> str:
    name = f"grace period of {service}"
    return name if len(name.encode()) <= NAME_BYTES_MAX else hashlib.sha256(name.encode()).hexdigest()
