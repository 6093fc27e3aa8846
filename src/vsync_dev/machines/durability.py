"""The promise of durability, as the oracle of a state machine on whole nodes that keep a logged map.

1. No update is lost that was acknowledged, or that a read has shown. If too many disks are gone for that, the service
   must wait and not serve a shorter history. So *every* read must have all such updates, as long as one disk is left.
2. The service runs whenever more than half of the voters run with their disks. A disk that hangs has failed.
3. There are never two leaders.

The oracle knows only which faults it has injected and what the calls returned. It does not ask the nodes what they
would do, except for the list of voters. An operator who forces quorum gives up the updates so far, but no later ones,
and follows the manual: the evicted nodes come back at once while they reach the others, or with empty directories.
One who restores a backup gives up those that were promised after the backup began.

Spec: Recovery, Lease.
"""

from __future__ import annotations

import contextlib
import math
from asyncio import sleep
from collections.abc import Awaitable, Callable, Collection, Sequence
from functools import partial
from itertools import count
from typing import Final, TypeVar

from hypothesis import strategies as st
from hypothesis.stateful import rule

from vsync import tools
from vsync.node import Excluded, Node, Refused
from vsync.testing import node_faults
from vsync.testing.cluster import Cluster
from vsync.testing.nodes_machine import NodesMachine

T = TypeVar("T")

PATIENCE_SECONDS: Final = 30
"""How long a majority may take to serve again."""
UNKNOWN_OUTCOME: Final = (Excluded, tools.CallFailed)


