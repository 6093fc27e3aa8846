"""Stores the length of a service's next grace period in a watermark of the cluster.

A service that restarts has forgotten its locks, but sessions may still rely on them until they time out. So it grants
nothing during a *grace period*, which is as long as the longest of those timeouts. It learns that length from a
watermark, which outlasts the service.

In the identifiers of this package, ``mark`` is the watermark's value. The high bits of that value are a *generation*,
and its low bits are a timeout in milliseconds. A watermark only grows. So within one generation it keeps the longest
timeout, and the timeout can become shorter only with the next generation.

Spec: GracePeriod.
"""

from __future__ import annotations

import hashlib
import math
from typing import Final

from vsync.node.client.process import Process
from vsync.node.values.watermark_names import NAME_BYTES_MAX

GENERATION: Final = 1 << 30
"""The factor of the generation in a watermark value, which is ``generation * GENERATION + timeout``.

The timeout is in milliseconds, and is always smaller than this factor.
"""
SECONDS_MIN: Final = 1
"""The shortest grace period. A holder with a shorter timeout still gets this long to notice a restart."""


async def read_mark(process: Process, service: str) -> int:
    """Return this node's copy of the watermark that stores the length of the next grace period of ``service``.

    The value is known to be the latest one only if the node still has its lease after this call.
    """
    return (await process.raise_watermark(_watermark_of(service), 0)).value


async def raise_mark(process: Process, service: str, mark: int) -> int:
    """Raise the watermark that stores the grace period of ``service`` to at least ``mark``, and return ``mark``.

    This waits until all nodes have the new value.
    """
    await process.raise_watermark(_watermark_of(service), mark)
    return mark


async def cover(process: Process, service: str, timeout: float) -> int:
    """Make sure that ``service`` grants no lock for at least ``timeout`` seconds after its next restart.

    Returns the watermark value that records this grace period.

    Spec: GracePeriod!Cover.
    """
    return await raise_mark(process, service, mark_of(await read_mark(process, service) // GENERATION, timeout))


async def begin(process: Process, service: str) -> int:
    """Begin the grace period of a service that is starting, during which sessions can reclaim their locks.

    This moves the service's watermark to the next generation, by which the sessions notice the restart. Returns the new
    value of the watermark, from which ``seconds_of`` computes the length of the period. Returns 0 if no grace period is
    needed.

    Spec: GracePeriod!Start.
    """
    if mark := await read_mark(process, service):
        await raise_mark(process, service, mark)  # a member may have failed before all nodes had this value
    return await raise_mark(process, service, mark + GENERATION) if seconds_of(mark) else 0


def mark_of(generation: int, *timeouts: float) -> int:
    """Return the watermark value that encodes ``generation`` and a grace period long enough for all ``timeouts``."""
    return generation * GENERATION + max((math.ceil(1000 * max(each, SECONDS_MIN)) for each in timeouts), default=0)


def seconds_of(mark: int) -> float:
    """Return the length in seconds of the grace period that the watermark value ``mark`` encodes."""
    return mark % GENERATION / 1000


def is_current(covered: int, mark: int) -> bool:
    """Return whether a lock's holder can still count on the grace period that it has asked for.

    ``covered`` is the value to which the holder raised the service's watermark, and ``mark`` is the present value. The
    result is True if ``mark`` is no smaller, and is of the same generation. The generation changes when the service
    restarts or shortens its grace period.

    Spec: GracePeriod!IsCurrent.
    """
    return covered <= mark and covered // GENERATION == mark // GENERATION


def _watermark_of(service: str) -> str:
    name = f"grace period of {service}"
    return name if len(name.encode()) <= NAME_BYTES_MAX else hashlib.sha256(name.encode()).hexdigest()
