"""A logged ``Map``: registers, a watch of all changes, and keys that end with their owner or after a time."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator
from typing import Final

from vsync import tools
from vsync.check.histories import REGISTER, Operation, Verdict, check_linearizable
from vsync.check.histories.verdict import violated
from vsync.testing.campaign.workloads.hosting import TIMEOUTS, Hosting
from vsync.testing.campaign.workloads.workload import Session, check_agreement
from vsync.tools.rpc.background import in_background

TTL_SECONDS: Final = 1
KEYS: Final = ("a", "b", "c")


class Maps(Hosting[tools.Map[str]]):
    """Keys are linearizable. Watches and scans agree with the writes. Keys end, but never early."""

    SERVICE = "map"
    PROGRESS = ("ended",)

    def tool(self, client: tools.Client) -> tools.Map[str]:
        return tools.Map(client, "values", str)

    async def step(self, session: Session, tool: tools.Map[str]) -> None:
        await self.turn(session)
        key, value, seen = session.chance.choice(KEYS), session.unique(), None
        if session.chance.random() < 0.25:
            with session.call("write", value, key=key):
                session.record("change", [key, value], result=await tool.put(key, value))
        else:
            with session.call("read", key=key) as operation:
                operation.ok(seen := await tool.get(key))
            new = None if session.chance.random() < 0.2 else value
            with session.call("cas", [seen, new], key=key) as operation:
                operation.ok(await tool.compare_and_set(key, seen, new))
        session.moment("acknowledged")

    async def use(self, session: Session, tool: tools.Map[str]) -> None:
        async def keep_owning() -> None:
            while True:
                await self.turn(session)
                with contextlib.suppress(tools.CallFailed, tools.LockLost):
                    await self._own(session)
                    await self._wait_for_the_end(session, tool)

        async with in_background(lambda: _keep_watching(session, tool), keep_owning):
            while True:
                await self.step(session, tool)

    def check_safety(self) -> list[Verdict]:
        history = self.checkable()

        def of(*actions: str) -> list[Operation]:
            return [each for each in history if each.action in actions]

        changes = [(f"the revision {each.result}", each.argument, each) for each in of("change")]
        return [
            check_linearizable(of("read", "write", "cas"), REGISTER),
            check_agreement("agreement of watches", changes),
            _check_none("completeness of watches", "a watch skips, repeats or loses a change", of("gap")),
            _check_none("lifetime of keys", "a key ends before its time, or while its session lasts", of("early")),
        ]

    async def _own(self, session: Session) -> None:
        """Set two keys in a session that then ends. The first lifetime of the timed key is replaced."""
        owned, timed = f"owned/{session.unique()}", f"timed/{session.unique()}"
        timeout = session.chance.choice(TIMEOUTS)
        async with session.node.spawn() as node, tools.Session(node, timeout=timeout, expire_if_frozen=True) as holder:
            map = self.tool(tools.Client(node, self.SERVICE))
            await map.put(owned, "", ephemeral=holder)
            await map.put(timed, "", ttl=TTL_SECONDS / 4)
            due = session.now() + TTL_SECONDS
            await map.put(timed, "", ttl=TTL_SECONDS)
            session.moment("holding")
            await asyncio.sleep(session.chance.uniform(0.3, 0.9))
            present = await map.scan()
            if owned not in present:
                session.record("early", owned)
            if timed not in present and session.now() < due:
                session.record("early", timed)

    async def _wait_for_the_end(self, session: Session, map: tools.Map[str]) -> None:
        """Wait until the keys that exist now have ended, also those of owners that have failed."""
        with session.invoke("ended"):
            keys = (await map.scan()).keys() - KEYS
            while keys := keys & (await map.scan()).keys():
                await session.tick()


async def _keep_watching(session: Session, map: tools.Map[str]) -> None:
    """Keep a copy by a scan and a watch, and compare it with later scans."""
    while True:
        await session.tick()
        with contextlib.suppress(tools.CallFailed):
            copy = await map.scan()
            changes = map.watch(after=copy.revision)
            try:
                while True:
                    await _follow(session, map, copy, changes)
            except tools.Compacted as error:
                session.record("gap", str(error))


async def _follow(
    session: Session,
    map: tools.Map[str],
    copy: tools.ScanResult[str],
    changes: AsyncIterator[tools.Record[str | None]],
) -> None:
    for _ in range(3):
        _apply(session, copy, await anext(changes))
        await session.tick()
    with contextlib.suppress(tools.CallFailed):
        later = await map.scan()
        while copy.revision < later.revision:
            _apply(session, copy, await anext(changes))
        if (copy, copy.revision) != (later, later.revision):
            session.record("gap", f"a scan at {later.revision} differs from the changes up to {copy.revision}")


def _apply(session: Session, copy: tools.ScanResult[str], change: tools.Record[str | None]) -> None:
    session.record("change", [change.key, change.value], result=change.revision)
    if change.revision != copy.revision + 1:
        session.record("gap", f"{change.revision} follows {copy.revision}")
    copy.revision = change.revision
    if change.value is None:
        copy.pop(change.key, None)
    else:
        copy[change.key] = change.value


def _check_none(name: str, reason: str, found: list[Operation]) -> Verdict:
    return violated(name, reason, found[:1]) if found else Verdict(property=name, status="holds")
