"""Events that follow a gap in their log, as normalization hands them to the checkers.

Suppose that b's log has view 4, a gap, and view 6. Then b may have come to view 6 from view 4, from view 5, or from no
view, after a leave. But that it has installed view 6, and with which members, is certain.

Each such event has the number of gaps that precede it in its log. So a gap lies between two events of a process exactly
if their numbers differ, and that stays true in any part of the trace.
"""

from collections.abc import Iterable
from typing import Final

import attrs

from vsync.traces.format import Crashed, Installed, Left, ServiceEvent, ToldSafe

CRASH_AFTER_GAP: Final = "crash after a gap"
"""The kind by which a checker asks for a `CrashedAfterGap`, in its `concerns`."""


@attrs.frozen(kw_only=True)
class InstalledAfterGap(Installed):
    """An install. If it is the first in its group since a gap, its process may have come from any view, or none."""

    gaps: int


@attrs.frozen(kw_only=True)
class LeftAfterGap(Left):
    """A leave. If it is the first change in its group since a gap, the view that its process leaves is unknown."""

    gaps: int


@attrs.frozen(kw_only=True)
class CrashedAfterGap(Crashed):
    """A crash. Only the guarantees about views see it, because the messages that its process lacks may be in a gap."""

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
    """Returns how many gaps precede an event in its log, as far as that matters to a checker."""
    return getattr(event, "gaps", 0)


def after_gaps(event: ServiceEvent, gaps: int) -> ServiceEvent:
    """Returns an event with the number of gaps that precede it. Other kinds of events than those above need none."""
    if not gaps or event.kind not in _AFTER_GAP:
        return event
    fields = attrs.asdict(event, recurse=False)
    fields["gaps"] = gaps
    return _AFTER_GAP[event.kind](**fields)


def without_gaps(events: Iterable[ServiceEvent]) -> list[ServiceEvent]:
    """Returns the events for a reader that knows nothing of gaps. It gets no crash that follows one."""
    plain = []
    for event in events:
        if not gaps_before(event):
            plain.append(event)
        elif not isinstance(event, Crashed):
            fields = attrs.asdict(event, recurse=False)
            del fields["gaps"]
            plain.append(_PLAIN[event.kind](**fields))
    return plain
