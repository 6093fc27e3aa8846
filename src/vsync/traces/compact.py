"""A whole trace as arrays of integers, without an object for each event.

Messages are numbered in the order of their first appearance. Each process has arrays with the message numbers and lines
of its deliveries, its multicasts and its `safe` events. Only the rare events remain objects: installs, leaves, crashes
and states. The other events can be read again from the file by their lines.

Ordinary lines take a fast path from the decoder into the arrays. Anything new or unusual goes through the `TraceReader`
first, so that this module rejects exactly the input that the reader rejects.

Spec: VSProperties, "Histories". Paper: 2.4.
"""

from __future__ import annotations

import copy
import sys
from array import array
from bisect import bisect_left, insort
from collections import Counter
from collections.abc import Container, Iterable, Iterator
from typing import Any, Final

from msgspec import Struct, to_builtins

from vsync.traces.format import (
    ANYWHERE,
    CBCAST,
    DEFAULT_GROUP,
    END_LABELS,
    GAP,
    PRIMITIVES,
    Crashed,
    Delivered,
    Installed,
    JoinAsked,
    Left,
    Marked,
    Moved,
    Multicasted,
    ServiceEvent,
    Stated,
    Stepped,
    ToldSafe,
    TraceReader,
)
from vsync.traces.message_numbers import Cache, PackedNumbers, PagedNumbers
from vsync.traces.rows import Row, RowDecoder

CACHED_LINES_MAX = 10_000
"""The cache of message numbers is emptied after about this many lines. `PackedNumbers` still has all the numbers."""
_PRIMITIVES: Final = {None: CBCAST} | {name: name for name in PRIMITIVES}
_MEANINGFUL: Final = (GAP, *END_LABELS)  # the labels of `mark` events that are more than a note
NOBODY: Final = -1
"""The sender of a message whose multicast is not recorded."""


class Route(Struct, frozen=True, gc=False):
    """The destinations and the primitive of a message."""

    group: str
    to: tuple[str, ...] | None = None
    primitive: str = CBCAST


class Column:
    """The events of one kind at one process, such as its deliveries, as parallel arrays of message numbers and
    lines.
    """

    __slots__ = ("lines", "messages")

    def __init__(self) -> None:
        self.messages, self.lines = array("I"), array("I")

    def before(self, line: float) -> int:
        """Returns how many of the events come before a line."""
        return bisect_left(self.lines, line)

    def between(self, first: float, last: float) -> array[int]:
        """Returns the message numbers of the events from the line `first` up to, but not including, the line `last`."""
        return self.messages[bisect_left(self.lines, first) : bisect_left(self.lines, last)]

    def take(self, other: Column, first: float, last: float, messages: Container[int]) -> None:
        """Copies events from the column `other`: those between the lines `first` and `last` whose message is in
        `messages`.
        """
        for place in range(other.before(first), other.before(last)):
            if other.messages[place] in messages:
                self.messages.append(other.messages[place])
                self.lines.append(other.lines[place])


class Log:
    """The events of one process in a compact trace.

    `delivered`, `sent` and `safe` have its events about messages. `changes` has its installs, its leaves and its crash.
    `gaps` has the line numbers at which events are missing.
    """

    __slots__ = ("changes", "delivered", "gaps", "latest", "name", "number", "safe", "sent")

    def __init__(self, name: str, number: int) -> None:
        self.name, self.number = name, number
        self.delivered, self.sent, self.safe = Column(), Column(), Column()
        self.changes: list[Installed | Left | Crashed] = []
        self.gaps: list[float] = []
        self.latest = NOBODY  # during reading: the greatest message number multicast or delivered so far

    @property
    def has_crashed(self) -> bool:
        """Whether the log ends with a crash."""
        return bool(self.changes) and isinstance(self.changes[-1], Crashed)


def processes_of_gap(mark: Marked, fields: dict[str, Any]) -> set[str]:
    """Returns the processes whose events are missing at a gap: the gap's own process, and any that its line lists.

    `mark` is the gap's event, and `fields` is the JSON object of its line.
    """
    others = fields["processes"] if isinstance(fields.get("processes"), list) else ()
    return {mark.process, *map(str, others)}


