"""Identifies the tasks and threads that hold semaphores and wait for them, which we call *actors*.

The members detect deadlocks from what each actor holds and waits for. An actor waits for its own requests, and for the
requests of any task that it awaits (see ``blocked_holders``). If an actor waits for an event or a queue instead, nobody
can know which task will end that wait. But we do know which task has created which other task. That knowledge is enough
to log a warning about a possible deadlock.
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
    """Tracks the background tasks that are still releasing semaphore permits of one process.

    When the body of ``hold`` is interrupted, its task goes on while the permit is released in the background. The task
    (or thread) must wait for that release before requesting another permit, even in another session. Otherwise the
    members would count the task as the holder of the first permit, and might report a deadlock that does not exist.
    """

    def __init__(self) -> None:
        self._tasks: dict[tuple[str, object], set[Task]] = {}  # by service and actor

    def add(self, release: Task, service: str, actor: object) -> None:
        """Track the background task ``release`` until it ends.

        ``release`` is releasing a permit that the task or thread ``actor`` has held at ``service``.
        """

        def ended(release: Task) -> None:
            own.remove(release)
            if not own:
                del self._tasks[service, actor]

        own = self._tasks.setdefault((service, actor), set())
        own.add(release)
        release.add_done_callback(ended)

    def in_flight(self, service: str, actor: object) -> bool:
        """Return whether a permit that the task or thread ``actor`` has held at ``service`` is still being released."""
        return (service, actor) in self._tasks

    async def wait(self, service: str, actor: object) -> None:
        """Wait until the releases that the task or thread ``actor`` has begun at ``service`` have ended."""
        if self.in_flight(service, actor):
            await asyncio.wait(self._tasks[service, actor])


def number_of(actor: object, caller: Caller) -> int:
    """Return the number that identifies the task or thread ``actor`` to the members, and assign it on first use.

    Pass None for a permit that belongs to no task. The result is then a new number that no task or thread has.
    """
    number = next(caller.tickets)
    return caller.share(ActorNumbers).setdefault(actor, number) if actor else number


def current_actor() -> object:
    """Return the running task, or the thread of a blocking program on whose behalf that task takes a lock."""
    return ACTS_FOR.get() or asyncio.current_task()


def note_as_creator() -> None:
    """Record the running task as the creator of all tasks that it starts from now on.

    Those tasks can then find their creator with ``creators``. We use this to warn when a task waits for a semaphore
    that its creator holds.
    """
    task = asyncio.current_task()
    assert task is not None
    if weakref.ref(task) not in _LINEAGE.get():
        _LINEAGE.set(tuple(map(weakref.ref, (*creators(), task))))


def creators() -> list[Task]:
    """Return the unfinished ancestors of the running task: the task that created it, that task's creator, and so on.

    Only tasks that have called ``note_as_creator`` are listed.
    """
    tasks = (each() for each in _LINEAGE.get())
    return [task for task in tasks if task and not task.done() and task is not asyncio.current_task()]
