"""The clients of ``DurabilitySearch`` that are shown something without a write: watches, plain reads, locks, sessions.

Whatever they are shown has to survive. A key that a watch or a plain read has shown is promised, like one that was
acknowledged. A lock has one holder, and its fencing tokens grow. An ephemeral key exists as long as its session does.

A process that is paused or blocked cannot be told that it has lost something, so it does not count as a holder.

Spec: Store, Reads, Ownership.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Callable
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

    keys: set[str]  # those that were acknowledged or shown
    token: int = 0  # the greatest
    holders: set[int] = Factory(set)  # the nodes that are inside the lock
    ephemeral: dict[str, int] = Factory(dict)  # the keys of the running sessions, each with its node


class Observers:
    """Runs these clients. ``promised`` returns the promised keys, in another set for each epoch."""

    def __init__(self, promised: Callable[[], set[str]]) -> None:
        self._promised = promised
        self._epoch = Epoch(promised())
        self._keys, self._sessions = count(1), count(1)
        self._epoch_of: dict[str, Epoch] = {}  # a node that lags may show a key of an earlier one

    @property
    def epoch(self) -> Epoch:
        """The current one."""
        if self._epoch.keys is not self._promised():
            self._epoch = Epoch(self._promised())
        return self._epoch

    def new_key(self) -> str:
        """Return a key that is about to be put."""
        self._epoch_of[key := f"key{next(self._keys)}"] = self.epoch
        return key

    def running_sessions(self, cluster: Cluster) -> set[str]:
        """Return the ephemeral keys whose owners rely on them now. A node that stops ends its sessions itself."""
        relying = [node for node in cluster.nodes if node not in cluster._stopping and not cluster.is_suspended(node)]
        return {key for key, node in self.epoch.ephemeral.items() if node in relying}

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
            epoch, key = self.epoch, f"session{next(self._sessions)}"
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
            assert not others, f"node {node} holds the lock, and so does node {min(others)}"
            assert token > epoch.token, f"node {node} gets the fencing token {token} after {epoch.token}"
        epoch.token = token
        epoch.holders.add(node)
        try:
            await asyncio.sleep(HOLD_SECONDS)
        finally:
            epoch.holders.discard(node)
