"""Eras: the one way in which a history starts over.

A forced quorum, a forced recovery and a restore each give up a part of the past, which may live on somewhere: in the
logs of evicted nodes, or in the revisions and ids that clients hold. So each begins a new *era*, and all that is
counted continues from a number that the earlier era has not reached. If that goes on by itself, it would have to
restart once for each second between the two eras to catch up.

An era is the time at which it begins, in seconds, so that two attempts to start over from the same past differ, and the
later one wins. If the clock is behind, the era is still well ahead of all that is known.

Spec: Recovery (ForceRecovery, ForceQuorum, Restore), Lifecycle.
"""

from __future__ import annotations

from typing import Final

from vsync.types import COUNT_BITS

EPOCH_SECONDS: Final = 1_767_225_600
"""Eras are counted from the beginning of 2026."""
SECONDS_MAX: Final = (1 << 30) - (1 << 24)
"""An era is also a number of starts, which a watermark holds in 30 bits. A clock beyond this is ignored."""
SKEW_SECONDS: Final = 60
"""A clock that is farther behind what is known is wrong."""
GAP: Final = 1 << 12
"""With a wrong clock, how many times a service of the earlier era can restart without overtaking the new one."""


def next_era(known: int, microseconds: int) -> int:
    """Return the era that begins at this time of the wall clock, after the greatest era or start that is ``known``.

    It must not run ahead of a correct clock: the next attempt may know nothing of this one, and has only the clock.
    """
    clock = clock_of(microseconds)
    return max(known + 1, clock) if known - SKEW_SECONDS <= clock else known + GAP


def clock_of(microseconds: int) -> int:
    """Return a time of the wall clock in the seconds of eras. One that no era can hold is taken to be far behind."""
    seconds = microseconds // 1_000_000 - EPOCH_SECONDS
    return seconds if seconds <= SECONDS_MAX else -EPOCH_SECONDS


def first_count(era: int) -> int:
    """Return the number from which the revisions and ids of an era are counted."""
    return era << COUNT_BITS
