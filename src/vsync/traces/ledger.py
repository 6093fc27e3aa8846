"""A whole trace as arrays of numbers: some ten bytes for an event, and no object.

Messages are numbered as they first appear. Each process has the numbers of what it has delivered, in order. Only the
rare events stay objects: installs, leaves, crashes, states and gaps. The others can be read again by their lines.

Ordinary lines go from the decoder straight into the arrays. Whatever is new or odd goes through the ``TraceReader``
first, so both refuse the same.

Spec: VSProperties, "Histories". Paper: 2.4.
"""

from __future__ import annotations

import copy
import sys
from array import array
from bisect import bisect_left
from collections import Counter
from collections.abc import Iterator
from typing import Any, Final

from msgspec import Struct, to_builtins

from vsync.traces.format import (
    CBCAST,
    DEFAULT_GROUP,
    GAP,
    PRIMITIVES,
    Crashed,
    Delivered,
    Installed,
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
from vsync.traces.names import AtHand, Pages, Shelf
from vsync.traces.rows import Row, Rows

AT_HAND_MAX = 10_000
"""For so many lines, the number of a message stays in a dict. After that, it is looked up on the shelf."""
_PRIMITIVES: Final = {None: CBCAST} | {name: name for name in PRIMITIVES}
NOBODY: Final = -1
"""The sender of a message whose multicast is not recorded."""


class Route(Struct, frozen=True, gc=False):
    """Where a message goes, and how."""

    group: str
    to: tuple[str, ...] | None = None
    primitive: str = CBCAST


class Column:
    """The events of one kind at one process: their messages, and their lines."""

    __slots__ = ("lines", "messages")

    def __init__(self) -> None:
        self.messages, self.lines = array("I"), array("I")

    def before(self, line: float) -> int:
        """How many of them stand before a line."""
        return bisect_left(self.lines, line)

    def between(self, first: float, last: float) -> array[int]:
        """The messages of those between two lines."""
        return self.messages[bisect_left(self.lines, first) : bisect_left(self.lines, last)]


class Log:
    """What one process has recorded. ``turns`` are its installs, its leaves and its crash; ``gaps`` are lines."""

    __slots__ = ("gaps", "got", "latest", "name", "number", "safe", "sent", "turns")

    def __init__(self, name: str, number: int) -> None:
        self.name, self.number = name, number
        self.got, self.sent, self.safe = Column(), Column(), Column()
        self.turns: list[Installed | Left | Crashed] = []
        self.gaps: list[int] = []
        self.latest = NOBODY  # while the file is read: the greatest number that it has multicast or delivered

    @property
    def has_crashed(self) -> bool:
        """Whether the log ends with a crash."""
        return bool(self.turns) and isinstance(self.turns[-1], Crashed)


class Ledger:
    """The logs of all processes, and for each message its route, its sender, and the sender that receivers are told.

    Errors: ``InputError``, as for the reader.
    """

    def __init__(self, reader: TraceReader) -> None:
        self.logs: dict[str, Log] = {}
        self.routes: list[Route] = []
        self._route_numbers: dict[Route, int] = {}
        self.route = array("I")
        self.sender: list[int] = []
        self.told: list[str | None] = []
        self.states: list[Stated] = []
        self.twice: list[int] = []  # the messages that are multicast again
        self.mistold: set[int] = set()  # those whose receivers are told different senders
        self.kinds: Counter[str] = Counter()
        self.in_order = True
        """Whether no multicast is of a message mentioned before. Then each has a greater number than its causes."""
        self.after, self.above = array("I"), array("I")
        """For each message, if so: how many its sender had delivered before; the least number above all its causes."""
        self._numbers: AtHand = {}
        self._plain: dict[str | None, int] = {}  # by group: its usual route
        self._shelf, self._pages = Shelf(), Pages()
        self._running: dict[str, Log] = {}
        self._senders: dict[str, str] = {}
        self._known: dict[tuple[Any, ...], int] = {}  # routes by their fields, as the file has them
        self._installs: dict[tuple[Any, ...], Installed] = {}  # by group, number and members of a view
        maker, cleared, count = Rows(), 0, 0
        for first, rows, objects in reader.rows(maker):
            self._enter(reader, maker.classes, first, rows, objects)
            if first > cleared + max(AT_HAND_MAX, len(self._numbers)):
                self._put_away(count)
                cleared, count = first, len(self.sender)
        del self._numbers, self._shelf, self._pages, self._installs
        self._route_numbers = {}
        for log in self.logs.values():
            if Installed in map(type, log.turns):
                reader.has_had(Installed.kind, log.name)
            for kind, column in ((Delivered.kind, log.got), (Multicasted.kind, log.sent), (ToldSafe.kind, log.safe)):
                if column.lines:
                    self.kinds[kind] += len(column.lines)
                    reader.has_had(kind, log.name)
        reader.finish()

    def number_of(self, route: Route) -> int:
        """The number of a route."""
        numbers, routes = self._route_numbers, self.routes
        if not numbers:  # they are dropped when the file is read, and seldom needed again
            numbers.update((each, number) for number, each in enumerate(routes))
        if (number := numbers.setdefault(route, len(routes))) == len(routes):
            routes.append(route)
        return number

    def mentions(self) -> Iterator[tuple[int, int]]:
        """The line and the message of each event about a message."""
        for log in self.logs.values():
            for column in (log.sent, log.got, log.safe):
                yield from zip(column.lines, column.messages, strict=True)

    def until_gaps(self) -> Ledger:
        """A copy in which each log ends at its first gap."""
        other, routes = copy.copy(self), self.routes
        other.logs, other.sender, other.route = dict(self.logs), self.sender[:], self.route[:]
        ends = {log.name: log.gaps[0] for log in self.logs.values() if log.gaps}
        other.states = [event for event in self.states if event.line <= ends.get(event.process, event.line)]
        for name, end in ends.items():
            whole = self.logs[name]
            log = other.logs[name] = Log(name, whole.number)
            log.gaps, log.turns = [end], [turn for turn in whole.turns if turn.line < end]
            for m in whole.sent.messages[whole.sent.before(end) :]:
                other.sender[m], other.route[m] = NOBODY, self.number_of(Route(routes[self.route[m]].group))
            for column, of in ((log.got, whole.got), (log.sent, whole.sent), (log.safe, whole.safe)):
                column.messages, column.lines = of.between(0, end), of.lines[: of.before(end)]
        return other

    def _enter(
        self,
        reader: TraceReader,
        classes: dict[str, type[Row]],
        first: int,
        rows: list[Row],
        objects: list[dict[str, Any]],
    ) -> None:
        """Enters some lines. A lookup fails for each value that the reader has not yet found right.

        Each kind of row has a branch of its own, because Python is fastest where an expression meets only one class.
        """
        running, numbers, known, plain, shelf = self._running, self._numbers, self._known, self._plain, self._shelf
        route, sender, told, after, above = self.route, self.sender, self.told, self.after, self.above
        deliver, multicast, safe = classes[Delivered.kind], classes[Multicasted.kind], classes[ToldSafe.kind]
        mark, install = classes[Marked.kind], classes[Installed.kind]
        for line, row in enumerate(rows, first):
            try:
                if type(row) is deliver:
                    log = running[row.process]
                    column = log.got
                    if (m := numbers[row.group].get(row.message)) is None:
                        m = self._number(row.group, row.message)
                    if m > log.latest:
                        log.latest = m
                    if row.sender is not None and row.sender != told[m]:
                        if told[m] is not None:
                            raise KeyError
                        told[m] = self._senders[row.sender]
                elif type(row) is multicast:
                    log, names, name = running[row.process], numbers[row.group], row.message
                    column = log.sent
                    way = known[row.group, row.primitive] if row.to is None else self._listed(row)
                    if type(name) is not str or not name:
                        raise KeyError
                    count = len(told)
                    if self.in_order or (m := names.get(name)) is None:
                        m = names[name] = shelf.setdefault(plain[row.group], name, count)
                    if m != count:
                        self._sent_late(m, log, way)
                    else:
                        route.append(way)
                        sender.append(log.number)
                        told.append(None)
                        after.append(len(log.got.lines))
                        above.append(log.latest + 1)
                        log.latest = m
                elif type(row) is safe:
                    column = running[row.process].safe
                    if (m := numbers[row.group].get(row.message)) is None:
                        m = self._number(row.group, row.message)
                elif type(row) is mark and row.label != GAP and row.process in running and row.group in numbers:
                    self.kinds[Marked.kind] += 1
                    continue
                elif type(row) is install:
                    self._installed_too(line, row)
                    continue
                else:
                    raise KeyError
                column.messages.append(m)
                column.lines.append(line)
                continue
            except (KeyError, TypeError):
                pass
            fields = objects[line - first] if objects else to_builtins(row)
            if (event := reader.event(line, fields)) and not isinstance(event, (Stepped, Moved)):
                self._take(event, fields)

    def _put_away(self, first: int) -> None:
        """Keeps nothing at hand. If a multicast is missing from this number on, the log that has it may still come."""
        if NOBODY in self.sender[first:]:
            self._pages.write(self._numbers, first)
        self._pages.put_back()
        self._installs.clear()
        for names in self._numbers.values():
            names.clear()

    def _installed_too(self, line: int, row: Row) -> None:
        """Enters an install of a view that the reader has found right at another process."""
        log, number, members = self._running[row.process], row.view["id"], row.view["members"]
        if type(number) is not int or not number or type(members) is not list or row.came_with is not None:
            raise KeyError
        other = self._installs[row.group, number, *members]
        log.turns.append(Installed(line=line, process=log.name, view=other.view, group=other.group))
        self.kinds[Installed.kind] += 1

    def _number(self, group: str | None, name: object) -> int:
        """The number of a message. One that is new has no multicast so far."""
        names, plain = self._numbers[group], self._plain[group]
        if type(name) is not str or not name:
            raise KeyError
        m = names[name] = self._shelf.setdefault(plain, name, len(self.told))
        if m == len(self.told):
            self.route.append(plain)
            self.sender.append(NOBODY)
            self.told.append(None)
            self.after.append(0)
            self.above.append(0)
        else:
            self._pages.take(m, self._numbers)
        return m

    def _sent_late(self, m: int, log: Log, route: int) -> None:
        """Notes the multicast of a message that has been mentioned before."""
        self.in_order = False
        if self.sender[m] == NOBODY:
            self.sender[m], self.route[m] = log.number, route
        else:
            self.twice.append(m)

    def _listed(self, row: Row) -> int:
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

    def _take(self, event: ServiceEvent, fields: dict[str, Any]) -> None:
        log = self.logs.get(event.process)
        if log is None:
            log = self.logs[event.process] = self._running[event.process] = Log(event.process, len(self.logs))
        if isinstance(event, (Delivered, Multicasted, ToldSafe)):
            self._mention(event, fields, log)
            return
        self.kinds[event.kind] += 1
        if isinstance(event, Marked):
            if event.label == GAP:
                others = fields["processes"] if isinstance(fields.get("processes"), list) else ()
                for name in self.logs.keys() & {log.name, *map(str, others)}:
                    self.logs[name].gaps.append(event.line)
        elif isinstance(event, Stated):
            self.states.append(event)
        elif isinstance(event, (Installed, Left, Crashed)):
            log.turns.append(event)
            if isinstance(event, Installed):
                self._installs[event.group or None, event.view.id, *event.view.members] = event
            elif isinstance(event, Crashed):
                del self._running[log.name]

    def _mention(self, event: Delivered | Multicasted | ToldSafe, fields: dict[str, Any], log: Log) -> None:
        group, count = event.group or None, len(self.told)
        if group not in self._numbers:
            self._numbers[group], self._plain[group] = {}, self.number_of(Route(event.group))
        m = self._number(group, event.message)
        column = log.safe
        if isinstance(event, Delivered):
            column, log.latest = log.got, max(log.latest, m)
            if event.sender is not None:
                if self.told[m] not in (None, event.sender):
                    self.mistold.add(m)
                self.told[m] = self._senders[event.sender] = event.sender
        elif isinstance(event, Multicasted):
            column, route = log.sent, self.number_of(Route(event.group, event.to, event.primitive))
            if event.to is None:
                self._known[group, fields.get("primitive")] = route
            if m == count:
                self.sender[m], self.route[m] = log.number, route
                self.after[m], self.above[m], log.latest = len(log.got.lines), log.latest + 1, m
            else:
                self._sent_late(m, log, route)
        column.messages.append(m)
        column.lines.append(event.line)
