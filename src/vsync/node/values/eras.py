"""Computes eras, which number the periods between forced quorums, forced recoveries and restores.

Each of these operations gives up a part of the past. That part may live on somewhere: in the logs of evicted nodes, or
in the revisions and ids that clients hold. So each operation begins a new *era*, and all counters continue from a
number that the earlier era has not reached. If a service of the earlier era keeps running, it would have to restart
once for each second between the two eras to catch up.

An era's number is the time at which it begins, in seconds. So two attempts to start over from the same past differ, and
the later attempt wins. If the clock is behind, the era is still chosen well ahead of all known eras.

Spec: Recovery (ForceRecovery, ForceQuorum, Restore), Lifecycle.
"""

from __future__ import annotations

from typing import Final

from vsync.types import COUNT_BITS

EPOCH_SECONDS: Final = 1_767_225_600
"""Eras are counted from the beginning of 2026."""
SECONDS_MAX: Final = (1 << 30) - (1 << 24)
"""The greatest era. A clock that shows a later time is ignored.

An era also serves as a service's count of restarts, which a watermark stores in 30 bits.
"""
SKEW_SECONDS: Final = 60
"""How far the clock may be behind the greatest known era before the clock is considered wrong."""
GAP: Final = 1 << 12
"""How far a new era is placed beyond the greatest known era if the clock is wrong.

A service of the earlier era can restart this many times without overtaking the new era.
"""


def next_era(known: int, microseconds: int) -> int:
    """Return the number for a new era, which is normally the wall-clock time in seconds.

    The result is always greater than ``known``, the greatest era or count of restarts that has been used so far.
    ``microseconds`` is the wall clock.

    The result should not run ahead of a correct clock. A later attempt to start over may know nothing of this one, and
    has only its clock to get a greater number.
    """
    clock = clock_of(microseconds)
    return max(known + 1, clock) if known - SKEW_SECONDS <= clock else known + GAP


def clock_of(microseconds: int) -> int:
    """Convert a Unix time in microseconds to seconds since the beginning of 2026, the unit in which eras are counted.

    A time beyond ``SECONDS_MAX`` is implausible, and is treated as a time far in the past.
    """
    seconds = microseconds // 1_000_000 - EPOCH_SECONDS
    return seconds if seconds <= SECONDS_MAX else -EPOCH_SECONDS


def first_count(era: int) -> int:
    """Return the number from which the revisions and ids of an era are counted."""
    return era << COUNT_BITS
