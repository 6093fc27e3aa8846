"""Repeats a recorded run exactly: the application's steps, and between them each input at its recorded place.

The player holds back all callbacks and timers of the application. For each entry of the journal, it runs steps until
their count is the entry's, and then applies the entry: it delivers a notice, fires a timer, or ends awaited work. The
entries that arose inside a step are taken by the step itself, when it makes a call or reads a value.

If the application does not fit the next entry, the replay *departs* from the recorded run. The player then hands the
callbacks and timers to the event loop, and the rest of the journal to the tolerant player. It still supplies the
recorded values, so that the application never needs its disk.
"""

from __future__ import annotations

import asyncio
import contextlib
import gc
from collections import Counter, deque
from collections.abc import Awaitable, Callable, Iterator
from contextvars import Context
from inspect import isfunction
from itertools import count
from pathlib import Path
from types import FrameType
from typing import Any, Final, NamedTuple, TypeVar
from weakref import WeakKeyDictionary, ref

from vsync.errors import InputError
from vsync.node.client import journal_format as entries
from vsync.node.client.inputs import OWNER, Callback, LoopHooks, closes_generator
from vsync.node.client.journal_format import (
    ABOUT,
    CLOCK,
    ERRORS,
    TASK,
    Entry,
    Opened,
    Resumed,
    Sample,
    entries_of,
    redacted,
)
from vsync.node.client.process import Process
from vsync.node.values import calls
from vsync.node.values.bodies import count_of, decoder_of, encoded
from vsync.testing.players.call_pairs import CallPairs
from vsync.testing.players.made_calls import (
    OtherTimer,
    Place,
    Source,
    application_frames,
    frames_of_task,
    running_place,
)
from vsync.testing.players.reader import Reader
from vsync.testing.players.timer_callbacks import Timer
from vsync.testing.players.tolerant import TolerantPlayer
from vsync.testing.virtual_loop import VirtualLoop
from vsync.tools.rpc.caller import Caller
from vsync.types import Address

LAST_STEPS_MAX: Final = 10_000
"""How many steps run after the last entry of a killed process. A task may never stop yielding and running again."""

T = TypeVar("T")


class _Origin(NamedTuple):
    """The line of the application that has started a task, directly or through others, and the task that ran it."""

    place: Place | None
    task: ref[asyncio.Task[Any]]


class _Work:
    """Work that a task awaits. It ends with its entry of the journal, or with None if the replay departs first."""

    def __init__(self) -> None:
        self.has_ended = False
        self._resumed: Resumed | None = None
        self._woken: asyncio.Future[None] | None = None

    def end(self, resumed: Resumed | None) -> None:
        self.has_ended, self._resumed = True, resumed
        if self._woken and not self._woken.done():
            self._woken.set_result(None)

    async def ended(self) -> Resumed | None:
        """Wait for the end. A cancellation waits for it too, because the journal says when that reached the task."""
        cancellation = None
        while not self.has_ended:
            self._woken = asyncio.get_running_loop().create_future()
            try:
                await self._woken
            except asyncio.CancelledError as error:
                cancellation = error
        if cancellation and (self._resumed is None or self._resumed.error == "cancelled"):
            raise cancellation
        return self._resumed


