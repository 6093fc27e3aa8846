"""Stores the length of a service's next grace period in a watermark of the cluster.

A service that restarts has forgotten its locks, but sessions may still rely on them until they time out. So it grants
nothing during a *grace period*, which is as long as the longest of those timeouts. It learns that length from a
watermark, which outlasts the service.

The value of the watermark is called a *mark* in this package. Its high bits are a *generation*, and its low bits are a
timeout in milliseconds. A watermark only grows. So within one generation it keeps the longest timeout, and the timeout
can become shorter only with the next generation.

Spec: GracePeriod.
"""

from __future__ import annotations

import hashlib
import math
from typing import Final

from vsync.node.client.process import Process
from vsync.node.values.watermark_names import NAME_BYTES_MAX

GENERATION: Final = 1 << 30
"""The amount by which a mark grows with each generation. It exceeds any timeout in milliseconds."""
SECONDS_MIN: Final = 1
"""The shortest grace period. A holder with a shorter timeout still gets this long to notice a restart."""


async def read_mark(process: Process, service: str) -> int:
    """Return this node's copy of the watermark that stores the grace period of ``service``.

    The value is known to be the latest one only if the node still has its lease after this call.
    """
    return (await process.raise_watermark(_watermark_of(service), 0)).value


async def raise_mark(process: Process, service: str, mark: int) -> int:
    """Raise the watermark that stores the grace period of ``service``, and return ``mark`` once all nodes have it."""
    await process.raise_watermark(_watermark_of(service), mark)
    return mark


async def cover(process: Process, service: str, timeout: float) -> int:
    """Make the next grace period of ``service`` last at least ``timeout`` seconds, and return the mark that says so.

    Spec: GracePeriod!Cover.
    """
    return await raise_mark(process, service, mark_of(await read_mark(process, service) // GENERATION, timeout))


async def begin(process: Process, service: str) -> int:
    """Begin a grace period for a service that is starting, by moving its watermark to the next generation.

    Returns the new mark, from which ``seconds_of`` computes the length of the period, or 0 if no period is needed.

    Spec: GracePeriod!Start.
    """
    if mark := await read_mark(process, service):
        await raise_mark(process, service, mark)  # a member may have failed before all nodes had this mark
    return await raise_mark(process, service, mark + GENERATION) if seconds_of(mark) else 0


def mark_of(generation: int, *timeouts: float) -> int:
    """Return the watermark value of this generation whose grace period is long enough for all ``timeouts``."""
    return generation * GENERATION + max((math.ceil(1000 * max(each, SECONDS_MIN)) for each in timeouts), default=0)


def seconds_of(mark: int) -> float:
    """Return the length in seconds of the grace period that the watermark value ``mark`` encodes."""
    return mark % GENERATION / 1000


def is_current(covered: int, mark: int) -> bool:
    """Return whether the grace period that a holder has asked for with the mark ``covered`` is still guaranteed.

    It is if the watermark's present value, ``mark``, is of the same generation and no smaller.

    Spec: GracePeriod!IsCurrent.
    """
    return covered <= mark and covered // GENERATION == mark // GENERATION


def _watermark_of(service: str) -> str:
    name = f"grace period of {service}"
    return name if len(name.encode()) <= NAME_BYTES_MAX else hashlib.sha256(name.encode()).hexdigest()
