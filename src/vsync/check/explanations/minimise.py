"""Shrinks a violating trace, so that the rest violates the same guarantee for a reason that is true of the whole trace.

Shrinking has three steps:

1. Keep only the causal past of the violation. Events that did not happen before the violation cannot matter to it.
2. Keep only the events that concern the processes and messages of the violation, if they are enough to show it.
3. Apply delta debugging (ddmin): leave out parts as long as the guarantee is still violated, until no event and no pair
   of events can be left out.

The checker alone cannot decide what may be left out. If a delivery is left out, for instance, a message seems to be
lost, and Virtual Synchrony seems violated although it holds in the whole trace. So a smaller trace must also be
*faithful*:

- The guarantee is still violated when all events that concern the processes and messages of the violation are put back.
- Each delivery happens in the same view as in the whole trace. So does each multicast, if the guarantee needs
  multicasts.
- At each process, a view follows the same view as in the whole trace, or no view.
- If the guarantee needs multicasts, every delivered message keeps its multicast, if it had one.

Spec: VSProperties. Paper: Zeller and Hildebrandt, Simplifying and Isolating Failure-Inducing Input, 2002 (ddmin).
"""

from collections.abc import Callable, Collection, Iterable, Sequence
from itertools import combinations, islice
from math import inf
from pathlib import Path
from typing import Final

import attrs

from vsync.check.guarantees.after_gap import gaps_before
from vsync.check.guarantees.properties import GUARANTEES, Violation
from vsync.check.lacks import MINIMISED
from vsync.check.normalized import GAPS_BEFORE, HIDDEN, NEVER_MULTICAST
from vsync.check.results import CheckResult
from vsync.check.trace_checker import checker_for
from vsync.check.wording import VIEW_UNKNOWN
from vsync.traces.format import Delivered, Header, Installed, Left, Multicasted, ServiceEvent, ToldSafe
from vsync.traces.groups import AboutMessage, key_of
from vsync.traces.merge import merge
from vsync.traces.record import Record
from vsync.traces.writer import TraceWriter, event_fields

PAIRS_MAX: Final = 24
"""Shrinking also tries to leave out pairs of events, but only if at most this many events remain."""

AROUND_MAX: Final = 200
"""If more than this many events concern a violation, shrinking first tries only the events that the checker has
named.
"""

Progress = Callable[[int, int], None]
"""Called with the number of events left and the number of checks so far."""


def ignore_progress(left: int, asked: int) -> None:
    """Does nothing. This is the default callback for reporting the progress of shrinking."""


class SearchLimitReached(Exception):
    """Raised when the search for an explanation has checked more events than its limit allows."""


