"""Intercepts an application's inputs other than notices: the order of its callbacks, its timers, clocks and disks.

These inputs and the notices determine what an application does. While a journal is written, the inputs pass through a
recorder. In a replay, they come from a player. Both implement ``Inputs``, and both learn of callbacks and timers
through the same hooks in the event loop, so they number them alike. Without a journal there are no hooks.

An event loop also runs code that a replay lacks: an embedded site, or the other nodes of a simulation. The context
variable ``OWNER`` distinguishes the application from such code. It is set in the task that opens the node, and asyncio
passes it on to every task and callback that starts from there. It is None while a call is inside the site.

Code of vsync that runs as part of an application reads the outside world through ``sampled`` and ``awaited``.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextvars import Context, ContextVar, copy_context
from typing import Any, Final, Protocol, TypeVar

from vsync.types import Address

T = TypeVar("T")
Callback = Callable[..., object]


class Inputs(Protocol):
    """The interface of an object that records one application's inputs in a journal file, or replays them from one."""

    is_replay: bool
    loop: asyncio.AbstractEventLoop

    def time(self) -> float:
        """Read the clock of the event loop."""

    def call_soon(self, callback: Callback, arguments: tuple[Any, ...], context: Context) -> asyncio.Handle: ...

    def call_at(
        self, when: float, callback: Callback, arguments: tuple[Any, ...], context: Context
    ) -> asyncio.TimerHandle: ...

    def create_task(self, coroutine: Any, options: dict[str, Any]) -> asyncio.Task[Any] | None: ...

    def sampled(self, name: str, read: Callable[[], T], default: T) -> T: ...

    def awaited(self, name: str, start: Callable[[], Awaitable[T]], default: T) -> Awaitable[T]: ...

    def note_read(self, entry: str, query: bytes, reply: bytes) -> None:
        """Record that a member has answered a read from its own replica. A replay shows the read like a call."""

    def note_return(self, caller: Address, number: int, error: str) -> None:
        """Record the moment at which a call to a service returns. ``caller`` and ``number`` identify its request.

        The recorded replies do not show this moment, because a call may wait for any number of replies. If an
        exception has ended the wait, ``error`` is the name of its class. Otherwise it is empty.
        """


OWNER: Final = ContextVar[Inputs | None]("journal", default=None)
"""The recorder or player of the application to which the running code belongs. It is None without a journal."""


def current_inputs() -> Inputs | None:
    """Return the object that records or replays the inputs of the running application, or None if there is none.

    A thread inherits the context variable ``OWNER``. But an event loop in that thread is another application, and gets
    None.
    """
    owner = OWNER.get()
    return owner if owner is not None and owner.loop is asyncio._get_running_loop() else None


def sampled(name: str, read: Callable[[], T], default: T) -> T:
    """Read a value from the outside world by calling ``read``, in a way that can be recorded and replayed.

    A replay does not call ``read``, and returns the recorded value. ``name`` identifies the value in the journal.
    ``default`` gives the value's type, and is returned if the journal lacks the value.
    """
    owner = current_inputs()
    return read() if owner is None else owner.sampled(name, read, default)


def awaited(name: str, start: Callable[[], Awaitable[T]], default: T) -> Awaitable[T]:
    """Await outside work, such as a disk write, in a way that can be recorded and replayed.

    ``start`` begins the work. In a replay, the recorded result arrives at the same point among the other inputs.
    ``name`` identifies the work in the journal, and ``default`` gives the type of its result.
    """
    owner = current_inputs()
    return start() if owner is None else owner.awaited(name, start, default)


def note_return(caller: Address, number: int, error: BaseException | None = None) -> None:
    """Record in the journal, if one is being written, that a call to a service returns now, or ends with ``error``.

    ``caller`` and ``number`` identify the call's request.
    """
    if isinstance(error, GeneratorExit):  # the garbage collector closes the call, so the application sees nothing
        return
    if owner := current_inputs():
        owner.note_return(caller, number, "" if error is None else type(error).__name__)


