"""Records what happens in a simulated run: its faults, and the views and calls of each process.

A simulation cannot know that it will fail, so every run is recorded. That must be cheap: nothing is decoded or put into
words before there is a failure (``timeline_text``), and of a long run only the end is kept.
"""

from __future__ import annotations

import asyncio
from collections import Counter, deque
from collections.abc import Callable, Iterable
from itertools import count
from operator import attrgetter
from typing import Any, Final, NamedTuple, cast

from vsync.check.narration import Names, Sentence
from vsync.check.narration.names import node_name
from vsync.node.values import calls
from vsync.node.values.bodies import count_of
from vsync.types import Address

EVENTS_MAX: Final = 5000
"""How many faults are kept, and how many changes of membership."""
MESSAGE_BYTES_MAX: Final = 2_000_000
BODY_OVERHEAD_BYTES: Final = 400
"""What a body counts besides its own bytes, so that no more than 5,000 small ones are kept."""


class Cut(NamedTuple):
    """From now on, nothing passes from the first node of each pair to the second."""

    pairs: set[tuple[int, int]]


class Sent(NamedTuple):
    """A process multicasts a batch. ``to`` has the names of the groups and of the other processes that it goes to.

    ``earlier`` is the number of bodies that the process has multicast to the same addresses before.
    """

    sender: Address
    to: tuple[str, ...]
    batch: calls.Multicast
    is_from_member: bool
    system: str
    earlier: int


class Entry(NamedTuple):
    """Something that has happened. A fault has no ``process``; ``calls.Messages`` may hold replies to its calls."""

    number: int
    seconds: float
    process: str
    what: Sentence | Cut | Sent | calls.View | calls.Left | calls.Excluded | calls.Messages


class Timeline:
    """The record of one run.

    Attributes:
        systems: The names of the bootstraps of the cluster, in their order. Each has a trace of its own.
        names: The names of its nodes, and of the groups of the latest bootstrap.
        shut_down: The addresses of the processes that were killed after the record had stopped.
        is_complete: False once the beginning of a long run has been dropped.
    """

    def __init__(self) -> None:
        self.systems: list[str] = []
        self.shut_down: list[str] = []
        self.is_complete = True
        self._faults: deque[Entry] = deque()
        self._changes: deque[Entry] = deque()
        self._messages: deque[tuple[Entry, int]] = deque()  # each with its weight in bytes
        self._message_bytes = 0
        self._numbers = count()
        self.names = Names(by_node=True)
        self._clock: Callable[[], float] | None = None
        self._stopped_at: float | None = None

    @property
    def seconds(self) -> float:
        """The virtual time now, or when the record was stopped."""
        if self._stopped_at is not None:
            return self._stopped_at
        if self._clock is None and (loop := asyncio._get_running_loop()):
            self._clock = loop.time  # between the steps of a SteppedCluster, no loop is running
        return self._clock() if self._clock else 0.0

    def entries(self) -> list[Entry]:
        """Return all that is recorded, in its order."""
        messages = (entry for entry, _ in self._messages)
        return sorted((*self._faults, *self._changes, *messages), key=attrgetter("number"))

    def stop(self) -> None:
        """Record nothing more. What follows a failure, or belongs to the shutdown, would only distract."""
        self._stopped_at = self.seconds

    def killed(self, processes: Iterable[Address]) -> None:
        """Note which processes end now, if that is no longer part of the run."""
        if self._stopped_at is not None:
            self.shut_down += map(str, processes)

    def fault(self, nodes: Iterable[int] | str, verb: str, rest: str = "", *, only: str | None = None) -> None:
        """Record what happens to these nodes, or ``only`` to one part of each; or what somebody else does."""
        subjects = [nodes] if isinstance(nodes, str) else [node_name(number) for number in dict.fromkeys(nodes)]
        if only:
            subjects = [f"{name}'s {only}" for name in subjects]
        if subjects:
            self._add(self._faults, "", Sentence(tuple(subjects), verb, rest))

    def cut(self, pairs: Iterable[tuple[int, int]]) -> None:
        """Record that links are cut. Those that are cut at the same moment are one partition."""
        last = self._faults[-1] if self._faults and self._stopped_at is None else None
        if last and isinstance(last.what, Cut) and last.seconds == self.seconds:
            last.what.pairs.update(pairs)
        else:
            self._add(self._faults, "", Cut(set(pairs)))

    def watched(self, access: calls.Access, node: int) -> calls.Access:
        """Return an access to the same site, whose processes are recorded."""
        return cast(calls.Access, _WatchedAccess(access, self, node_name(node)))

    def _notice(self, process: _WatchedProcess, notice: calls.Notice) -> None:
        match notice:
            case calls.Messages():
                if process.address in notice.to and len(notice.to) == 1:
                    self._add_message(process.name, notice, notice.bodies)
            case calls.Ready():
                if notice.system not in self.systems:
                    self.systems.append(notice.system)
            case calls.Joined():
                self.names.known[str(notice.address)] = notice.group
                process.groups.add(notice.group)
            case calls.View():
                self._add(self._changes, process.name, notice)
            case calls.Left():
                self._leave(process, notice.group)
            case calls.Excluded():
                self._add(self._changes, process.name, notice)

    def _leave(self, process: _WatchedProcess, group: str) -> None:
        """Record a leave once. A process may ask twice, and it may not stay for the answer."""
        if group in process.groups:
            process.groups.remove(group)
            self._add(self._changes, process.name, calls.Left(group))

    def _multicast(self, process: _WatchedProcess, batch: calls.Multicast) -> None:
        assert process.address is not None
        others = [each for each in batch.to if each != process.address]  # a request also goes to its own sender
        to = tuple(self.names.of_all(others or batch.to))  # at once, because a bootstrap uses addresses again
        earlier = process.multicasts[batch.to]
        process.multicasts[batch.to] += 0 if batch.kind == "reply" else count_of(batch.bodies)
        sent = Sent(process.address, to, batch, not process.groups.isdisjoint(to), process.system, earlier)
        self._add_message(process.name, sent, batch.bodies)

    def _add(self, entries: deque[Entry], process: str, what: Any) -> None:
        if self._stopped_at is None:
            entries.append(Entry(next(self._numbers), self.seconds, process, what))
            if len(entries) > EVENTS_MAX:
                entries.popleft()
                self.is_complete = False

    def _add_message(self, process: str, what: Sent | calls.Messages, bodies: bytes) -> None:
        if self._stopped_at is None:
            weight = len(bodies) + BODY_OVERHEAD_BYTES * count_of(bodies)
            self._messages.append((Entry(next(self._numbers), self.seconds, process, what), weight))
            self._message_bytes += weight
            while self._message_bytes > MESSAGE_BYTES_MAX and len(self._messages) > 1:
                self._message_bytes -= self._messages.popleft()[1]
                self.is_complete = False


