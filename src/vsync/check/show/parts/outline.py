"""Stores a trace as arrays that are indexed by line number: the process, the kind and the message of each event."""

from __future__ import annotations

import copy
from array import array
from collections import defaultdict
from collections.abc import Callable, Collection, Container, Iterable, Sequence
from functools import cached_property
from itertools import compress
from typing import TYPE_CHECKING, Any, Final

from vsync.traces.compact import Route
from vsync.traces.format import Delivered, Multicasted, Queued, ServiceEvent, ToldSafe, Unsent
from vsync.traces.groups import AboutMessage, MessageKey, key_of
from vsync.traces.merge import merge
from vsync.traces.record import Record

if TYPE_CHECKING:
    from vsync.check.file_check import FileCheck

RARE, SENT, DELIVERED, SAFE = range(1, 5)
"""The values in `Outline.kinds`. `RARE` is any event that is not about a message. A line without an event has 0."""
NO_LINE: Final = -1
"""Stands for a missing line. As an index, it selects the spare last element of an array, which never has an event."""
_KINDS: Final = {Multicasted.kind: SENT, Delivered.kind: DELIVERED, ToldSafe.kind: SAFE}

Line = tuple[ServiceEvent, dict[str, Any] | None]
"""An event, with the JSON object of its line if it has one."""


