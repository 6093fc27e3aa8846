"""Injects the faults of ``vsync.testing.node_faults`` into a run of the campaign, and lets the cluster recover.

Each fault is counted, added to the timeline, recorded in the premises of liveness, and reported to the workload.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections import Counter
from collections.abc import Awaitable, Callable, Collection, Iterator
from itertools import combinations
from typing import Final

from attrs import evolve

from vsync.sim.environment.crash_points import DONOR, FLUSH, JOINER, operations_in_progress
from vsync.testing.campaign.progress import Progress, now
from vsync.testing.campaign.workloads import Fault
from vsync.testing.cluster import Part
from vsync.testing.node_faults import Crash, Heal, LimitBandwidth, Partition, Pause, Start, Stop, inject, inject_now

_CRASH_POINTS: Final = {
    FLUSH: "crashes in the middle of a flush",
    DONOR: "crashes of who was giving a state",
    JOINER: "crashes of who was waiting for a state",
}
COUNTED: Final = (
    "process crashes",
    "site crashes",
    "daemon crashes",
    "losses of power",
    *_CRASH_POINTS.values(),
    "pauses of a site",
    "pauses of a process at a daemon",
    "slow callbacks",
    "cuts of a link, one way",
    "cuts of a link, both ways",
    "cuts of a site, one way",
    "cuts of a site, both ways",
    "cuts between two sides, one way",
    "cuts between two sides, both ways",
    "partitions into three sides",
    "partitions with a bridge",
    "firewalls that refuse connections",
    "connection resets",
    "outages of the whole network",
    "limits of bandwidth",
    "skewed clocks",
    "faults at a bad moment",
    "total failures",
    "blackouts that only a majority survives",
    "restarts of a majority",
    "rolling restarts",
    "lost logs",
    "outdated logs",
    "lost directories",
    "outdated directories",
    "flipped bits",
    "slow disks",
    "full disks",
    "clean stops",
    "added nodes",
    "removed nodes",
    "replaced nodes",
    "new key files",
    "restarts by the operator",
)
"""The names under which a report counts faults."""

HARMLESS_SECONDS: Final = 0.25
"""A process that is blocked for less than this must not be excluded."""


async def _at_once() -> None:
    pass


class Injector:
    """Carries out and records the basic faults of one run, such as crashes, pauses and partitions.

    ``on_fault`` is called before each fault, with its kind and its victims. It returns a function, which is called when
    the fault ends.
    """

    def __init__(self, progress: Progress, *, note: Callable[[str], None]) -> None:
        self.progress = progress
        self.cluster = progress.cluster
        self.premises = progress.premises
        self.chance = self.cluster.chance
        self.numbers = list(self.cluster.numbers)
        self.counts: Counter[str] = Counter(dict.fromkeys(COUNTED, 0))
        self.note = note
        self.held: set[int] = set()  # the nodes whose applications do not begin yet
        self.calm: list[tuple[float, float]] = []  # from when to when the operator has made changes without a fault
        self._cuts: list[Partition] = []
        self._down: dict[int, Callable[[], object]] = {}  # what ends the crash of each node
        self.on_fault: Callable[[Fault, Collection[int]], Callable[[], object]] = lambda kind, numbers: lambda: None
        self.expect_service: Callable[[Collection[int]], Awaitable[object]] = lambda numbers: asyncio.sleep(0)
        self.until_busy: Callable[[], Awaitable[object]] = _at_once
        self.long_seconds = 0.0
        self.has_logged_service: Callable[[], bool] = lambda: False
        self.cluster.on_block = self._blocked

    async def recover(self) -> None:
        """Start all nodes, and wait until they are in one view.

        After some faults, the cluster is not required to recover by itself. If it is then blocked, restart all nodes,
        as an operator would.
        """
        self.start(*self.numbers)
        if not await self.progress.recover():
            self.progress.was_blocked = True
            self.count("restarts by the operator")
            self.kill(*self.numbers)
            self.premises.has_lost_votes = False
            await asyncio.sleep(0.1)
            self.start(*self.numbers)
            await self.progress.recover()

    def count(self, name: str, detail: str = "") -> None:
        """Count a fault, and put it in the timeline of the run."""
        assert name in COUNTED
        self.progress.note_exclusions()
        self.counts[name] += 1
        self.note(f"{name}: {detail}" if detail else name)

    def kill(self, *numbers: int, power: bool = True, only: Part | None = None) -> None:
        """Crash those of these nodes that run."""
        for number in numbers:
            if only == "application":
                self.count("process crashes", f"node {number}")
                self.premises.app_faults.add(number)
            elif site := self.cluster.sites.get(number):
                self.count(
                    "daemon crashes" if only else "site crashes" if power else "losses of power", f"node {number}"
                )
                if driver := site.supervisor.driver:
                    self.counts.update(_CRASH_POINTS[what] for what in operations_in_progress(driver.site))
                self.premises.failed.add(number)
                self.premises.has_lost_votes |= not self.cluster.has_directories
            self._note_down(number)
            inject_now(self.cluster, Crash((number,), power, only))

    async def stop(self, *numbers: int) -> None:
        """Stop these nodes cleanly, one after the other."""
        for number in numbers:
            self.count("clean stops", f"node {number}")
            self.premises.failed.add(number)
            with self._lasting("crash", [number]):  # another fault may start the node meanwhile
                await inject(self.cluster, Stop((number,)))
                self._note_down(number)

    def start(self, *numbers: int) -> None:
        """Start whatever does not run of these nodes."""
        listed = [number for number in numbers if number in self.cluster.numbers]
        if down := [n for n in listed if n not in self.cluster.nodes or n not in self.cluster.sites]:
            self.note(f"start: nodes {down}")
            inject_now(self.cluster, Start(tuple(down)))
        for number in sorted((self._down.keys() & numbers) - self.held):
            self._down.pop(number)()

    def note_new_host(self) -> None:
        """Update the list of nodes after a host was added.

        The present partitions do not include the new host, so it can reach both sides. While one lasts, any node may
        therefore be excluded.
        """
        self.numbers = list(self.cluster.numbers)
        self.premises.link_ends.update(self.numbers if self._cuts else ())

    def partitioned(self, *partitions: Partition, name: str = "") -> contextlib.AbstractContextManager[None]:
        """Return a context manager that cuts these links, and record which exclusions the cut justifies.

        Nodes that are cut off from all others count as failed. If only some links are cut, either end of such a link
        may be excluded.
        """
        first = partitions[0]
        what = "of a link" if first.others else "between two sides" if first.nodes[1:] else "of a site"
        self.count(name or f"cuts {what}, {'both ways' if first.direction == 'both' else 'one way'}", str(partitions))
        for each in partitions:
            if each.others is None:
                self.premises.slow(each.nodes)
            else:
                self.premises.link_ends.update(each.nodes, each.others)
        return self.cut(*partitions)

    @contextlib.contextmanager
    def cut(self, *partitions: Partition) -> Iterator[None]:
        """Cut links while the block lasts, without counting that or excusing an exclusion."""
        cuts = [evolve(each, others=each.far_side(self.numbers)) for each in partitions]
        ends = sorted({number for each in cuts for number in each.nodes + each.far_side(self.numbers)})
        self.premises.partitioned.update(ends)
        self._cuts += cuts
        inject_now(self.cluster, *cuts)
        with self._lasting("partition", sorted({n for each in partitions for n in each.nodes + (each.others or ())})):
            yield
        for each in cuts:
            self._cuts.remove(each)
        inject_now(self.cluster, Heal(), *self._cuts)
        self.note(f"healed: {partitions}")

    def network_down(self) -> contextlib.AbstractContextManager[None]:
        """Return a context manager that cuts all links.

        TCP restores the connections at different times afterwards, so any node may be excluded.
        """
        links = (Partition((p,), (q,)) for p, q in combinations(self.numbers, 2))
        return self.partitioned(*links, name="outages of the whole network")

    @contextlib.contextmanager
    def paused(self, number: int, only: Part | None = None) -> Iterator[None]:
        """Pause a node while the block lasts."""
        self.count("pauses of a process at a daemon" if only == "application" else "pauses of a site", f"node {number}")
        (self.premises.app_faults.update if only == "application" else self.premises.slow)([number])
        with self._lasting("hang" if only == "application" else "pause", [number]):
            inject_now(self.cluster, Pause(number, only))
            yield
            inject_now(self.cluster, Pause(number, only, is_paused=False))
        self.note(f"continues: node {number}")

    @contextlib.contextmanager
    def throttled(self, number: int, bytes_per_second: int) -> Iterator[None]:
        """Limit what a node sends while the block lasts."""
        self.count("limits of bandwidth", f"node {number}, {bytes_per_second} B/s")
        self.premises.slow([number])
        with self._lasting("partition", [number]):
            inject_now(self.cluster, LimitBandwidth(number, bytes_per_second))
            yield
            inject_now(self.cluster, LimitBandwidth(number, None))

    @contextlib.contextmanager
    def _lasting(self, kind: Fault, numbers: Collection[int]) -> Iterator[None]:
        end = self.on_fault(kind, numbers)
        yield
        end()

    def _note_down(self, number: int) -> None:
        if number not in self._down:
            self._down[number] = self.on_fault("crash", [number])

    def _blocked(self, number: int, seconds: float) -> None:
        self.count("slow callbacks", f"node {number}, {seconds:.2f} s until {now():.3f} s")
        if seconds >= HARMLESS_SECONDS:
            self.premises.app_faults.add(number)
            if not self.cluster.has_daemons:
                self.premises.slow([number])
