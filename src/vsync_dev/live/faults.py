"""Faults of real processes, drawn from a seed: nodes are killed and started again, stopped, or partitioned.

All members of one group keep a checksum of the uniform ABCASTs so far. Members that have read equally many must agree,
even one that is killed right afterwards: so no message that was read is lost. The next fault comes when all have
rejoined. The workloads run beside that group, and may still be recovering then; their histories are checked at the end.

A long run consists of rounds, each with a new cluster and other variants of the workloads.

Spec: VSProperties. Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import signal
import time
from bisect import bisect
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from random import Random
from typing import Final

from attrs import Factory, define

from vsync.check.checker import check_file
from vsync.errors import EngineError
from vsync.jobs.runner import run_seeds
from vsync.node.net.keys import write_key
from vsync.testing import History
from vsync.testing.campaign.workloads import WORKLOADS, Fault, Workload
from vsync.testing.cluster import joined_by_run
from vsync.testing.local import LocalCluster
from vsync_dev.live import faults_member
from vsync_dev.live.hosts import Hosts
from vsync_dev.live.proxies import Proxies

ROUND_FAULTS: Final = 25
RECOVERY_SECONDS: Final = 30
GAP_SECONDS_MAX: Final = 3.85
"""Three seconds to notice a failure and agree on it; and the lease of the excluded node, which may have to run out."""
TOTAL_FAILURE: Final = "all killed"
KINDS: Final = (
    "SIGKILL",
    "SIGKILL",
    "SIGKILL twice",
    "SIGTERM",
    "SIGSTOP briefly",
    "SIGSTOP",
    "two killed",
    TOTAL_FAILURE,
)
LASTING: Final = ("cut off", "deaf", "one link cut")
NETWORK_KINDS: Final = (*LASTING, "cut off briefly", "loss")
LOSS_PERCENT: Final = 20


@define
class Report:
    """What a run has shown.

    ``gaps`` has, by kind of fault, the longest time for which the other nodes read nothing, in seconds. ``events``
    counts the events of the traces, and ``operations`` those of the client histories, by workload and action.
    """

    gaps: dict[str, list[float]] = Factory(dict)
    events: int = 0
    wrong: list[str] = Factory(list)
    slow: list[str] = Factory(list)  # the gaps that are too long; they do not end the run
    operations: dict[str, dict[str, int]] = Factory(dict)


def inject_faults(
    faults: int,
    seed: int,
    folder: Path,
    on_fault: Callable[[], None] = lambda: None,
    hosts: Hosts | Proxies | None = None,
    workloads: Sequence[str] = tuple(WORKLOADS),
) -> Report:
    """Inject so many faults into three nodes that run these workloads. With ``hosts``, the network fails, too.

    Each round has its traces, histories and logs in a folder of its own in this empty one. The first violation ends
    the run.
    """
    report, chance = Report(), Random(seed)
    kinds = KINDS + NETWORK_KINDS if hosts else KINDS
    # Each kind comes once before any comes again, so that a short run has them all.
    plan = [kind for _ in range(0, faults, len(kinds)) for kind in chance.sample(kinds, len(kinds))][:faults]

    def run_round(first: int) -> list[str]:
        one_round = _Round(folder / f"round{first // ROUND_FAULTS + 1}", chance, hosts, workloads, report)
        asyncio.run(one_round.run(plan[first : first + ROUND_FAULTS], on_fault))
        one_round.check()
        return report.wrong

    run_seeds(run_round, range(0, faults, ROUND_FAULTS), max_failures=1)
    return report


class _Round:
    def __init__(
        self, folder: Path, chance: Random, hosts: Hosts | Proxies | None, names: Sequence[str], report: Report
    ) -> None:
        folder.mkdir()
        write_key(folder / "key")
        self.folder = folder
        self.chance = chance
        self.hosts = hosts
        self.report = report
        self.seed = chance.getrandbits(32)
        self.workloads = faults_member.make_workloads(names, self.seed, folder)  # these only record the faults
        settings = {key: str(value) for each in self.workloads.values() for key, value in each.settings.items()}
        settings |= {"keys": str(folder / "key"), "trace": str(folder / "node{number}.jsonl")}
        settings["directory"] = str(folder / "data{number}")
        self.cluster = LocalCluster([faults_member.__file__, str(folder), str(self.seed), *names], 3, **settings)
        if hosts:
            hosts.place(self.cluster)
        self.total_failures: list[float] = []  # their times; the chain begins again after each
        self.checksums: dict[tuple[int, int], int] = {}  # by the number of total failures, and of messages
        self.last: dict[int, tuple[float, int, int]] = {}  # by node: its last event, with its members and its count
        self.gaps: dict[int, float] = {}

    async def run(self, kinds: Sequence[str], on_fault: Callable[[], None]) -> None:
        try:
            async with self.cluster:
                await self.cluster.start()
                await self._recover()
                for kind in kinds:
                    if self.report.wrong:
                        return
                    await self._inject(kind, self.chance.choice(list(self.cluster.addresses)))
                    on_fault()
                await self._let_workloads_recover()
        except EngineError as error:
            if not self.last:  # the nodes do not even start
                raise
            self.report.wrong.append(str(error))
        finally:
            self._keep_logs(*self.cluster.errors)
            for workload in self.workloads.values():
                workload.history.close()

    def check(self) -> None:
        """Check the traces of the nodes and the histories of the workloads."""
        report = self.report
        for trace in joined_by_run([log for log in sorted(self.folder.glob("node*.jsonl")) if log.stat().st_size]):
            check_result = check_file(trace)
            report.events += check_result.counts.events
            report.wrong += [f"{each.guarantee} is violated: {each.sentence}" for each in check_result.violations]
        was_cut_short = bool(report.wrong)
        for name, workload in self._recorded().items():
            counts = report.operations.setdefault(name, {})
            counts |= {action: counts.get(action, 0) + count for action, count in workload.counts().items()}
            for verdict in workload.check():
                if not verdict and not (was_cut_short and verdict.property == "progress"):
                    (report.slow if verdict.property in workload.TIMED else report.wrong).append(f"{name}: {verdict}")

    # -- Faults ---------------------------------------------------------------------------------

    async def _inject(self, kind: str, victim: int) -> None:
        await asyncio.sleep(self.chance.uniform(0, 1))
        self.gaps = {number: 0 for number in self.cluster.addresses if number != victim}
        if self.hosts and kind in NETWORK_KINDS:
            with self._fault("partition", victim):
                await self._disturb(self.hosts, kind, victim)
        elif kind.startswith("SIGSTOP"):
            with self._fault("pause", victim):
                self._signal(victim, signal.SIGSTOP)
                await asyncio.sleep(self.chance.uniform(*((1.2, 1.6) if kind == "SIGSTOP" else (0.05, 0.5))))
                self._signal(victim, signal.SIGCONT)
        else:
            await self._kill(kind, victim)
        await self._recover()
        self.report.gaps.setdefault(kind, []).append(gap := max(self.gaps.values()))
        if gap > GAP_SECONDS_MAX and kind != TOTAL_FAILURE:
            self.report.slow.append(f"{kind}, node {victim}: the others read nothing for {gap:.1f} s")

    async def _kill(self, kind: str, victim: int) -> None:
        victims = [victim, *self.gaps] if kind == TOTAL_FAILURE else [victim]
        if kind == "two killed":
            del self.gaps[other := self.chance.choice(list(self.gaps))]
            victims.append(other)
        with self._fault("crash", *victims):
            if kind == "SIGTERM":
                self._signal(victim, signal.SIGTERM)
                try:
                    await asyncio.wait_for(self.cluster.processes[victim].wait(), RECOVERY_SECONDS)
                except TimeoutError:
                    self.report.wrong.append(f"node {victim} still runs {RECOVERY_SECONDS} s after SIGTERM")
            await self.cluster.kill(*victims)
            if kind == TOTAL_FAILURE:
                self.total_failures.append(time.monotonic())
            if kind == "SIGKILL twice":  # the second time, it may be joining
                await self._restart(victim)
                await asyncio.sleep(self.chance.uniform(0.3, 1.2))
                await self.cluster.kill(victim)
            await self._restart(*victims)

    async def _disturb(self, hosts: Hosts | Proxies, kind: str, victim: int) -> None:
        """A lasting partition ends only after the others have continued: so it shows if they wait for its end."""
        others = list(self.gaps)
        if kind == "one link cut":  # either of its ends may be excluded
            others = [self.chance.choice(others)]
            del self.gaps[others[0]]
        percent = LOSS_PERCENT if kind == "loss" else 100
        hosts.lose(victim, others, percent)
        for other in () if kind == "deaf" else others:
            hosts.lose(other, [victim], percent)
        try:
            async with asyncio.timeout(RECOVERY_SECONDS):
                while kind in LASTING and any(self.last[each][1] == len(hosts.numbers) for each in self.gaps):
                    self._note(*await self.cluster.line())
        except TimeoutError:
            self.report.wrong.append(f"{kind}, node {victim}: the others make no progress for {RECOVERY_SECONDS} s")
        await asyncio.sleep(self.chance.uniform(0.05, 0.5 if kind == "cut off briefly" else 4))
        hosts.heal()

    @contextlib.contextmanager
    def _fault(self, kind: Fault, *nodes: int) -> Iterator[None]:
        with contextlib.ExitStack() as recording:
            for workload in self.workloads.values():
                recording.enter_context(workload.fault(kind, *nodes))
            yield

    def _signal(self, number: int, which: signal.Signals) -> None:
        with contextlib.suppress(ProcessLookupError):  # it has ended by itself, which its next line reports
            self.cluster.processes[number].send_signal(which)

    async def _restart(self, *numbers: int) -> None:
        self._keep_logs(*numbers)
        await self.cluster.start(*numbers)

    def _keep_logs(self, *numbers: int) -> None:
        for number in numbers:
            with (self.folder / f"node{number}.log").open("ab") as log:
                log.write(self.cluster.errors[number] + f"-- ended by {time.monotonic():.3f} s\n".encode())

    # -- Recovery -------------------------------------------------------------------------------

    async def _recover(self) -> None:
        """Read what the nodes print, until all are members and have read messages that came after this call."""
        now, nodes, count = time.monotonic(), len(self.cluster.addresses), 0
        began = max(self.total_failures, default=0)
        try:
            async with asyncio.timeout(RECOVERY_SECONDS):
                while sum(at > now and n == nodes and c > count + 6 for at, n, c in self.last.values()) < nodes:
                    at, read = self._note(*await self.cluster.line())
                    count = max(count, read) if began < at <= now else count
        except TimeoutError:
            self.report.wrong.append(f"{RECOVERY_SECONDS} s after a fault, not all nodes are members again")

    async def _let_workloads_recover(self) -> None:
        deadline = time.monotonic() + RECOVERY_SECONDS
        while time.monotonic() < deadline and not self.report.wrong:
            await asyncio.sleep(1)
            await self._recover()
            if not any(workload.stalled() for workload in self._recorded().values()):
                return

    def _recorded(self) -> dict[str, Workload]:
        return faults_member.make_workloads(self.workloads, self.seed, self.folder, History.load)

    def _note(self, number: int, line: str) -> tuple[float, int]:
        at, members, count, checksum = json.loads(line)
        expected = self.checksums.setdefault((bisect(self.total_failures, at), count), checksum)
        if checksum != expected and not self.report.wrong:
            self.report.wrong.append(f"after {count} messages, node {number} has a different state than the others had")
        if number in self.gaps:
            self.gaps[number] = max(self.gaps[number], at - self.last[number][0])
        self.last[number] = at, members, count
        return at, count
