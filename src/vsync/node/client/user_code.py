"""How the application's callbacks are called, and what counts as their failure.

Many callbacks must finish before the next event. ``call_synchronously`` calls all of those, and refuses a result that
has yet to be awaited: a lambda, a decorator or a callable object can hide an ``async`` function until then.

A callback that awaits a cancelled task, or takes its result, raises ``CancelledError`` although nobody has cancelled
the task that runs the callback. That is a failure like any other, and must not end that task silently. So it becomes
a ``StrayCancellation`` here, and ``except Exception`` is enough elsewhere: a plain function is called through ``call``,
and what may wait runs inside ``stray_cancellation_as_error``. Decoding and encoding count as such functions, since a
``__post_init__`` or a property is code of the application too.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import inspect
from collections.abc import AsyncGenerator, Callable, Iterator
from functools import partial
from typing import Any, Final, TypeVar, cast

from vsync.errors import Refused
from vsync.node.values.events import T

F = TypeVar("F", bound=Callable[..., Any])

_STRAY: Final = "a callback raised CancelledError, but its task was not cancelled: catch it there"
_STARTED: Final = (asyncio.Future, concurrent.futures.Future)
_COMMON: Final = frozenset((type(None), bool, int, float, str, bytes, tuple, list, dict))  # these are checked quickly


class StrayCancellation(RuntimeError):
    """Raised when a callback of the application raises ``CancelledError`` although its task was not cancelled.

    The ``CancelledError`` is the ``__cause__`` of this error.
    """


def call(function: Callable[..., T], *arguments: object) -> T:
    """Call a synchronous function of the application, and turn a ``CancelledError`` from it into ``StrayCancellation``.

    No task can be cancelled during a synchronous call, so such an error is never a real cancellation.
    """
    try:
        return function(*arguments)
    except asyncio.CancelledError as error:
        raise StrayCancellation(_STRAY) from error


def synchronous(function: F, *, may_start_work: bool = False) -> F:
    """Wrap a callback of the application so that it raises ``Refused`` if it returns something that must be awaited.

    An ``async def`` function is refused immediately. With ``may_start_work``, the callback may return a task or a
    future.
    """
    if inspect.iscoroutinefunction(function):
        name = getattr(function, "__name__", function)
        raise Refused(f"{name} is async, but must finish before the next event: write a plain def")
    return cast("F", partial(call_synchronously, function, may_start_work=may_start_work))


def call_synchronously(function: Callable[..., T], *arguments: object, may_start_work: bool = False) -> T:
    """Call a callback of the application, and return its result. Raise ``Refused`` if the result must be awaited.

    Pass ``may_start_work=True`` if the result is not needed. The callback may then return a task or a future, which
    runs by itself.
    """
    try:  # inlines ``call``, which saves a function call for each update
        result = function(*arguments)
    except asyncio.CancelledError as error:
        raise StrayCancellation(_STRAY) from error
    if type(result) in _COMMON or (may_start_work and isinstance(result, _STARTED)):
        return result
    return finished(result)


def finished(result: T) -> T:
    """Return a callback's result unchanged. Raise ``Refused`` if it is an awaitable, a future or an async generator."""
    if inspect.iscoroutine(result):
        result.close()
    if inspect.isawaitable(result) or isinstance(result, concurrent.futures.Future | AsyncGenerator):
        name = getattr(result, "__name__", "a callback")
        raise Refused(f"{name} is async, and nothing awaits its {type(result).__name__}: write a plain def")
    return result


@contextlib.contextmanager
def stray_cancellation_as_error() -> Iterator[None]:
    """Raise ``StrayCancellation`` in place of a ``CancelledError``, unless this task is cancelled during the block."""
    task = asyncio.current_task()
    assert task is not None
    before = task.cancelling()
    try:
        yield
    except asyncio.CancelledError as error:
        if task.cancelling() > before:
            raise
        raise StrayCancellation(_STRAY) from error