class DurabilitySearch(NodesMachine):
    """Writes, reads and leads, under the faults of ``NodesMachine``."""

    def __init__(self) -> None:
        super().__init__()
        self._maps: dict[int, tools.Map[int]] = {}  # of the nodes at which the service runs
        self._keys = count(1)
        self._promised: set[str] = set()  # the keys that were acknowledged or read
        self._lost: set[int] = set()  # the nodes whose disks were lost or damaged, and that have not served since
        self._hung: dict[int, Node] = {}  # the nodes with a disk that hangs, each with the start at which it does
        self._leaders: list[int] = []
        self._list_version, self._voters = 0, list(self.cluster.numbers)

    async def main(self, node: Node) -> None:
        """Keep the map, and its log."""
        service = tools.Service(node, "store")
        table = tools.Map(service, "table", int)
        tools.Recovery(service)
        async with service:
            self._maps[number := node.number] = table
            self._lost.discard(number)
            try:
                await service.serve()
            finally:
                if self._maps.get(number) is table:
                    del self._maps[number]

    # -- Calls ----------------------------------------------------------------------------------

    @rule()
    def write(self) -> None:
        """Each node at which the service runs puts a new key."""
        for node in self._serving():
            self.call(node, partial(self._put, self._maps.get(node)), seconds=1)

    @rule()
    def read(self) -> None:
        """Each node at which the service runs reads all keys."""
        for node in self._serving():
            self.call(node, partial(self._scan, self._maps.get(node), node), seconds=1)

    @rule(node=st.integers(1, 5))
    def lead(self, node: int) -> None:
        """A node stands for election, and leads for as long as it can."""
        self.call(node, partial(self._lead, node), seconds=0.5)

    def at_end(self) -> None:
        """The partitions end, and then all nodes start. Each time, a majority must serve, with all updates."""
        self.heal(then=0)
        self._expect_service()
        self.start(self.cluster.numbers, then=0)
        self._expect_service()

    def before_backup(self) -> frozenset[str]:
        """A backup has all that was promised before it began."""
        return frozenset(self._promised)

    def after_restore(self, saved: frozenset[str]) -> None:
        """The new cluster has intact disks, and all its nodes vote."""
        self._promised = set(saved)
        self._lost.clear()
        self._maps.clear()
        self._list_version, self._voters = 0, list(self.cluster.numbers)

    async def _put(self, table: tools.Map[int] | None) -> bool:
        with contextlib.suppress(*UNKNOWN_OUTCOME):
            if table is not None:
                promised, key = self._promised, f"key{next(self._keys)}"
                await table.put(key, 1)
                promised.add(key)
                return True
        return False

    async def _scan(self, table: tools.Map[int] | None, node: int) -> None:
        with contextlib.suppress(*UNKNOWN_OUTCOME):
            if table is not None:
                promised, expected = self._promised, set(self._promised)
                found = set(await table.scan())
                lost = sorted(expected - found)
                assert not lost or promised is not self._promised, f"node {node} serves, but has lost {', '.join(lost)}"
                promised |= found

    async def _lead(self, node: int) -> None:
        with contextlib.suppress(Excluded, Refused):  # refused if the node is not open yet
            async with tools.Election(self.cluster.nodes[node], "leader").lead():
                assert not self._leaders, f"node {node} leads, and so does node {self._leaders[0]}"
                self._leaders.append(node)
                try:
                    await sleep(math.inf)
                finally:
                    self._leaders.remove(node)

    # -- The oracle -----------------------------------------------------------------------------

    def _inject(self, *steps: node_faults.Fault, then: float) -> None:
        """Note what each fault does to the premises."""
        self._step(lambda cluster: sleep(0), 0)
        for fault in steps:
            match fault:
                case node_faults.LoseDisk(node) | node_faults.DamageDisk(node) if node in self.cluster.numbers:
                    self._lost.add(node)
                    if self._lost.issuperset(self._voters):
                        self._promised = set()
                case node_faults.HangDisk(node) if node in self.cluster.nodes:
                    self._hung[node] = self.cluster.nodes[node]
                case node_faults.ForceQuorum():
                    self._force(fault)
                    continue
            super()._inject(fault, then=0)
        super()._inject(then=then)

    def _force(self, command: node_faults.ForceQuorum) -> None:
        promised, self._promised = self._promised, set()
        if not self._step(partial(node_faults.give, command=command), 0):
            promised |= self._promised
            self._promised = promised
            return
        self._promised = set()
        left = self.cluster.sites[command.node].status()["sites"].values()
        evicted = tuple(node for node in self.cluster.numbers if self.cluster._address(node) not in left)
        if command.node % 2:
            self._inject(*map(node_faults.LoseDisk, evicted), then=1)
        else:
            self._inject(node_faults.Heal(), node_faults.Start(evicted), then=10)

    def _expect_service(self) -> None:
        voters = self._voters
        able = [node for node in voters if node in self.cluster.nodes and not self._has_failed_disk(node)]
        if 2 * len(able) > len(voters):
            is_served = any(self._acknowledges_within_a_second(able) for _ in range(PATIENCE_SECONDS))
            assert is_served, f"the nodes {able} of {voters} run with their disks, but no write succeeds"
        else:
            self.wait()
        self.read()

    def _acknowledges_within_a_second(self, nodes: Collection[int]) -> bool:
        for node in self._serving():
            if node in nodes and (task := self.call(node, partial(self._put, self._maps[node]), seconds=1)):
                if not task.done():
                    return False
                if not task.cancelled() and task.result():
                    return True
                break
        self.wait(1)
        return False

    def _has_failed_disk(self, node: int) -> bool:
        return node in self._lost or self._hung.get(node) is self.cluster.nodes[node]

    def _serving(self) -> Sequence[int]:
        self._step(lambda cluster: sleep(0), 0)
        return sorted(self._maps.keys() & self.cluster.nodes.keys())

    def _step(self, action: Callable[[Cluster], Awaitable[T]], seconds: float) -> T:
        """After each step, take the voters from the latest list that any node has."""
        result = super()._step(action, seconds)
        for site in self.cluster.sites.values():
            if (listed := site.supervisor.roster.listed) and listed.version > self._list_version:
                self._list_version = listed.version
                self._voters = [node.number for node in listed.nodes if node.role == "voter"]
        return result
