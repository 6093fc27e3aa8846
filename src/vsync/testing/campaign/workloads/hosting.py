"""What the workloads on maps, counters and queues share: a logged service that restarts while its clients continue."""

from __future__ import annotations

import asyncio
from abc import abstractmethod
from random import Random
from typing import Any, ClassVar, Final, Generic, TypeVar

from vsync import tools
from vsync.testing.campaign.workloads.recovery import Logged
from vsync.testing.campaign.workloads.workload import Session
from vsync.tools.rpc.background import in_background

TIMEOUTS: Final = (0, 0, 1.5)
"""Those of sessions, in seconds. A run is too short for the default."""
STARVED_SECONDS: Final = 30
"""A member stays while its client has completed nothing for so long. A busy host may be too slow for the restarts."""

H = TypeVar("H")


class Hosting(Logged, Generic[H]):
    """Each node has a member and a client. In some runs, all members leave at once every few seconds."""

    SERVICE: ClassVar[str]
    ticks_per_start = 12

    def draw_variant(self, chance: Random) -> dict[str, Any]:
        return super().draw_variant(chance) | {"restarts": chance.random() < 0.4}

    @abstractmethod
    def tool(self, client: tools.Client) -> H:
        """Make the tool for a member or a client."""

    @abstractmethod
    async def step(self, session: Session, tool: H) -> None:
        """Make a call or two, as a member or as a client."""

    @abstractmethod
    async def use(self, session: Session, tool: H) -> None:
        """Act as a client, forever."""

    async def run(self, session: Session) -> None:
        async def keep_stepping(tool: H) -> None:
            while True:
                await self.step(session, tool)

        async with in_background(lambda: self.use(session, self.tool(tools.Client(session.node, self.SERVICE)))):
            while True:
                service = tools.Service(session.node, self.SERVICE)
                own = self.tool(service)
                self.add_log(session, service)
                async with service, in_background(lambda own=own: keep_stepping(own)):  # type: ignore[misc]
                    while await session.tick() % self.ticks_per_start or not self._may_restart(session):
                        pass
                await asyncio.sleep(session.chance.uniform(0.1, 0.5))

    def _may_restart(self, session: Session) -> bool:
        if not self.variant["restarts"]:
            return False
        last = max(each.end for each in self.succeeded("start", *self.PROGRESS) if each.process == session.name)
        return session.now() - last < STARVED_SECONDS

    async def turn(self, session: Session) -> None:
        """Wait for a randomly chosen tick at which the service exists.

        A call while the service is down would have an unknown outcome, and such calls make the history expensive to
        check.
        """
        while not (await session.tick() and session.chance.random() < 0.4 and await session.node.lookup(self.SERVICE)):
            pass
