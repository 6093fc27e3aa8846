"""Faults of real processes, drawn from a seed: one node at a time is killed and started again, stopped, or cut off.

Two are also killed at once. They are started again at once, and the gap of the third includes their start.

All members keep a checksum of the uniform ABCASTs so far. Whoever has read so many must have the same, also just before
it is killed: so nothing that anybody has read is lost.

Spec: VSProperties. Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

import asyncio
import json
import signal
import time
from collections.abc import Callable
from pathlib import Path
from random import Random
from typing import Final

from attrs import Factory, define

from vsync.check.judge import judge_file
from vsync.dev.live import member
from vsync.dev.live.hosts import Hosts
from vsync.node.keys import write_key
from vsync.node.local import LocalCluster
from vsync.traces.joined import join

RECOVERY_SECONDS: Final = 30
GAP_SECONDS_MAX: Final = 3.0
KINDS: Final = ("SIGKILL", "SIGKILL", "SIGKILL twice", "SIGTERM", "SIGSTOP briefly", "SIGSTOP", "two killed")
LASTING: Final = ("cut off", "deaf", "one link cut")
NETWORK_KINDS: Final = (*LASTING, "cut off briefly", "loss")
LOSS_PERCENT: Final = 20


@define
class Report:
    """By kind of fault, the longest time for which the others read nothing, in seconds; and what is wrong."""

    gaps: dict[str, list[float]] = Factory(dict)
    events: int = 0
    wrong: list[str] = Factory(list)
    slow: list[str] = Factory(list)  # the gaps that are too long; they end no run


def struck(
    faults: int, seed: int, folder: Path, on_fault: Callable[[], None] = lambda: None, hosts: Hosts | None = None
) -> Report:
    """Let so many faults strike three nodes, with traces in this empty folder. On hosts, the network fails, too."""
    write_key(folder / "key")
    settings = {"keys": str(folder / "key"), "trace": str(folder / "node{number}.jsonl")}
    settings["directory"] = str(folder / "memory{number}")
    trial = _Trial(LocalCluster([member.__file__, "chain"], 3, **settings), Random(seed), hosts)
    if hosts:
        hosts.place(trial.cluster)
    asyncio.run(trial.run(faults, on_fault))
    if logs := [(log.name, log) for log in sorted(folder.glob("node*.jsonl")) if log.stat().st_size]:
        join(logs, folder / "all.jsonl")
        judgement = judge_file(folder / "all.jsonl")
        trial.report.events = judgement.counts.events
        trial.report.wrong += [f"{each.guarantee} is violated: {each.sentence}" for each in judgement.violations]
    return trial.report


class _Trial:
    def __init__(self, cluster: LocalCluster, chance: Random, hosts: Hosts | None) -> None:
        self.cluster = cluster
        self.chance = chance
        self.hosts = hosts
        self.kinds = KINDS + NETWORK_KINDS if hosts else KINDS
        self.report = Report()
        self.checksums: dict[int, int] = {}
        self.last: dict[int, tuple[float, int, int]] = {}  # by node: its last event, with its members and its count
        self.gaps: dict[int, float] = {}

    async def run(self, faults: int, on_fault: Callable[[], None]) -> None:
        async with self.cluster:
            await self.cluster.start()
            await self._recover()
            for _ in range(faults):
                if self.report.wrong:
                    break
                kind, victim = self.chance.choice(self.kinds), self.chance.choice(list(self.cluster.addresses))
                self.gaps = {number: 0 for number in self.cluster.addresses if number != victim}
                await self._strike(kind, victim)
                await self._recover()
                self.report.gaps.setdefault(kind, []).append(gap := max(self.gaps.values()))
                if gap > GAP_SECONDS_MAX:
                    self.report.slow.append(f"{kind}, node {victim}: the others read nothing for {gap:.1f} s")
                on_fault()

    async def _strike(self, kind: str, victim: int) -> None:
        cluster, process = self.cluster, self.cluster.processes[victim]
        await asyncio.sleep(self.chance.uniform(0, member.CHAIN_SECONDS))
        if self.hosts and kind in NETWORK_KINDS:
            await self._disturb(self.hosts, kind, victim)
            return
        if kind.startswith("SIGSTOP"):
            process.send_signal(signal.SIGSTOP)
            await asyncio.sleep(self.chance.uniform(*((1.2, 1.6) if kind == "SIGSTOP" else (0.05, 0.5))))
            process.send_signal(signal.SIGCONT)
            return
        if kind == "two killed":
            del self.gaps[other := self.chance.choice(list(self.gaps))]
            await cluster.kill(victim, other)
            await cluster.start(victim, other)
            return
        if kind == "SIGTERM":
            process.terminate()
            await asyncio.wait_for(process.wait(), RECOVERY_SECONDS)
        elif kind == "SIGKILL twice":  # the second time, it may be joining
            await cluster.kill(victim)
            await cluster.start(victim)
            await asyncio.sleep(self.chance.uniform(0.3, 0.8))
        await cluster.kill(victim)
        await cluster.start(victim)

    async def _disturb(self, hosts: Hosts, kind: str, victim: int) -> None:
        """A lasting cut ends only after the others have gone on: so it shows if they would wait for its end."""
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
            self.report.wrong.append(f"{kind}, node {victim}: the others have not gone on in {RECOVERY_SECONDS} s")
        await asyncio.sleep(self.chance.uniform(0.05, 0.5 if kind == "cut off briefly" else 4))
        hosts.heal()

    async def _recover(self) -> None:
        """Read what the nodes print, until all are members and have read messages that came after this call."""
        now, nodes, count = time.monotonic(), len(self.cluster.addresses), 0
        try:
            async with asyncio.timeout(RECOVERY_SECONDS):
                while sum(at > now and n == nodes and c > count + 6 for at, n, c in self.last.values()) < nodes:
                    at, read = self._note(*await self.cluster.line())
                    count = max(count, read) if at <= now else count
        except TimeoutError:
            self.report.wrong.append(f"{RECOVERY_SECONDS} s after a fault, not all nodes are members again")

    def _note(self, number: int, line: str) -> tuple[float, int]:
        at, members, count, checksum = json.loads(line)
        if self.checksums.setdefault(count, checksum) != checksum and not self.report.wrong:
            self.report.wrong.append(f"after {count} messages, node {number} has another state than others had")
        if number in self.gaps:
            self.gaps[number] = max(self.gaps[number], at - self.last[number][0])
        self.last[number] = at, members, count
        return at, count
