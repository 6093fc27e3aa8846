"""The steps of which faults and scenarios consist: kill and start nodes, cut links, and let the cluster recover.

Each step is counted, noted in the timeline, recorded in the premises, and told to the workload.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections import Counter
from collections.abc import Awaitable, Callable, Collection, Iterable, Iterator, Sequence
from itertools import permutations
from typing import Final

from vsync.sim.environment.crash_points import DONOR, FLUSH, JOINER, operations_in_progress
from vsync.testing.campaign.progress import Progress, now
from vsync.testing.campaign.workloads import Fault
from vsync.testing.cluster import Part

Link = tuple[int, int]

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
    "clean stops",
    "added nodes",
    "removed nodes",
    "replaced nodes",
    "upgraded nodes",
    "new key files",
    "restarts by the operator",
)
"""The names under which a report counts faults."""

HARMLESS_SECONDS: Final = 0.25
"""A process that is blocked for less than this must not be excluded."""


class Injector:
    """The steps in one run.

    ``on_fault`` is called before each fault with its kind and its victims; what it returns is called at its end.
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
        self._cuts: list[tuple[Sequence[Link], bool]] = []
        self._down: dict[int, Callable[[], object]] = {}  # what ends the crash of each node
        self.on_fault: Callable[[Fault, Collection[int]], Callable[[], object]] = lambda kind, numbers: lambda: None
        self.expect_service: Callable[[Collection[int]], Awaitable[object]] = lambda numbers: asyncio.sleep(0)
        self.expect_client: Callable[[int], Awaitable[object]] = lambda number: asyncio.sleep(0)
        self.cluster.on_block = self._blocked

    async def recover(self) -> None:
        """Start all nodes, and wait until they are in one view. If they need not get there, restart all of them."""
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
            if number not in self._down:
                self._down[number] = self.on_fault("crash", [number])
            self.cluster.crash(number, power=power, only=only)

    def start(self, *numbers: int) -> None:
        """Start whatever does not run of these nodes."""
        listed = [number for number in numbers if number in self.cluster.numbers]
        if down := [n for n in listed if n not in self.cluster.nodes or n not in self.cluster.sites]:
            self.note(f"start: nodes {down}")
            self.cluster.start(*down)
        for number in sorted((self._down.keys() & numbers) - self.held):
            self._down.pop(number)()

    def note_new_host(self) -> None:
        """No cut covers a new host, so it is a bridge in each partition, and any node may be excluded."""
        self.numbers = list(self.cluster.numbers)
        self.premises.link_ends.update(self.numbers if self._cuts else ())

    @contextlib.contextmanager
    def cut(self, links: Iterable[Link], *, reject: bool = False) -> Iterator[None]:
        """Let nothing pass from the first to the second node of these links, while the block lasts."""
        cut = list(links), reject
        ends = sorted({number for link in cut[0] for number in link})
        self.premises.partitioned.update(ends)
        self._cuts.append(cut)
        self._rewire()
        try:
            with self._lasting("partition", ends):
                yield
        finally:
            self._cuts.remove(cut)
            self._rewire()
            self.note(f"healed: {cut[0]}")

    def network_down(self) -> contextlib.AbstractContextManager[None]:
        """Cut all links. TCP brings them back at different times, so any node may be the one that is missed."""
        self.count("outages of the whole network")
        self.premises.link_ends.update(self.numbers)
        return self.cut(permutations(self.numbers, 2))

    @contextlib.contextmanager
    def _lasting(self, kind: Fault, numbers: Collection[int]) -> Iterator[None]:
        end = self.on_fault(kind, numbers)
        yield
        end()

    def _rewire(self) -> None:
        self.cluster.heal()
        for links, reject in self._cuts:
            for source, destination in links:
                self.cluster.cut_link(source, destination, one_way=True, reject=reject)

    def _blocked(self, number: int, seconds: float) -> None:
        self.count("slow callbacks", f"node {number}, {seconds:.2f} s until {now():.3f} s")
        if seconds >= HARMLESS_SECONDS:
            self.premises.app_faults.add(number)
            if not self.cluster.has_daemons:
                self.premises.slow([number])