class ViolationTest:
    """The test for shrinking: decides whether a subset of a trace's events still shows the violation of `guarantee`.

    The subset must violate the guarantee for a reason that also holds in the whole trace, and not merely because events
    were left out.

    With `alone`, the subset must also be valid as a trace of its own. It must then have the kinds of events that the
    guarantee needs, and must break no guarantee that holds in the whole trace.

    A call raises SearchLimitReached once all calls together have looked at more than `events_max` events.
    """

    def __init__(
        self, record: Record, guarantee: str, group: str, *, alone: bool = False, events_max: float = inf
    ) -> None:
        self._events_left = events_max
        needs = set(GUARANTEES[guarantee].needs)
        self._record = record
        self._guarantee, self._group = guarantee, group
        self._deliveries_in_view = "install" in needs
        self._multicasts_in_view = {"install", "multicast"} <= needs
        self._with_multicasts = "multicast" in needs
        # By the line of an event: the install or leave before it in the whole trace. That is the same for every call.
        self._last_changes: dict[int, ServiceEvent | None] = {}
        # If the whole trace lacks a kind of event that the guarantee needs, its header says that none has happened.
        self._recorded = needs.difference(event.kind for event in record.events)
        # With `alone`: the guarantees that the whole trace breaks.
        self._broken = {name for _, name in self._check(record.events).first_events} if alone else None

    def __call__(self, lines: Collection[int]) -> bool:
        """Returns whether the events on `lines` violate the guarantee, for a reason that also holds in the whole
        trace.
        """
        events = self._only(lines)
        return (
            self._in_their_views(events)
            and self._deliveries_have_multicasts(events)
            and self._broken_in_context(events)
            and (self._broken is None or self._valid_alone(events, self._broken))
        )

    def _only(self, lines: Collection[int]) -> list[ServiceEvent]:
        self._events_left -= len(lines)
        if self._events_left < 0:
            raise SearchLimitReached
        return self._record.only(lines)

    def _broken_in_context(self, events: Sequence[ServiceEvent]) -> bool:
        """Returns whether `events` violate the guarantee, and still do when all related events of the trace are put
        back.

        Events are related if they concern the processes and messages of the violation. With those events, the guarantee
        might be violated for another reason. So the violation that is then found must still consist of the given
        events.

        There is one exception. If the violation ends with an install, it may end with another install by the same
        process.
        """
        found = violation_by(events, self._guarantee, self._group)
        if found is None:
            return False
        lines = {event.line for event in events}
        whole = lines | {*self._record.around(found.lines)}
        in_context = violation_by(self._only(whole), self._guarantee, self._group)
        if in_context is None or not lines.issuperset(in_context.others):
            return False
        one, two = self._record.at_line[found.line], self._record.at_line[in_context.line]
        same_move = one.process == two.process and isinstance(one, Installed) and isinstance(two, Installed)
        # An install that the violation needs in another role, such as the start of the move, cannot stand for its end.
        return in_context.line in lines or (same_move and found.line not in in_context.others)

    def _check(self, events: Iterable[ServiceEvent]) -> CheckResult:
        """Checks these events as a trace of their own, whose header promises the guarantee."""
        merged = list(merge(events))
        checker = checker_for(merged, promised=(self._guarantee,), recorded=self._recorded)
        for event in merged:
            checker.observe(event)
        return checker.result()

    def _valid_alone(self, events: Sequence[ServiceEvent], broken: Collection[str]) -> bool:
        check_result = self._check(events)
        found = {(violation.group, violation.guarantee) for violation in check_result.violations}
        return (self._group, self._guarantee) in found and all(name in broken for _, name in check_result.first_events)

    def _in_their_views(self, events: Sequence[ServiceEvent]) -> bool:
        """Returns whether each of `events` still happens in the same view as in the whole trace.

        Leaving out an install could otherwise move an event into an earlier view.
        """
        changes: dict[str, ServiceEvent] = {}  # by process: its last install or leave among these events
        for event in events:
            change = changes.get(event.process)
            if isinstance(event, Installed | Left) and event.group == self._group:
                # If a view in between were left out, the process would seem to skip it.
                if isinstance(change, Installed) and change is not self._last_change(event):
                    return False
                changes[event.process] = event
            elif self._needs_its_view(event):
                original = self._last_change(event)
                # Without any install, it is in no view, just as after a leave.
                is_in_no_view_in_both = change is None and not isinstance(original, Installed)
                if change is not original and not is_in_no_view_in_both:
                    return False
        return True

    def _needs_its_view(self, event: ServiceEvent) -> bool:
        if isinstance(event, Multicasted):
            return self._multicasts_in_view
        return isinstance(event, Delivered | ToldSafe) and self._deliveries_in_view

    def _deliveries_have_multicasts(self, events: Sequence[ServiceEvent]) -> bool:
        """Returns whether `events` include the multicast of every message that they deliver.

        Without its multicast, a message would look invented. Messages that have no multicast in the whole trace are
        exempt. The result is always true if the guarantee does not need multicasts.
        """
        if not self._with_multicasts:
            return True
        multicast = {key_of(event) for event in events if isinstance(event, Multicasted)}
        delivered = {key_of(event) for event in events if isinstance(event, Delivered)}
        return all(key in multicast for key in delivered if self._record.multicasts.get(key))

    def _last_change(self, event: ServiceEvent) -> ServiceEvent | None:
        if event.line not in self._last_changes:
            self._last_changes[event.line] = self._record.last_view_change(event, self._group)
        return self._last_changes[event.line]


def violation_by(events: Iterable[ServiceEvent], guarantee: str, group: str) -> Violation | None:
    """Checks `events` against one guarantee, and returns its first violation in `group`, or None.

    Unlike the check of a whole trace, this does not require that all kinds of events which the guarantee needs are
    present.
    """
    events = list(events)
    checker = checker_for(events, (guarantee,))
    found = (violation for event in merge(events) for violation in checker.observe(event))
    return next((violation for violation in found if violation.group == group), None)


