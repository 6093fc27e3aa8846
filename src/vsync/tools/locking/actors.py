"""Identifies the *actors* that hold semaphores and wait for them.

An actor is a task, or a thread of a blocking program.

The members detect deadlocks from what each actor holds and waits for. An actor waits for the locks that it has
requested itself, and for the locks that are requested by the tasks that it awaits (see ``blocked_holders``). If an
actor waits for an event or a queue instead, nobody can know which task will end that wait. But we do know which task
has created which, and that is enough to log a warning about a possible deadlock.
"""

from __future__ import annotations

import asyncio
import weakref
from contextvars import ContextVar
from typing import Any, Final

from vsync.tools.rpc.caller import Caller

Task = asyncio.Task[Any]

ACTS_FOR: Final = ContextVar[object]("acts_for", default=None)
"""The thread on whose behalf the current task takes a lock. The blocking client sets this; otherwise it is None."""
_LINEAGE: Final = ContextVar[tuple[weakref.ref[Task], ...]]("lineage", default=())


class ActorNumbers(weakref.WeakKeyDictionary[object, int]):
    """Maps each actor (task or thread) of one process to the number that identifies it in requests to the members."""


class Releases:
    """Tracks the background tasks that are still releasing permits of one process, by service and by actor.

    When the body of an ``async with`` is interrupted, it does not wait until its permit is released. The same actor
    must then wait for that release before it requests another permit. Otherwise the members would think that it still
    holds the first permit, and might report a deadlock that does not exist.
    """

    def __init__(self) -> None:
        self._tasks: dict[tuple[str, object], set[Task]] = {}  # by service and actor

    def add(self, release: Task, service: str, actor: object) -> None:
        """Track the task ``release``, which releases a permit of ``actor`` at ``service``, until that task ends."""

        def ended(release: Task) -> None:
            own.remove(release)
            if not own:
                del self._tasks[service, actor]

        own = self._tasks.setdefault((service, actor), set())
        own.add(release)
        release.add_done_callback(ended)

    def in_flight(self, service: str, actor: object) -> bool:
        """Return whether a permit of ``actor`` at ``service`` is still being released."""
        return (service, actor) in self._tasks

    async def wait(self, service: str, actor: object) -> None:
        """Wait until the releases that ``actor`` has begun at ``service`` have ended."""
        if self.in_flight(service, actor):
            await asyncio.wait(self._tasks[service, actor])


def number_of(actor: object, caller: Caller) -> int:
    """Return the number that identifies ``actor`` to the members, and assign one on first use.

    If ``actor`` is None, as for a detached permit, return a new number that no actor has.
    """
    number = next(caller.tickets)
    return caller.share(ActorNumbers).setdefault(actor, number) if actor else number


def current_actor() -> object:
    """Return the running task, or the thread for which it acts."""
    return ACTS_FOR.get() or asyncio.current_task()


def note_as_creator() -> None:
    """Record the running task in its context, so that ``creators`` lists it in each task that it creates from now
    on.
    """
    task = asyncio.current_task()
    assert task is not None
    if weakref.ref(task) not in _LINEAGE.get():
        _LINEAGE.set(tuple(map(weakref.ref, (*creators(), task))))


def creators() -> list[Task]:
    """Return the unfinished tasks that have created the running task, directly or through other tasks.

    Only tasks that have called ``note_as_creator`` are listed.
    """
    tasks = (each() for each in _LINEAGE.get())
    return [task for task in tasks if task and not task.done() and task is not asyncio.current_task()]
