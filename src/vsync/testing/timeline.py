"""Records what happens in a simulated run: its faults, and the calls and notices of each process.

A simulation cannot know that it will fail, so every run is recorded. That must be cheaper than a journal: nothing is
encoded or put into words before there is a failure (``timeline_text``), and of a long run only the end is kept.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict, deque
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from itertools import count
from typing import Any, Final, NamedTuple, cast

from vsync.check.narration import Sentence, merged
from vsync.check.narration.names import node_name
from vsync.node.client.journal_format import Entry
from vsync.node.values import calls
from vsync.node.values.bodies import count_of
from vsync.types import Address

EVENTS_MAX: Final = 5000
"""How many faults are kept, and how many changes of membership."""
MESSAGE_BYTES_MAX: Final = 4_000_000
BODY_OVERHEAD_BYTES: Final = 400
"""What a body counts besides its own bytes, so that no more than 10,000 small ones are kept."""
NODE_CLOSED: Final = "the node is closed"
"""What a process is told when its own node ends. The faults have the cause of that."""

_CHANGES: Final = frozenset((
    calls.Ready, calls.Join, calls.Joined, calls.View, calls.Leave, calls.Configure, calls.Add, calls.Kill,
    calls.Majority, calls.Excluded, calls.Lookup, calls.Monitor,
))  # fmt: skip
"""The calls and notices that are told or name a group, apart from messages."""


class Cut(NamedTuple):
    """From now on, nothing passes from the first node of each pair to the second."""

    pairs: set[tuple[int, int]]


class Timeline:
    """The record of one run.

    Attributes:
        systems: The names of the bootstraps of the cluster, in their order. Each has a trace of its own.
        groups: The names of the groups of the latest bootstrap, by address.
        faults: Each with its time.
        failed_node: The node whose application has raised the error of the run, if one has.
        shut_down: The addresses of the processes that were killed after the record had stopped.
        is_complete: False once the beginning of a long run has been dropped.
    """

    def __init__(self) -> None:
        self.systems: list[str] = []
        self.shut_down: list[str] = []
        self.is_complete = True
        self.failed_node: int | None = None
        self.groups: dict[str, str] = {}
        self.faults: deque[tuple[float, Sentence | Cut]] = deque(maxlen=EVENTS_MAX)
        # Each entry follows its own number, and that of its journal.
        self._changes: deque[tuple[int, int, Entry]] = deque(maxlen=EVENTS_MAX)
        self._messages: deque[tuple[int, int, Entry, int]] = deque()  # each with its weight in bytes
        self._message_bytes = 0
        self._numbers = count()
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

    def journals(self) -> list[list[Entry]]:
        """Return for each start of an application what is recorded of it, like the entries of a journal."""
        journals: defaultdict[int, list[Entry]] = defaultdict(list)
        for _, journal, entry in sorted((*self._changes, *(each[:3] for each in self._messages))):
            journals[journal].append(entry)
        return [*journals.values()]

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
        if not subjects or self._stopped_at is not None:
            return
        sentence, last = Sentence(tuple(subjects), verb, rest), self._fault_just_now()
        if isinstance(last, Sentence) and len(both := merged([last, sentence])) == 1:  # the same at other nodes
            self.faults[-1] = self.seconds, both[0]
        else:
            self.faults.append((self.seconds, sentence))

    def cut(self, pairs: Iterable[tuple[int, int]]) -> None:
        """Record that links are cut. Those that are cut at the same moment are one partition."""
        if self._stopped_at is None:
            if not isinstance(last := self._fault_just_now(), Cut):
                self.faults.append((self.seconds, last := Cut(set())))
            last.pairs.update(pairs)

    def watched(self, access: calls.Access) -> calls.Access:
        """Return an access to the same site, whose processes are recorded."""
        return cast(calls.Access, _WatchedAccess(access, partial(self._record, next(self._numbers)), count()))

    def _fault_just_now(self) -> Sentence | Cut | None:
        return self.faults[-1][1] if self.faults and self.faults[-1][0] == self.seconds else None

    def _record(self, journal: int, spawn: int, what: calls.Call | calls.Notice) -> None:
        if type(what) is calls.Ready and what.system not in self.systems:
            self.systems.append(what.system)
        elif type(what) is calls.Joined:
            self.groups[str(what.address)] = what.group
        if self._stopped_at is not None or (type(what) is calls.Excluded and what.reason == NODE_CLOSED):
            return
        if type(what) is calls.Multicast or type(what) is calls.Messages:
            weight = len(what.bodies) + BODY_OVERHEAD_BYTES * count_of(what.bodies)
            self._messages.append((next(self._numbers), journal, Entry(self.seconds, what, spawn=spawn), weight))
            self._message_bytes += weight
            while self._message_bytes > MESSAGE_BYTES_MAX and len(self._messages) > 1:
                self._message_bytes -= self._messages.popleft()[-1]
                self.is_complete = False
        elif type(what) in _CHANGES or (type(what) is calls.Done and what.address):
            self.is_complete &= len(self._changes) < EVENTS_MAX
            self._changes.append((next(self._numbers), journal, Entry(self.seconds, what, spawn=spawn)))


class _WatchedAccess:
    """An ``Access`` that puts a ``_WatchedProcess`` between each of its processes and the site."""

    def __init__(self, access: calls.Access, record: Callable[..., None], spawns: Iterator[int]) -> None:
        self._access, self._record, self._spawns, self._spawn = access, record, spawns, next(spawns)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._access, name)

    def another(self) -> _WatchedAccess:
        return _WatchedAccess(self._access.another(), self._record, self._spawns)

    async def start(self, listener: calls.NoticeListener) -> _WatchedProcess:
        process = _WatchedProcess(listener, partial(self._record, self._spawn))
        process.line = await self._access.start(process)
        return process


class _WatchedProcess:
    """The ``Line`` of a process, and the ``NoticeListener`` of its site. It passes everything on unchanged."""

    def __init__(self, listener: calls.NoticeListener, record: Callable[[calls.Call | calls.Notice], None]) -> None:
        self.congested, self.unread = listener.congested, listener.unread
        self.line: Any = None
        self._listener, self._record = listener, record

    def __getattr__(self, name: str) -> Any:
        return getattr(self.line, name)

    def notify(self, notice: calls.Notice) -> None:
        self._record(notice)
        self._listener.notify(notice)

    def submit(self, call: calls.Call, *, at_once: bool = False) -> None:
        self._record(call)
        self.line.submit(call, at_once=at_once)
