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
from typing import Any, Final, cast

from msgspec.structs import replace

from vsync.errors import VsyncError
from vsync.node.client.journal_format import Entry, Resumed, Sample, redacted
from vsync.node.client.outbox import BATCH_ID
from vsync.node.host.waiters import Waiters
from vsync.node.values import calls
from vsync.node.values.bodies import bodies_in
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
    """The site of the node's own process. It cannot play spawned ones."""

    def __init__(self, reader: Reader, on_sample: Callable[[Sample], None]) -> None:
        self._reader = reader
        self._on_sample = on_sample
        self._listener: calls.NoticeListener | None = None
        self._starting: calls.NoticeListener | None = None
        self._made: list[calls.Call] = []  # calls of the application that the journal has not reached
        self._ids: dict[int, int] = {0: 0}  # the id of each call in the journal, and in this run
        self._owed: Counter[str] = Counter()  # how many more bodies the journal has sent than the application, by kind
        self._unacknowledged = 0  # batches that the application had sent when this player took over
        self._looking: dict[int, calls.Call] = {}
        self._found: dict[calls.Call | None, calls.Done | calls.Watermark] = {}
        self._ended: Counter[str] = Counter()  # the number of the last work that the journal has ended, by its name
        self._waiters = Waiters()
        self._loop = cast(VirtualLoop, asyncio.get_running_loop())

    def follow(self, entry: Entry, listener: calls.NoticeListener) -> None:
        """Note a call or a notice that the exact player has played, so that this one can take over at any point."""
        if self._reader.renumbering and isinstance(entry.what, calls.Notice):
            self._reader.renumbering.fitted(entry.what)
        match what := entry.what:
            case calls.Ready():
                self._listener = self._starting = listener
                self._ids, self._unacknowledged = {0: 0}, 0
            case calls.Multicast():
                self._unacknowledged += 1
            case calls.Done(id) if id == BATCH_ID:
                self._unacknowledged -= 1
            case calls.Done(id) if id in self._looking:
                self._found[self._looking.pop(id)] = what
            case calls.Lookup():
                self._looking[what.id], self._ids[what.id] = replace(what, id=0), what.id
            case _ if isinstance(what, calls.Call):
                self._ids[what.id] = what.id

    async def start(self, listener: calls.NoticeListener) -> None:
        """Wait until the journal starts a process."""
        self._starting = listener
        self._waiters.wake()
        await self._waiters.until(lambda: self._listener is listener)

    def submit(self, call: calls.Call) -> None:
        """Take a call of the application."""
        if isinstance(call, calls.Multicast) and self._listener:
            self._owed.subtract(self._kinds_in(call))
            ahead_seconds = 0 if self._owed.total() >= 0 else 0.1  # so time passes while an application floods
            self._loop.call_later(ahead_seconds, self._listener.notify, calls.Done(BATCH_ID))
            self.answer_if_new(call)
        elif not isinstance(call, UNANSWERED) and not self.answer_if_new(call):
            self._made.append(redacted(call))
            if isinstance(call, calls.Flush) or self._read_by(call):
                self._loop.call_later(OPTIONAL_CALL_SECONDS, self._answer_extra, call)
        self._waiters.wake()

    def answer_if_new(self, call: calls.Call) -> bool:
        """Answer a call that the tools did not yet make in the release of the journal. Return whether it is one."""
        if not (self._reader.renumbering and self._listener):
            return False
        notices = list(self._reader.renumbering.answers_to_new(call))
        for notice in notices:
            self._loop.call_soon(self._listener.notify, notice)
        return bool(notices)

    async def reached(self, resumed: Resumed) -> None:
        """Wait until the journal ends this work; not for long, since changed code may do more of it.

        If a write ended at once, its task could number a request before another task's, and get the other's reply.
        """
        await self._wait_until(lambda: self._ended[resumed.name] >= resumed.number, OPTIONAL_CALL_SECONDS)

    async def play(self, began: float, spawned: Container[int]) -> None:
        """Go through the rest of a journal that ``began`` at this time, and give the application time to finish.

        ``spawned`` has the numbers of the processes that the application has spawned.
        """
        for _ in range(self._unacknowledged):  # the journal's acknowledgements are not passed on
            assert self._listener is not None
            self._listener.notify(calls.Done(BATCH_ID))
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
        unanswered = self._reader.renumbering and self._reader.renumbering.unanswered()
        if unanswered and self._reader.misses_a_call():
            raise Diverged(NO_REPLY.format(call=unanswered))
        self._reader.observer.journal_ended()
        await asyncio.sleep(REQUIRED_CALL_SECONDS)

    def _kinds_in(self, call: calls.Multicast) -> list[str]:
        """Return the kind of each body. If a late reply passed for a request, that could get its answer too early."""
        has_bodies = self._reader.opened is not None  # older journals do not
        envelopes = map(envelope_in, bodies_in(call.bodies))
        return ["reply" if has_bodies and isinstance(each, Answer | Answers) else "other" for each in envelopes]

    async def _advance_to(self, when: float) -> None:
        """In a burst, the application must not run. The time still passes, or its later timers would fire early."""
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
        if not await self._wait_until(lambda: self._starting is not self._listener):
            raise Diverged(f"the journal continues with the process {ready.process}, but the application makes no call")
        self._listener, self._made, self._ids, self._owed = self._starting, [], {0: 0}, Counter()
        await self._notify(ready)
        self._waiters.wake()

    async def _await(self, call: calls.Call, seconds: float) -> None:
        """Wait for a call of the journal. A leave or a flush may have been caused by the bug that was fixed."""

        def made() -> list[calls.Call]:
            return [each for each in self._made if self._stands_for(each, call)]

        if read := self._read_by(call):
            self._looking[call.id] = read
        is_needed = not (read or isinstance(call, calls.Leave | calls.Flush))
        if self._reader.renumbering and isinstance(call, calls.Join):
            is_needed = not self._reader.renumbering.may_differ(call.group)
        if await self._wait_until(made, REQUIRED_CALL_SECONDS if is_needed else OPTIONAL_CALL_SECONDS):
            self._ids[call.id] = made()[0].id
            self._made.remove(made()[0])
        elif is_needed:
            instead = ", ".join(map(str, self._made)) or "no call"
            raise Diverged(f"the journal has the call {call} after {seconds:.3f} s, but the application made {instead}")

    def _stands_for(self, made: calls.Call, recorded: calls.Call) -> bool:
        """Whether a call is the recorded one. Only 0.4.0 gave each session a timeout at its daemon."""
        if isinstance(made, calls.Join) and isinstance(recorded, calls.Join) and self._reader.release == "0.4.0":
            made = replace(made, timeout=recorded.timeout, stand_in=recorded.stand_in)
        return replace(made, id=recorded.id) == recorded

    def _read_by(self, call: calls.Call) -> calls.Call | None:
        """Return a call without its id if it only reads. Up to 0.3.0, the tools read watermarks at other times."""
        reads_watermark = isinstance(call, calls.Advance) and not call.value and self._reader.release is None
        return replace(call, id=0) if reads_watermark or isinstance(call, calls.Lookup) else None

    def _answer_extra(self, call: calls.Call) -> None:
        """Answer a call that the journal does not have; a lookup as the last one was."""
        if call in self._made and self._listener:
            self._made.remove(call)
            nothing = calls.Watermark(0, 0, 0) if isinstance(call, calls.Advance) else calls.Done(0)
            self._listener.notify(replace(self._found.get(self._read_by(call), nothing), id=call.id))

    async def _notify(self, notice: Any) -> None:
        if renumbering := self._reader.renumbering:
            if isinstance(notice, calls.Messages):
                await self._wait_until(partial(renumbering.is_expected, notice), OPTIONAL_CALL_SECONDS)
            notice = renumbering.fitted(notice)
        elif isinstance(notice, calls.Messages) and 0 in self._reader.pairs:
            misled = self._reader.pairs[0].misled_by(notice)
            if misled:
                raise Diverged(NO_REPLY.format(call=misled.text()))
        if isinstance(notice, calls.Done | calls.Watermark) and notice.id in self._looking:
            self._found[self._looking.pop(notice.id)] = notice
        field = "monitor" if isinstance(notice, calls.Happened) else "id"
        if hasattr(notice, field):
            if getattr(notice, field) not in self._ids:
                return
            notice = replace(notice, **{field: self._ids[getattr(notice, field)]})
        if self._listener:
            self._listener.notify(notice)
        if not self._is_in_burst():
            await asyncio.sleep(0)

    def _is_in_burst(self) -> bool:
        """Whether the application did not run between the last entry and the next.

        If it ran there now, its tasks could number their requests in another order, and get each other's replies.
        """
        reader, head = self._reader, self._reader.head
        if reader.opened is None or head is None:  # older journals do not say
            return False
        return head.step == reader.step and head.seconds - reader.seconds < BURST_SECONDS

    async def _wait_until(self, condition: Callable[[], object], seconds: float = REQUIRED_CALL_SECONDS) -> bool:
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await self._waiters.until(condition)
        return bool(condition())
