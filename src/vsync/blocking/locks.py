"""Locks and counting semaphores for blocking programs. Their holders are threads."""

from __future__ import annotations

import contextlib
import threading
from collections.abc import AsyncIterator
from contextlib import AbstractContextManager

from vsync import node as asynchronous
from vsync import tools
from vsync.blocking.calls import Client
from vsync.blocking.recipes import Session, _async, _Hosted
from vsync.blocking.threads import this_thread
from vsync.tools.locking.actors import ACTS_FOR


class Semaphores(_Hosted[tools.Semaphores]):
    """Distributed locks, like ``vsync.tools.Semaphores``.

    Each call may also raise the errors of ``Node.run``.

    A semaphore is held by a thread, so deadlocks among threads are detected, like those among tasks. At a member, the
    detection works only if all of a thread's locks are held in sessions, or none of them is.

    Args:
        client: A blocking ``Service`` that has not joined yet, to keep a replica; or a blocking ``Client``.
    """

    def __init__(self, client: Client) -> None:
        latest: list[tools.Semaphores] = []

        def make(client: tools.Client) -> tools.Semaphores:
            """Return the asyncio ``Semaphores``.

            All calls of one process share that object, which keeps them in order.
            """
            if isinstance(client, tools.Service):
                return tools.Semaphores(client)
            if not latest or latest[0].service.node is not client.node:
                latest[:] = [tools.Semaphores(client)]
            return latest[0]

        super().__init__(client, make)

    def hold(
        self,
        name: str,
        *,
        permits: int = 1,
        free_on_failure: bool = True,
        timeout: float | None = None,
        session: Session | None = None,
    ) -> AbstractContextManager[tuple[int, threading.Event]]:
        """Wait for a semaphore, and hold it during a block: ``with locks.hold(name) as (token, lost)``.

        A thread cannot be interrupted. So the event ``lost`` is set where a task would get ``LockLost``, and the block
        should end soon then. Its end raises ``LockLost``, or ``Excluded`` if the node was closed.

        Args:
            name: The name of the semaphore.
            permits: How many may hold it at once. All its users must pass the same number.
            free_on_failure: Release it if this process fails. If False, those who wait get ``Abandoned`` instead.
            timeout: How many seconds to wait before ``TimeoutError`` is raised; by default there is no limit.
            session: The session that holds the semaphore, which then survives whatever the session survives. By default
                the semaphore is lost when the node's lease ends.

        Returns:
            A context manager that yields the fencing token and that event.

        Raises:
            Deadlock: Waiting would deadlock, for instance because this thread holds the semaphore already.
            Abandoned: A holder with ``free_on_failure=False`` has failed, so the semaphore was not released.
        """
        thread = this_thread()

        @contextlib.asynccontextmanager
        async def holding(node: asynchronous.Node) -> AsyncIterator[int]:
            semaphores, guard = await self._at(node)
            ACTS_FOR.set(thread)
            block = semaphores.hold(name, permits=permits, free_on_failure=free_on_failure, session=_async(session))
            async with guard(), block as token:
                yield token

        return self._node._holding(holding, timeout)

    def revoke(self, name: str, token: int) -> bool:
        """Release the permit with this token, whoever holds it, and return whether it was still held."""
        return self._run(lambda semaphores: semaphores.revoke(name, token))

    def free(self, name: str) -> None:
        """Release the permits of failed holders that had ``free_on_failure=False``.

        Later calls through this object take effect after the release.
        """

        async def free(semaphores: tools.Semaphores) -> None:
            semaphores.free(name)

        self._run(free)
