"""A member of the group "logs" hangs under traffic, while the unrelated group "sales" has to make progress.

The last node has the member that hangs, the first node sends to it, and all but the last are members of "sales". Each
role is a process of its own. All nodes also share a service, whose calls must not wait forever for an application
that the driver stops at its daemon.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any, ClassVar, Final

from vsync import tools
from vsync.check.histories import Operation, Verdict
from vsync.check.histories.verdict import violated
from vsync.node import Excluded, Message, Node, NoGroup
from vsync.testing.campaign.workloads.workload import Session, Workload, node_of
from vsync.tools.rpc.background import in_background

ISOLATION, EVICTION = "isolation of groups", "eviction of hung processes"
UNREAD_SECONDS: Final = 4
BURST: Final = 130
SALE_SECONDS_MAX: Final = 2.0
AFTERMATH_SECONDS: Final = 3.0
"""For so long after its end, a fault may still delay a sale."""


class Isolation(Workload):
    """A process that does not read delays only multicasts to itself, and those for a bounded time."""

    settings: ClassVar[dict[str, Any]] = {"unread_bytes_max": 1 << 15, "unread_seconds_max": UNREAD_SECONDS}
    PROGRESS = ("ask",)
    TIMED = (ISOLATION, EVICTION)

    async def run(self, session: Session) -> None:
        roles = [_sink] if session.is_among_last(1) else [_sell, _source] if session.number == 1 else [_sell]
        service = tools.Service(session.node, "isolation")
        service.entry(lambda request: True, name="ping")
        async with in_background(*(partial(_in_own_process, session, role) for role in roles)), service:
            while True:
                with session.call("ask"):
                    await service.ask("ping")
                for _ in range(2):
                    await session.tick()

    def check_safety(self) -> list[Verdict]:
        return [self._check_sales(), self._check_hangs()]

    def _check_sales(self) -> Verdict:
        name, end = ISOLATION, max((each.start for each in self.history), default=0)
        for sale in self.operations("sell"):
            deadline = sale.start + SALE_SECONDS_MAX
            if min(sale.end, end) <= deadline:
                continue
            faults = self.faults(since=sale.start - AFTERMATH_SECONDS, until=deadline)
            size = self.operations("start")[0].argument
            if all(fault.action == "hang" and fault.argument == [size] for fault in faults):
                hangs = [each for each in self.operations("stop reading") if each.start < deadline][-1:]
                reason = f"a multicast to a healthy group takes more than {SALE_SECONDS_MAX} s"
                return violated(name, reason, [*hangs, *faults, sale])
        return Verdict(property=name, status="holds")

    def _check_hangs(self) -> Verdict:
        name = EVICTION
        for hang in self.faults("hang"):
            deadline = hang.start + UNREAD_SECONDS + AFTERMATH_SECONDS
            if hang.end <= deadline or self.faults(since=hang.start - AFTERMATH_SECONDS, until=deadline) != [hang]:
                continue
            for ask in self.operations("ask"):
                is_waiting = hang.start < ask.start < hang.start + 1.5 and ask.end > deadline
                if is_waiting and node_of(ask) not in hang.argument and self._is_last_of_its_process(ask, deadline):
                    return violated(name, "a call waits for a stopped process beyond unread_seconds_max", [hang, ask])
        return Verdict(property=name, status="holds")

    def _is_last_of_its_process(self, ask: Operation, deadline: float) -> bool:
        later = self.operations("ask", "excluded")
        return not any(each.process == ask.process and ask.start < each.start < deadline for each in later)


async def _in_own_process(session: Session, role: Callable[[Session, Node], Awaitable[None]]) -> None:
    async with session.node.spawn() as node:
        while True:
            await node.acknowledge_exclusion()
            with contextlib.suppress(Excluded):
                await role(session, node)
            await session.tick()


async def _sell(session: Session, node: Node) -> None:
    delivered: asyncio.Queue[None] = asyncio.Queue()

    async def read() -> None:
        async for event in group:
            if isinstance(event, Message) and event.sender == group.me:
                delivered.put_nowait(None)

    async with node.join("sales") as group, in_background(read):
        while True:
            await session.tick()
            with session.invoke("sell"):
                await group.abcast(None, uniform=True)
                await delivered.get()


async def _source(session: Session, node: Node) -> None:
    """Answer the sink's announcement with more messages than fit into its queue and the sender's window."""
    async with node.join("logs source") as group:
        async for event in group:
            for _ in range(BURST if isinstance(event, Message) else 0):
                with contextlib.suppress(NoGroup):
                    await node.cbcast("logs", bytes(1000))
                await asyncio.sleep(0.003)


async def _sink(session: Session, node: Node) -> None:
    async def read() -> None:
        async for _ in group:
            pass

    async with node.join("logs") as group:
        while True:
            async with in_background(read):
                await asyncio.sleep(session.chance.uniform(1, 6))
            with contextlib.suppress(NoGroup), session.invoke("stop reading"):
                await node.cbcast("logs source", None)
                await asyncio.sleep(session.chance.uniform(3, UNREAD_SECONDS + 2))
