"""Selects the events of a trace to draw: one group, and a part of a long trace.

A part is a range of logical time, not of lines: if a log lists one process after the other, related events are far
apart in the file.

Spec: VSGroups.
"""

from collections import Counter
from collections.abc import Collection, Sequence
from typing import Final

import attrs

from vsync.check.show.mechanism import Mechanism, Note, Packet
from vsync.check.show.moments import moments
from vsync.errors import InputError
from vsync.traces.format import Installed, JoinAsked, Marked, ServiceEvent, Stated
from vsync.traces.groups import AboutMessage, Groups, key_of, named_groups
from vsync.traces.record import Record, causally_sorted

ROWS_AROUND: Final = 12
"""How many moments to draw before and after a line."""
ROWS_AROUND_MARKED: Final = 3
EVENTS_MAX: Final = 600
"""A trace with more events is not drawn as a whole by default."""


@attrs.frozen(kw_only=True)
class Part:
    """The part of a trace to draw: a range of lines, or the events around one line."""

    first: int | None = None
    last: int | None = None
    around: int | None = None

    @property
    def whole(self) -> bool:
        """Whether no part was chosen."""
        return self.first is None and self.last is None and self.around is None


def groups_of(record: Record) -> list[str]:
    """Returns the groups of a trace, the one with the most events first."""
    return [group for group, _ in Counter(g for gs in _placed(record).values() for g in gs).most_common()]


def of_group(record: Record, group: str | None) -> list[ServiceEvent]:
    """Returns the events of a group, including multicasts to it from outside.

    Returns all events if the group is None or the only one.
    """
    placed = _placed(record)
    if group is None or len({each for groups in placed.values() for each in groups}) == 1:
        return list(record.events)
    lines = {line for line, groups in placed.items() if group in groups}
    keys = {key_of(e) for e in record.only(lines) if isinstance(e, AboutMessage)}
    sent = {multicast.line for key in keys for multicast in record.multicasts.get(key, ())}
    marks = {e.line for e in record.events if isinstance(e, Marked) and e.group == group}
    return record.only(lines | sent | marks)


def _placed(record: Record) -> dict[int, tuple[str, ...]]:
    """Returns for the line of each event the groups to which it belongs."""
    places = Groups(named_groups(record.events))
    return {event.line: places.place(event).groups for event in causally_sorted(record.events)}


def rows_of(
    record: Record, events: Sequence[ServiceEvent], part: Part, marked: Collection[int]
) -> tuple[set[int] | None, str]:
    """Returns the moments to draw (None for all), and a note about the choice.

    Raises InputError if the chosen part has no events.
    """
    row = moments(record, events)
    if part.around is not None:
        near = [row[line] for line in _nearest(events, part.around)]
        return _near(near, ROWS_AROUND), f"around line {part.around}"
    if not part.whole:
        chosen = [e.line for e in events if (part.first or 0) <= e.line and (part.last is None or e.line <= part.last)]
        if not chosen:
            raise InputError(
                f"there are no events from line {part.first or 1} to {part.last or 'the end'}: "
                f"choose lines from {events[0].line} to {events[-1].line}"
            )
        return {row[line] for line in chosen}, f"lines {chosen[0]} to {chosen[-1]}"
    if len(events) <= EVENTS_MAX:
        return None, ""
    if marked:
        near = [row[line] for line in marked if line in row]
        return _near(near, ROWS_AROUND_MARKED), "around the violation; --from, --to and --around choose other parts"
    rows: set[int] = set()
    count: Counter[int] = Counter(row.values())
    for each in sorted(count):
        if sum(count[other] for other in rows) >= EVENTS_MAX:
            break
        rows.add(each)
    return rows, "the beginning; --from, --to and --around choose other parts"


def without_setup(mechanism: Mechanism, events: Sequence[ServiceEvent]) -> tuple[Mechanism, str]:
    """Returns a mechanism without the packets that only form the group, and a note if there are any.

    Those are the packets without a message that are sent before anything but joins has happened.
    """
    steps, lines = (
        mechanism.steps,
        {e.line for e in events if not isinstance(e, Installed | JoinAsked | Stated | Marked)},
    )
    start = next((k for k, step in enumerate(steps) if isinstance(step, Note) or step in lines), 0)
    setup = {s for s in steps if isinstance(s, Packet) and s.sent < start and s.fate == "arrived" and not s.has_message}
    note = f"{len(setup)} packets that form the group are left out; vsync show --packets --from 1 draws them"
    return attrs.evolve(mechanism, steps=[None if step in setup else step for step in steps]), note if setup else ""


def _nearest(events: Sequence[ServiceEvent], line: int) -> list[int]:
    return [min((event.line for event in events), key=lambda other: (abs(other - line), other))]


def _near(rows: Collection[int], distance: int) -> set[int]:
    return {other for each in rows for other in range(each - distance, each + distance + 1)}