class _WatchedAccess:
    """An ``Access`` that puts a ``_WatchedProcess`` between each of its processes and the site."""

    def __init__(self, access: calls.Access, timeline: Timeline, node: str) -> None:
        self._access, self._timeline, self._node = access, timeline, node

    def __getattr__(self, name: str) -> Any:
        return getattr(self._access, name)

    def another(self) -> _WatchedAccess:
        return _WatchedAccess(self._access.another(), self._timeline, self._node)

    async def start(self, listener: calls.NoticeListener) -> _WatchedProcess:
        process = _WatchedProcess(listener, self._timeline, self._node)
        process.line = await self._access.start(process)
        return process


class _WatchedProcess:
    """The ``Line`` of a process, and the ``NoticeListener`` of its site. It passes everything on unchanged."""

    def __init__(self, listener: calls.NoticeListener, timeline: Timeline, node: str) -> None:
        self.congested, self.unread = listener.congested, listener.unread
        self.name = node
        self.address: Address | None = None
        self.system = ""
        self.groups: set[str] = set()
        self.multicasts = Counter[tuple[Address, ...]]()  # how many bodies, by their destinations
        self.line: Any = None
        self._listener, self._timeline = listener, timeline

    def __getattr__(self, name: str) -> Any:
        return getattr(self.line, name)

    def notify(self, notice: calls.Notice) -> None:
        if type(notice) is calls.Ready:
            self.address, self.system = notice.process, notice.system
            self.name = self._timeline.names.of(notice.process)
        self._timeline._notice(self, notice)
        self._listener.notify(notice)

    def submit(self, call: calls.Call, *, at_once: bool = False) -> None:
        if type(call) is calls.Multicast:
            self._timeline._multicast(self, call)
        elif type(call) is calls.Leave:
            self._timeline._leave(self, call.group)
        self.line.submit(call, at_once=at_once)
