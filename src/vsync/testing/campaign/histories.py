"""Runs one of the `workloads`: notifies it of the faults, and collects the verdicts on its client history."""

from __future__ import annotations

import asyncio
import contextlib
import math
from collections import Counter
from collections.abc import Collection
from itertools import pairwise
from random import Random
from typing import Final

from vsync.check import histories
from vsync.node import Node, Refused
from vsync.node.values.events import LOBBY
from vsync.sim.campaign import KIND, GuaranteeVerdict
from vsync.testing.campaign.faults import Faults
from vsync.testing.campaign.premises import RECOVERY_SECONDS
from vsync.testing.campaign.workloads import WORKLOADS
from vsync.testing.campaign.workloads.recovery import Durability, Logged
from vsync.tools import force_recovery
from vsync.tools.rpc.background import in_background

STALLED_SECONDS: Final = 3
"""How long clients are watched whose service may have to wait for an operator."""
PAUSE_SECONDS_MAX: Final = 2
"""How long a logged service may acknowledge no update because of a planned change."""


class _Stopped(Exception):
    """The history is complete."""


class RecordedClients:
    """The workload with this name, in the run of these faults."""

    def __init__(self, name: str, faults: Faults, *, turns: int = 1) -> None:
        self.history = histories.History()
        self.workload = WORKLOADS[name](Random(faults.chance.getrandbits(64)), self.history)
        self.counts: Counter[str] = Counter()
        self._checked: list[histories.Verdict] | None = None
        self._is_complete = asyncio.Event()
        self._name, self._progress = name, faults.progress
        self.workload.turns = turns
        self.workload.on_moment = faults.on_critical_moment
        faults.on_fault = lambda kind, numbers: self.workload.fault(kind, *numbers).ok
        self._calm = faults.calm
        faults.expect_service = self._expect_service
        faults.until_busy = lambda: self.workload.until_busy(faults.chance)
        faults.long_seconds = self.workload.LONG_FAULT_SECONDS
        faults.has_logged_service = self._has_logged_service
        faults.note(f"workload {name}: {self.workload.variant}")

    async def main(self, node: Node) -> None:
        """Run the workload until the history is complete."""

        async def stop() -> None:
            await self._is_complete.wait()
            raise _Stopped

        try:
            if not self._is_complete.is_set():
                async with in_background(stop):
                    await self.workload.main(node)
        except* _Stopped:
            pass
        await asyncio.Event().wait()

    async def finish(self) -> None:
        """Wait until the clients work again, check their history, and stop them."""
        if not await self.workload.recovery(STALLED_SECONDS) and not self.workload.may_stall():
            await self.workload.recovery(RECOVERY_SECONDS)
        self._checked = self.workload.check()
        self.counts["operations of clients"] = len(self.history)
        self.counts[f"{KIND}a service that waits for an operator"] = bool(self.workload.stalled())
        self.counts[f"{KIND}an undecided check"] = any(each.status == "undecided" for each in self._checked)
        if self.workload.stalled() and self.workload.may_stall():
            await self._force_recovery()
        self._is_complete.set()

    def verdicts(self) -> tuple[GuaranteeVerdict, ...]:
        """The verdicts on the history; only those on safety if the run has ended early."""
        checked = self.workload.check_safety() if self._checked is None else self._checked
        verdicts = tuple(
            GuaranteeVerdict(guarantee=each.property, cases=int(each.status != "undecided"), sentence=_sentence(each))
            for each in checked
        )
        return (*verdicts, self._check_pauses()) if self._calm and isinstance(self.workload, Durability) else verdicts

    def _check_pauses(self) -> GuaranteeVerdict:
        """Check each pause between two acknowledged updates that begins during a step without a fault.

        It counts until that step ends, and those after it that have no fault either.
        """
        calm: list[tuple[float, float]] = []
        for began, ended in self._calm:
            calm.append((calm.pop()[0] if calm and calm[-1][1] == began else began, ended))
        times = [*sorted(each.end for each in self.workload.succeeded("add")), math.inf]
        pauses = [(min(b, ended) - a, a) for a, b in pairwise(times) for began, ended in calm if began <= a < ended]
        seconds, at = max(pauses, default=(0, 0))
        sentence = f"from {at:.3f} s, no update is acknowledged for {seconds:.2f} s, although there is no fault"
        return GuaranteeVerdict(
            guarantee="pauses", cases=len(pauses), sentence=sentence * (seconds > PAUSE_SECONDS_MAX)
        )

    def _has_logged_service(self) -> bool:
        return isinstance(self.workload, Logged) and bool(self.workload.succeeded(*self.workload.PROGRESS))

    async def _expect_service(self, numbers: Collection[int]) -> None:
        """Wait until a logged service works at these nodes, a majority, if it has run and they have their disks."""
        if not isinstance(workload := self.workload, Logged):
            return
        began = len(self.history)

        def stalled() -> str:
            nodes = workload.unserved(numbers, began)
            return f"the logged service does not work at the nodes {nodes}, which are a majority" if nodes else ""

        if self._has_logged_service() and workload.failed_disks().isdisjoint(numbers):
            await self._progress.expect("CallTermination", stalled)

    async def _force_recovery(self) -> None:
        """Act as the operator. That may lose updates, so it comes after the checks; but the clients have to work."""

        def stalled() -> str:
            nodes = self.workload.stalled()
            return f"the clients at the nodes {nodes} do not work after a forced recovery" if nodes else ""

        cluster = self._progress.cluster
        with contextlib.suppress(Refused):
            await cluster.run_at(1, _force_if_stuck(cluster.nodes[1], self._name))
        await self._progress.expect("CallTermination", stalled)


async def _force_if_stuck(node: Node, name: str) -> None:
    """Force a restart once the same members have waited for a second: a service may be restarting by itself."""
    before = None
    while (waiting := await node.lookup(LOBBY + name)) != before:
        before = waiting
        await asyncio.sleep(1)
    await force_recovery(node, name)


def _sentence(verdict: histories.Verdict) -> str:
    if verdict.status != "violated":
        return ""
    return f"{verdict.reason} ({'; '.join(map(str, verdict.operations))})" if verdict.operations else verdict.reason