class ExactPlayer:
    """The ``Inputs`` of a replayed application.

    Attributes:
        is_exact: Whether this player still decides what runs.
        has_given_up: Whether it has left the rest of the journal to the tolerant player.
        is_over: Whether the replay has ended, so that whatever the application still does means nothing.
        was_cancelled: Whether the application was cancelled from outside, as by SIGTERM.
        departure: When the replay departed from the recorded run, in seconds; None if it has not.
        other_timer: The timer in which it departed, if it was in a timer, and before any call differed.
        disturbance: When something that the journal lacks first woke the recorded application, if that has happened.
        listeners: The newest process of the node, and of each spawned node.
    """

    is_replay = True

    def __init__(self, reader: Reader, opened: Opened, path: Path) -> None:
        loop = asyncio.get_running_loop()
        assert isinstance(loop, VirtualLoop)
        self.reader, self._path = reader, path
        self._pairs: dict[int, CallPairs] = {}  # for the node's process, and for each spawned one
        self.tolerant = TolerantPlayer(reader, self._pairs, self._apply_sample)
        self.is_exact = True
        self.has_given_up = self.is_over = self.was_cancelled = False
        self.departure: float | None = None
        self.other_timer: OtherTimer | None = None
        self.disturbance: float | None = None
        self.listeners: dict[int, calls.NoticeListener] = {}
        self.loop: asyncio.AbstractEventLoop = loop
        self._hooks, self._set_time = LoopHooks.acquire(), loop.set_time
        self._began = opened.clock
        self._samples: dict[str, Any] = {CLOCK: self._began, ABOUT: reader.about}
        self._ready: deque[asyncio.Handle] = deque()
        self._timers: dict[int, Timer] = {}  # by number
        self._timer_places: dict[int, Place | None] = {}  # the line that has set each of those
        self._steps_before: dict[int, asyncio.Handle] = {}  # by timer: the next step when it was set, until one runs
        self._generators: deque[Any] = deque()  # the coroutines that close those that were collected
        self._work: dict[tuple[str, int], _Work] = {}  # by name and number
        self._results: dict[str, Iterator[Resumed]] = {}  # by name; they are read ahead after a departure
        self._origins: WeakKeyDictionary[object, _Origin] = WeakKeyDictionary()  # by task
        # These count as those of the recorder do.
        self._step = self._site_calls = 0
        self._timer_numbers = count(1)
        self._readings: Counter[str] = Counter()
        self._awaited: Counter[str] = Counter()
        plain_hash = loop.hash_of_new_task
        loop.hash_of_new_task = lambda: self._hash_of_new_task() or plain_hash()

    @property
    def seconds(self) -> float:
        """The time since the node was opened."""
        if not self.is_exact:
            return float(self._hooks.plain_time()) - self._began
        head = self.reader.head
        return head.seconds if head and head.step <= self._step + 1 else self.reader.seconds

    def place(self) -> Place | None:
        """Return the line of the application that is running; or else the one that has started the running task."""
        if place := running_place():
            return place
        task = asyncio.current_task()
        return self._origins[task].place if task in self._origins else None

    def source(self) -> Source:
        """Return what is making a call now."""
        place = running_place()
        return Source(place, id(asyncio.current_task())) if place else Source(self.place())

    def caller_of(self, process: Process, spawn: int) -> Caller:
        """Make the caller of a process."""
        return Caller(process)

    def waiting_frames(self) -> list[FrameType]:
        """Return the application's frames in the task that has started the running one, the innermost first."""
        task = asyncio.current_task()
        starter = self._origins[task].task() if task in self._origins else None
        return frames_of_task(starter) if starter else []

    def waiting_tasks(self) -> list[list[FrameType]]:
        """Return the application's frames in each task that has some, the oldest task first."""
        ages = {task: age for age, task in enumerate(self._origins)}  # the task of `main` has no origin
        tasks = sorted(asyncio.all_tasks(), key=lambda task: ages.get(task, -1))
        return [frames for frames in map(frames_of_task, tasks) if frames]

    # -- Playing --------------------------------------------------------------------------------

    async def play(self, application: asyncio.Task[Any]) -> None:
        """Play the journal to its end. The task of the application has opened its node."""
        while self.is_exact and (entry := self.reader.head):
            await self._advance(entry, application)
        if self.is_exact and not self.reader.closed:
            # The process was killed. Its last input is in the journal, but not how far it got with that.
            for _ in range(LAST_STEPS_MAX):
                if not self.is_exact or not await self._run_step():
                    break
        if self.is_exact and not self.is_over:
            self.reader.observer.journal_ended()
        elif not self.is_over:
            await self.tolerant.play(self._began, self.listeners)

    def depart(self) -> None:
        """Give up repeating the recorded run."""
        if self.is_exact:
            self.has_given_up = True
            self.departure = self.seconds if self.departure is None else self.departure
            self.let_go()

    def let_go(self) -> None:
        """Let the event loop run the application from now on."""
        if not self.is_exact:
            return
        self.is_exact = self.reader.comparison.with_encodings = False
        self._set_time(max(self._samples[CLOCK], self._began + self.reader.seconds))
        for handle in self._ready:
            self._hooks.plain_call_soon(_run, handle, context=Context())
        for timer in self._timers.values():
            self._hooks.plain_call_at(timer.when(), _run, timer, context=Context())
        for work in self._work.values():
            work.end(None)
        while self._generators:
            self._as_application(self.loop.create_task, self._generators.popleft())

    async def _advance(self, entry: Entry, application: asyncio.Task[Any]) -> None:
        """Take a step towards the next entry, or apply it."""
        if self._step >= entry.step:
            await self._apply(entry, application)
        elif not await self._run_step():
            self.depart()

    async def _run_step(self, *, counts: bool = True) -> bool:
        """Run the application's next callback, or return False if it has none."""
        while self._ready and self._ready[0].cancelled():
            self._ready.popleft()
        if not self._ready:
            return False
        self._step += counts
        self._steps_before.clear()
        self._site_calls = 0
        self._readings.clear()
        await self._run(self._ready.popleft())
        return True

    async def _run(self, handle: asyncio.Handle) -> None:
        self._hooks.plain_call_soon(_run, handle)  # a task cannot run inside this one
        await asyncio.sleep(0)

    async def _apply(self, entry: Entry, application: asyncio.Task[Any]) -> None:
        """Apply an entry between two steps, or depart if the application is not ready for it."""
        match what := entry.what:
            case Sample():
                self.reader.take()
                self._apply_sample(what)
            case entries.Fired(number) if self._has_extra_step(number):
                self.depart()
            case entries.Fired(number, when) if self._has_timer(number, when):
                self.reader.take()
                await self._run(self._timers.pop(number))
            case entries.Fired(number, when):
                if not self.reader.difference:
                    self.other_timer = self._other_timer(number, when)
                self.depart()
            case Resumed(name, number) if (name, number) in self._work:
                self.reader.take()
                self._work.pop((name, number)).end(what)
                await asyncio.sleep(0)
            case entries.Collected():
                self.reader.take()
                await self._close_generator()
            case entries.Cancelled(cancellations):
                self.reader.take()
                while application.cancelling() < cancellations and application.cancel():
                    self.was_cancelled = True
            case entries.Disturbed():
                self.reader.take()
                self.disturbance = self.disturbance or entry.seconds
            case entries.Closed(by_application=False):
                self.reader.take()
            case _ if isinstance(what, calls.Notice) and entry.spawn in self.listeners:
                self._deliver()
            case _:
                self.depart()

    def _has_extra_step(self, timer: int) -> bool:
        """Return whether a callback that was already pending when this timer was set has still not run.

        If the recorded code had scheduled that callback too, it would have run by now. So the code has an extra step.
        """
        return timer in self._steps_before and not self._steps_before[timer].cancelled()

    def _has_timer(self, number: int, when: float) -> bool:
        timer = self._timers.get(number)
        return timer is not None and timer.when() == when and not timer.cancelled()

    def _other_timer(self, number: int, when: float) -> OtherTimer:
        """Say what the application has in place of a timer that fires in the journal."""
        timer, place = self._timers.get(number), self._timer_places.get(number)
        if timer is None or timer.cancelled() or place is None:
            return OtherTimer("a timer fires in the journal that the application does not have")
        direction = "earlier" if timer.when() < when else "later"
        return OtherTimer(f"a timer is due {abs(timer.when() - when):.3f} s {direction} than in the journal", place)

    def _deliver(self) -> None:
        entry: Any = self.reader.take()
        spawn, listener = entry.spawn, self.listeners[entry.spawn]
        if isinstance(entry.what, calls.Ready):
            self._pairs[spawn] = CallPairs(self.reader, spawn, listener, self._pairs.get(spawn))
        self._pairs.get(spawn, listener).notify(entry.what)

    async def _close_generator(self) -> None:
        """Start the task that closes a garbage-collected async generator, where the journal recorded such a task.

        In a simulation, the recorded generator may have belonged to another node. An empty task then takes its place.
        """
        if not self._generators:
            await asyncio.sleep(0)  # one that was collected in the last step is still on its way
        if not self._generators:
            self._as_application(gc.collect)
            await asyncio.sleep(0)
        closing = self._generators.popleft() if self._generators else _nothing()
        self._as_application(self._hooks.plain_create_task, closing)

    def _as_application(self, function: Callable[..., object], *arguments: object) -> None:
        token = OWNER.set(self)
        try:
            function(*arguments)
        finally:
            OWNER.reset(token)

    # -- The application's event loop -----------------------------------------------------------

    def time(self) -> Any:
        """Read the clock."""
        return self._sample(CLOCK) if self.is_exact else self._hooks.plain_time()

    def call_soon(self, callback: Callback, arguments: tuple[Any, ...], context: Context) -> Any:
        """Schedule a step."""
        if not self.is_exact:
            return self._hooks.plain_call_soon(callback, *arguments, context=context)
        self._ready.append(handle := asyncio.Handle(callback, arguments, self.loop, context))
        return handle

    def call_at(self, when: float, callback: Callback, arguments: tuple[Any, ...], context: Context) -> Any:
        """Set a timer."""
        if not self.is_exact:
            return self._hooks.plain_call_at(when, callback, *arguments, context=context)
        number = next(self._timer_numbers)
        if not number % 1024:  # most timers are timeouts, which are cancelled and never fire
            self._timers = {each: timer for each, timer in self._timers.items() if not timer.cancelled()}
            self._timer_places = {each: self._timer_places[each] for each in self._timers}
        self._timer_places[number] = running_place()
        if self._ready:
            self._steps_before[number] = self._ready[0]
        self._timers[number] = timer = Timer(when, callback, arguments, self.loop, context)
        timer.function = callback if isfunction(callback) else None
        return timer

    def create_task(self, coroutine: Any, options: dict[str, Any]) -> Any:
        """Create a task. One that closes a collected generator waits for its entry."""
        if self.is_exact and closes_generator(coroutine):
            self._generators.append(coroutine)
            return None
        task = self._hooks.plain_create_task(coroutine, **options)
        starter = asyncio.current_task()
        if starter and any(application_frames()):
            self._origins[task] = _Origin(self.place(), ref(starter))
        elif starter in self._origins:
            self._origins[task] = self._origins[starter]
        return task

    def _hash_of_new_task(self) -> int | None:
        recorded: int | None = self._sample(TASK) if self.is_exact and OWNER.get() is self else None
        return recorded

    # -- Values ---------------------------------------------------------------------------------

    def sampled(self, name: str, read: Callable[[], T], default: T) -> T:
        """Return the recorded value."""
        value = self._sample(name)
        if value is None:
            return default
        if not isinstance(value, type(default)):  # a sample is decoded without its type
            self._samples[name] = value = decoder_of(type(default))(encoded(value))
        typed: T = value
        return typed

    def note_read(self, entry: str, query: bytes, reply: bytes) -> None:
        """Tell the observer of a read that needs no call."""
        if not self.is_over:
            self.reader.note_read(entry, query, reply, self.seconds, self.place())

    def note_return(self, caller: Address, number: int, error: str) -> None:
        """Tell the observer that a call returns, or ends with an exception."""
        if not self.is_over:
            self.reader.observer.call_returned(str(caller), number, error, self.seconds, self.place())

    def _sample(self, name: str) -> Any:
        self._readings[name] += 1
        if self.is_exact and (head := self.reader.head) and head.step == self._step:
            sample = head.what
            if type(sample) is Sample and sample.name == name and 0 < sample.reading <= self._readings[name]:
                self.reader.take()
                self._apply_sample(sample)
        return self._samples.get(name)

    def _apply_sample(self, sample: Sample) -> None:
        self._samples[sample.name] = sample.value

    def _head_in_step(self) -> Entry | None:
        """Return the next entry if it belongs to this step. Skip the samples that changed code no longer reads."""
        while (head := self.reader.head) and head.step == self._step:
            if type(head.what) is not Sample:
                return head
            self._apply_sample(head.what)
            self.reader.take()
        return None

    # -- The site and the disk ------------------------------------------------------------------

    def submit(self, call: calls.Call, spawn: int) -> bool:
        """Take a call, and return True; or depart and return False, if the journal has another.

        Other bodies are no reason to depart. The application may still take the same steps with them. Another
        kind of request is one, since the tolerant player has to keep the recorded reply from it.
        """
        if self.is_exact and (head := self._head_in_step()) and head.spawn == spawn and _fits(call, head.what):
            self.reader.take()
            self._pairs[spawn].add_both(call)
            if spawn in self.reader.pairs and self.reader.pairs[spawn].mismatched:
                self.depart()
            self.call_site()
            return True
        if self.is_exact and self.reader.head is None:  # the process was killed before it made the call
            return True
        self.depart()
        return False

    def call_site(self, work: tuple[str, int] | None = None) -> Resumed | None:
        """Deliver the notices that came within this call to the site. Return the end of its ``work``, if that came."""
        self._site_calls = within = self._site_calls + 1
        while self.is_exact and (head := self.reader.head) and (head.step, head.within) == (self._step, within):
            if isinstance(what := head.what, calls.Notice) and head.spawn in self.listeners:
                self._deliver()
            elif type(what) is Resumed and (what.name, what.number) == work:
                self.reader.take()
                return what
            else:
                break
        return None

    def close(self) -> None:
        """Note that the application has closed its node."""
        if self.is_exact and (head := self._head_in_step()) and type(head.what) is entries.Closed:
            self.reader.take()
        if self.reader.head is None:
            self.let_go()
        self.depart()
        self.is_over = True

    async def awaited(self, name: str, start: Callable[[], Awaitable[T]], default: T) -> T:
        """Wait for the recorded end of some work. After a departure, it still has its recorded result."""
        self._awaited[name] += 1
        key = name, self._awaited[name]
        if self.is_exact and (resumed := await self._resumed(key)):
            return result_of(resumed, default)
        resumed = None if self.is_over else self._read_ahead(*key)
        if resumed:
            await self.tolerant.reached(resumed)
        return result_of(resumed, default) if resumed and resumed.error != "cancelled" else default

    async def awaited_exactly(self, name: str) -> Resumed | None:
        """Wait for the recorded end of some work, and raise its error. Return None if the replay departs first."""
        self._awaited[name] += 1
        resumed = await self._resumed((name, self._awaited[name])) if self.is_exact else None
        if resumed and resumed.error:
            result_of(resumed, None)
        return resumed

    async def _resumed(self, key: tuple[str, int]) -> Resumed | None:
        if (resumed := self.call_site(key)) or not self.is_exact:
            return resumed
        self._work[key] = work = _Work()
        OWNER.set(None)  # as in the recorded run, waking this task is no step
        try:
            return await work.ended()
        finally:
            OWNER.set(self)

    def _read_ahead(self, name: str, number: int) -> Resumed | None:
        if name not in self._results:
            whats = (entry.what for entry in entries_of(self._path))
            self._results[name] = (each for each in whats if type(each) is Resumed and each.name == name)
        with contextlib.suppress(InputError):  # the reader reports a damaged journal, if it gets that far
            return next((each for each in self._results[name] if each.number >= number), None)
        return None


def _fits(call: calls.Call, recorded: object) -> bool:
    """Whether a call is the recorded one, except perhaps for its bodies."""
    if isinstance(call, calls.Multicast) and isinstance(recorded, calls.Multicast):
        return (call.to, call.kind, count_of(call.bodies)) == (recorded.to, recorded.kind, count_of(recorded.bodies))
    return redacted(call) == recorded


def result_of(resumed: Resumed, default: T) -> T:
    if resumed.error:
        raise ERRORS.get(resumed.error, Exception)(resumed.result.decode(errors="replace"))
    result: T = decoder_of(type(default))(resumed.result)
    return result


def _run(handle: asyncio.Handle) -> None:
    if not handle.cancelled():
        handle._run()


async def _nothing() -> None:
    pass
