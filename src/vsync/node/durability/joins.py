"""Decides what happens to the old log of a member that joins a running group.

A joiner gets the state of the group, and replaces its log with that. Normally the group has all that the log has. But
suppose that a and b log the update x, all fail, and c restarts the service without x. When a comes back, its log is
*ahead*. If the watermark showed that the log of c sufficed, x was never acknowledged: a keeps a copy of its log, and
continues. Otherwise x may have been acknowledged, so a fails, and leaves the decision to an operator.

Spec: DurabilityDecisions (When a longer log is discarded).
"""

from __future__ import annotations

from enum import StrEnum
from itertools import pairwise

from vsync.node.durability.marks import Known, Mark, position


class Fate(StrEnum):
    """The result of comparing a joiner's log with the running group, which decides what happens to the log."""

    CONTAINED = "contained"  # the group has all the log's acknowledged updates, so no backup is needed
    UNACKNOWLEDGED = "unacknowledged"  # the log has extra updates, which were never acknowledged
    GIVEN_UP = "given up"  # the log may have extra updates, which a forced quorum has given up
    AHEAD = "ahead"  # the group was restarted from an older log, which was not known to suffice
    LOST = "lost"  # the log proves that the group was restarted from a log that only seemed to suffice
    UNLOGGED = "unlogged"  # the group has run without logs

    @property
    def is_refused(self) -> bool:
        """Whether the joiner must fail and leave its log untouched, to protect updates that may be acknowledged."""
        return self in (Fate.AHEAD, Fate.LOST, Fate.UNLOGGED)

    @property
    def is_copied(self) -> bool:
        """Whether the joiner saves a backup copy of its old log before it overwrites the log with the group's state."""
        return self in (Fate.UNACKNOWLEDGED, Fate.GIVEN_UP)


def fate_of(log: Mark, group: Mark, known: Known) -> Fate:
    """Decide what happens to a joiner's log, by comparing it with the state of the running group.

    ``log`` and ``group`` say how far each goes. ``known`` has the watermarks of the service.

    Spec: DurabilityDecisions!Fate.
    """
    if not is_ahead(log, group):
        return Fate.GIVEN_UP if is_overruled(log, group) else Fate.CONTAINED
    sources = replacing(log, group)
    # No log that was known to suffice has replaced this one, so its further updates may have been acknowledged.
    if log.starts < known.era or not sources:  # the numbers of a log from before a restore say nothing
        return Fate.AHEAD
    # A forced quorum has begun a new era since, and the operator has accepted the loss.
    if log.era < group.era:
        return Fate.GIVEN_UP
    if any(proves_loss(log, source) for source in sources):
        return Fate.LOST
    return Fate.UNACKNOWLEDGED


def is_ahead(log: Mark, group: Mark) -> bool:
    """Return whether a joiner's log may have updates that the running group lacks.

    Views are compared before counts of updates. A member that failed may have logged updates which the survivors never
    got, and which were never acknowledged.
    """
    if not log.updates:
        return False
    if log.starts == group.starts:  # the view that this member has joined is later than any that it can have logged
        return log.view >= group.view or not may_be_same_start(log, group)
    oldest = group.restarts[0] if group.restarts else group  # the logs of early releases have none
    # The log is older than all restarts that the group remembers, so only the counts of updates can be compared.
    if log.starts < oldest.starts:
        return log.updates > oldest.updates
    # The log is contained only if the group has continued from a log of the same start that went at least as far.
    return all(source.reach < log.reach for source in group.restarts if may_be_same_start(log, source))


def is_overruled(log: Mark, group: Mark) -> bool:
    """Return whether a joiner's log comes from the run of the service that a forced quorum has ended.

    Such a log may be from the other side of a partition, which has counted its own views and updates. So however short
    the log is, it may have acknowledged updates that the group lacks.
    """
    earlier = [source for source in group.restarts if source.starts < group.era]
    # `earlier[-1]` is the start from which the present era began.
    return bool(log.updates and earlier) and earlier[-1].sufficed and may_be_same_start(log, earlier[-1])


def replacing(log: Mark, group: Mark) -> list[Mark]:
    """Return the logs from which the group was restarted instead of the joiner's log.

    The result has only logs that were known to have every acknowledged update. If there is none, the joiner's extra
    updates may have been acknowledged.
    """
    sources = []
    for source, after in pairwise((*group.restarts, group)):
        # True if the joiner's log is from a start that failed before any view was covered.
        is_skipped = source.starts < log.starts < after.starts
        if source.sufficed and (may_be_same_start(log, source) or is_skipped):
            sources.append(source)
    return sources


def proves_loss(log: Mark, source: Mark) -> bool:
    """Return whether a joiner's log shows that a restart of the group may have lost acknowledged updates.

    ``source`` describes the log from which the group was restarted. The evidence is that ``log`` records a later view
    in which updates could be acknowledged. This happens when a disk is rolled back to an older copy, which has an older
    watermark too.

    Counts of updates prove nothing here, since the source may end in updates that no other member got.
    """
    return position(source) < log.covered


def may_be_same_start(one: Mark, other: Mark) -> bool:
    """Return whether two logs may have been written in the same run of the service, with no restart between them."""
    # Without watermarks, two starts can have one number, so the starters are compared too. The logs of early releases
    # do not say who has made a start.
    return one.starts == other.starts and (one.starter == other.starter or not one.starter or not other.starter)
