"""Subclasses of events that tell the checkers that an event comes after a gap in its log.

Suppose that b's log has view 4, a gap, and view 6. Then b may have come to view 6 from view 4, from view 5, or from no
view, after a leave. But it is certain that b has installed view 6, and with which members.

Each such event has the number of gaps that precede it in its log. So a gap lies between two events of a process exactly
if their numbers differ. This stays true if other events are removed from the trace.
"""

from collections.abc import Iterable
from typing import Final

import attrs

from vsync.traces.format import Crashed, Installed, Left, ServiceEvent, ToldSafe

CRASH_AFTER_GAP: Final = "crash after a gap"
"""The kind of event that a checker lists in its `concerns` in order to receive each `CrashedAfterGap`."""


@attrs.frozen(kw_only=True)
class InstalledAfterGap(Installed):
    """An install that comes after `gaps` gaps in its log.

    If it is the first install in its group since a gap, its process may have come from any view, or from none.
    """

    gaps: int


@attrs.frozen(kw_only=True)
class LeftAfterGap(Left):
    """A leave that comes after `gaps` gaps in its log.

    If it is the first change in its group since a gap, we do not know which view its process leaves.
    """

    gaps: int


@attrs.frozen(kw_only=True)
class CrashedAfterGap(Crashed):
    """A crash that comes after `gaps` gaps in its log.

    Only the checkers of PrimaryComponentMembership and FailureOrder see this event. The guarantees about messages do
    not, because the deliveries that the process seems to lack may be in a gap.
    """

    gaps: int


@attrs.frozen(kw_only=True)
class ToldSafeAfterGap(ToldSafe):
    """A report that a message is stable, to a process that may have multicast or delivered it in a gap."""

    gaps: int


_AFTER_GAP: Final[dict[str, type[ServiceEvent]]] = {
    each.kind: each for each in (InstalledAfterGap, LeftAfterGap, CrashedAfterGap, ToldSafeAfterGap)
}
_PLAIN: Final[dict[str, type[ServiceEvent]]] = {each.kind: each for each in (Installed, Left, Crashed, ToldSafe)}


def gaps_before(event: ServiceEvent) -> int:
    """Returns how many gaps precede `event` in its log, or 0 if the event is not marked as following a gap."""
    return getattr(event, "gaps", 0)


def after_gaps(event: ServiceEvent, gaps: int) -> ServiceEvent:
    """Returns a copy of `event` that records that `gaps` gaps precede it in its log.

    Only installs, leaves, crashes and stability reports need this. Any other event is returned unchanged, and so is
    every event if `gaps` is 0.
    """
    if not gaps or event.kind not in _AFTER_GAP:
        return event
    fields = attrs.asdict(event, recurse=False)
    fields["gaps"] = gaps
    return _AFTER_GAP[event.kind](**fields)


def without_gaps(events: Iterable[ServiceEvent]) -> list[ServiceEvent]:
    """Converts `events` back to their plain classes, for code that does not know about gaps in logs.

    A crash that follows a gap is left out.
    """
    plain = []
    for event in events:
        if not gaps_before(event):
            plain.append(event)
        elif not isinstance(event, Crashed):
            fields = attrs.asdict(event, recurse=False)
            del fields["gaps"]
            plain.append(_PLAIN[event.kind](**fields))
    return plain
