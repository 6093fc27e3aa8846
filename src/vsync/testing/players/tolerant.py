"""Plays a journal to an application that need not make the recorded calls.

Each notice comes at its recorded time, and not before the calls that preceded it, so a response never precedes its
request. Fixed code may make different multicast, lookup and flush calls, but must make its other calls as before.
The replay also ends where a request would get the reply to another one (``requests``).
"""

from __future__ import annotations

import asyncio
import contextlib
from collections import Counter
from collections.abc import Callable, Container
from functools import partial
from typing import Final, cast

from vsync.errors import VsyncError
from vsync.node.client.journal_format import Resumed, Sample
from vsync.node.client.outbox import BATCH_ID
from vsync.node.host.waiters import Waiters
from vsync.node.values import calls
from vsync.node.values.bodies import bodies_in
from vsync.testing.players.call_pairs import CallPairs
from vsync.testing.players.reader import UNANSWERED, Reader
from vsync.testing.virtual_loop import VirtualLoop
from vsync.tools.request_text import envelope_in
from vsync.tools.rpc.envelopes import Answer, Answers

REQUIRED_CALL_SECONDS: Final = 60
"""How much later than in the journal the application may make a call, or come to its end."""

OPTIONAL_CALL_SECONDS: Final = 0.1
"""The same for the calls that fixed code may leave out: multicasts, lookups and flushes."""

BURST_SECONDS: Final = 0.05
"""An entry that follows another by more than this comes at its own time, even if the application was idle between."""

SPAWNED: Final = "the application spawns a process, which replays only if it does exactly what a new journal has"
NO_REPLY: Final = "the journal answers another request in place of {call}: run the changed code, and record it again"


class Diverged(VsyncError):
    """The replayed application did not make a call that the journal records."""


