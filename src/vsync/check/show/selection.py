"""Selects the events of a trace to draw: one group, and a part of a long trace.

A part is a range of steps, not of lines: if a log lists one process after the other, related events are far
apart in the file.

Spec: VSGroups.
"""

from bisect import bisect_left, bisect_right
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import accumulate, takewhile
from typing import Any, Final

import attrs

from vsync.check.cut_logs import OF_WHOLE_RUNS
from vsync.check.explanations.explain import Explanation
from vsync.check.guarantees.properties import GUARANTEES
from vsync.check.narration import Names
from vsync.check.show.mechanism import Entry, Mechanism, Note, Packet
from vsync.check.show.model import Model, StepIndex
from vsync.check.show.naming import OF_NODES
from vsync.check.show.parts.outline import Outline
from vsync.check.show.steps import Exclusion, Stopped
from vsync.errors import InputError
from vsync.traces.format import SHUT_DOWN, Crashed, Header, Installed, JoinAsked, Left, Marked, ServiceEvent, Stated
from vsync.traces.headers import JOINED
from vsync.traces.limits import DRAWN_EVENTS_MAX
from vsync.traces.record import Record

STEPS_AROUND: Final = 12
"""The number of steps to draw before and after the line that the user gives with `--around`."""
STEPS_AROUND_MARKED: Final = 3
EVENTS_MAX: Final = 600
"""By default, an SVG file has no more events than this, unless its first step or its marked ones have more."""
SHORT_STEPS: Final = 30
"""A run with at most this many steps counts as short: its space-time diagram fits on a screen."""


@attrs.frozen(kw_only=True)
class Part:
    """The part of a trace to draw: a range of lines, or the events around one line."""

    first: int | None = None
    last: int | None = None
    around: int | None = None

    @property
    def whole(self) -> bool:
        """Whether the user has chosen no particular part, so that the whole trace is drawn."""
        return self.first is None and self.last is None and self.around is None

    def among(self, lines: Sequence[int]) -> range:
        """Returns the range of indexes in the sorted list `lines` whose lines this part selects.

        A part that is given by `around` selects only that one line.
        """
        first, last = self.around or self.first or 0, self.around or self.last
        return range(bisect_left(lines, first), len(lines) if last is None else bisect_right(lines, last))


def is_in_line_order(header: Header) -> bool:
    """Returns whether the events of a trace happened in the order of its lines. That is not so for joined logs."""
    return header.source.partition(",")[0] in OF_WHOLE_RUNS and JOINED not in header.configuration


def as_it_ends(record: Record, header: Header, marked: Collection[int], stops: Collection[int] = ()) -> Record:
    """Returns a copy of a record in which orderly ends of processes no longer look like crashes.

    A trace records every end of a process as a crash. Here the crashes on the lines `stops` become `Stopped` events,
    and those caused by shutting down a simulation are removed. The events on the `marked` lines are left unchanged,
    because they show a violation.
    """
    shut_down = header.configuration.get(SHUT_DOWN)
    if header.source.startswith(OF_NODES):
        stops = _stops_at_nodes(record, may_be_shutdown=shut_down is None)
    events: list[ServiceEvent] = []
    for event in record.events:
        if not isinstance(event, Crashed) or event.line in marked:
            events.append(event)
        elif not (isinstance(shut_down, list) and event.process in shut_down):
            events.append(Stopped(line=event.line, process=event.process) if event.line in stops else event)
    return Record(events, record.fields) if stops or shut_down else record


def _stops_at_nodes(record: Record, *, may_be_shutdown: bool) -> set[int]:
    """Returns the lines of the crash events that are really orderly stops, in a trace that nodes have written.

    A process has stopped in an orderly way if it had asked to leave all its groups.

    `may_be_shutdown` says that the run may have been shut down without a note in the header. In that case, an end also
    counts as orderly if no group of the process installs a later view.
    """
    views: defaultdict[str, dict[str, int]] = defaultdict(dict)  # by process and group: the number of its last one
    latest = Counter[str]()
    for event in record.events:
        if isinstance(event, Installed):
            views[event.process][event.group] = event.view.id
            latest[event.group] = max(latest[event.group], event.view.id)
        elif isinstance(event, Left):
            views[event.process].pop(event.group, None)

    def is_orderly(end: Crashed) -> bool:
        stays = {group: number for group, number in views[end.process].items() if group not in (end.leaving or ())}
        return all(may_be_shutdown and latest[group] == number for group, number in stays.items())

    ends = (event for event in record.events if isinstance(event, Crashed))
    return {end.line for end in ends if (end.process in views or may_be_shutdown) and is_orderly(end)}


