"""Transactions of members and clients on a logged store. Some run for seconds, even after their service has ended."""

from __future__ import annotations

import asyncio
import contextlib
from typing import Final

from vsync import tools
from vsync.check.histories import Verdict, check_serializable
from vsync.node import Refused
from vsync.testing.campaign.workloads.recovery import Logged
from vsync.testing.campaign.workloads.workload import Session

KEYS: Final = ("a", "b", "c", "d")


class Transactions(Logged):
    """Transactions are strictly serializable, and none commits after its process was excluded."""

    PROGRESS = ("commit",)

    async def run(self, session: Session) -> None:
        service = tools.Service(session.node, "transactions")
        store = tools.Store(service, "accounts", str)
        self.add_log(session, service)
        chance, thinks_until = session.chance, 0.0
        async with service, session.node.spawn() as other_process:
            remote = tools.Store(tools.Client(other_process, "transactions"), "accounts", str)
            while True:
                await session.tick()
                if session.now() > thinks_until and chance.random() < 0.4:
                    # Each node has a key of its own for these, so that they rarely block the others.
                    seconds = chance.uniform(1, 6)
                    thinks_until = session.now() + seconds
                    session.detach(_transact(session, store, [f"slow {session.number}"], seconds))
                elif chance.random() < 0.1:
                    other = chance.randint(1, len(session.node.cluster))
                    session.detach(_transact(session, store, [f"slow {other}"]))
                elif chance.random() < 0.5:
                    with contextlib.suppress(tools.Deadlock, tools.CallFailed):
                        keys = chance.choices(KEYS, k=chance.choice((1, 2, 2)))
                        await _transact(session, chance.choice((store, store, remote)), keys)

    def check_safety(self) -> list[Verdict]:
        return [check_serializable(self.checkable(), strict=True)]


async def _transact(session: Session, store: tools.Store[str], keys: list[str], think_seconds: float = 0) -> None:
    steps: list[tuple[str, str, str | None]] = []
    commit = None
    try:
        async with store.transaction() as transaction:
            for key in keys:
                writes = bool(think_seconds) or session.chance.random() < 0.6
                for_update = writes and session.chance.random() < 0.8
                steps.append(("read", key, await transaction.get(key, for_update=for_update)))
                if writes:
                    await transaction.put(key, value := session.unique())
                    steps.append(("write", key, value))
            if think_seconds:
                session.moment("thinking")
                await asyncio.sleep(think_seconds)
            commit = session.invoke("commit", steps)
    except Refused:
        if commit:
            commit.fail()
        raise
    commit.ok()
    session.moment("acknowledged")