class Outline:
    """All or some service events of a trace, stored as arrays of integers. Make one with `of_file` or `of_record`.

    Attributes:
        lines: The lines of the events, in order.
        kinds: By line: its kind.
        owners: By line: the index of its process in `processes`.
        messages: By line: the number of its message.
        rare: By line: the events that are about no message.
        sent_at: By message: the line of its first multicast, or `NO_LINE`.
        sent_again: By message: the lines of its further multicasts, if there are any.
        route: By message: the index of its destinations in `routes`.
        queued: The messages whose multicasts belong to no view.
    """

    read: Callable[[Collection[int]], Iterable[Line]]
    """A function that yields the full event and the JSON object for each of the given lines, in order."""
    names_of_messages: Callable[[], Sequence[str]]
    """A function that returns the names of the messages, indexed by their numbers.

    A name is read from the multicast.
    """
    _is_excused: Callable[[int], bool]  # whether a delivery of this message need not wait for its multicast

    def __init__(self, last_line: int, routes: Sequence[Route], route: Sequence[int], queued: Container[int]) -> None:
        self.routes, self.route, self.queued = routes, route, queued
        self.kinds = bytearray(last_line + 2)
        self.owners, self.messages = array("I", [0]) * len(self.kinds), array("I", [0]) * len(self.kinds)
        self.sent_at = array("i", [NO_LINE]) * len(route)
        self.sent_again: dict[int, list[int]] = {}
        self.rare: dict[int, ServiceEvent] = {}
        self.processes: list[str] = []
        self.lines = array("I")
        self._numbers: dict[str, int] = {}
        self._is_causal = False  # whether each delivery is known to come after its multicast

    @classmethod
    def of_file(cls, checked: FileCheck) -> Outline:
        """Returns the outline of a trace file that has been checked.

        The outline reads events from the file on demand, so the file must continue to exist.
        """
        normalized = checked.normalized
        compact = normalized.compact
        outline = cls(compact.last_line, normalized.routes, normalized.route, normalized.queued)
        for log in compact.logs.values():
            for kind, column in ((SENT, log.sent), (DELIVERED, log.delivered), (SAFE, log.safe)):
                outline._add(log.name, kind, column.lines, column.messages)
        outline._finish(checked.events_without_message())
        outline._is_causal = compact.in_order and NO_LINE not in outline.sent_at
        outline._is_excused = normalized.lacks.is_excused
        rare, messages, sent_at = outline.rare, outline.messages, outline.sent_at
        names: list[str] = []

        def names_of_messages() -> list[str]:
            if not names:
                names.extend([""] * len(sent_at))
                for line, fields in checked.on_lines([line for line in sent_at if line != NO_LINE]):
                    names[messages[line]] = str(fields.get("message"))
            return names

        outline.read = lambda lines: checked.events_on(lines, rare, messages)
        outline.names_of_messages = names_of_messages
        return outline

    @classmethod
    def of_record(cls, record: Record) -> Outline:
        """Returns the outline of a trace that is in memory."""
        about = [event for event in record.events if isinstance(event, AboutMessage)]
        numbers: dict[MessageKey, int] = {key: m for m, key in enumerate(dict.fromkeys(map(key_of, about)))}
        routes: dict[Route, int] = {}
        route = []
        for key in numbers:
            multicasts = record.multicasts.get(key)
            route.append(routes.setdefault(Route(key[0], multicasts[0].to if multicasts else None), len(routes)))
        queued = {numbers[key_of(event)] for event in about if isinstance(event, Queued)}
        outline = cls(max(record.at_line, default=0), [*routes], route, queued)
        for event in about:
            outline._add(event.process, _KINDS[event.kind], [event.line], [numbers[key_of(event)]])
        outline._finish(event for event in record.events if not isinstance(event, AboutMessage))
        outline._is_excused = {numbers[key_of(event)] for event in about if isinstance(event, Unsent)}.__contains__
        outline.read = lambda lines: ((event, record.fields.get(event.line)) for event in record.only(lines))
        outline.names_of_messages = lambda: [name for _, name in numbers]
        return outline

    def only(self, lines: Iterable[int]) -> Outline:
        """Returns the outline of the events on these lines."""
        other = copy.copy(self)
        other.lines = array("I", sorted(lines))
        for cached in ("logs", "_ranks"):
            vars(other).pop(cached, None)
        return other

    def with_rare(self, events: Iterable[ServiceEvent]) -> Outline:
        """Returns a copy of this outline in which `events` replace the rare events (those that are not about a
        message).

        Each new event must be on the line of an old rare event. An old rare event without a replacement is dropped.
        """
        rare, read = {event.line: event for event in events}, self.read
        other = copy.copy(self)
        if gone := self.rare.keys() - rare.keys():
            other = self.only(line for line in self.lines if line not in gone)
        other.rare = rare
        other.read = lambda lines: ((rare.get(event.line, event), fields) for event, fields in read(lines))
        return other

    @cached_property
    def logs(self) -> dict[str, array[int]]:
        """By process: the lines of the process's events, in order."""
        logs: defaultdict[int, array[int]] = defaultdict(lambda: array("I"))
        owners = self.owners
        for line in self.lines:
            logs[owners[line]].append(line)
        return {self.processes[number]: lines for number, lines in logs.items()}

    def of_kind(self, kind: int, lines: Sequence[int]) -> array[int]:
        """Returns the lines among `lines` whose events are of the given kind, such as `DELIVERED`."""
        kinds = self.kinds
        return array("I", [line for line in lines if kinds[line] == kind])

    def events(self, lines: Collection[int]) -> list[ServiceEvent]:
        """Returns the events on these lines, in order."""
        return [event for event, _ in self.read(lines)]

    def record(self) -> Record:
        """Returns all events as objects, with the JSON objects of their lines."""
        lines = [*self.read(self.lines)]
        return Record((event for event, _ in lines), {event.line: fields for event, fields in lines if fields})

    def multicasts_of(self, lines: Iterable[int]) -> set[int]:
        """Returns the lines of all multicasts of the messages that these lines are about."""
        kinds, messages = self.kinds, self.messages
        about = {messages[line] for line in lines if kinds[line] != RARE}
        again = (line for m in about.intersection(self.sent_again) for line in self.sent_again[m])
        return {*map(self.sent_at.__getitem__, about), *again} - {NO_LINE}

    def stand_in(self, line: int, name: object = None) -> ServiceEvent:
        """Returns an approximation of the event on a line, built from the arrays without reading the file.

        The real name of the event's message is not known. The message is named `name` if that is given, and otherwise
        by its number.
        """
        kind = self.kinds[line]
        if kind == RARE:
            return self.rare[line]
        m, process = self.messages[line], self.processes[self.owners[line]]
        route, message = self.routes[self.route[m]], str(m if name is None else name)
        if kind == SENT:
            multicast = Queued if m in self.queued else Multicasted
            return multicast(line=line, process=process, message=message, group=route.group, to=route.to)
        event = ToldSafe if kind == SAFE else Unsent if self._is_excused(m) else Delivered
        return event(line=line, process=process, message=message, group=route.group)

    def causally_sorted(self, lines: Iterable[int]) -> list[int]:
        """Sorts `lines` into the causal order in which the checkers process the trace's events."""
        return sorted(lines) if self._is_causal else sorted(lines, key=self._ranks.__getitem__)

    def premature(self) -> set[int]:
        """Returns the lines of the events that come before their own message's multicast, even in the checkers' causal
        order.

        That happens if the events of a faulty trace form a cycle, which the order has to break somewhere.
        """
        if self._is_causal:
            return set()
        ranks, kinds, messages, sent_at = self._ranks, self.kinds, self.messages, self.sent_at
        return {
            line for line in self.lines if kinds[line] >= DELIVERED and ranks[line] < ranks[sent_at[messages[line]]]
        }

    @cached_property
    def _ranks(self) -> array[int]:
        """By line: the index of the line's event in the causal order."""
        ranks = array("I", [0]) * len(self.kinds)
        for rank, event in enumerate(merge(map(self.stand_in, self.lines))):
            ranks[event.line] = rank
        return ranks

    def _add(self, process: str, kind: int, lines: Sequence[int], of_lines: Sequence[int]) -> None:
        """Adds events of one kind at one process to the arrays.

        `of_lines` has the message number for each of the `lines`.
        """
        number = self._numbers.setdefault(process, len(self._numbers))
        kinds, owners, messages, sent_at = self.kinds, self.owners, self.messages, self.sent_at
        for line, m in zip(lines, of_lines, strict=True):
            kinds[line], owners[line], messages[line] = kind, number, m
        for line, m in zip(lines, of_lines, strict=True) if kind == SENT else ():
            if sent_at[m] == NO_LINE:
                sent_at[m] = line
            else:
                sent_at[m], later = sorted((sent_at[m], line))
                self.sent_again.setdefault(m, []).append(later)

    def _finish(self, rare: Iterable[ServiceEvent]) -> None:
        for event in rare:
            if not self.kinds[event.line]:
                self.rare[event.line] = event
                self._add(event.process, RARE, [event.line], [0])
        self.processes = [*self._numbers]
        self.lines = array("I", compress(range(len(self.kinds)), self.kinds))
