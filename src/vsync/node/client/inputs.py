"""The inputs of an application besides its notices: the order of its callbacks, its timers, clocks and disks.

An application is a function of these. While a journal is written, they pass through its recorder, and in a replay they
come from its player. Both are an ``Inputs``, and both learn of callbacks and timers through the same hooks in the event
loop, so they count alike. Without a journal there are no hooks.

An event loop also runs code that a replay lacks: an embedded site, or the other nodes of a simulation. The context
variable ``OWNER`` tells them apart. It is set in the task that opens the node, and asyncio passes it on to every task
and callback that starts from there. It is None while a call is inside the site.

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
    """What records the inputs of one application, or plays them back."""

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
        """A member has answered a read from its own replica. A replay shows that like a call."""

    def note_return(self, caller: Address, number: int) -> None:
        """The call that has sent this request returns. Its replies do not show when, since it may need any number."""


OWNER: Final = ContextVar[Inputs | None]("journal", default=None)
"""The inputs of the application that the running code belongs to, if it has a journal."""


def current_inputs() -> Inputs | None:
    """Return the ``OWNER``. A thread inherits the variable too, but an event loop in it is another application."""
    owner = OWNER.get()
    return owner if owner is not None and owner.loop is asyncio._get_running_loop() else None


def sampled(name: str, read: Callable[[], T], default: T) -> T:
    """Return ``read()``. A replay does not call it, and returns what it returned in the recorded run.

    ``name`` identifies the value in the journal. ``default`` gives its type, and is returned if the journal lacks it.
    """
    owner = current_inputs()
    return read() if owner is None else owner.sampled(name, read, default)


def awaited(name: str, start: Callable[[], Awaitable[T]], default: T) -> Awaitable[T]:
    """Like ``sampled``, for work that takes time. In a replay it ends at the same point among the other inputs."""
    owner = current_inputs()
    return start() if owner is None else owner.awaited(name, start, default)


def note_return(caller: Address, number: int) -> None:
    """Let the journal, if there is one, note that the call that has sent this request returns."""
    if owner := current_inputs():
        owner.note_return(caller, number)


def is_replay() -> bool:
    """Whether the running code is replayed from a journal."""
    owner = current_inputs()
    return owner is not None and owner.is_replay


def closes_generator(coroutine: object) -> bool:
    """Whether the event loop runs this for an async generator that the garbage collector has found unfinished."""
    return type(coroutine).__name__ == "async_generator_athrow"


class LoopHooks:
    """Methods that replace those of one event loop, and pass what belongs to an application to its ``Inputs``.

    Their parameters have asyncio's names, since callers may pass them as keywords. The attributes whose names begin
    with ``plain`` are the loop's own methods.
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
        """Return the hooks of the running loop. They stay installed until each caller has called ``release``."""
        loop = asyncio.get_running_loop()
        if (hooks := vars(loop).get("_vsync_hooks")) is None:
            hooks = cls(loop)
            vars(loop).update({name: getattr(hooks, name) for name in cls.NAMES}, _vsync_hooks=hooks)
        hooks._users += 1
        return hooks

    def release(self) -> None:
        """Undo one ``acquire``."""
        self._users -= 1
        if not self._users:
            for name in (*self.NAMES, "_vsync_hooks"):
                del vars(self.loop)[name]
            vars(self.loop).update(self._replaced)

    def plain_call_at(self, when: float, callback: Callback, *arguments: Any, context: Context) -> asyncio.TimerHandle:
        """Set a timer of the loop itself. uvloop does that through ``call_later``, which must not see it again."""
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
