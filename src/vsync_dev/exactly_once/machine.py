"""The Hypothesis state machine: simulated nodes run the ``clients``, and each rule is a fault with its repair.

A call costs far more processor time than a quiet second. So the holders make few calls between faults, and are hurried
just before each: the fault then finds every session with calls in flight, and ``lead_ms`` decides how far those are.
The next fault may come before the cluster has recovered.

Spec: SessionWrites.
"""

from __future__ import annotations

import asyncio
from collections import Counter, defaultdict
from collections.abc import Sequence
from functools import partial
from itertools import count
from typing import ClassVar, Final, Literal

from hypothesis import strategies as st
from hypothesis.stateful import initialize, precondition, rule

from vsync.node import Node
from vsync.testing.cluster import Cluster
from vsync.testing.node_faults import Crash, Fault, Heal, Partition, Pause, Start, Stop, inject
from vsync.testing.nodes_machine import NodesMachine
from vsync_dev.exactly_once.clients import SERVICE, Application, Pace
from vsync_dev.exactly_once.ledger import TIMEOUT_SECONDS, Ledger, Report

PATIENCE_SECONDS: Final = 30
"""How long the sessions may take to work again after the last fault."""
POLL_SECONDS: Final = 0.05

Cut = Literal["both", "in", "out", "link", "all"]

_NODE: Final = st.runner().flatmap(lambda machine: st.sampled_from(machine.cluster.numbers))
_LEAD: Final = st.integers(1, 25)
_SECONDS: Final = st.sampled_from([*(1.2, 2, 1.5) * 3, 0.9, 0.5, 3, 4.5, TIMEOUT_SECONDS - 1, TIMEOUT_SECONDS + 2])
_THEN: Final = st.sampled_from([None, None, None, 0.5, 0.1, 0.02])


def _now() -> float:
    return asyncio.get_running_loop().time()


