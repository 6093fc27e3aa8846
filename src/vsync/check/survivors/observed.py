"""Finds the conflicts at the end of the events that a `TraceChecker` has observed, and reports them as violations.

A *conflict* is a state in which the surviving processes cannot all continue without violating a guarantee; the
package's docstring has an example. `Ending` says whether the logs are complete, and `End` is the rules' view of them.

The checker has a list of events, each `Placed` in its groups. The rules of this package read the form in which the
prefilter keeps a long trace, so that both can use the same rules. This module translates in both directions.

On the way in, one pass over the events collects what the rules compare:

- a number for each *message*, and its primitive, which decides the order that the message must keep;
- a *log* for each process: everything that it multicast, delivered and was told is stable, in order;
- the *spans* of each group: the same three lists for the time that one process spent in one view.

Where logs and spans expect a line number, they get the event's *position* in the list, counted from 1. The list is in
causal order, which the lines of a file need not be, so the rules can rely on a multicast preceding its deliveries.

On the way out, the message numbers and positions in the sentence of a conflict become names and line numbers again.

Spec: Survivors.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence

import attrs

from vsync.check.guarantees.properties import Violation, at
from vsync.check.results import Ending
from vsync.check.survivors import find_conflicts
from vsync.check.survivors.end import Conflict, End, Line, Name
from vsync.traces.compact import Log
from vsync.traces.format import PRIMITIVES, Crashed, Delivered, Installed, Left, Multicasted, ToldSafe
from vsync.traces.groups import AboutMessage, MessageKey, Placed, key_of
from vsync.traces.spans import Span


def conflicts_after(observed: Sequence[Placed], ending: Ending) -> Iterator[Violation]:
    """Yields the conflicts at the end of these events, which are in causal order."""
    messages = _MessageNumbers()
    processes: dict[str, _Process] = {}
    spans_by_group: defaultdict[str, list[Span]] = defaultdict(list)
    for position, placed in enumerate(observed, start=1):
        event = placed.event
        if event.process not in processes:
            processes[event.process] = _Process(Log(event.process, len(processes)))
        process = processes[event.process]
        if isinstance(event, Delivered):
            process.delivers(messages.number(event, placed.primitive), placed.groups, position)
        elif isinstance(event, Multicasted):
            process.multicasts(messages.number(event, placed.primitive), placed.groups, position)
        elif isinstance(event, ToldSafe):
            process.is_told_safe(messages.number(event, placed.primitive), placed.groups, position)
        elif isinstance(event, Installed | Left):
            spans_by_group[event.group].append(process.begins_span(attrs.evolve(event, line=position)))
        elif isinstance(event, Crashed):
            process.crashes(attrs.evolve(event, line=position))

    logs = [process.log for process in processes.values()]
    end = End(logs, spans_by_group, messages.primitives(), ending, in_order=True)  # the positions are in causal order
    for conflict in find_conflicts(end):
        yield _as_violation(conflict, observed, messages.names())


class _MessageNumbers:
    """Numbers the messages from 0, in the order of their first events, and remembers the primitive of each."""

    def __init__(self) -> None:
        self._numbers: dict[MessageKey, int] = {}
        self._primitives: dict[int, str] = {}

    def number(self, event: AboutMessage, primitive: str) -> int:
        """Returns the number of the event's message, and notes its primitive."""
        message = self._numbers.setdefault(key_of(event), len(self._numbers))
        self._primitives[message] = primitive
        return message

    def names(self) -> list[str]:
        """Returns the name of each message."""
        return [name for _group, name in self._numbers]

    def primitives(self) -> bytes:
        """Returns the primitive of each message, as an index into `PRIMITIVES`."""
        return bytes(map(PRIMITIVES.index, self._primitives.values()))


class _GrowingSpan(Span):
    """A `Span` whose messages are stored in lists, so that they can be appended one at a time."""

    __slots__ = ()
    sent: list[int]
    delivered: list[int]
    safe: list[int]

    def __init__(self, log: Log, begin: Installed | Left) -> None:
        super().__init__(log, begin)
        self.sent, self.delivered, self.safe = [], [], []


class _Process:
    """Builds the log and the spans of one process from its events, which are passed in one at a time."""

    def __init__(self, log: Log) -> None:
        self.log = log
        self._current_spans: dict[str, _GrowingSpan] = {}  # by group; none before its first install or leave there

    def delivers(self, message: int, groups: Sequence[str], position: int) -> None:
        self.log.delivered.messages.append(message)
        self.log.delivered.lines.append(position)
        for group in groups:
            if span := self._current_spans.get(group):
                span.delivered.append(message)

    def multicasts(self, message: int, groups: Sequence[str], position: int) -> None:
        self.log.sent.messages.append(message)
        self.log.sent.lines.append(position)
        for group in groups:
            if span := self._current_spans.get(group):
                span.sent.append(message)

    def is_told_safe(self, message: int, groups: Sequence[str], position: int) -> None:
        self.log.safe.messages.append(message)
        self.log.safe.lines.append(position)
        for group in groups:
            if span := self._current_spans.get(group):
                span.safe.append(message)

    def begins_span(self, change: Installed | Left) -> Span:
        """Ends the process's current span in the group of `change`, and returns the new span that begins there.

        The span that begins with a leave has no view.
        """
        span = _GrowingSpan(self.log, change)
        if previous := self._current_spans.get(change.group):
            previous.end, previous.next = change, span
        self._current_spans[change.group] = span
        return span

    def crashes(self, crash: Crashed) -> None:
        """Ends the process's current span in every group.

        The crash is not added to the log, which has only messages.
        """
        for span in self._current_spans.values():
            span.end = crash


def _as_violation(conflict: Conflict, observed: Sequence[Placed], message_names: Sequence[str]) -> Violation:
    """Converts a conflict into a `Violation`, with names and line numbers in place of the placeholders in its sentence.

    The violation is reported at the last line that the sentence mentions.
    """
    words: list[str] = []
    lines: set[int] = set()
    for word in conflict.sentence:
        if isinstance(word, Name):
            words.append(message_names[word.message])
        elif isinstance(word, Line):
            event = observed[int(word.position) - 1].event
            words.append(at(event))
            lines.add(event.line)
        else:
            words.append(word)
    *earlier_lines, last_line = sorted(lines)
    return Violation(
        guarantee=conflict.guarantee,
        line=last_line,
        others=tuple(earlier_lines),
        sentence="".join(words),
        group=conflict.group,
        unless=conflict.unless,
    )
