"""Semaphores with fencing tokens, and request ids, for members and clients, while the members change."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator
from random import Random
from typing import Any, Final

from vsync import tools
from vsync.check.histories import Verdict, check_mutual_exclusion
from vsync.testing.campaign.workloads.workload import Session, Workload, check_agreement

USE_SECONDS: Final = 0.1
LATE_SECONDS: Final = 0.01
LONG_STEPS: Final = 25
"""Work that lasts until a partitioned node has lost its lease."""


class Locks(Workload):
    """A holder is interrupted before another one is admitted; fencing tokens increase; request ids are unique."""

    PROGRESS = ("acquire", "ticket")

    def draw_variant(self, chance: Random) -> dict[str, Any]:
        return {"members": chance.choice((None, None, 2, 1)), "permits": chance.choice((1, 1, 1, 2))}

    async def run(self, session: Session) -> None:
        while not session.is_among_last(self.variant["members"]):
            await session.tick()
            await _take_ticket(session, client := tools.Client(session.node, "locks"))
            with contextlib.suppress(tools.LockLost, tools.CallFailed):
                await self._hold(session, tools.Semaphores(client))
        while True:
            service = tools.Service(session.node, "locks")
            semaphores = tools.Semaphores(service)
            service.entry(lambda request: request.id, name="ticket")
            async with service:
                for _ in range(session.chance.randint(1, 8)):
                    await session.tick()
                    await _take_ticket(session, service)
                    with contextlib.suppress(tools.LockLost):
                        await self._hold(session, semaphores)
            await asyncio.sleep(session.chance.uniform(0, 1.5))

    def check_safety(self) -> list[Verdict]:
        tickets = ((f"the request id {each.result}", each.argument, each) for each in self.succeeded("ticket"))
        return [
            check_mutual_exclusion(self.history, permits=self.variant["permits"]),
            check_agreement("uniqueness of request ids", tickets),
        ]

    async def _hold(self, session: Session, semaphores: tools.Semaphores) -> None:
        acquire = session.invoke("acquire", key="door")
        async with semaphores.hold("door", permits=self.variant["permits"]) as token:
            acquire.ok(token)
            session.moment("holding")
            async for _ in work_timely(session, session.chance.choice((1, 1, 1, 2, 4, LONG_STEPS))):
                session.record("use", key="door")


async def work_timely(session: Session, steps: int) -> AsyncIterator[None]:
    """Simulate work under a lock in ``steps`` short sleeps, and yield after each sleep that ends on time.

    A late sleep means that the process was paused, so it cannot know yet whether it has lost the lock.
    """
    while (steps := steps - 1) >= 0 or not session.node.has_majority:  # then only an interruption ends the work
        due = session.now() + USE_SECONDS
        await asyncio.sleep(USE_SECONDS)
        if session.now() <= due + LATE_SECONDS:
            yield


async def _take_ticket(session: Session, client: tools.Client) -> None:
    with session.call("ticket", session.unique()) as operation:
        operation.ok(await client.call("ticket"))
