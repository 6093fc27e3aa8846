"""Actors: who holds a lock and waits for the next. That is a task, or the thread of a blocking program.

An actor waits for the locks that it has requested itself, and for nothing else. Whether it also awaits another task,
and for how long, asyncio does not tell, and a guess would report deadlocks that do not exist. What is known is which
task was created by which, and that is enough for a warning in the log.
"""

from __future__ import annotations

import asyncio
import weakref
from contextvars import ContextVar
from typing import Any, Final

from vsync.tools.rpc.caller import Caller

Task = asyncio.Task[Any]

ACTS_FOR: Final = ContextVar[object]("acts_for", default=None)
"""The blocking client sets this in a task that takes a lock for a thread."""
_LINEAGE: Final = ContextVar[tuple[weakref.ref[Task], ...]]("lineage", default=())


class ActorNumbers(weakref.WeakKeyDictionary[object, int]):
    """The numbers by which members know the actors of one process."""


def number_of(actor: object, caller: Caller) -> int:
    """Return the number of an actor; a new one for None."""
    number = next(caller.tickets)
    return caller.share(ActorNumbers).setdefault(actor, number) if actor else number


def current_actor() -> object:
    """Return the running task, or the thread for which it acts."""
    return ACTS_FOR.get() or asyncio.current_task()


def note_as_creator() -> None:
    """Make the running task one of the ``creators`` of all tasks that it creates from now on."""
    task = asyncio.current_task()
    assert task is not None
    if weakref.ref(task) not in _LINEAGE.get():
        _LINEAGE.set(tuple(map(weakref.ref, (*creators(), task))))


def creators() -> list[Task]:
    """Return the noted tasks that have created the running one, directly or through others, and have not ended."""
    tasks = (each() for each in _LINEAGE.get())
    return [task for task in tasks if task and not task.done() and task is not asyncio.current_task()]