def is_replay() -> bool:
    """Whether the running code is replayed from a journal."""
    owner = current_inputs()
    return owner is not None and owner.is_replay


def closes_generator(coroutine: object) -> bool:
    """Return whether a coroutine is asyncio's cleanup of an unfinished async generator that was garbage-collected."""
    return type(coroutine).__name__ == "async_generator_athrow"


class LoopHooks:
    """Replaces the clock and the scheduling methods of an event loop, in order to record or replay an application.

    Calls from an application with a journal go to that application's ``Inputs``. All other calls go to the loop's
    original methods, whose names here begin with ``plain``. The parameters have asyncio's names, since callers may pass
    them as keywords.
    """

    NAMES: Final = ("time", "call_soon", "call_at", "call_later", "create_task")

    def __init__(self, loop: Any) -> None:
        self.loop = loop
        self.plain_time, self.plain_call_soon, self.plain_create_task = loop.time, loop.call_soon, loop.create_task
        self._plain_call_at, self._plain_call_later = loop.call_at, loop.call_later
        self._replaced = {name: vars(loop)[name] for name in self.NAMES if name in vars(loop)}  # by another library
        self._users = 0
        self._is_passing = False  # whether ``plain_call_at`` is running

    @classmethod
    def acquire(cls) -> LoopHooks:
        """Install the hooks in the running event loop if necessary, and return them.

        They stay installed until each caller has called ``release``.
        """
        loop = asyncio.get_running_loop()
        if (hooks := vars(loop).get("_vsync_hooks")) is None:
            hooks = cls(loop)
            vars(loop).update({name: getattr(hooks, name) for name in cls.NAMES}, _vsync_hooks=hooks)
        hooks._users += 1
        return hooks

    def release(self) -> None:
        """Undo one ``acquire``, and restore the event loop's original methods if no user of the hooks is left."""
        self._users -= 1
        if not self._users:
            for name in (*self.NAMES, "_vsync_hooks"):
                del vars(self.loop)[name]
            vars(self.loop).update(self._replaced)

    def plain_call_at(self, when: float, callback: Callback, *arguments: Any, context: Context) -> asyncio.TimerHandle:
        """Set a timer with the event loop's original ``call_at``, without recording it.

        uvloop implements ``call_at`` through ``call_later``, so the hook for ``call_later`` is disabled meanwhile.
        """
        self._is_passing = True
        try:
            timer: asyncio.TimerHandle = self._plain_call_at(when, callback, *arguments, context=context)
            return timer
        finally:
            self._is_passing = False

    def time(self) -> Any:
        owner = OWNER.get()
        if owner is None or owner.loop is not self.loop or self._is_passing:
            return self.plain_time()
        return owner.time()

    def call_soon(self, callback: Callback, *arguments: Any, context: Context | None = None) -> Any:
        owner = OWNER.get() if context is None else context.get(OWNER)
        if owner is None or owner.loop is not self.loop:
            return self.plain_call_soon(callback, *arguments, context=context)
        return owner.call_soon(callback, arguments, copy_context() if context is None else context)

    def call_at(self, when: float, callback: Callback, *arguments: Any, context: Context | None = None) -> Any:
        owner = OWNER.get() if context is None else context.get(OWNER)
        if owner is None or owner.loop is not self.loop:
            return self._plain_call_at(when, callback, *arguments, context=context)
        return owner.call_at(when, callback, arguments, copy_context() if context is None else context)

    def call_later(self, delay: float, callback: Callback, *arguments: Any, context: Context | None = None) -> Any:
        owner = OWNER.get() if context is None else context.get(OWNER)
        if owner is None or owner.loop is not self.loop or self._is_passing:
            return self._plain_call_later(delay, callback, *arguments, context=context)
        return self.call_at(self.time() + delay, callback, *arguments, context=context)

    def create_task(self, coro: Any, **options: Any) -> Any:
        owner = OWNER.get()
        if owner is None or owner.loop is not self.loop:
            return self.plain_create_task(coro, **options)
        return owner.create_task(coro, options)