def stops_in(lines: Iterable[tuple[int, Mapping[str, Any]]]) -> Iterator[int]:
    """Yields the lines of the crash events in a simulator's trace that are voluntary shutdowns, and not injected
    crashes.

    For example, a site shuts itself down when it learns that it was excluded.
    """
    is_forced = True  # by the present move, or by an earlier one that has planned the crash
    for number, line in lines:
        if "move" in line:
            is_forced = line["move"] in ("crash_site", "crash_process")
        is_forced |= line.get("action") == "SiteViews!Crash"
        if line.get("event") == Crashed.kind and not is_forced:
            yield number


def with_crashes(
    events: Sequence[ServiceEvent], record: Record, mechanism: Mechanism, names: Names
) -> list[ServiceEvent]:
    """Returns a group's `events`, plus the crash of each other process or site that the group's picture shows.

    A site can take part in the protocols without having a member in the group, and so gets a card. That card must show
    when the site has crashed.
    """
    drawn = {names.of(event.process) for event in events}
    for entry in mechanism.entries:
        if isinstance(entry, Packet):
            drawn |= {entry.source, entry.to}
        elif isinstance(entry, Note):
            drawn.add(entry.process)
    drawn -= {names.of(event.process) for event in events if event.kind == Crashed.kind}
    ends = {names.of(e.process): e for e in reversed(record.events) if e.kind == Crashed.kind}
    return sorted([*events, *(end for name, end in ends.items() if name in drawn)], key=lambda event: event.line)


def on_lines_of(mechanism: Mechanism, processes: Iterable[str], names: Names) -> Mechanism:
    """Returns a copy of `mechanism` in which each site's packets, notes and states are moved to the site's first
    process.

    The picture then needs no separate line for the site.
    """
    hosts = {names.of(each.rpartition(".")[0]): names.of(each) for each in reversed([*processes])}

    def moved(entry: Entry) -> Entry:
        if isinstance(entry, Packet):
            return attrs.evolve(entry, source=hosts.get(entry.source, entry.source), to=hosts.get(entry.to, entry.to))
        if isinstance(entry, Note):
            return attrs.evolve(entry, process=hosts.get(entry.process, entry.process))
        return entry

    moves = [attrs.evolve(m, insides={hosts.get(p, p): each for p, each in m.insides.items()}) for m in mechanism.moves]
    return attrs.evolve(mechanism, entries=[*map(moved, mechanism.entries)], moves=moves)


def group_called(name: str, groups: Sequence[str], names: Names) -> str:
    """Returns the group among `groups` whose identifier or display name is `name`.

    Raises InputError if there is none.
    """
    if name in groups:
        return name
    for group in groups:
        if names.of(group) == name:
            return group
    known = ", ".join(names.of(group) for group in groups if group) or "none with a name"
    raise InputError(f"the trace has no group {name}. Its groups: {known}.")


def first_group(groups: Sequence[str], found: Explanation | None) -> str | None:
    """Returns the group to show first: the group of the violation `found`, or without a violation the first of
    `groups`.

    None means that all groups are shown together, for a violation that is not confined to one of them.
    """
    if not found or len(groups) == 1:
        return groups[0]
    return None if found.group not in groups or GUARANTEES[found.guarantee].across_groups else found.group


def with_violation(outline: Outline, group: str | None, found: Explanation | None) -> Outline:
    """Returns the outline of a group, extended by any other events that the violation `found` in that group
    involves.
    """
    if not found or group != found.group:
        return outline
    missing = [line for line in found.lines if outline.kinds[line] and not Part(around=line).among(outline.lines)]
    return outline.only([*outline.lines, *missing]) if missing else outline


