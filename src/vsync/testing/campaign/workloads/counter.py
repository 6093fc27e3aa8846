"""A logged ``Counter``, used by members and clients."""

from __future__ import annotations

from vsync import tools
from vsync.check.histories import COUNTER, Verdict, check_linearizable
from vsync.testing.campaign.workloads.hosting import Hosting
from vsync.testing.campaign.workloads.workload import Session


class Counters(Hosting[tools.Counter]):
    """Additions and reads are linearizable, across total failures."""

    SERVICE = "counter"
    PROGRESS = ("add", "read")

    def tool(self, client: tools.Client) -> tools.Counter:
        return tools.Counter(client, "total")

    async def step(self, session: Session, tool: tools.Counter) -> None:
        await self.turn(session)
        amount = session.chance.choice((None, 1, 2, 3))
        with session.call("add" if amount else "read", amount) as operation:
            operation.ok(await (tool.add(amount) if amount else tool.get()))
            session.moment("acknowledged")

    async def use(self, session: Session, tool: tools.Counter) -> None:
        while True:
            await self.step(session, tool)

    def check_safety(self) -> list[Verdict]:
        return [check_linearizable([each for each in self.checkable() if each.action in self.PROGRESS], COUNTER)]
