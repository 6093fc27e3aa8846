"""Reads a journal for its players, and compares its calls with those that the application makes."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from vsync.errors import InputError
from vsync.node.client.journal_format import Closed, Entry, Opened, entries_of, redacted
from vsync.node.values import calls
from vsync.node.values.bodies import bodies_in
from vsync.testing.players.made_calls import Difference, MadeCall, Place
from vsync.types import Address

UNANSWERED: Final = calls.State | calls.Unmonitor | calls.Give | calls.Loaded | calls.Stalled
"""The calls on which no notice of the journal depends."""


class Observer:
    """Is told what happens in a replay. This one does nothing with it."""

    def call_made(self, call: MadeCall) -> None:
        """The application makes a call. The code that makes it is still on the stack."""

    def notice_read(self, entry: Entry) -> None:
        """The application gets a notice of the journal."""


class Reader:
    """A journal whose next entry is ``head``; None at its end. Raises ``InputError`` if the file is no journal.

    Attributes:
        opened: The first entry of a journal of version 3; None for an older one.
        about: The description of the node when it was opened.
        closed: The last entry, once it has been read. The journal of a killed process has none.
        error: Why the journal could not be read to its end, once the reader has got there.
        names: The names of the groups that the process knows so far.
        difference: The first call that differs, once that is known.
    """

    def __init__(self, path: Path, *, compares: bool = True) -> None:
        self.path = path
        self.observer = Observer()
        self._entries = entries_of(path)
        first = next(self._entries, None)
        match first and first.what:
            case Opened() as opened:
                self.opened: Opened | None = opened
                self.about = opened.about
            case calls.About() as about:
                self.opened, self.about = None, about
            case _:
                raise InputError("the journal is truncated: it does not begin with a description of its node")
        self._compares = compares and self.opened is not None  # older journals lack the bodies
        self.error: InputError | None = None
        self.head = self._next()
        self.seconds, self.step = 0.0, 0  # of the last entry that was taken
        self.closed: Closed | None = None
        self.names: dict[Address, str] = {}
        self.difference: Difference | None = None
        self._lookups: dict[tuple[int, int], str] = {}  # the group of each unanswered one, by process and id
        self._expected: deque[MadeCall] = deque()  # calls of the journal that the application has not made yet
        self._actual: deque[MadeCall] = deque()  # and the reverse

    def __iter__(self) -> Iterator[Entry]:
        while self.head:
            yield self.take()
        if self.error:
            raise self.error

    def take(self) -> Entry:
        """Return the head, and go on to the next entry."""
        entry = self.head
        assert entry is not None
        self.head, self.seconds, self.step = self._next(), entry.seconds, entry.step
        match what := entry.what:
            case Closed():
                self.closed = what
            case calls.Joined(group=name, address=address):
                self.names[address] = name
            case calls.Lookup(name) | calls.Monitor(str() as name):
                self._lookups[entry.spawn, what.id] = name
            case calls.Done(id, Address() as address) if (entry.spawn, id) in self._lookups:
                self.names[address] = self._lookups.pop((entry.spawn, id))
        if isinstance(what, calls.Notice):
            self.observer.notice_read(entry)
        elif isinstance(what, calls.Call):
            self._compare(self._expected, what, entry.spawn, entry.seconds, [])
        return entry

    def made_call(self, call: calls.Call, spawn: int, seconds: float, place: Place | None = None) -> MadeCall:
        """Describe a call. That of a multicast has one body."""
        to = tuple(self.names.get(each, each) for each in call.to) if isinstance(call, calls.Multicast) else ()
        return MadeCall(replace(redacted(call), id=0), spawn, seconds, to, place)

    def made_calls(self, call: calls.Call, spawn: int, seconds: float, places: list[Place | None]) -> list[MadeCall]:
        """Describe a call, or each body of a batch. ``places`` has the line that made each, or is empty."""
        each = [call]
        if isinstance(call, calls.Multicast):
            each = [replace(call, bodies=body) for body in bodies_in(call.bodies)]
        return [self.made_call(one, spawn, seconds, places[n] if places else None) for n, one in enumerate(each)]

    def compare(self, call: calls.Call, spawn: int, seconds: float, places: list[Place | None]) -> None:
        """Compare a call of the application with the journal's next one, as soon as that has been read."""
        self._compare(self._actual, call, spawn, seconds, places)

    def compare_the_rest(self) -> None:
        """Note a call that only one of the two has, now that the application has made its last."""
        self.observer = Observer()
        while self.head and not self.difference and not self._expected:
            self.take()
        if self.difference:
            return
        if self._expected:
            self.difference = Difference(self._expected[0], None)
        elif self._actual and self.closed and self.closed.by_application:  # a killed process might have made it, too
            self.difference = Difference(None, self._actual[0])

    def _next(self) -> Entry | None:
        """Entries are also taken inside the application's calls, which must not fail because the file is damaged."""
        try:
            return next(self._entries, None)
        except InputError as error:
            self.error = error
            return None

    def _compare(
        self, queue: deque[MadeCall], call: calls.Call, spawn: int, seconds: float, places: list[Place | None]
    ) -> None:
        """Bodies are compared one by one, since how they are batched depends on timing."""
        if self.difference or not self._compares or isinstance(call, UNANSWERED):
            return
        queue.extend(self.made_calls(call, spawn, seconds, places))
        while self._expected and self._actual and not self.difference:
            if (expected := self._expected.popleft()) != (actual := self._actual.popleft()):
                self.difference = Difference(expected, actual)