def groups_for(part: Part, groups: dict[str | None, Outline]) -> list[str | None]:
    """Returns the groups that a page offers for the chosen part of a trace, those with events in that part first.

    For a range of lines, the groups without events in that range are left out.
    """
    if part.whole or len(groups) == 1:
        return [*groups]
    having = [group for group, outline in groups.items() if part.among(outline.lines)]
    if part.around is None:
        return having or [None]  # the error then names the lines of the whole trace
    return [*having, *(group for group in groups if group not in having)]


def part_of(index: StepIndex, part: Part) -> tuple[range, str]:
    """Returns the range of steps that covers the chosen part of a trace, and a note such as "lines 10 to 90".

    Raises InputError if the part has no events.
    """
    lines, count = index.lines, index.count
    if part.whole or not lines:
        return range(count), ""
    if part.around is not None:
        around, after = part.around, bisect_left(lines, part.around)
        nearest = min(range(max(0, after - 1), min(len(lines), after + 1)), key=lambda k: abs(lines[k] - around))
        drawn = [step for step in range(count) if step not in index.empty] if index.empty else range(count)
        middle = drawn.index(index.steps[nearest])
        near = drawn[max(0, middle - STEPS_AROUND) : middle + STEPS_AROUND + 1]
        return range(near[0], near[-1] + 1), f"around line {around}"
    if not (chosen := part.among(lines)):
        raise InputError(
            f"there are no events from line {part.first or 1} to {part.last or 'the end'}: "
            f"choose lines from {lines[0]} to {lines[-1]}"
        )
    steps = index.steps[chosen.start : chosen.stop]
    first = 0 if chosen.start == 0 else min(steps)
    last = count - 1 if chosen.stop == len(lines) else max(steps)
    return range(first, last + 1), f"lines {lines[chosen[0]]} to {lines[chosen[-1]]}"


def still_part_of(index: StepIndex, marks: Iterable[int]) -> tuple[Collection[int], str]:
    """Chooses the steps for a still picture, which cannot show all of a long run, and returns them with a note.

    A short run is shown whole. Of a long run, the picture has the steps around the highlighted lines `marks`, or else
    the beginning. The note tells the reader which part was chosen.
    """
    if len(index.lines) <= EVENTS_MAX:
        return range(index.count), ""
    others = "--from, --to and --around choose other parts"
    if marked := [step for step in map(index.step_of, marks) if step is not None]:
        distances = sorted(range(-STEPS_AROUND_MARKED, STEPS_AROUND_MARKED + 1), key=abs)
        near = dict.fromkeys(step + distance for distance in distances for step in marked)
        steps = [step for step in near if 0 <= step < index.count]
        return {*marked, *steps[: _how_many_fit(index, steps)]}, f"around the violation; {others}"
    return range(max(1, _how_many_fit(index, range(index.count)))), f"the beginning; {others}"


def _how_many_fit(index: StepIndex, steps: Iterable[int]) -> int:
    counts = accumulate(index.events_in([step]) for step in steps)
    return sum(1 for _ in takewhile(EVENTS_MAX.__ge__, counts))


def refuse_too_many(events: int) -> None:
    """Raises InputError if a diagram would have more events than the limit."""
    if events > DRAWN_EVENTS_MAX:
        raise InputError(
            f"the diagram would have more events than the limit of {DRAWN_EVENTS_MAX:,}: "
            "choose a part with --around, with --from and --to, or with --group"
        )


def opening_step(model: Model, steps: Collection[int]) -> int:
    """Returns the step, among `steps`, that the viewer shows first.

    If there is a violation, this is the step of its last event. Otherwise a short run opens at its last step, and a
    long run at its first crash or exclusion, if it has one.
    """
    if marked := [step for line in model.marks if (step := model.step_of.get(line, -1)) in steps]:
        return max(marked)
    if len(steps) <= SHORT_STEPS:
        return max(steps)
    failures = (k for k in sorted(steps) if any(isinstance(each, Crashed | Exclusion) for each in model.steps[k].items))
    return next(failures, min(steps))


def without_setup(mechanism: Mechanism, events: Sequence[ServiceEvent]) -> tuple[Mechanism, str]:
    """Returns a copy of `mechanism` without the packets that only form the group, and a note for the reader about them.

    These packets carry no message, and are sent while nothing but joins has happened. If there are none, the note is
    empty.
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
