"""Runs a workload of `vsync.campaign.workloads`: tells it of the faults, and collects the verdicts on its history."""

from __future__ import annotations

import asyncio
import contextlib
from collections import Counter
from collections.abc import Collection
from random import Random
from typing import Final

from vsync.campaign.faults import Faults
from vsync.campaign.premises import RECOVERY_SECONDS
from vsync.campaign.workloads import WORKLOADS
from vsync.campaign.workloads.recovery import Logged
from vsync.campaign.workloads.workload import node_of
from vsync.node import Node, Refused
from vsync.sim.campaign import KIND, Verdict
from vsync.testing import histories
from vsync.tools import force_recovery
from vsync.tools.background import in_background

STALLED_SECONDS: Final = 3
"""How long clients are watched whose service may have to wait for an operator."""


class _Stopped(Exception):
    """The history is complete."""


class RecordedClients:
    """The workload with this name, in the run of these faults."""

    def __init__(self, name: str, faults: Faults) -> None:
        self.history = histories.History()
        self.workload = WORKLOADS[name](Random(faults.chance.getrandbits(64)), self.history)
        self.counts: Counter[str] = Counter()
        self._checked: list[histories.Verdict] | None = None
        self._is_complete = asyncio.Event()
        self._name, self._progress = name, faults.progress
        self.workload.on_moment = faults.on_critical_moment
        faults.on_fault = lambda kind, numbers: self.workload.fault(kind, *numbers).ok
        faults.expect_service = self._expect_service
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

    def verdicts(self) -> tuple[Verdict, ...]:
        """The verdicts on the history; only those on safety if the run has ended early."""
        checked = self.workload.check_safety() if self._checked is None else self._checked
        return tuple(
            Verdict(guarantee=each.property, cases=int(each.status != "undecided"), sentence=_sentence(each))
            for each in checked
        )

    async def _expect_service(self, numbers: Collection[int]) -> None:
        """Wait until a logged service works at these nodes, if it has run and no file was damaged."""
        workload, began = self.workload, len(self.history)

        def stalled() -> str:
            later = [each for each in list(self.history)[began:] if each.outcome == "ok"]
            nodes = sorted(set(numbers) - {node_of(each) for each in later if each.action in workload.PROGRESS})
            return f"the logged service does not work at the nodes {nodes}, which are a majority" if nodes else ""

        if isinstance(workload, Logged) and not workload.faults("lost files", "outdated files"):
            writers = {node_of(each) for each in workload.succeeded(*workload.PROGRESS)}
            if len(writers) == len(self._progress.cluster.numbers):
                await self._progress.expect("CallTermination", stalled)

    async def _force_recovery(self) -> None:
        """Act as the operator. That may lose updates, so it comes after the checks; but the clients have to work."""

        def stalled() -> str:
            nodes = self.workload.stalled()
            return f"the clients at the nodes {nodes} do not work after a forced recovery" if nodes else ""

        cluster = self._progress.cluster
        with contextlib.suppress(Refused):
            await cluster.run_at(1, force_recovery(cluster.nodes[1], self._name))
        await self._progress.expect("CallTermination", stalled)


def _sentence(verdict: histories.Verdict) -> str:
    if verdict.status != "violated":
        return ""
    return f"{verdict.reason} ({'; '.join(map(str, verdict.operations))})" if verdict.operations else verdict.reason
