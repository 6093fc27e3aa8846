"""Compares a run with a recorded trace: line by line, or by the service events that each process observes."""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Sequence

from attrs import frozen

from vsync.sim.world import Line
from vsync.traces.writer import encoded

NumberedLine = tuple[int, Line]

SHOWN_MAX = 400
"""How many characters of a line a message shows."""


@frozen(kw_only=True)
class Difference:
    """A difference between a trace and a run.

    Attributes:
        line: The number of the line in the trace.
        expected: The recorded line, or None if the trace has none here.
        came: The line of the run, or None if it has none here.
    """

    line: int
    expected: Line | None
    came: Line | None

    def __str__(self) -> str:
        return f"line {self.line}: the trace has {_shown(self.expected)}, but the run has {_shown(self.came)}"


def first_difference(
    recorded: Sequence[NumberedLine], produced: Sequence[Line], *, may_be_incomplete: bool
) -> Difference | None:
    """Return the first line in which a run differs from its recorded trace, or None if they agree.

    With ``may_be_incomplete``, extra lines at the end of the run are not a difference.
    """
    for (line, expected), actual in zip(recorded, produced, strict=False):
        if encoded(expected) != encoded(actual):
            return Difference(line=line, expected=expected, came=actual)
    if len(produced) < len(recorded):
        line, expected = recorded[len(produced)]
        return Difference(line=line, expected=expected, came=None)
    if len(produced) > len(recorded) and not may_be_incomplete:
        return Difference(line=recorded[-1][0] + 1, expected=None, came=produced[len(recorded)])
    return None


class EventComparison:
    """Compares the service events of a trace and of a run, process by process, as they come in.

    How the events of different processes interleave does not matter, because no process can observe it.
    """

    def __init__(self) -> None:
        self._expected: defaultdict[str, deque[NumberedLine]] = defaultdict(deque)
        self._actual: defaultdict[str, deque[NumberedLine]] = defaultdict(deque)
        self._mismatches: dict[str, Difference] = {}  # the first one of each process

    def add_expected(self, line: int, fields: Line) -> None:
        """Take a line of the trace, with its number. Lines that are not service events are ignored."""
        self._add(self._expected, line, fields)

    def add_actual(self, line: int, fields: Line) -> None:
        """Take a line of the run. ``line`` is the place in the trace to report if the trace lacks the event."""
        self._add(self._actual, line, fields)

    def first_difference(self, *, may_be_incomplete: bool = False) -> Difference | None:
        """Return the earliest service event in which the run differs from the trace, or None if they agree.

        With ``may_be_incomplete``, extra events at the end of the run are not a difference.
        """
        found = list(self._mismatches.values())
        missing = (events[0] for events in self._expected.values() if events)
        found += [Difference(line=line, expected=fields, came=None) for line, fields in missing]
        if not may_be_incomplete:
            extra = (events[0] for events in self._actual.values() if events)
            found += [Difference(line=line, expected=None, came=fields) for line, fields in extra]
        return min(found, key=lambda difference: difference.line, default=None)

    def _add(self, side: defaultdict[str, deque[NumberedLine]], line: int, fields: Line) -> None:
        process = str(fields.get("process"))
        if "event" not in fields or process in self._mismatches:
            return
        side[process].append((line, fields))
        expected, actual = self._expected[process], self._actual[process]
        if expected and actual:
            (number, recorded), (_, produced) = expected.popleft(), actual.popleft()
            if encoded(recorded) != encoded(produced):
                self._mismatches[process] = Difference(line=number, expected=recorded, came=produced)
                expected.clear()
                actual.clear()


def _shown(fields: Line | None) -> str:
    text = "nothing" if fields is None else encoded(fields).decode().rstrip("\n")
    return text if len(text) <= SHOWN_MAX else f"{text[:SHOWN_MAX]}..."
