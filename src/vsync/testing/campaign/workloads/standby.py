"""A group that lives on a minority of the nodes. The first node stands by, and creates the group when it is gone.

The group as a whole is treated as the holder of a lock: each generation acquires it when it is created, and uses it
whenever one of its members completes a uniform ABCAST or a flush.
"""

from __future__ import annotations

import asyncio
from random import Random
from typing import Any

from vsync.check.histories import Verdict, check_mutual_exclusion
from vsync.node import Group, Message
from vsync.testing.campaign.workloads.generations import Replica
from vsync.testing.campaign.workloads.workload import Session, Workload
from vsync.tools.rpc.background import in_background


class Standby(Workload):
    """At most one side of a partition acts on behalf of a group."""

    PROGRESS = ("use",)

    def draw_variant(self, chance: Random) -> dict[str, Any]:
        return {"members": chance.choice((1, 2, 2))}

    async def run(self, session: Session) -> None:
        members = min(self.variant["members"], (self.size() - 1) // 2)
        if session.is_among_last(members):
            await self._serve(session, is_standby=False)
        while session.number == 1:
            await session.tick()
            if not await session.node.lookup("standby"):
                await self._serve(session, is_standby=True)
        await asyncio.Event().wait()

    def check_safety(self) -> list[Verdict]:
        return [check_mutual_exclusion(self.history)]

    def stalled(self) -> list[int]:
        last_fault = max((fault.completed for fault in self.faults()), default=-1)
        return [] if any(use.invoked > last_fault for use in self.succeeded("use")) else [1]

    async def _serve(self, session: Session, *, is_standby: bool) -> None:
        """Be a member. A standby leaves again as soon as another member has multicast."""
        state = Replica(own := session.unique())
        delivered: asyncio.Queue[None] = asyncio.Queue()
        senders, by_delivery = set(), session.chance.random() < 0.7

        async def read(group: Group) -> None:
            async for event in group:
                if isinstance(event, Message) and event.sender != group.me:
                    senders.add(event.sender)
                elif isinstance(event, Message) and by_delivery:
                    delivered.put_nowait(None)

        async with session.node.join("standby", state=state) as group, in_background(lambda: read(group)):
            holder = f"n0/generation {state.generation}"
            if state.generation == own:
                self.history.record(holder, "acquire", session.name)
            while not (is_standby and senders):
                await session.tick()
                with self.history.invoke(holder, "use", session.name):
                    await group.abcast(None, uniform=True)
                    await (delivered.get() if by_delivery else group.flush())
                session.moment("acknowledged")
