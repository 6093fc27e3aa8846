"""What becomes of the log with which a member joins a running group.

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
    """How the log of a joiner relates to the group."""

    CONTAINED = "contained"  # the group has all that was acknowledged in it, and it needs no copy
    UNACKNOWLEDGED = "unacknowledged"  # it has further updates, of which nobody was told
    GIVEN_UP = "given up"  # it may have further updates, which a forced quorum has given up
    AHEAD = "ahead"  # the group was restarted from an older log, which was not known to suffice
    LOST = "lost"  # it proves that the group was restarted from a log that only seemed to suffice
    UNLOGGED = "unlogged"  # the group has run without logs

    @property
    def is_refused(self) -> bool:
        """Whether the member fails, and leaves its log as it is."""
        return self in (Fate.AHEAD, Fate.LOST, Fate.UNLOGGED)

    @property
    def is_copied(self) -> bool:
        """Whether the member keeps a copy of its log before it writes."""
        return self in (Fate.UNACKNOWLEDGED, Fate.GIVEN_UP)


def fate_of(log: Mark, group: Mark, known: Known) -> Fate:
    """Compare the log of a joiner with its group.  Spec: DurabilityDecisions!Fate."""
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
    """Whether a joiner's log may have updates that the group lacks.

    Views are compared before updates: a member that failed may have logged updates which the survivors never got, and
    of which nobody was told.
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
    """Whether a log is of the start that a forced quorum has ended.

    It may be from the other side of a partition, which has counted its own views and updates. So however short it is,
    it may have acknowledged updates that the group lacks.
    """
    earlier = [source for source in group.restarts if source.starts < group.era]
    # `earlier[-1]` is the start from which the present era began.
    return bool(log.updates and earlier) and earlier[-1].sufficed and may_be_same_start(log, earlier[-1])


def replacing(log: Mark, group: Mark) -> list[Mark]:
    """The logs that sufficed, and from which the group was restarted in place of this one."""
    sources = []
    for source, after in pairwise((*group.restarts, group)):
        is_skipped = source.starts < log.starts < after.starts  # a start that failed before any view was covered
        if source.sufficed and (may_be_same_start(log, source) or is_skipped):
            sources.append(source)
    return sources


def proves_loss(log: Mark, source: Mark) -> bool:
    """Whether a log shows that the source did not suffice after all, because a later view was covered.

    That happens when a disk is put back to an older copy, which has an older watermark, too. The counts of updates say
    nothing here: the source may end in updates that no other member got.
    """
    return position(source) < log.covered


def may_be_same_start(one: Mark, other: Mark) -> bool:
    """Whether two marks may be of the same start of the group."""
    # Without watermarks, two starts can have one number, so the starters are compared too. The logs of early releases
    # do not say who has made a start.
    return one.starts == other.starts and (one.starter == other.starter or not one.starter or not other.starter)
