"""Writes the journal: all inputs and calls of an application, from which ``vsync.testing.replay`` repeats its run.

``Journal`` stands between the application and its site, and sees the calls and notices. ``Recorder`` sees the other
inputs (``inputs``), and writes each with its index among the application's steps (``journal_format``). An input is
written before the application can act on it, so the journal of a killed process has all that it was told.

Nothing here delays or reorders a callback, so a simulation makes the same run with a journal as without one.
"""

from __future__ import annotations

import asyncio
import platform
import time
import types
from collections import Counter
from collections.abc import Awaitable, Callable, Generator
from contextvars import Context
from functools import partial
from itertools import count
from pathlib import Path
from typing import Any, Final, TypeVar

from msgspec.structs import asdict

from vsync.errors import InputError
from vsync.node.client import journal_format as entries
from vsync.node.client.conduct import Conduct
from vsync.node.client.inputs import OWNER, Callback, LoopHooks, closes_generator
from vsync.node.client.journal_format import ABOUT, CLOCK, ERRORS, PIECE_BYTES, READ, RETURN, TASK, Entry, redacted
from vsync.node.host.log import Log
from vsync.node.storage.append_file import AppendFile, Rotation
from vsync.node.values import calls
from vsync.node.values.bodies import encoded
from vsync.node.values.frames import framed
from vsync.node.values.settings import Settings
from vsync.types import Address
from vsync.version import __version__

CLOCK_SECONDS: Final = 0.001
"""The resolution of the application's clock between two inputs, while a journal is written.

The clock is read for each message, and every reading that differs from the last one has to be written. A coarse clock
thus saves entries.
"""

T = TypeVar("T")


class _JournalFile(AppendFile):
    def continuation(self) -> bytes:
        return entries.CONTINUED


