"""Actors: who holds a lock and waits for the next. That is a task, or the thread of a blocking program.

An actor waits for the locks that it has requested itself, and for those of the tasks that it awaits
(``blocked_holders``). If it waits for an event or a queue instead, nobody can tell which task will end that wait. What
is known is which task was created by which, and that is enough for a warning in the log.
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


class Releases:
    """The releases in flight of the permits that one process has claimed, in whichever session.

    A block that is interrupted does not wait for its release. Its task has to do that before its next request.
    Otherwise the members would think that it still holds the permit, and might report a deadlock that does not exist.
    """

    def __init__(self) -> None:
        self._tasks: dict[tuple[str, object], set[Task]] = {}  # by service and actor

    def add(self, release: Task, service: str, actor: object) -> None:
        """Note a release until it ends."""

        def ended(release: Task) -> None:
            own.remove(release)
            if not own:
                del self._tasks[service, actor]

        own = self._tasks.setdefault((service, actor), set())
        own.add(release)
        release.add_done_callback(ended)

    def in_flight(self, service: str, actor: object) -> bool:
        """Whether an actor has any."""
        return (service, actor) in self._tasks

    async def wait(self, service: str, actor: object) -> None:
        """Wait for those of one actor."""
        if self.in_flight(service, actor):
            await asyncio.wait(self._tasks[service, actor])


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