class TolerantPlayer:
    """Plays a journal to an application whose calls may differ from the recorded ones.

    It stands in for the site of the node's own process. It cannot play spawned processes.
    """

    def __init__(self, reader: Reader, pairs: dict[int, CallPairs], on_sample: Callable[[Sample], None]) -> None:
        self._reader = reader
        self._pairs = pairs  # shared with the other player, so that this one can take over at any point
        self._on_sample = on_sample
        self._starting: calls.NoticeListener | None = None  # a process that waits for the journal to start it
        self._owed: Counter[str] = Counter()  # how many more bodies the journal has sent than the application, by kind
        self._ended: Counter[str] = Counter()  # the number of the last work that the journal has ended, by its name
        self._waiters = Waiters()
        self._loop = cast(VirtualLoop, asyncio.get_running_loop())

    async def start(self, listener: calls.NoticeListener) -> None:
        """Wait until the journal starts a process."""
        if 0 not in self._pairs or self._pairs[0].listener is not listener:
            self._starting = listener
            self._waiters.wake()
            await self._waiters.until(lambda: self._starting is None)

    def submit(self, call: calls.Call) -> None:
        """Take a call of the application."""
        pairs = self._pairs[0]
        if isinstance(call, calls.Multicast):
            self._owed.subtract(self._kinds_in(call))
            ahead_seconds = 0 if self._owed.total() >= 0 else 0.1  # so time passes while an application floods
            self._loop.call_later(ahead_seconds, pairs.listener.notify, calls.Done(BATCH_ID))
        else:
            pairs.add(call)
            self._loop.call_later(OPTIONAL_CALL_SECONDS, pairs.answer_extra, call)
        self._waiters.wake()

    async def reached(self, resumed: Resumed) -> None:
        """Wait until the journal records the end of some awaited work, such as a disk write.

        The wait is short, since changed code may do more such work than the journal has. But the work must not end at
        once: its task could then number a request before another task does, and get that task's reply.
        """
        await self._wait_until(lambda: self._ended[resumed.name] >= resumed.number, OPTIONAL_CALL_SECONDS)

    async def play(self, began: float, spawned: Container[int]) -> None:
        """Go through the rest of a journal that ``began`` at this time, and give the application time to finish.

        ``spawned`` has the numbers of the processes that the application has spawned.
        """
        if 0 in self._pairs:  # from now on, `submit` acknowledges each batch
            self._pairs[0].acknowledge_extra_batches(even_recorded=True)
        while entry := self._reader.head:
            await self._advance_to(began + entry.seconds)
            what = self._reader.take().what
            if isinstance(what, Sample):
                self._on_sample(what)
            elif isinstance(what, Resumed):
                await self._end_work(what)
            elif entry.spawn:
                if entry.spawn in spawned:
                    raise Diverged(SPAWNED)
            elif isinstance(what, calls.Ready):
                await self._begin(what)
            elif isinstance(what, calls.Multicast):
                self._owed.update(self._kinds_in(what))
                if not await self._wait_until(lambda: max(self._owed.values(), default=0) <= 0, OPTIONAL_CALL_SECONDS):
                    self._owed = Counter({kind: min(bodies, 0) for kind, bodies in self._owed.items()})
            elif isinstance(what, calls.Notice):
                await self._notify(what)
            elif isinstance(what, calls.Call) and not isinstance(what, UNANSWERED):
                await self._await(what, entry.seconds)
        await asyncio.sleep(1e-6)  # virtual time passes only when the application has done all that it can
        unanswered = 0 in self._reader.renumberings and self._reader.renumberings[0].unanswered()
        if unanswered and self._reader.misses_a_call():
            raise Diverged(NO_REPLY.format(call=unanswered))
        self._reader.observer.journal_ended()
        await asyncio.sleep(REQUIRED_CALL_SECONDS)

    def _kinds_in(self, call: calls.Multicast) -> list[str]:
        """Return "reply" or "other" for each body in a multicast.

        Replies are counted separately. If a late reply were taken for a request, the request could get its answer too
        early.
        """
        envelopes = map(envelope_in, bodies_in(call.bodies))
        return ["reply" if isinstance(each, Answer | Answers) else "other" for each in envelopes]

    async def _advance_to(self, when: float) -> None:
        """Advance the clock to ``when``.

        If the recorded application did not run during that time, the replayed one must not run either, so the clock
        jumps. The time still has to pass, or later timers would fire early.
        """
        if when <= self._loop.time():
            return
        if self._is_in_burst():
            self._loop.set_time(when)
        else:
            await asyncio.sleep(when - self._loop.time())

    async def _end_work(self, resumed: Resumed) -> None:
        self._ended[resumed.name] = max(resumed.number, self._ended[resumed.name])
        self._waiters.wake()
        if not self._is_in_burst():
            await asyncio.sleep(0)

    async def _begin(self, ready: calls.Ready) -> None:
        if not await self._wait_until(lambda: self._starting is not None):
            raise Diverged(f"the journal continues with the process {ready.process}, but the application makes no call")
        assert self._starting is not None
        self._pairs[0] = CallPairs(self._reader, 0, self._starting, self._pairs.get(0))
        self._starting, self._owed = None, Counter()
        await self._notify(ready)
        self._waiters.wake()

    async def _await(self, call: calls.Call, seconds: float) -> None:
        """Wait for a call of the journal. A leave or a flush may have been caused by the bug that was fixed."""
        pairs = self._pairs[0]
        is_needed = not (pairs.only_reads(call) or isinstance(call, calls.Leave | calls.Flush))
        seconds_max = REQUIRED_CALL_SECONDS if is_needed else OPTIONAL_CALL_SECONDS
        if not await self._wait_until(partial(pairs.has_made, call), seconds_max) and is_needed:
            instead = ", ".join(map(str, pairs.unpaired)) or "no call"
            raise Diverged(f"the journal has the call {call} after {seconds:.3f} s, but the application made {instead}")
        pairs.add_recorded(call)

    async def _notify(self, notice: calls.Notice) -> None:
        renumbering = self._reader.renumberings.get(0)
        if isinstance(notice, calls.Messages) and renumbering:
            await self._wait_until(partial(renumbering.is_expected, notice), OPTIONAL_CALL_SECONDS)
        elif isinstance(notice, calls.Messages) and 0 in self._reader.pairs:
            misled = self._reader.pairs[0].misled_by(notice)
            if misled:
                raise Diverged(NO_REPLY.format(call=misled.text()))
        if getattr(notice, "id", 0) == BATCH_ID:
            return
        if 0 in self._pairs:
            self._pairs[0].notify(notice)
        if not self._is_in_burst():
            await asyncio.sleep(0)

    def _is_in_burst(self) -> bool:
        """Whether the application did not run between the last entry and the next.

        If it ran there now, its tasks could number their requests in another order, and get each other's replies.
        """
        reader, head = self._reader, self._reader.head
        if head is None:
            return False
        return head.step == reader.step and head.seconds - reader.seconds < BURST_SECONDS

    async def _wait_until(self, condition: Callable[[], object], seconds: float = REQUIRED_CALL_SECONDS) -> bool:
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await self._waiters.until(condition)
        return bool(condition())