class Recorder:
    """Writes the inputs of an application to a journal file, so that the run can be replayed.

    Before ``open`` and after ``close``, inputs pass through without being recorded.
    """

    is_replay = False
    loop: asyncio.AbstractEventLoop

    def __init__(self, settings: Settings, conduct: Conduct) -> None:
        self.is_open = False
        self.records_reads = False  # whether to record local reads, for a journal that is inspected without its program
        self.spawns = count(1)
        self.path = path = Path(settings.journal)
        self._settings = settings
        self._conduct = conduct
        rotation = Rotation(settings.rotate_bytes, settings.rotate_files)
        self._file = _JournalFile(path.absolute(), "journal", Log(str(path)), rotation, private=True)
        self._step = self._timers = 0
        self._site_calls = 0  # how often the application has called its site in this step
        self._within = 0  # which of these calls is running, if any
        self._samples: dict[str, object] = {}  # the last recorded value of each sample, by name
        self._readings: dict[str, int] = {}  # how often each sample was read in this step
        self._clock_readings = 0  # how often the clock was read in this step; counted apart, as each message reads it
        self._awaited: Counter[str] = Counter()
        self._clock_due = 0.0  # from this time on, a reading of the clock gives a new value
        self._cancellations = 0  # the recorded cancellations of the main task that are still pending
        self._disturbed_step = -1

    def open(self, about: calls.About) -> None:
        """Begin the journal file, and record the current task and everything that it starts from now on."""
        self._hooks = hooks = LoopHooks.acquire()
        task = asyncio.current_task()
        assert task is not None
        self.loop, self._task, self._plain_time = hooks.loop, task, hooks.plain_time
        self._began = self._clock = hooks.plain_time()
        is_virtual = getattr(hooks.loop, "is_virtual", False)
        self._tick_seconds = 0 if is_virtual else CLOCK_SECONDS
        self._samples[ABOUT] = about
        self._owner_before, self.is_open = OWNER.get(), True
        OWNER.set(self)
        date = None if is_virtual else time.time()
        self._file.unwritten.append(entries.HEAD)
        python, settings = platform.python_version(), asdict(self._settings)
        self.write(entries.Opened(__version__, python, settings, about, self._began, date, self._conduct.restart))

    def close(self) -> None:
        """Write the journal's last entry, close the file, and stop recording."""
        if not self.is_open:
            return
        by_application = OWNER.get() is self
        self.write(entries.Closed(by_application))
        self._file.close()
        self.is_open = False
        self._hooks.release()
        if by_application:
            OWNER.set(self._owner_before)

    def write(self, what: Any, spawn: int = 0) -> None:
        """Write an entry to the journal file immediately.

        With a buffer, a process could act on an input and be killed before that input reached the file.
        """
        if self.is_open:
            entry = Entry(self._plain_time() - self._began, what, self._step, self._within, spawn)
            self._file.unwritten.append(framed(entry))
            self._file.write()

    # -- Steps and timers -----------------------------------------------------------------------

    def call_soon(self, callback: Callback, arguments: tuple[Any, ...], context: Context) -> Any:
        """Schedule a callback of the application, which is counted as one step of the journal when it runs."""
        if OWNER.get() is not self:
            self._note_disturbance()
        return self._hooks.plain_call_soon(self._run_step, callback, arguments, context=context)

    def call_at(self, when: float, callback: Callback, arguments: tuple[Any, ...], context: Context) -> Any:
        """Set a timer of the application, and record in the journal when it fires."""
        self._timers += 1
        return self._hooks.plain_call_at(when, self._fire, self._timers, when, callback, arguments, context=context)

    def create_task(self, coroutine: Any, options: dict[str, Any]) -> Any:
        """Create a task, and record its hash in the journal.

        The hash decides in which order a ``TaskGroup`` cancels its tasks.
        """
        if closes_generator(coroutine):
            self.write(entries.Collected())
        task = self._hooks.plain_create_task(coroutine, **options)
        self.sampled(TASK, task.__hash__, 0)
        return task

    def _run_step(self, callback: Callback, arguments: tuple[Any, ...]) -> None:
        self._note_cancellation()
        self._step += 1
        self._site_calls = self._clock_readings = 0
        self._readings.clear()
        callback(*arguments)
        # A timeout withdraws its cancellation during a step. Lower the count to match, or a later SIGTERM would not
        # look like a new cancellation.
        self._cancellations = min(self._cancellations, self._task.cancelling())

    def _fire(self, number: int, when: float, callback: Callback, arguments: tuple[Any, ...]) -> None:
        self._note_input()
        self.write(entries.Fired(number, when))
        callback(*arguments)

    def _note_input(self) -> None:
        """Prepare for an input to the application: let the clock advance, and record any new cancellation first."""
        self._clock_due = 0.0  # a timer's callback must not read a time before that for which it was set
        self._note_cancellation()

    def _note_cancellation(self) -> None:
        before, self._cancellations = self._cancellations, self._task.cancelling()
        if self._cancellations > before:
            self._disturbed_step = self._step
            self.write(entries.Cancelled(self._cancellations))

    def _note_disturbance(self) -> None:
        """Record that code outside the application, such as a thread, has scheduled one of the application's callbacks.

        A replay can reproduce this only if it is a cancellation of the main task.
        """
        self._note_cancellation()
        if self._disturbed_step != self._step:
            self._disturbed_step = self._step
            self.write(entries.Disturbed())

    # -- Values ---------------------------------------------------------------------------------

    def time(self) -> float:
        """Return the time for the application, and record it in the journal if it has advanced."""
        now: float = self._plain_time()
        self._clock_readings += 1
        if now >= self._clock_due and now != self._clock:
            self._clock, self._clock_due = now, now + self._tick_seconds
            self.write(entries.Sample(CLOCK, self._clock_readings, now))
        return self._clock if self.is_open else now

    def sampled(self, name: str, read: Callable[[], T], default: T) -> T:
        """Return ``read()``, and record the value in the journal if it differs from the last value of this name.

        The entry says which read within the current callback saw the change. A read from outside the application gets
        the index 0.
        """
        reading = 0
        if OWNER.get() is self:
            self._readings[name] = reading = self._readings.get(name, 0) + 1
        token = OWNER.set(None)
        try:
            value = read()
        finally:
            OWNER.reset(token)
        if value != self._samples.get(name, default):
            self._samples[name] = value
            self.write(entries.Sample(name, reading, value))
        return value

    def note_read(self, entry: str, query: bytes, reply: bytes) -> None:
        """Record a member's read from its own replica, if ``records_reads`` is set.

        By default reads are not recorded, because a replay has the same replica and computes the same reply.
        """
        if self.records_reads:
            self.write(entries.Sample(READ, 0, (entry, query, reply)))

    def note_return(self, caller: Address, number: int, error: str) -> None:
        """Record that a call to a service ends now. See ``Inputs.note_return``."""
        request = str(caller), number
        self.write(entries.Sample(RETURN, 0, (*request, error) if error else request))

    # -- The site and the disk ------------------------------------------------------------------

    def call_site(self, function: Callable[[], object]) -> None:
        """Run ``function``, which calls into the site, without recording the site's code as part of the application.

        Notices that the site sends before ``function`` returns are recorded as having arrived during this call.
        """
        within = self._within
        if OWNER.get() is self:
            self._within = self._site_calls = self._site_calls + 1
        token = OWNER.set(None)
        try:
            function()
        finally:
            OWNER.reset(token)
            self._within = within

    def notify(self, listener: calls.NoticeListener, notice: calls.Notice, spawn: int) -> None:
        """Write a notice from the site to the journal, and then pass the notice to the application."""
        if not self.is_open:
            return listener.notify(notice)
        if not self._within:
            self._note_input()
        self.write(notice, spawn)
        token = OWNER.set(self)
        try:
            listener.notify(notice)
        finally:
            OWNER.reset(token)

    async def awaited(
        self, name: str, start: Callable[[], Awaitable[T]], default: T, *, summary: Callable[[T], object] | None = None
    ) -> T:
        """Await work of the site or the disk, and record in the journal when it ends and with what result or error.

        ``start`` begins the work. If ``summary`` is given, ``summary(result)`` is recorded in place of the result.

        The work runs in the calling task. But its callbacks are not counted as the application's, because a replay does
        not run them.
        """
        if OWNER.get() is not self or not self.is_open:
            return await start()
        self._awaited[name] += 1
        number, within, has_waited = self._awaited[name], self._within, False
        self._within = self._site_calls = self._site_calls + 1

        def note_waiting() -> None:
            nonlocal has_waited
            if not has_waited:
                has_waited, self._within = True, within

        def resume(result: bytes, error: str = "") -> None:
            OWNER.set(self)
            if has_waited:
                self._note_input()
            for end in range(PIECE_BYTES, len(result), PIECE_BYTES):
                self.write(entries.Piece(result[end - PIECE_BYTES : end]))
            last = max(len(result) - 1, 0) // PIECE_BYTES * PIECE_BYTES
            self.write(entries.Resumed(name, number, result[last:], error))
            self._within = within

        OWNER.set(None)
        try:
            result = await _await_noting_waits(start(), note_waiting)
        except (Exception, asyncio.CancelledError) as error:
            kind = next(name for name, each in ERRORS.items() if isinstance(error, each))
            resume(str(error).encode(errors="replace"), kind)
            raise
        resume(encoded(summary(result) if summary else result))
        return result