class ExactlyOnceSearch(NodesMachine):
    """Adds to a counter in sessions, under blips, crashes and total failures.

    A fault begins ``lead_ms`` after the holders were hurried, and lasts for ``seconds``. After it, ``then`` seconds
    pass; or with None, the time until all sessions work again.

    Attributes:
        totals: The counts of the ledgers of all runs that have held.
    """

    faults = ()
    totals: ClassVar[Counter[str]] = Counter()

    def __init__(self) -> None:
        super().__init__()
        self._seed, self._members, self._is_logged = 0, self.nodes, True
        self._ledger = Ledger(self.nodes)
        self._paces = defaultdict[int, Pace](lambda: Pace(pause_seconds=3))
        self._starts = count(1)
        self._has_begun = False

    async def main(self, node: Node) -> None:
        """Run the application, under a name that tells this start of the node from others."""
        await Application(
            name=f"n{node.number}.{self._seed}.{next(self._starts)}",
            members=self._members,
            is_logged=self._is_logged,
            pace=self._paces[node.number],
            report=partial(self._note, node),
        ).main(node)

    # -- Rules ----------------------------------------------------------------------------------

    @initialize(
        seed=st.integers(0, 999),
        members=st.sampled_from([3, 2, 2, 1]),
        nodes=st.sampled_from([3] * 9 + [4]),
        daemons=st.booleans(),
        logged=st.sampled_from([True, True, True, False]),
    )
    def reseed(
        self, seed: int = 0, members: int = 3, nodes: int = 3, daemons: bool = False, logged: bool = True
    ) -> None:
        """The first step chooses the cluster. The holders at the nodes without a member are plain clients."""
        self._seed, self._members, self._ledger = seed, members, Ledger(nodes)
        self._is_logged = logged or members == 1  # or any crash of that member would lose the sum
        self._stepped._discard()
        self._create_cluster(nodes, daemons)
        super().reseed(seed)

    def wait(self, seconds: float = 1) -> None:
        """Time passes. This is no rule here, since each fault has its own times."""
        self._inject(then=seconds)

    @rule(
        node=_NODE,
        how=st.sampled_from(["both", "both", "both", "in", "out", "link", "all"]),
        lead_ms=_LEAD,
        seconds=_SECONDS,
        then=_THEN,
    )
    def blip(
        self, node: int, how: Cut = "both", lead_ms: int = 10, seconds: float = 2, then: float | None = None
    ) -> None:
        """A node is partitioned, in both directions or in one; or its ``link`` to the next is cut; or ``all`` are."""
        everyone, following = self.cluster.numbers, node % len(self.cluster.numbers) + 1
        match how:
            case "all":
                nodes, partitions = everyone, [Partition((each,)) for each in everyone]
            case "link":
                nodes, partitions = [node, following], [Partition((node,), (following,))]
            case _:
                nodes, partitions = [node], [Partition((node,), direction=how)]
        self._strike("partition", nodes, partitions, [Heal()], lead_ms, seconds, then)

    @rule(node=_NODE, only_application=st.booleans(), lead_ms=_LEAD, seconds=_SECONDS, then=_THEN)
    def freeze(
        self,
        node: int,
        only_application: bool = False,
        lead_ms: int = 10,
        seconds: float = 2,
        then: float | None = None,
    ) -> None:
        """A node stands still, as after SIGSTOP; or only the application beside its daemon."""
        pause = Pause(node, "application" if only_application and self.cluster.has_daemons else None)
        self._strike("pause", [node], [pause], [Pause(node, is_paused=False)], lead_ms, seconds, then)

    @rule(
        node=_NODE,
        how=st.sampled_from(["kill", "power", "stop", "daemon", "daemon"]),
        lead_ms=_LEAD,
        seconds=st.sampled_from([0.1, 0.1, 1.5]),
        then=_THEN,
    )
    def fail_one(
        self, node: int, how: str = "kill", lead_ms: int = 10, seconds: float = 0.1, then: float | None = None
    ) -> None:
        """A node is killed, loses power or is stopped, and starts again. If only its daemon is, the holder survives."""
        self._strike("crash", [node], [self._failure([node], how)], [Start((node,))], lead_ms, seconds, then)

    @precondition(lambda self: self._is_logged)
    @rule(
        whole_cluster=st.booleans(),
        how=st.sampled_from(["kill", "power", "daemon", "daemon", "daemon"]),
        lead_ms=_LEAD,
        seconds=st.sampled_from([0.1, 0.1, 1.5]),
        then=_THEN,
    )
    def fail_service(
        self,
        whole_cluster: bool = False,
        how: str = "kill",
        lead_ms: int = 10,
        seconds: float = 0.1,
        then: float | None = None,
    ) -> None:
        """All members fail at once, or all nodes do, and the service restarts from its logs."""
        nodes = self.cluster.numbers if whole_cluster else self.cluster.numbers[: self._members]
        failure, start = self._failure(nodes, how), Start(tuple(nodes))
        self._strike("total failure", nodes, [failure], [start], lead_ms, seconds, then)

    def at_end(self) -> None:
        """All sessions work again, and the sum is exact."""
        self._step(self._finish, PATIENCE_SECONDS)
        self._ledger.check_sum()
        self.totals.update(self._ledger.counts)

    # -- Helpers --------------------------------------------------------------------------------

    def _note(self, node: Node, report: Report) -> None:
        if self.cluster.nodes.get(node.number) is node:  # the tasks of a killed process run until their next wait
            try:
                self._ledger.note(report)
            except AssertionError as error:
                self.cluster._fail(error)

    def _failure(self, nodes: Sequence[int], how: str) -> Fault:
        if how == "stop":
            return Stop(tuple(nodes))
        if how == "daemon" and self.cluster.has_daemons:
            return Crash(tuple(nodes), only="daemon")
        return Crash(tuple(nodes), power=how != "power")

    def _strike(
        self,
        kind: str,
        nodes: Sequence[int],
        faults: Sequence[Fault],
        repairs: Sequence[Fault],
        lead_ms: int,
        seconds: float,
        then: float | None,
    ) -> None:
        async def strike(cluster: Cluster) -> None:
            ledger = self._ledger
            if not self._has_begun:
                self._has_begun = True
                await self._until_all_work(cluster.numbers)
            if not self._is_logged:  # this fault must not take the last member that has the sum
                await self._until_all_are_members()
            ledger.end_disturbance_if_over()
            for node in cluster.numbers:
                self._paces[node].hurried.set()
            await asyncio.sleep(lead_ms / 1000)
            while ledger.idle_holders(cluster.numbers):  # one is closing its session
                await asyncio.sleep(0.002)
            for pace in self._paces.values():
                pace.hurried.clear()
            ledger.fault_begins(kind, nodes, _now())
            await inject(cluster, *faults)
            for node in set(nodes).difference(cluster.nodes):
                ledger.holder_exited(node)
            await asyncio.sleep(seconds)
            await inject(cluster, *repairs)
            ledger.fault_ends(_now())
            await (self._until_all_work() if then is None else asyncio.sleep(then))

        self._is_up = True  # the first fault waits for the holders, which is cheaper than the usual fixed time
        self._step(strike, seconds + 2 * PATIENCE_SECONDS)

    async def _until_all_work(self, nodes: Sequence[int] = ()) -> None:
        """Wait until a new call has returned in each open session, and at each of these nodes."""
        ledger, began = self._ledger, _now()
        while (waiting := ledger.waiting_nodes(began, nodes)) or not ledger.end_disturbance_if_over():
            assert _now() < began + PATIENCE_SECONDS, f"no call returns at the nodes {waiting} after the last fault"
            for node in waiting or self.cluster.numbers:
                self._paces[node].nudge()
            await asyncio.sleep(POLL_SECONDS)

    async def _until_all_are_members(self) -> None:
        await self._until_all_work(self.cluster.numbers)
        while len(await self.cluster.run_at(1, self.cluster.nodes[1].lookup(SERVICE))) < self._members:
            await asyncio.sleep(POLL_SECONDS)
        await asyncio.sleep(POLL_SECONDS)  # for the state transfer

    async def _finish(self, cluster: Cluster) -> None:
        if not self._ledger.end_disturbance_if_over():
            await self._until_all_work()
        await self._until_all_work()  # these results show a write that was applied again after it had returned