class CompactTrace:
    """A whole trace, read from `reader` into arrays of integers so that it takes little memory.

    `logs` has the events of each process. Three arrays are indexed by message number. `route` has the index of the
    message's destination in `routes`. `sender` has the number of the process that multicast it. `reported_sender` has
    the name of the sender according to its deliveries.

    Raises InputError for any input that the reader rejects.
    """

    def __init__(self, reader: TraceReader) -> None:
        self.logs: dict[str, Log] = {}
        self.gaps_without_log: dict[str, list[float]] = {}
        """By process: the lines of the gaps that are declared for a process that has no events (yet)."""
        self._gaps_anywhere: set[str] = set()
        self.routes: list[Route] = []
        self._route_numbers: dict[Route, int] = {}
        self.route = array("I")
        self.sender: list[int] = []
        self.reported_sender: list[str | None] = []
        self.states: list[Stated] = []
        self.notes = array("I")
        """The lines of the `mark` events and of the requests to join. Pictures show these; no guarantee uses them."""
        self.has_steps = False
        """Whether the file also has steps of protocols."""
        self.duplicates: list[int] = []  # the messages that are multicast again
        self.conflicting_senders: set[int] = set()  # the messages whose receivers report different senders
        self.kinds: Counter[str] = Counter()
        self.in_order = True
        """Whether each multicast is the first mention of its message. Then causes have smaller numbers than effects."""
        self.delivered_before, self.cause_bound = array("I"), array("I")
        """By message, if `in_order`: its sender's deliveries before it (a count), and a number above all its causes."""
        self._numbers: Cache = {}
        self._default_routes: dict[str | None, int] = {}  # by group
        self._packed, self._pages = PackedNumbers(), PagedNumbers()
        self._running: dict[str, Log] = {}
        self._senders: dict[str, str] = {}
        self._known: dict[tuple[Any, ...], int] = {}  # routes by their fields, as the file has them
        self._installs: dict[tuple[Any, ...], Installed] = {}  # by group, number and members of a view
        decoder, cleared, count = RowDecoder(), 0, 0
        for first, rows, objects in reader.rows(decoder):
            self._add_rows(reader, decoder.classes, first, rows, objects)
            if first > cleared + max(CACHED_LINES_MAX, len(self._numbers)):
                self._empty_cache(count)
                cleared, count = first, len(self.sender)
        del self._numbers, self._packed, self._pages, self._installs
        self._route_numbers, self.last_line = {}, reader.lines
        for log in self.logs.values():
            if log.name in self._gaps_anywhere:  # a gap at each end of a view stands for any within it
                around = [change.line + side for change in log.changes for side in (-0.5, 0.5)]
                self.add_gaps(log.name, [0, *around, reader.lines + 0.5])
            if Installed in map(type, log.changes):
                reader.has_had(Installed.kind, log.name)
            for kind, column in (
                (Delivered.kind, log.delivered),
                (Multicasted.kind, log.sent),
                (ToldSafe.kind, log.safe),
            ):
                if column.lines:
                    self.kinds[kind] += len(column.lines)
                    reader.has_had(kind, log.name)
        reader.finish()

    @property
    def with_gaps(self) -> set[str]:
        """The processes that have a gap."""
        return {*self.gaps_without_log, *(log.name for log in self.logs.values() if log.gaps)}

    def add_gaps(self, process: str, lines: Iterable[float]) -> None:
        """Notes that events of a process may be missing at these lines."""
        gaps = self.logs[process].gaps if process in self.logs else self.gaps_without_log.setdefault(process, [])
        for line in lines:
            insort(gaps, line)

    def number_of(self, route: Route) -> int:
        """Returns the number of a route, and adds the route if it is new."""
        numbers, routes = self._route_numbers, self.routes
        if not numbers:  # they are dropped when the file is read, and seldom needed again
            numbers.update((each, number) for number, each in enumerate(routes))
        if (number := numbers.setdefault(route, len(routes))) == len(routes):
            routes.append(route)
        return number

    def mentions(self) -> Iterator[tuple[int, int]]:
        """Yields the line and the message of each event about a message."""
        for log in self.logs.values():
            for column in (log.sent, log.delivered, log.safe):
                yield from zip(column.lines, column.messages, strict=True)

    def with_late_starts(self, processes: Iterable[str]) -> CompactTrace:
        """Returns a copy of the trace in which the logs of `processes` begin with a gap, as if their beginnings were
        lost.

        The views of the copy can be renumbered without affecting the original.
        """
        other = copy.copy(self)
        other.gaps_without_log = {name: [*gaps] for name, gaps in self.gaps_without_log.items()}
        other.logs = {name: copy.copy(log) for name, log in self.logs.items()}
        for log in other.logs.values():
            log.gaps, log.changes = [*log.gaps], [*log.changes]
        for process in processes:
            other.add_gaps(process, [0])
        return other

    def until_gaps(self) -> CompactTrace:
        """Returns a copy of the trace in which each process's log is cut off at its first gap."""
        other, routes = copy.copy(self), self.routes
        other.logs, other.sender, other.route = dict(self.logs), self.sender[:], self.route[:]
        ends = {log.name: log.gaps[0] for log in self.logs.values() if log.gaps}
        other.states = [event for event in self.states if event.line <= ends.get(event.process, event.line)]
        unaddressed = [self.number_of(Route(route.group)) for route in routes[:]]
        for name, end in ends.items():
            whole = self.logs[name]
            log = other.logs[name] = Log(name, whole.number)
            log.gaps, log.changes = [end], [change for change in whole.changes if change.line < end]
            for m in whole.sent.messages[whole.sent.before(end) :]:
                other.sender[m], other.route[m] = NOBODY, unaddressed[self.route[m]]
            for column, of in ((log.delivered, whole.delivered), (log.sent, whole.sent), (log.safe, whole.safe)):
                column.messages, column.lines = of.between(0, end), of.lines[: of.before(end)]
        return other

    def _add_rows(
        self,
        reader: TraceReader,
        classes: dict[str, type[Row]],
        first: int,
        rows: list[Row],
        objects: list[dict[str, Any]],
    ) -> None:
        """Adds a block of decoded lines to the trace. `first` is the line number of the first row.

        Each row first tries a fast path, which raises KeyError for any value that the reader has not yet validated.
        Such a row then goes through `reader`.

        Each kind of row has its own branch, because CPython specializes an expression that meets only one class.
        """
        running, numbers, known, default_route, packed = (
            self._running,
            self._numbers,
            self._known,
            self._default_routes,
            self._packed,
        )
        route, sender, reported_sender, delivered_before, cause_bound = (
            self.route,
            self.sender,
            self.reported_sender,
            self.delivered_before,
            self.cause_bound,
        )
        deliver, multicast, safe = classes[Delivered.kind], classes[Multicasted.kind], classes[ToldSafe.kind]
        mark, install = classes[Marked.kind], classes[Installed.kind]
        for line, row in enumerate(rows, first):
            try:
                if type(row) is deliver:
                    log = running[row.process]
                    column = log.delivered
                    if (m := numbers[row.group].get(row.message)) is None:
                        m = self._number(row.group, row.message)
                    if m > log.latest:
                        log.latest = m
                    if row.sender is not None and row.sender != reported_sender[m]:
                        if reported_sender[m] is not None:
                            raise KeyError
                        reported_sender[m] = self._senders[row.sender]
                elif type(row) is multicast:
                    log, names, name = running[row.process], numbers[row.group], row.message
                    column = log.sent
                    route_number = known[row.group, row.primitive] if row.to is None else self._route_of_list(row)
                    if type(name) is not str or not name:
                        raise KeyError
                    count = len(reported_sender)
                    if self.in_order or (m := names.get(name)) is None:
                        m = names[name] = packed.setdefault(default_route[row.group], name, count)
                    if m != count:
                        self._multicast_of_known_message(m, log, route_number)
                    else:
                        route.append(route_number)
                        sender.append(log.number)
                        reported_sender.append(None)
                        delivered_before.append(len(log.delivered.lines))
                        cause_bound.append(log.latest + 1)
                        log.latest = m
                elif type(row) is safe:
                    column = running[row.process].safe
                    if (m := numbers[row.group].get(row.message)) is None:
                        m = self._number(row.group, row.message)
                elif type(row) is mark and row.process in running and row.group in numbers:
                    if row.label in _MEANINGFUL:
                        raise KeyError
                    self.kinds[Marked.kind] += 1
                    self.notes.append(line)
                    continue
                elif type(row) is install:
                    self._install_known_view(line, row)
                    continue
                else:
                    raise KeyError
                column.messages.append(m)
                column.lines.append(line)
                continue
            except (KeyError, TypeError):
                pass
            fields = objects[line - first] if objects else to_builtins(row)
            event = reader.event(line, fields)
            if isinstance(event, Stepped):
                self.has_steps = True
            elif event and not isinstance(event, Moved):
                self._add_event(event, fields)

    def _empty_cache(self, first: int) -> None:
        """Empties the cache that maps the names of recent messages to their numbers.

        `first` is the first message number that was assigned since the cache was last emptied. If one of these messages
        has no multicast yet, a later log will mention it, so the names are saved as a page of `PagedNumbers`.
        """
        if NOBODY in self.sender[first:]:
            self._pages.write(self._numbers, first)
        self._pages.reset()
        self._installs.clear()
        for names in self._numbers.values():
            names.clear()

    def _install_known_view(self, line: int, row: Row) -> None:
        """Adds an install on the fast path, if the reader has already validated the same view.

        Raises KeyError otherwise.
        """
        log, number, members = self._running[row.process], row.view["id"], row.view["members"]
        if type(number) is not int or not number or type(members) is not list or row.came_with is not None:
            raise KeyError
        other = self._installs[row.group, number, *members]
        log.changes.append(Installed(line=line, process=log.name, view=other.view, group=other.group))
        self.kinds[Installed.kind] += 1

    def _number(self, group: str | None, name: object) -> int:
        """Returns the number of the message `name` in `group`.

        A new message is registered as having no multicast yet.
        """
        names, default_route = self._numbers[group], self._default_routes[group]
        if type(name) is not str or not name:
            raise KeyError
        m = names[name] = self._packed.setdefault(default_route, name, len(self.reported_sender))
        if m == len(self.reported_sender):
            self.route.append(default_route)
            self.sender.append(NOBODY)
            self.reported_sender.append(None)
            self.delivered_before.append(0)
            self.cause_bound.append(0)
        else:
            self._pages.take(m, self._numbers)
        return m

    def _multicast_of_known_message(self, m: int, log: Log, route: int) -> None:
        """Records the multicast of a message that an earlier line has already delivered, multicast or called stable."""
        self.in_order = False
        if self.sender[m] == NOBODY:
            self.sender[m], self.route[m] = log.number, route
        else:
            self.duplicates.append(m)

    def _route_of_list(self, row: Row) -> int:
        if type(row.to) is not list or row.group is not None:
            raise KeyError
        to, primitive = tuple(row.to), _PRIMITIVES[row.primitive]
        if (number := self._route_numbers.get(Route(DEFAULT_GROUP, to, primitive))) is not None:
            return number
        if "" in to or not 0 < len(to) == len({*to}):
            raise KeyError
        self.routes.append(route := Route(DEFAULT_GROUP, (*map(sys.intern, to),), primitive))
        number = self._route_numbers[route] = len(self.routes) - 1
        return number

    def _add_event(self, event: ServiceEvent, fields: dict[str, Any]) -> None:
        log = self.logs.get(event.process)
        if log is None:
            log = self.logs[event.process] = self._running[event.process] = Log(event.process, len(self.logs))
            log.gaps = self.gaps_without_log.pop(log.name, [])
        if isinstance(event, (Delivered, Multicasted, ToldSafe)):
            self._add_message_event(event, fields, log)
            return
        self.kinds[event.kind] += 1
        if isinstance(event, (Marked, JoinAsked)):
            self.notes.append(event.line)
        if isinstance(event, Marked):
            if event.label == GAP:
                for name in processes_of_gap(event, fields):
                    self.add_gaps(name, [event.line])
                    if fields.get(ANYWHERE) is True:
                        self._gaps_anywhere.add(name)
        elif isinstance(event, Stated):
            self.states.append(event)
        elif isinstance(event, (Installed, Left, Crashed)):
            log.changes.append(event)
            if isinstance(event, Installed):
                self._installs[event.group or None, event.view.id, *event.view.members] = event
            elif isinstance(event, Crashed):
                del self._running[log.name]

    def _add_message_event(self, event: Delivered | Multicasted | ToldSafe, fields: dict[str, Any], log: Log) -> None:
        group, count = event.group or None, len(self.reported_sender)
        if group not in self._numbers:
            self._numbers[group], self._default_routes[group] = {}, self.number_of(Route(event.group))
        m = self._number(group, event.message)
        column = log.safe
        if isinstance(event, Delivered):
            column, log.latest = log.delivered, max(log.latest, m)
            if event.sender is not None:
                if self.reported_sender[m] not in (None, event.sender):
                    self.conflicting_senders.add(m)
                self.reported_sender[m] = self._senders[event.sender] = event.sender
        elif isinstance(event, Multicasted):
            column, route = log.sent, self.number_of(Route(event.group, event.to, event.primitive))
            if event.to is None:
                self._known[group, fields.get("primitive")] = route
            if m == count:
                self.sender[m], self.route[m] = log.number, route
                self.delivered_before[m], self.cause_bound[m], log.latest = len(log.delivered.lines), log.latest + 1, m
            else:
                self._multicast_of_known_message(m, log, route)
        column.messages.append(m)
        column.lines.append(event.line)