@types.coroutine
def _await_noting_waits(work: Awaitable[T], on_wait: Callable[[], None]) -> Generator[Any, Any, T]:
    """Await ``work``, and call ``on_wait`` each time that ``work`` suspends."""
    steps = work.__await__()
    advance: Callable[[], Any] = steps.__next__
    while True:
        try:
            future = advance()
        except StopIteration as end:
            result: T = end.value
            return result
        on_wait()
        try:
            advance = partial(steps.send, (yield future))
        except BaseException as error:
            advance = partial(steps.throw, error)


class Journal:
    """Wraps an application's access to its site, and records all calls and notices that pass through.

    ``spawn`` is 0 for the node's own process, and otherwise numbers the process that ``Node.spawn`` created.
    """

    def __init__(self, recorder: Recorder, access: calls.Access, spawn: int = 0) -> None:
        self._recorder, self._access, self._spawn = recorder, access, spawn

    def about(self) -> calls.About:
        """Return the description of the node."""
        if not self._recorder.is_open:
            return self._access.about()
        return self._recorder.sampled(ABOUT, self._access.about, _NO_NODE)

    async def open(self) -> None:
        """Open the access to the site, and begin the journal file.

        Raise ``InputError`` if the file's folder is missing.
        """
        if self._spawn:
            return await self._recorder.awaited("open", self._access.open, None)
        if not self._recorder.path.parent.is_dir():
            raise InputError(f"the folder of the journal {self._recorder.path} does not exist: create it first")
        await self._access.open()
        self._recorder.open(self._access.about())

    async def start(self, listener: calls.NoticeListener) -> calls.Line:
        """Start a process at the site, and return a channel to it that records all calls and notices."""
        recording = _RecordingLine(self._recorder, listener, self._spawn)
        start = partial(self._access.start, recording)
        recording.line = await self._recorder.awaited("start", start, recording, summary=lambda line: calls.VERSION)
        self.about()  # so that the journal has the node's number, even if the application never asks
        return recording

    def another(self) -> calls.Access:
        """Return the access for another process, which is recorded in the same file."""
        return Journal(self._recorder, self._access.another(), next(self._recorder.spawns))

    async def stay_while_needed(self) -> None:
        """Wait while other nodes need this one."""
        await self._recorder.awaited(entries.STAY, self._access.stay_while_needed, None)

    async def close(self) -> None:
        """Close the journal file, and then the access to the site.

        The file is closed first so that a replay does not mistake the shutdown for an exclusion.
        """
        if not self._spawn:
            self._recorder.close()
        await self._recorder.awaited("close", self._access.close, None)

    def abort(self) -> None:
        """Close the journal file, and stop the access to the site at once, as in a crash."""
        if not self._spawn:
            self._recorder.close()
        self._recorder.call_site(self._access.abort)


_NO_NODE: Final = calls.About(0, (), (), {})


class _RecordingLine:
    """Forwards the calls of a process to its site and the site's notices to the process, and records both."""

    line: calls.Line

    def __init__(self, recorder: Recorder, listener: calls.NoticeListener, spawn: int) -> None:
        self.congested, self.unread = listener.congested, listener.unread
        self._recorder, self._listener, self._spawn = recorder, listener, spawn

    def notify(self, notice: calls.Notice) -> None:
        self._recorder.notify(self._listener, notice, self._spawn)

    def submit(self, call: calls.Call, *, at_once: bool = False) -> None:
        self._recorder.write(redacted(call), self._spawn)
        self._recorder.call_site(lambda: self.line.submit(call, at_once=at_once))

    def fail(self, reason: str) -> None:
        self._recorder.call_site(partial(self.line.fail, reason))

    async def has_lease(self) -> bool:
        return await self._recorder.awaited("lease", self.line.has_lease, True)

    async def check_view(self) -> bool:
        return await self._recorder.awaited("view", self.line.check_view, False)

    def check_lease(self) -> None:
        self._recorder.call_site(self.line.check_lease)

    def watch_lease(self, is_watched: bool) -> None:
        self._recorder.call_site(partial(self.line.watch_lease, is_watched))