def reduced(
    lines: Iterable[int], breaks: Callable[[Collection[int]], bool], on_step: Progress = ignore_progress
) -> list[int]:
    """Shrinks `lines` by delta debugging, and returns a subset for which the test `breaks` is still true.

    No single line can be left out of the result. If it has at most `PAIRS_MAX` lines, no pair can be left out either.

    `breaks` must be true for `lines` themselves. The same arguments give the same result.
    """
    left, asked, parts = sorted(lines), 0, 2
    while len(left) >= 2:
        size = max(1, len(left) // parts)
        for start in range(0, len(left), size):
            rest = left[:start] + left[start + size :]
            asked += 1
            on_step(len(left), asked)
            if rest and breaks(rest):
                left, parts = rest, max(parts - 1, 2)
                break
        else:
            if size == 1:
                break
            parts = min(2 * parts, len(left))
    return _without_pairs(left, breaks, on_step, asked)


def _without_pairs(
    left: list[int], breaks: Callable[[Collection[int]], bool], on_step: Progress, asked: int
) -> list[int]:
    if len(left) > PAIRS_MAX:
        return left
    for pair in combinations(left, 2):
        rest = [line for line in left if line not in pair]
        asked += 1
        if rest and breaks(rest):
            return reduced(rest, breaks, on_step)
    on_step(len(left), asked)
    return left


def smallest_start(record: Record, violation: Violation, breaks: ViolationTest) -> list[int]:
    """Returns the lines from which shrinking starts: a small set of events that already shows `violation`.

    These candidates are tried in order:

    1. The events that concern the processes and messages of the violation.
    2. The same events, and one install of the group, which tells the checker that the name is a group.
    3. All events that may have caused the violation.
    4. The whole trace, which is needed if its events form a cycle.
    """
    around = record.around(violation.lines)
    if len(around) > AROUND_MAX and breaks(violation.lines):
        return sorted(violation.lines)
    views = (e.line for e in record.events if isinstance(e, Installed) and e.group == violation.group)
    for lines in (around, sorted({*around, *islice(views, 1)}), record.cone(violation.lines)):
        if breaks(lines):
            return lines
    return [event.line for event in record.events]


def minimised(
    record: Record, violation: Violation, explained: Iterable[int], on_step: Progress = ignore_progress
) -> list[int]:
    """Returns the lines of a small part of the trace that the checker rejects for the same reason.

    The part violates the same guarantee in the same group, and violates no guarantee that holds in the whole trace. It
    is valid as a file of its own.

    `explained` are the lines of the explanation. The search starts with the events that concern their processes and
    messages, and with one event of each kind that the guarantee needs.

    If the violation is a conflict at the end of the logs, all installs, leaves and crashes are kept, because they
    decide who survives. At least one delivery is kept, too, because most guarantees are not checked without one.
    """
    if violation.unless:
        deliveries = (e for e in record.events if isinstance(e, Delivered) and e.group in (violation.group, ""))
        named = record.only(violation.lines)
        if not any(isinstance(e, Delivered) for e in named):
            named += islice(deliveries, 1)
        keys = {key_of(event) for event in named if isinstance(event, AboutMessage)}
        return [event.line for event in record.events if not isinstance(event, AboutMessage) or key_of(event) in keys]
    breaks = ViolationTest(record, violation.guarantee, violation.group, alone=True)
    start = set(record.around(explained))
    for kind in GUARANTEES[violation.guarantee].needs:
        start.update(islice((event.line for event in record.events if event.kind == kind), 1))
    start = set(record.around(start))
    if not breaks(start):
        start = set(smallest_start(record, violation, breaks))
    return reduced(start, breaks, on_step) if breaks(start) else sorted(start)


def write_minimised(
    path: Path | str, header: Header, record: Record, lines: Iterable[int], guarantee: str, *, private: bool = False
) -> int:
    """Writes the events on `lines` to a new trace file, and returns the number of events.

    Each event keeps its original line number in the field "line". The same trace and lines give the same bytes.

    The gaps of the original logs are not written, because they would hide other messages in the smaller trace. Extra
    fields record their effects instead: which messages they affect, which events follow them, and which missing
    multicasts they cannot explain. Similarly, views without numbers get the numbers that were inferred from the whole
    trace.
    """
    configuration = {**header.configuration, MINIMISED: guarantee}
    count = 0
    with TraceWriter(path, attrs.evolve(header, configuration=configuration), private=private) as writer:
        for event in record.only(set(lines)):
            fields = {**record.fields.get(event.line, event_fields(event)), "line": event.line}
            if isinstance(event, AboutMessage) and event.group.endswith(VIEW_UNKNOWN):
                fields[HIDDEN] = True
            elif isinstance(event, Installed) and event.view.id and fields["view"].get("id") is None:
                fields["view"] = {**fields["view"], "id": event.view.id}
            if header.incomplete and type(event) is Delivered and key_of(event) not in record.multicasts:
                fields[NEVER_MULTICAST] = True
            if gaps := gaps_before(event):
                fields[GAPS_BEFORE] = gaps
            writer.write(fields)
            count += 1
    return count
