"""Two groups in each process, read by two services or as the one stream of ``node.events()``."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from random import Random
from typing import Any, Final

from vsync import tools
from vsync.check.histories import Verdict, check_order
from vsync.node import Message
from vsync.testing.campaign.workloads.workload import Session, Workload
from vsync.tools.rpc.background import in_background

GROUPS: Final = ("prices", "orders")


class Order(Workload):
    """A process sees the messages of both groups in causal order; ABCASTs also in one order with all others."""

    PROGRESS = ("deliver",)

    def draw_variant(self, chance: Random) -> dict[str, Any]:
        return {"reader": chance.choice(("services", "events")), "by": chance.choice(("cbcast", "abcast"))}

    async def run(self, session: Session) -> None:
        await (self._with_events if self.variant["reader"] == "events" else self._with_services)(session)

    def check_safety(self) -> list[Verdict]:
        return [check_order(self.history, total=self.variant["by"] == "abcast")]

    async def _with_services(self, session: Session) -> None:
        def serve(name: str) -> tools.Service:
            service = tools.Service(session.node, name)
            service.entry(lambda request: session.record("deliver", request.body, key=name), name="note")
            return service

        async with serve(GROUPS[0]) as first, serve(GROUPS[1]) as second:
            services = {first.name: first, second.name: second}
            await _send(session, lambda name, body: services[name].send("note", body, by=self.variant["by"]))

    async def _with_events(self, session: Session) -> None:
        node = session.node

        async def read() -> None:
            async for group, event in node.events():
                if group and isinstance(event, Message):
                    session.record("deliver", event.body, key=group.name)

        async def multicast(name: str, body: str) -> None:
            await (node.abcast(name, body, uniform=True) if self.variant["by"] == "abcast" else node.cbcast(name, body))

        async with node.join(GROUPS[0]), node.join(GROUPS[1]), in_background(read):
            await _send(session, multicast)


async def _send(session: Session, multicast: Callable[[str, str], Awaitable[None]]) -> None:
    """Send bursts, so that a process has messages of both groups waiting at once."""
    while True:
        await session.tick()
        for name in session.chance.choices(GROUPS, k=session.chance.choice((0, 0, 0, 1, 4))):
            with session.call("send", message := session.unique(), key=name):
                await multicast(name, message)
            if session.chance.random() < 0.2:
                await asyncio.sleep(session.chance.uniform(0, 0.01))
