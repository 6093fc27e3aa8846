"""The tasks of one run, and the exceptions that nobody has retrieved from them.

asyncio reports such an exception when it frees the task. That may be long after the run, and it depends on the garbage
collector. So we keep all tasks until the run ends, and decide only then. A failure thus repeats with its run.

A task need not come from `loop.create_task`. The loop also sees one from `asyncio.Task(...)`, as soon as it is
scheduled. It never sees an eager task that fails at once, nor the future to which `gather` moves the exception of a
child. We find those among the garbage collector's youngest objects, where each object stays until its first collection.
"""

from __future__ import annotations

import asyncio
import gc
import weakref
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from typing import Any, Final, NamedTuple

from vsync.testing.failures import cause_of
from vsync.testing.virtual_loop import VirtualLoop
from vsync.testing.waiting_tasks import parts_of

_COMBINATORS: Final = "asyncio.tasks"
"""The module of `gather` and `shield`."""


class _Report(NamedTuple):
    """An exception that was never retrieved from a future."""

    error: BaseException
    is_of_task: bool


class Tasks:
    """The tasks of a loop.

    Attributes:
        handled: For each task, the exception that it was handling when it began its latest wait, if there was one.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.handled: dict[asyncio.Task[Any], BaseException] = {}
        self._loop = loop
        self._tasks: dict[int, asyncio.Task[Any]] = {}  # by their ids, in the order of their creation
        self._young_futures: list[weakref.ref[asyncio.Future[Any]]] = []
        self._young_tasks: list[asyncio.Task[Any]] = []
        self._combined = set[asyncio.Future[Any]]()  # futures that `gather` or `shield` has watched
        self._reports: list[_Report] = []
        hook = partial(_before_collection, weakref.ref(self))
        gc.callbacks.append(hook)
        self.stop_watching = weakref.finalize(self, gc.callbacks.remove, hook)

    def __iter__(self) -> Iterator[asyncio.Task[Any]]:
        return iter([*self._tasks.values()])

    def pending(self) -> list[asyncio.Task[Any]]:
        """Return the tasks that have not ended."""
        return [task for task in self._tasks.values() if not task.done()]

    def add(self, task: Any) -> None:
        """Keep a task. asyncio would forget its exception if it were cancelled after its end, as by a `close`."""
        self._tasks[id(task)] = task
        if getattr(task.cancel, "func", None) is not _cancel_unless_done:
            task.cancel = partial(_cancel_unless_done, task, task.cancel)

    def note_callback(self, callback: Callable[..., object], arguments: tuple[object, ...]) -> None:
        """Note a callback that is being scheduled. It may be a step of a new task, or belong to `shield`."""
        owner = getattr(callback, "__self__", None)
        if isinstance(owner, asyncio.Task):
            if id(owner) not in self._tasks and owner.get_loop() is self._loop:
                self.add(owner)
        elif getattr(callback, "__module__", None) == _COMBINATORS:
            for each in arguments:
                if isinstance(each, asyncio.Future) and not isinstance(each, asyncio.Task):
                    self._combined.add(each)

    def note_young_objects(self) -> None:
        """Note the futures and tasks that were created since the latest collection, other than by a virtual loop.

        Their constructor may still be running, so we cannot yet ask for their loop.
        """
        for each in gc.get_objects(generation=0):
            if issubclass(type(each), asyncio.Future) and type(each).__module__ != VirtualLoop.__module__:
                self._young_futures.append(weakref.ref(each))
                if isinstance(each, asyncio.Task):
                    self._young_tasks.append(each)

    def find_futures(self) -> list[asyncio.Future[Any]]:
        """Return the futures that belong to the loop but did not come from its methods. Keep the tasks among them."""
        self.note_young_objects()
        found = []
        for reference in [*self._young_futures]:
            future = reference()
            with suppress(RuntimeError):  # its constructor has failed, so it has no loop
                if future is not None and future.get_loop() is self._loop:
                    found.append(future)
        for future in found:
            if isinstance(future, asyncio.Task):
                self.add(future)
        return found

    def note_unretrieved(self, future: asyncio.Future[Any], error: BaseException) -> None:
        """Note that nobody has retrieved the exception of a future or a task."""
        if isinstance(future, asyncio.Task):
            self._reports.append(_Report(error, is_of_task=True))
        elif type(future).__module__ == _COMBINATORS or future in self._combined:
            self._reports.append(_Report(error, is_of_task=False))

    def lost_errors(self) -> list[BaseException]:
        """Return the unretrieved exceptions that tasks have raised, in an order that does not depend on the collector.

        An exception that the code has only set on a future is not among them. Call this after all are noted.
        """
        if not self._reports:
            return []
        raised = {id(error) for error in errors_of(self)}
        lost = [each.error for each in self._reports if each.is_of_task or id(each.error) in raised]
        return sorted(lost, key=lambda error: repr(cause_of(error)))


class ErrorsInFlight:
    """The exceptions that exist when a run ends, and that waiting tasks are still handling.

    Suppose that an assertion fails in the body of an `async with`, whose exit then sleeps. Only when the sleep is over
    do we know whether the exception ends the task, or is caught.
    """

    def __init__(self, tasks: Tasks) -> None:
        self._tasks = tasks
        self._ended = [task for task in tasks if task.done()]
        self._handled = {id(each): each for error in self._being_handled() for each in _with_contexts(error)}

    def are_being_handled(self) -> bool:
        """Return whether a waiting task still handles one of these exceptions, or the group that a `TaskGroup` made."""
        if not self._handled:
            return False
        errors = [each for error in self._being_handled() for each in _with_contexts(error)]
        return any(id(each) in self._handled or isinstance(each, BaseExceptionGroup) for each in errors)

    def include(self, error: BaseException) -> bool:
        """Return whether an exception, or a part of it, had been raised by the end of the run.

        This retrieves the exceptions of the tasks that had ended, so call it after the unretrieved ones are noted.
        """
        earlier = [*self._handled.values(), *errors_of(self._ended)]
        known = {id(part) for each in earlier for part in parts_of(each)}
        return any(id(part) in known for part in parts_of(error))

    def _being_handled(self) -> list[BaseException]:
        return [error for task, error in self._tasks.handled.items() if not task.done()]


def errors_of(tasks: Tasks | list[asyncio.Task[Any]]) -> list[BaseException]:
    """Retrieve the exceptions with which some of these tasks have ended."""
    errors = [asyncio.Task.exception(task) for task in tasks if task.done() and not task.cancelled()]
    return [error for error in errors if error is not None]


def _with_contexts(error: BaseException | None) -> list[BaseException]:
    """Return an exception, and those during whose handling it was raised. A cleanup may handle an error of its own."""
    chain: dict[int, BaseException] = {}
    while error is not None and id(error) not in chain:
        chain[id(error)] = error
        error = error.__context__
    return [*chain.values()]


def _cancel_unless_done(task: asyncio.Task[Any], cancel: Callable[[object], bool], msg: object = None) -> bool:
    return not task.done() and cancel(msg)


def _before_collection(reference: weakref.ref[Tasks], phase: str, details: object) -> None:
    tasks = reference()
    if tasks is not None and phase == "start":
        tasks.note_young_objects()
