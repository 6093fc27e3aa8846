"""Selects the events of a trace to draw: one group, and a part of a long trace.

A part is a range of steps, not of lines: if a log lists one process after the other, related events are far
apart in the file.

Spec: VSGroups.
"""

from collections import Counter
from collections.abc import Collection, Sequence
from itertools import accumulate
from typing import Final

import attrs

from vsync.check.show.mechanism import Mechanism, Note, Packet
from vsync.check.show.model import Model
from vsync.check.show.steps import Exclusion
from vsync.errors import InputError
from vsync.traces.format import SHUT_DOWN, Crashed, Header, Installed, JoinAsked, Marked, ServiceEvent, Stated
from vsync.traces.groups import AboutMessage, Groups, key_of, named_groups
from vsync.traces.joined import JOINED
from vsync.traces.record import Record, causally_sorted

STEPS_AROUND: Final = 12
"""How many steps to draw before and after a line."""
STEPS_AROUND_MARKED: Final = 3
EVENTS_MAX: Final = 600
"""By default, an SVG file has no more events than about this."""
SHORT_STEPS: Final = 30
"""The history of so many steps fits a screen."""
_SOURCES_IN_ORDER: Final = ("vsync simulate", "vsync scenario", "vsync learn", "vsync.testing", "TLC", "Apalache")
"""The programs that record a whole run, each event as it happens."""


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


def is_in_line_order(header: Header) -> bool:
    """Says whether the events of a trace have happened in the order of their lines, unlike those of joined logs."""
    return header.source.partition(",")[0] in _SOURCES_IN_ORDER and JOINED not in header.configuration


def without_shutdown(record: Record, header: Header, marked: Collection[int]) -> Record:
    """Returns a run without the crashes by which a simulation was ended, except for those on `marked` lines."""
    names = header.configuration.get(SHUT_DOWN)
    if not isinstance(names, list):
        return record
    shutdown = {e.line for e in record.events if isinstance(e, Crashed) and e.process in names}.difference(marked)
    return Record([event for event in record.events if event.line not in shutdown], record.fields)


def with_crashes(events: Sequence[ServiceEvent], record: Record, mechanism: Mechanism) -> list[ServiceEvent]:
    """Returns the events of a group, and the crash of each process or site that is drawn with it.

    A site without a member takes part in the protocols, so it has a card. That must not outlive it.
    """
    drawn = {event.process for event in events}
    for entry in mechanism.entries:
        if isinstance(entry, Packet):
            drawn |= {entry.source, entry.to}
        elif isinstance(entry, Note):
            drawn.add(entry.process)
    crashes = [event for event in record.events if isinstance(event, Crashed) and event.process in drawn]
    by_line = {event.line: event for event in (*events, *crashes)}
    return [by_line[line] for line in sorted(by_line)]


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


def part_of(model: Model, part: Part) -> tuple[range, str]:
    """Returns the steps of a part, and a note about the choice. Raises InputError if the part has no events."""
    lines, count = sorted(model.step_of), len(model.steps)
    if part.whole or not lines:
        return range(count), ""
    if part.around is not None:
        around = part.around
        middle = model.step_of[min(lines, key=lambda line: abs(line - around))]
        return range(max(0, middle - STEPS_AROUND), min(count, middle + STEPS_AROUND + 1)), f"around line {around}"
    chosen = [line for line in lines if (part.first or 0) <= line and (part.last is None or line <= part.last)]
    if not chosen:
        raise InputError(
            f"there are no events from line {part.first or 1} to {part.last or 'the end'}: "
            f"choose lines from {lines[0]} to {lines[-1]}"
        )
    steps = [model.step_of[line] for line in chosen]
    first = 0 if chosen[0] == lines[0] else min(steps)
    last = count - 1 if chosen[-1] == lines[-1] else max(steps)
    return range(min(first, *steps), max(last, *steps) + 1), f"lines {chosen[0]} to {chosen[-1]}"


def still_part_of(model: Model, part: Part) -> tuple[Collection[int], str]:
    """Returns the steps for a picture without a slider, which cannot have all of a long run, and a note."""
    if not part.whole or len(model.step_of) <= EVENTS_MAX:
        return part_of(model, part)
    others = "--from, --to and --around choose other parts"
    if marked := [model.step_of[line] for line in model.marks if line in model.step_of]:
        near = {step + distance for step in marked for distance in range(-STEPS_AROUND_MARKED, STEPS_AROUND_MARKED + 1)}
        return near.intersection(range(len(model.steps))), f"around the violation; {others}"
    counts = accumulate(len(step.events) for step in model.steps)
    return range(1 + sum(count < EVENTS_MAX for count in counts)), f"the beginning; {others}"


def opening_step(model: Model, steps: Collection[int]) -> int:
    """Returns which of these steps to show first.

    That is the end of the violation. Without one, a short run opens at its end, and a long one at its first failure.
    """
    if marked := [step for line in model.marks if (step := model.step_of.get(line, -1)) in steps]:
        return max(marked)
    if len(steps) <= SHORT_STEPS:
        return max(steps)
    failures = (k for k in sorted(steps) if any(isinstance(each, Crashed | Exclusion) for each in model.steps[k].items))
    return next(failures, min(steps))


def without_setup(mechanism: Mechanism, events: Sequence[ServiceEvent]) -> tuple[Mechanism, str]:
    """Returns a mechanism without the packets that only form the group, and a note if there are any.

    Those are the packets without a message that are sent before anything but joins has happened.
    """
    entries = mechanism.entries
    lines = {e.line for e in events if not isinstance(e, Installed | JoinAsked | Stated | Marked)}
    start = next((k for k, entry in enumerate(entries) if isinstance(entry, Note) or entry in lines), 0)
    setup = {
        s for s in entries if isinstance(s, Packet) and s.sent < start and s.fate == "arrived" and not s.has_message
    }
    mechanism = attrs.evolve(mechanism, entries=[None if entry in setup else entry for entry in entries])
    if not setup:
        return mechanism, ""
    return mechanism, f"{len(setup)} packets that form the group are left out; vsync show --packets --from 1 draws them"
