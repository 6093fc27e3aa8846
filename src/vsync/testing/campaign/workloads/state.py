"""A group whose state takes seconds to save: in a blocking call, in a coroutine, or as a stream of chunks."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from random import Random
from typing import Any, Final

from vsync.check.histories import Operation, Verdict, check_durable
from vsync.check.histories.verdict import violated
from vsync.node import Group, Message
from vsync.testing import block
from vsync.testing.campaign.workloads.generations import Replica
from vsync.testing.campaign.workloads.recovery import unless_unread
from vsync.testing.campaign.workloads.workload import Session, Workload, node_of
from vsync.tools.rpc.background import in_background

CHUNKS: Final = 5
AFTERMATH_SECONDS: Final = 3.0
"""For so long after its end, a partition or a pause may still get a node excluded."""


class _Blocking:
    def __init__(self, session: Session, replica: Replica, seconds: float) -> None:
        self._session = session
        self._replica = replica
        self._seconds = seconds

    def save(self) -> Any:
        data, seconds = self._begin()
        block(seconds)
        return data

    def load(self, data: Any) -> Any:
        self._replica.load(data)

    def _begin(self) -> tuple[bytes, float]:
        """The state, and how long saving it is to take. An empty one takes no time."""
        self._session.record("save", key=self._replica.generation)
        self._session.moment("saving")
        return self._replica.save(), self._seconds if self._replica.value else 0


class _Async(_Blocking):
    async def save(self) -> bytes:
        data, seconds = self._begin()
        await asyncio.sleep(seconds)
        return data

    async def load(self, data: bytes) -> None:
        await asyncio.sleep(self._seconds / CHUNKS)
        self._replica.load(data)


class _Streamed(_Blocking):
    async def save(self) -> AsyncIterator[bytes]:
        data, seconds = self._begin()
        for index in range(CHUNKS):
            yield data[len(data) * index // CHUNKS : len(data) * (index + 1) // CHUNKS]
            await asyncio.sleep(seconds / CHUNKS)

    async def load(self, chunks: AsyncIterator[bytes]) -> None:
        self._replica.load(b"".join([chunk async for chunk in chunks]))


SAVES: Final = {"blocking": _Blocking, "async": _Async, "streamed": _Streamed}


class StateTransfer(Workload):
    """Joiners get the whole state, and it survives as long as its donor is neither killed nor partitioned."""

    PROGRESS = ("read",)

    def draw_variant(self, chance: Random) -> dict[str, Any]:
        return {"save": chance.choice(("blocking", *SAVES)), "seconds": chance.choice((0.3, 1.5, 2.5))}

    async def run(self, session: Session) -> None:
        replica = Replica(own := session.unique(), [])
        state = SAVES[self.variant["save"]](session, replica, self.variant["seconds"])
        delivered: asyncio.Queue[list[str]] = asyncio.Queue()

        async def read(group: Group) -> None:
            async for event in group:
                if isinstance(event, Message):
                    replica.value += [event.body] if event.body else []
                    if event.sender == group.me:
                        delivered.put_nowait(list(replica.value))

        join = session.invoke("join")
        async with (
            session.node.join("state", state=state, messages=str | None) as group,
            in_background(lambda: read(group)),
        ):
            join.ok("created" if replica.generation == own else "loaded")
            while True:
                await session.tick()
                element = session.unique() if session.chance.random() < 0.5 else None
                with session.invoke("add" if element else "read", element, key=replica.generation) as operation:
                    await group.abcast(element, uniform=True)
                    elements = await delivered.get()
                    operation.ok(None if element else elements)

    def check_safety(self) -> list[Verdict]:
        return [*unless_unread(check_durable(self.history)), self._check_survival()]

    def _check_survival(self) -> Verdict:
        name = "survival of the state"
        creations = sorted((each for each in self.succeeded("join") if each.result == "created"), key=lambda j: j.end)
        for join in creations[1:]:
            if not self.faults(until=join.end):
                return violated(name, "the state is lost without any fault", [creations[0], join])
            for save in self.operations("save"):
                if join.invoked < save.invoked < join.completed and not self._may_lose(join, save):
                    reason = f"a joiner begins with an empty state, although node {node_of(save)} was saving for it"
                    return violated(name, reason, [join, save])
        return Verdict(property=name, status="holds")

    def _may_lose(self, join: Operation, save: Operation) -> bool:
        """Whether a fault may have removed the donor, or the joiner for which it saved, before the transfer ended."""
        since = join.start - AFTERMATH_SECONDS
        return bool(
            any(crash.invoked > join.invoked for crash in self.faults("crash", until=join.end))
            or self.faults("partition", since=since, until=join.end)
            or self.faults("pause", "hang", since=since, until=save.start)
            or any(node_of(save) not in each.argument for each in self.faults("pause", since=since, until=join.end))
        )
