"""The clients of ``DurabilitySearch`` that are shown something without a write: watches, plain reads, locks, sessions.

Whatever they are shown has to survive. A key that a watch or a plain read has shown is promised, like one that was
acknowledged. A lock has one holder, and its fencing tokens grow. An ephemeral key exists as long as its session does.

A process that is paused or blocked cannot be told that it has lost something, so it does not count as a holder.

Spec: Store, Reads, Ownership.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Collection
from itertools import count
from typing import Final

from attrs import Factory, define

from vsync import tools
from vsync.node import Excluded, Node
from vsync.testing.cluster import Cluster

UNKNOWN_OUTCOME: Final = (Excluded, tools.CallFailed)
SESSION_SECONDS: Final = 3
"""A session outlasts a short partition, and ends during a long one."""
HOLD_SECONDS: Final = 2
RETRY_SECONDS: Final = 0.3


@define
class Epoch:
    """What has been promised since the last fault that is allowed to lose updates, such as a forced quorum."""

    keys: set[str] = Factory(set)  # those that were acknowledged or shown
    revisions: dict[int, str] = Factory(dict)  # the key that each has written
    token: int = 0  # the greatest
    holders: dict[int, int] = Factory(dict)  # the nodes that are inside the lock, each with its token
    ephemeral: dict[str, int] = Factory(dict)  # the keys of the running sessions, each with its node


class Observers:
    """Runs these clients, and keeps what they have been shown in ``epoch``."""

    def __init__(self) -> None:
        self.epoch = Epoch()
        self._numbers = count(1)
        self._epoch_of: dict[str, Epoch] = {}  # a node that lags may show a key of an earlier one

    def new_key(self) -> str:
        """Return a key that is about to be put."""
        self._epoch_of[key := f"key{next(self._numbers)}"] = self.epoch
        return key

    def shown(self, key: str, revision: int) -> str:
        """Promise a key. Return what is wrong if another one has been shown with the same revision."""
        epoch = self._epoch_of[key]
        epoch.keys.add(key)
        if epoch is self.epoch and epoch.revisions.setdefault(revision, key) != key:
            return f"the revision {revision} is handed out twice"
        return ""

    def running_sessions(self, cluster: Cluster, among: Collection[str] | None = None) -> set[str]:
        """Return the ephemeral keys whose owners rely on them now."""
        owned = self.epoch.ephemeral.items()
        running = {key for key, node in owned if node in cluster.nodes and not cluster.is_suspended(node)}
        return running if among is None else running.intersection(among)

    async def peek(self, table: tools.Map[int]) -> None:
        """Read all keys from one replica, with a plain read."""
        with contextlib.suppress(*UNKNOWN_OUTCOME):
            for key in await table.scan("key", linearizable=False):
                self._epoch_of[key].keys.add(key)

    async def watch(self, table: tools.Map[int]) -> None:
        """Follow the keys until this member leaves."""
        while True:
            last = 0
            with contextlib.suppress(tools.Compacted):
                async for key, _, revision in table.watch("key"):
                    assert revision > last, f"a watch shows the revision {revision} after {last}"
                    last = revision
                    self._epoch_of[key].keys.add(key)
            await asyncio.sleep(RETRY_SECONDS)

    async def take_turns(self, node: Node, cluster: Cluster) -> None:
        """As a client, own a key and hold the lock again and again, in one session after the other."""
        client = tools.Client(node, "store")
        table, locks = tools.Map(client, "table", int), tools.Semaphores(client)
        while True:
            epoch, key = self.epoch, f"session{next(self._numbers)}"
            with contextlib.suppress(*UNKNOWN_OUTCOME):
                async with tools.Session(node, timeout=SESSION_SECONDS) as session:
                    await table.put(key, 1, ephemeral=session)
                    epoch.ephemeral[key] = node.number
                    try:
                        while epoch is self.epoch:
                            async with locks.hold("lock", session=session) as token:
                                await self._hold(epoch, node.number, token, cluster)
                    finally:
                        del epoch.ephemeral[key]
            await asyncio.sleep(RETRY_SECONDS)

    async def _hold(self, epoch: Epoch, node: int, token: int, cluster: Cluster) -> None:
        if epoch is self.epoch:
            others = [each for each in epoch.holders if each in cluster.nodes and not cluster.is_suspended(each)]
            assert not others, f"node {node} holds the lock, and so does node {others[0]}"
            assert token > epoch.token, f"node {node} gets the fencing token {token} after {epoch.token}"
        epoch.token = epoch.holders[node] = token
        try:
            await asyncio.sleep(HOLD_SECONDS)
        finally:
            del epoch.holders[node]
