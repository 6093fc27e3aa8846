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
from typing import Any, Final, NamedTuple

from msgspec import UNSET, to_builtins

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
    Multicasted,
    ServiceEvent,
    Stated,
    ToldSafe,
    TraceReader,
)
from vsync.traces.names import Shelf
from vsync.traces.rows import Row

AT_HAND_MAX = 5_000
"""After so many messages, their names go to the shelf."""
_ABOUT_MESSAGES: Final = (Delivered.kind, Multicasted.kind, ToldSafe.kind)
_PRIMITIVES: Final = {None: CBCAST} | {name: name for name in PRIMITIVES}
NOBODY: Final = -1
"""The sender of a message whose multicast is not recorded."""


class Route(NamedTuple):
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

    __slots__ = ("gaps", "got", "name", "number", "safe", "sent", "turns")

    def __init__(self, name: str, number: int) -> None:
        self.name, self.number = name, number
        self.got, self.sent, self.safe = Column(), Column(), Column()
        self.turns: list[Installed | Left | Crashed] = []
        self.gaps: list[int] = []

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
        self.routes: dict[Route, int] = {}
        self.route, self.sender = array("I"), array("i")
        self.told: list[str | None] = []
        self.states: list[Stated] = []
        self.twice: list[int] = []  # the messages that are multicast again
        self.mistold: set[int] = set()  # those whose receivers are told different senders
        self.kinds: Counter[str] = Counter()
        self._numbers: dict[str | None, tuple[dict[str, int], int]] = {}  # by group: its messages, its usual route
        self._shelf: Shelf | None = None
        shelved = 0
        self._running: dict[str, Log] = {}
        self._senders: dict[str, str] = {}
        self._known: dict[tuple[Any, ...], int] = {}  # routes by their fields, as the file has them
        for first, rows, objects in reader.rows():
            self._enter(reader, first, rows, objects)
            if len(self.told) > shelved + max(AT_HAND_MAX, len(self._numbers)):
                self._shelf, shelved = self._shelf or Shelf(), len(self.told)
                for names, plain in self._numbers.values():
                    self._shelf.take(plain, names)
        self._numbers, self._shelf = {}, None
        for log in self.logs.values():
            for kind, column in ((Delivered.kind, log.got), (Multicasted.kind, log.sent), (ToldSafe.kind, log.safe)):
                if column.lines:
                    self.kinds[kind] += len(column.lines)
                    reader.has_had(kind, log.name)
        reader.finish()

    def number_of(self, route: Route) -> int:
        """The number of a route."""
        return self.routes.setdefault(route, len(self.routes))

    def mentions(self) -> Iterator[tuple[int, int]]:
        """The line and the message of each event about a message."""
        for log in self.logs.values():
            for column in (log.sent, log.got, log.safe):
                yield from zip(column.lines, column.messages, strict=True)

    def until_gaps(self) -> Ledger:
        """A copy in which each log ends at its first gap."""
        other, routes = copy.copy(self), [*self.routes]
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

    def _enter(self, reader: TraceReader, first: int, rows: list[Row], objects: list[dict[str, Any]]) -> None:
        """Enters some lines. A lookup fails for each value that the reader has not yet found right."""
        running, numbers, known, shelf = self._running, self._numbers, self._known, self._shelf
        route, sender, told = self.route, self.sender, self.told
        for line, row in enumerate(rows, first):
            try:
                kind, log = row.event, running[row.process]
                names, plain = numbers[row.group]
                if row.action is not UNSET or row.move is not UNSET:
                    raise KeyError
                if (m := names.get(row.message)) is None:
                    if kind == "mark" and row.label != GAP:
                        self.kinds[kind] += 1
                        continue
                    if type(name := row.message) is not str or not name or kind not in _ABOUT_MESSAGES:
                        raise KeyError
                    if shelf is None or (m := shelf.get(plain, name)) is None:
                        m = names[name] = len(told)
                        route.append(plain)
                        sender.append(NOBODY)
                        told.append(None)
                if kind == "deliver":
                    column = log.got
                    if row.sender is not None and row.sender != told[m]:
                        if told[m] is not None:
                            raise KeyError
                        told[m] = self._senders[row.sender]
                elif kind == "multicast" and sender[m] == NOBODY:
                    route[m] = known[row.group, row.primitive] if row.to is None else self._listed(row)
                    column, sender[m] = log.sent, log.number
                elif kind == "safe":
                    column = log.safe
                else:
                    raise KeyError
                column.messages.append(m)
                column.lines.append(line)
                continue
            except (KeyError, TypeError):
                pass
            fields = objects[line - first] if objects else to_builtins(row)
            if isinstance(event := reader.event(line, fields), ServiceEvent):
                self._take(event, fields)

    def _listed(self, row: Row) -> int:
        if type(row.to) is not list or row.group is not None:
            raise KeyError
        to, primitive = tuple(row.to), _PRIMITIVES[row.primitive]
        if number := self.routes.get((DEFAULT_GROUP, to, primitive)):  # type: ignore[call-overload]
            return int(number)
        if "" in to or not 0 < len(to) == len({*to}):
            raise KeyError
        return self.number_of(Route(DEFAULT_GROUP, tuple(map(sys.intern, to)), primitive))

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
            if isinstance(event, Crashed):
                del self._running[log.name]

    def _mention(self, event: Delivered | Multicasted | ToldSafe, fields: dict[str, Any], log: Log) -> None:
        names, plain = self._numbers.setdefault(event.group or None, ({}, self.number_of(Route(event.group))))
        m = self._shelf.get(plain, event.message) if self._shelf else None
        if m is None:
            m = names.setdefault(event.message, len(self.told))
        if m == len(self.told):
            self.route.append(plain)
            self.sender.append(NOBODY)
            self.told.append(None)
        column = log.safe
        if isinstance(event, Delivered):
            column = log.got
            if event.sender is not None:
                if self.told[m] not in (None, event.sender):
                    self.mistold.add(m)
                self.told[m] = self._senders[event.sender] = event.sender
        elif isinstance(event, Multicasted):
            column, route = log.sent, self.number_of(Route(event.group, event.to, event.primitive))
            if event.to is None:
                self._known[event.group or None, fields.get("primitive")] = route
            if self.sender[m] == NOBODY:
                self.sender[m], self.route[m] = log.number, route
            else:
                self.twice.append(m)
        column.messages.append(m)
        column.lines.append(event.line)
