"""Faults of real processes, drawn from a seed: nodes are killed and started again, stopped, or partitioned.

All members of one group keep a checksum of the uniform ABCASTs so far. Members that have read equally many must agree,
even one that is killed right afterwards: so no message that was read is lost. The next fault comes when all have
rejoined. The workloads run beside that group, and may still be recovering then; their histories are checked at the end.

The faults in ``DURABILITY_KINDS`` test the promise of durability. Each waits until the logged services work at all
nodes, so at most one of the three disks has failed at a time, and no loss or wait is excused.

A long run consists of rounds, each with a new cluster and other variants of the workloads.

Spec: VSProperties. Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import shutil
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
from vsync.node.durability.sickness import PROBATION_SECONDS_MAX
from vsync.node.net.keys import write_key
from vsync.testing import History
from vsync.testing.campaign.workloads import WORKLOADS, Fault, Workload
from vsync.testing.campaign.workloads.recovery import Logged
from vsync.testing.cluster import joined_by_run
from vsync.testing.disks import with_flipped_bit
from vsync.testing.local import LocalCluster
from vsync_dev.live import faults_member, faulty_disk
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
DISK_KINDS: Final = ("disk lost", "bit flipped", "file truncated")
DURABILITY_KINDS: Final = ("all stopped, two back", "all killed, two back", *DISK_KINDS)
SICK_DISKS: Final = {
    "slow disk": "2",
    "throttled disk": "0.3",
    "hung disk": faulty_disk.HUNG,
    "full disk": faulty_disk.FULL,
}
"""The faults that make a member sick, each with the state of its disk."""
SLOW_CHAIN_SECONDS: Final = 0.2
"""The pause between the messages of the chain under those faults, whose gaps have no limit."""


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
    undecided: list[str] = Factory(list)  # conflicts, which a crash may explain that a killed node has not logged
    operations: dict[str, dict[str, int]] = Factory(dict)


def inject_faults(
    faults: int,
    seed: int,
    folder: Path,
    on_fault: Callable[[], None] = lambda: None,
    hosts: Hosts | Proxies | None = None,
    workloads: Sequence[str] = tuple(WORKLOADS),
    *,
    durability: bool = False,
    daemons: bool = False,
    disks: bool = False,
    mutant: str = "",
) -> Report:
    """Inject so many faults into three nodes that run these workloads. With ``hosts``, the network fails, too.

    With ``durability``, the nodes have the faults in ``DURABILITY_KINDS`` instead of those in ``KINDS``. With
    ``disks``, they also have those in ``SICK_DISKS``. The ``mutant`` is planted in all processes.

    Each round has its traces, histories and logs in a folder of its own in this empty one. The first violation ends
    the run.
    """
    report, chance = Report(), Random(seed)
    kinds = (DURABILITY_KINDS if durability else KINDS) + (NETWORK_KINDS if hosts else ())
    kinds += tuple(SICK_DISKS) if disks else ()
    # Each kind comes once before any comes again, so that a short run has them all.
    plan = [kind for _ in range(0, faults, len(kinds)) for kind in chance.sample(kinds, len(kinds))][:faults]

    def run_round(first: int) -> list[str]:
        own = folder / f"round{first // ROUND_FAULTS + 1}"
        one_round = _Round(own, chance, hosts, workloads, report, durability=durability, daemons=daemons, mutant=mutant)
        asyncio.run(one_round.run(plan[first : first + ROUND_FAULTS], on_fault))
        one_round.check()
        return report.wrong

    run_seeds(run_round, range(0, faults, ROUND_FAULTS), max_failures=1)
    return report


class _Round:
    def __init__(
        self,
        folder: Path,
        chance: Random,
        hosts: Hosts | Proxies | None,
        names: Sequence[str],
        report: Report,
        *,
        durability: bool,
        daemons: bool,
        mutant: str,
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
        settings |= {"socket": str(folder / "{number}.sock")} if daemons else {}
        program = [faults_member.__file__, str(folder), str(self.seed)]
        options = [f"--mutant={mutant}", *([f"--pause={SLOW_CHAIN_SECONDS}"] if durability else [])]
        self.cluster = LocalCluster([*program, *names, *options], 3, **settings)
        self.daemons = LocalCluster([*program, *options, "--daemon"], 3, **settings) if daemons else None
        self.parts = [self.cluster, self.daemons] if self.daemons else [self.cluster]  # the last has the sites
        self.cluster.addresses = self.parts[-1].addresses
        if hosts:
            hosts.place(self.parts[-1])
        self.total_failures: list[float] = []  # their times; the chain begins again after each
        self.checksums: dict[tuple[int, int], int] = {}  # by the number of total failures, and of messages
        self.last: dict[int, tuple[float, int, int]] = {}  # by node: its last event, with its members and its count
        self.gaps: dict[int, float] = {}

    async def run(self, kinds: Sequence[str], on_fault: Callable[[], None]) -> None:
        try:
            async with self.daemons or contextlib.nullcontext(), self.cluster:
                await self._start(*self.cluster.addresses)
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
            self._keep_logs(*self.cluster.addresses)
            for workload in self.workloads.values():
                workload.history.close()

    def check(self) -> None:
        """Check the traces of the nodes and the histories of the workloads."""
        report = self.report
        for trace in joined_by_run([log for log in sorted(self.folder.glob("node*.jsonl")) if log.stat().st_size]):
            check_result = check_file(trace)
            report.events += check_result.counts.events
            report.wrong += [f"{each.guarantee} is violated: {each.sentence}" for each in check_result.violations]
            report.undecided += [
                f"{each.guarantee} is violated unless {each.unless}: {each.sentence}" for each in check_result.conflicts
            ]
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
        for workload in self.workloads.values():
            await workload.until_busy(self.chance)
        self.gaps = {number: 0 for number in self.cluster.addresses if number != victim}
        if self.hosts and kind in NETWORK_KINDS:
            with self._fault("partition", victim):
                await self._disturb(self.hosts, kind, victim)
        elif kind.startswith("SIGSTOP"):
            with self._fault("pause", victim):
                self._signal(victim, signal.SIGSTOP)
                await asyncio.sleep(self.chance.uniform(*((1.2, 1.6) if kind == "SIGSTOP" else (0.05, 0.5))))
                self._signal(victim, signal.SIGCONT)
        elif kind in SICK_DISKS:
            await self._expect_all_members(kind)
            await self._sicken_disk(kind, victim)
        elif kind in DURABILITY_KINDS:
            await self._expect_all_members(kind)
            await (self._break_disk if kind in DISK_KINDS else self._bring_two_back)(kind, victim)
        else:
            await self._crash(kind, victim)
        await self._recover()
        self.report.gaps.setdefault(kind, []).append(gap := max(self.gaps.values()))
        if gap > GAP_SECONDS_MAX and kind not in (TOTAL_FAILURE, *DURABILITY_KINDS):
            self.report.slow.append(f"{kind}, node {victim}: the others read nothing for {gap:.1f} s")

    async def _crash(self, kind: str, victim: int) -> None:
        victims = [victim, *self.gaps] if kind == TOTAL_FAILURE else [victim]
        if kind == "two killed":
            del self.gaps[other := self.chance.choice(list(self.gaps))]
            victims.append(other)
        with self._fault("crash", *victims):
            await (self._stop(victim) if kind == "SIGTERM" else self._kill(*victims))
            if kind == TOTAL_FAILURE:
                self.total_failures.append(time.monotonic())
            if kind == "SIGKILL twice":  # the second time, it may be joining
                await self._start(victim)
                await asyncio.sleep(self.chance.uniform(0.3, 1.2))
                await self._kill(victim)
            await self._start(*victims)

    async def _sicken_disk(self, kind: str, victim: int) -> None:
        """The other two have to serve while the fault lasts. A node whose disk is full may exit, and is restarted."""
        directory = self.folder / f"data{victim}"
        with self._fault("crash" if kind == "full disk" else "pause", victim):
            # Without its entry, the exit of the process is no error.
            process = self.cluster.processes.pop(victim) if kind == "full disk" else None
            faulty_disk.set_disk(directory, SICK_DISKS[kind])
            try:
                await asyncio.sleep(self.chance.uniform(0.5, 4))
                await self._expect_service(f"during {kind!r}", *self.gaps)
            finally:
                faulty_disk.set_disk(directory, faulty_disk.HEALTHY)
                if process:
                    self.cluster.processes[victim] = process
            if process:
                await self._kill(victim)
                await self._start(victim)

    async def _bring_two_back(self, kind: str, victim: int) -> None:
        """The node that stays away is the last to fail, so it may have the longest log."""
        others = self.chance.sample(list(self.gaps), 2)
        with self._fault("crash", *others, victim):
            await self._fail_all(*others, victim, cleanly=kind.startswith("all stopped"))
            await self._start(*others)
            await self._expect_service(f"after {kind!r}", *others)
            await self._start(victim)

    async def _break_disk(self, kind: str, victim: int) -> None:
        """The two intact disks have to serve alone; or the oldest log and the broken one get a chance to."""
        oldest, other = self.chance.sample(list(self.gaps), 2)
        is_total = self.chance.random() < 0.8
        with self._fault("crash", victim, *((oldest, other) if is_total else ())):
            cleanly = self.chance.random() < 0.5
            await (self._fail_all(oldest, other, victim, cleanly=cleanly) if is_total else self._kill(victim))
            with self._fault("lost files", victim):
                _damage(self.folder / f"data{victim}", kind, self.chance)
            if is_total and self.chance.random() < 0.6:
                await self._start(oldest, victim)
                await asyncio.sleep(self.chance.choice((0, 6)))
                await self._start(other)
            else:
                if is_total:
                    await self._start(oldest, other)
                await self._expect_service(f"after {kind!r}", oldest, other)
                await self._start(victim)

    async def _fail_all(self, *numbers: int, cleanly: bool) -> None:
        """Mostly, those that are left have time for more updates."""
        seconds = self.chance.choice((0, 1.2, 1.2))
        for number in numbers:
            await (self._stop if cleanly else self._kill)(number)
            await asyncio.sleep(0 if number == numbers[-1] else seconds)
        self.total_failures.append(time.monotonic())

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
        seconds = self.chance.uniform(0.05, 0.5 if kind == "cut off briefly" else 4)
        if kind in LASTING and self.chance.random() < 0.1:
            seconds = max([seconds, *(each.LONG_FAULT_SECONDS for each in self.workloads.values())])
        await asyncio.sleep(seconds)
        hosts.heal()

    @contextlib.contextmanager
    def _fault(self, kind: Fault, *nodes: int) -> Iterator[None]:
        with contextlib.ExitStack() as recording:
            for workload in self.workloads.values():
                recording.enter_context(workload.fault(kind, *nodes))
            yield

    # -- Processes ------------------------------------------------------------------------------

    def _signal(self, number: int, which: signal.Signals, *parts: LocalCluster) -> None:
        for part in parts or self.parts:
            with contextlib.suppress(ProcessLookupError):  # it has ended by itself, which its next line reports
                part.processes[number].send_signal(which)

    async def _stop(self, number: int) -> None:
        for part in self.parts:
            self._signal(number, signal.SIGTERM, part)
            try:
                await asyncio.wait_for(part.processes[number].wait(), RECOVERY_SECONDS)
            except TimeoutError:
                self.report.wrong.append(f"node {number} still runs {RECOVERY_SECONDS} s after SIGTERM")
        await self._kill(number)

    async def _kill(self, *numbers: int) -> None:
        await asyncio.gather(*(part.kill(*numbers) for part in self.parts))

    async def _start(self, *numbers: int) -> None:
        self._keep_logs(*numbers)
        if self.daemons:
            await self.daemons.start(*numbers)
            try:
                for _ in numbers:
                    await asyncio.wait_for(self.daemons.line(), RECOVERY_SECONDS)
            except TimeoutError:
                raise EngineError(f"a daemon does not listen {RECOVERY_SECONDS} s after its start") from None
        await self.cluster.start(*numbers)

    def _keep_logs(self, *numbers: int) -> None:
        for number in numbers:
            if tails := [part.errors.pop(number) for part in self.parts if number in part.errors]:
                with (self.folder / f"node{number}.log").open("ab") as log:
                    log.write(b"".join(tails) + f"-- ended by {time.monotonic():.3f} s\n".encode())

    # -- Recovery -------------------------------------------------------------------------------

    async def _expect_all_members(self, kind: str) -> None:
        """Faults in quick succession make a member flap, so its probation may have to end first."""
        seconds = RECOVERY_SECONDS + PROBATION_SECONDS_MAX
        await self._expect_service(f"before {kind!r}", *self.cluster.addresses, seconds=seconds)

    async def _expect_service(self, when: str, *numbers: int, seconds: float = RECOVERY_SECONDS) -> None:
        """Wait until each logged service has worked at these nodes. Raise ``EngineError`` if one does not."""
        deadline = time.monotonic() + seconds
        logged = [name for name, workload in self.workloads.items() if isinstance(workload, Logged)]
        for name, since in [(name, len(self._logged(name).history)) for name in logged]:
            while nodes := self._logged(name).unserved(numbers, since):
                if time.monotonic() > deadline:
                    raise EngineError(f"{name}: {when}, the nodes {list(numbers)} run, but {nodes} are not served")
                await asyncio.sleep(0.5)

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
        deadline = time.monotonic() + RECOVERY_SECONDS + PROBATION_SECONDS_MAX
        while time.monotonic() < deadline and not self.report.wrong:
            await asyncio.sleep(1)
            await self._recover()
            if not any(workload.stalled() for workload in self._recorded().values()):
                return

    def _recorded(self) -> dict[str, Workload]:
        return faults_member.make_workloads(self.workloads, self.seed, self.folder, History.load)

    def _logged(self, name: str) -> Logged:
        workload = faults_member.make_workloads([name], self.seed, self.folder, History.load)[name]
        assert isinstance(workload, Logged)
        return workload

    def _note(self, number: int, line: str) -> tuple[float, int]:
        at, members, count, checksum = json.loads(line)
        expected = self.checksums.setdefault((bisect(self.total_failures, at), count), checksum)
        if checksum != expected and not self.report.wrong:
            self.report.wrong.append(f"after {count} messages, node {number} has a different state than the others had")
        if number in self.gaps:
            self.gaps[number] = max(self.gaps[number], at - self.last[number][0])
        self.last[number] = at, members, count
        return at, count


def _damage(directory: Path, kind: str, chance: Random) -> None:
    """Delete a data directory, or damage one file of one of its databases."""
    if kind == "disk lost":
        shutil.rmtree(directory)
        return
    database = chance.choice(sorted(directory.glob("*.sqlite")))
    paths = [database, *sorted(directory.glob(f"{database.name}-*"))]
    files = {path.name: path.read_bytes() for path in paths if path.stat().st_size}
    if kind == "bit flipped":
        ((name, data),) = (with_flipped_bit(files, chance.random()) or with_flipped_bit(files, 0)).items()
    else:
        name = chance.choice(list(files))
        data = files[name][: int(chance.random() * len(files[name]))]
    (directory / name).write_bytes(data)
