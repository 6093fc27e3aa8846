"""Semaphores with fencing tokens, and request ids, while members come and go and the group restarts."""

from __future__ import annotations

import asyncio
import contextlib
from random import Random
from typing import Any, Final

from vsync import tools
from vsync.campaign.workloads.workload import Session, Workload, check_agreement
from vsync.testing.histories import Verdict, check_mutual_exclusion

USE_SECONDS: Final = 0.1
LATE_SECONDS: Final = 0.01


class Locks(Workload):
    """A holder is interrupted before another one is admitted; fencing tokens increase; request ids are unique."""

    PROGRESS = ("acquire", "ticket")

    def draw_variant(self, chance: Random) -> dict[str, Any]:
        return {"members": chance.choice((None, None, 2)), "permits": chance.choice((1, 1, 1, 2))}

    async def run(self, session: Session) -> None:
        while not session.is_among_last(self.variant["members"]):
            await session.tick()
            await _take_ticket(session, tools.Client(session.node, "locks"))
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
            for _ in range(session.chance.choice((1, 1, 1, 2, 4, 25))):
                due = session.now() + USE_SECONDS
                await asyncio.sleep(USE_SECONDS)
                with session.invoke("use", key="door") as use:
                    if session.now() > due + LATE_SECONDS:  # a process that was paused cannot know it yet
                        use.fail()


async def _take_ticket(session: Session, client: tools.Client) -> None:
    with session.call("ticket", session.unique()) as operation:
        operation.ok(await client.call("ticket"))
