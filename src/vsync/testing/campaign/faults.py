"""The random faults of a run. Each is a method that draws its victims and times, and injects some ``node_faults``.

Most faults overlap with others; those in ``EXCLUSIVE`` do not.

Spec: the environment of Flush, SiteViews and Groups (Crash, Lose, Suspect).
Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Callable, Sequence
from typing import Final

from vsync.testing.campaign.injector import Injector
from vsync.testing.campaign.node_changes import NODE_CHANGES, NodeChanges
from vsync.testing.campaign.progress import Progress, within
from vsync.testing.cluster import Part
from vsync.testing.node_faults import (
    DamageDisk,
    Direction,
    FillDisk,
    LoseDisk,
    Partition,
    RepairDisk,
    SkewClock,
    SlowDisk,
    Wait,
    inject,
    inject_now,
)
from vsync.testing.virtual_loop import block
from vsync.types import SITE_MAX

OVERLAPPING: Final = (
    "crash",
    "power_loss",
    "crash_loop",
    "double_crash",
    "pause",
    "slow_callback",
    "isolation",
    "partition",
    "bridge",
    "link_cut",
    "firewall",
    "connection_resets",
    "outage",
    "low_bandwidth",
    "clock_skew",
    "at_a_bad_moment",
)
DAEMON_FAULTS: Final = ("application_crash", "daemon_crash", "application_pause", "daemon_pause")
EXCLUSIVE: Final = ("total_failure", "blackout", "majority_restart", "rolling_restart")
FILE_FAULTS: Final = ("lost_log", "outdated_log", "lost_directory", "outdated_directory", "flipped_bit")
"""These hit one node during a total failure, in which the logs of the nodes differ."""
DISK_FAULTS: Final = ("slow_disk", "full_disk")

LOGS: Final = "*.log.sqlite*"


class Faults(Injector):
    """The faults of one run. With ``same_victims``, those that overlap hit the same minority of the nodes."""

    def __init__(self, progress: Progress, *, same_victims: bool, note: Callable[[str], None]) -> None:
        super().__init__(progress, note=note)
        self.may_skew_clocks = True
        self._same_victims = same_victims
        self._targets = self.numbers
        self._moments: list[asyncio.Future[int]] = []

    async def inject(self, names: Sequence[str]) -> None:
        """Inject these faults at random times, wait until all have ended, and let the cluster recover."""
        await self.overlap(names)
        await self.recover()

    async def overlap(self, names: Sequence[str]) -> None:
        """Inject these faults at random times, and wait until all have ended."""

        async def later(name: str, seconds: float) -> None:
            await asyncio.sleep(seconds)
            await self.until_busy()
            await getattr(NodeChanges(self) if name in NODE_CHANGES else self, name)()

        self._targets = self._some((len(self.numbers) - 1) // 2 if self._same_victims else len(self.numbers))
        delays = [self.chance.choice((0.05, 1.5)) * self.chance.random() for _ in names]
        await asyncio.gather(*map(later, names, delays))

    # -- Crashes --------------------------------------------------------------------------------

    async def crash(self) -> None:
        """A node is killed, and starts again."""
        await self._restart(self._victim())

    async def power_loss(self) -> None:
        """A host falls silent, and comes back."""
        await self._restart(self._victim(), power=False)

    async def crash_loop(self) -> None:
        """A node crashes again and again, often while it joins."""
        victim = self._victim()
        for _ in range(self.chance.randint(2, 5)):
            self.kill(victim)
            await self._short_wait()
            self.start(victim)
            await self._short_wait()

    async def double_crash(self) -> None:
        """A second node crashes during the view change that the first crash has started."""
        first, second = self._victim(), self._victim()
        self.kill(first)
        await asyncio.sleep(self.chance.uniform(0, 0.05))
        await self._restart(second)
        self.start(first)

    async def application_crash(self) -> None:
        """A process at a daemon is killed, and starts again."""
        await self._restart(self.chance.choice(self.numbers), only="application")

    async def daemon_crash(self) -> None:
        """A daemon is killed under its application, and starts again."""
        await self._restart(self._victim(), only="daemon")

    async def total_failure(self) -> None:
        """All nodes fail, at once or one after the other, and come back in any order."""
        await self._fail_all()
        await self._start_all()

    async def blackout(self) -> None:
        """A bare majority comes back from a total failure, and has to work; the others are down, or partitioned."""
        if not self.cluster.has_directories:
            await self.total_failure()
            return
        self.count("blackouts that only a majority survives")
        back = sorted(self._some(len(self.numbers) // 2 + 1))
        others = tuple(number for number in self.numbers if number not in back)
        is_partition = self.chance.random() < 0.4
        with self.partitioned(Partition(others)) if is_partition else contextlib.nullcontext():
            if is_partition:
                self.kill(*back, power=False)
            elif self.has_logged_service():  # then it does not matter how far the view has shrunk
                await self._fail_in_turn([*back, *others])
            else:
                await self._fail_all(early_max=1)
            await self._start_all(back)
            await self.progress.expect("MembershipPrecision", lambda: self.progress.not_in_one_view(back))
            await self.expect_service(back)

    async def majority_restart(self) -> None:
        """All nodes but one are killed at once, and start again."""
        self.count("restarts of a majority")
        await self._restart(*self._some(len(self.numbers) - 1))

    async def rolling_restart(self) -> None:
        """Each node restarts in turn, when the one before it is back."""
        self.count("rolling restarts")
        for number in self._some(len(self.numbers)):
            self.kill(number)
            await self._short_wait()
            await self.recover()

    async def at_a_bad_moment(self) -> None:
        """A node is partitioned, or loses power, just when its client has learned something that must not be undone."""
        self._moments.append(moment := asyncio.get_running_loop().create_future())
        await asyncio.wait([moment], timeout=1.5)
        self._moments.remove(moment)
        if moment.done():
            self.count("faults at a bad moment")
            victim = moment.result()
            await (self._restart(victim, power=False) if self.chance.random() < 0.5 else self._separate(victim))

    def on_critical_moment(self, number: int, name: str) -> None:
        """Called by the application of a node when a fault would do most harm now."""
        for moment in self._moments:
            if not moment.done():
                moment.set_result(number)

    # -- Files ----------------------------------------------------------------------------------

    async def lost_log(self) -> None:
        """One node has lost its logs after a total failure."""
        await self._damage("lost logs", LOGS)

    async def outdated_log(self) -> None:
        """The logs of one node come from a backup."""
        await self._damage("outdated logs", LOGS, is_outdated=True)

    async def lost_directory(self) -> None:
        """One node has lost its whole data directory."""
        await self._damage("lost directories", "*")

    async def outdated_directory(self) -> None:
        """The data directory of one node comes from a backup."""
        await self._damage("outdated directories", "*", is_outdated=True)

    async def flipped_bit(self) -> None:
        """A bit has flipped in a file of one node."""
        await self._damage("flipped bits", self.chance.choice((LOGS, "memory.*")), flips=True)

    async def slow_disk(self) -> None:
        """The disk of one node takes long for each write."""
        await self._impair_disk("slow disks", SlowDisk(self._victim(), self.chance.choice((0.3, 2))))

    async def full_disk(self) -> None:
        """Something else fills the disk of one node."""
        await self._impair_disk("full disks", FillDisk(self._victim()))

    # -- Processes that run, but too slowly -----------------------------------------------------

    async def pause(self) -> None:
        """A node is stopped, and continued."""
        await self._pause(self._victim())

    async def daemon_pause(self) -> None:
        """A daemon is stopped while its application runs."""
        await self._pause(self._victim(), "daemon")

    async def application_pause(self) -> None:
        """A process is stopped while its daemon runs."""
        await self._pause(self.chance.choice(self.numbers), "application")

    async def slow_callback(self) -> None:
        """Application code blocks its event loop."""

        async def work() -> None:
            block(seconds)

        victim, seconds = self._victim(), self._seconds()
        if victim in self.cluster.nodes:
            with self._lasting("hang" if self.cluster.has_daemons else "pause", [victim]):
                await asyncio.wait([self.cluster.run_at(victim, work())])
                await asyncio.sleep(seconds)

    async def low_bandwidth(self) -> None:
        """A node sends at a few kilobytes, or a few megabits, per second."""
        with self.throttled(self._victim(), self.chance.choice((3_000, 30_000, 250_000))):
            await asyncio.sleep(self._seconds())

    async def clock_skew(self) -> None:
        """The wall clock of a host jumps, and stays wrong."""
        self._skew(self.chance.choice(self.numbers), self.chance.choice((-3600, -5, 5, 3600)))

    # -- The network ----------------------------------------------------------------------------

    async def isolation(self) -> None:
        """One node is partitioned from all others, in one direction or both."""
        await self._separate(self._victim())

    async def partition(self) -> None:
        """The nodes are partitioned into two sides, or three."""
        if len(self._targets) > 1 and self.chance.random() < 0.3:
            first, second = self.chance.sample(self._targets, 2)
            await self._cut_for(Partition((first,)), Partition((second,)), name="partitions into three sides")
        else:
            size = min(len(self._targets), (len(self.numbers) - 1) // 2)  # nodes may have been added since
            await self._separate(*self.chance.sample(self._targets, size))

    async def bridge(self) -> None:
        """Two sides reach each other only through one node."""
        _, *others = self._some(len(self.numbers))
        await self._cut_for(Partition(tuple(others[::2]), tuple(others[1::2])), name="partitions with a bridge")

    async def link_cut(self) -> None:
        """One link fails, in one direction or both."""
        p, q = self._some(2)
        await self._cut_for(Partition((p,), (q,), self.chance.choice(("out", "both"))))

    async def firewall(self) -> None:
        """A firewall refuses and resets all connections to a node that runs. Those from it, it may drop in silence."""
        victim = (self._victim(),)
        out = Partition(victim, direction="out", reject=self.chance.random() >= 0.6)
        await self._cut_for(
            out, Partition(victim, direction="in", reject=True), name="firewalls that refuse connections"
        )

    async def connection_resets(self) -> None:
        """The connections of a link are reset, with whatever was in flight."""
        p, q = self._some(2)
        with self.partitioned(Partition((p,), (q,), reject=True), name="connection resets"):
            await asyncio.sleep(self.chance.uniform(0.02, 0.3))

    async def outage(self) -> None:
        """The whole network fails for a while."""
        with self.network_down():
            await asyncio.sleep(self._seconds())

    # -- Helpers --------------------------------------------------------------------------------

    def _victim(self) -> int:
        return self.chance.choice(self._targets)

    def _some(self, how_many: int) -> list[int]:
        return self.chance.sample(self.numbers, how_many)

    def _seconds(self) -> float:
        """How long a fault lasts: too short for an exclusion, about as long as the timeout, or well beyond it."""
        if self.long_seconds and self.chance.random() < 0.15:
            return self.long_seconds * self.chance.uniform(0.6, 1)
        return self.chance.uniform(*self.chance.choice(((0.05, 0.8), (0.8, 2), (2, 3.5), (2, 3.5))))

    async def _short_wait(self) -> None:
        await asyncio.sleep(self.chance.choice((0.02, 0.1, 0.6)) * self.chance.uniform(0.1, 1))

    async def _restart(self, *numbers: int, power: bool = True, only: Part | None = None) -> None:
        self.kill(*numbers, power=power, only=only)
        await (self._short_wait() if power and self.chance.random() < 0.7 else asyncio.sleep(self._seconds()))
        self.start(*numbers)

    async def _fail_all(self, last: int = 0, early_max: int = SITE_MAX) -> None:
        """Crash all nodes, a minority perhaps earlier than the others."""
        self.count("total failures")
        order = sorted(self._some(len(self.numbers)), key=lambda number: number == last)
        early = min(self.chance.choice((0, 1, (len(order) - 1) // 2)), early_max)
        self.kill(*order[:early])
        await asyncio.sleep(self.chance.uniform(0.3, 1) if early else 0)
        self.kill(*order[early:], power=self.chance.random() < 0.7)
        self.premises.has_lost_votes = False  # a cluster begins again when all nodes are new

    async def _fail_in_turn(self, numbers: Sequence[int]) -> None:
        """Stop or kill all nodes in this order, mostly with time for more updates in between."""
        self.count("total failures")
        cleanly, seconds = self.chance.random() < 0.6, self.chance.choice((0, 0.7, 0.7))
        for number in numbers:
            if cleanly:
                await self.stop(number)
            self.kill(number, power=self.chance.random() < 0.7)
            await asyncio.sleep(seconds)

    def _skew(self, number: int, seconds: int) -> None:
        if self.may_skew_clocks:
            self.count("skewed clocks", f"node {number}, {seconds:+} s")
            inject_now(self.cluster, SkewClock(number, seconds))

    async def _start_all(self, numbers: Sequence[int] = ()) -> None:
        has_lost_the_time, numbers = self.chance.random() < 0.3, numbers or self.numbers
        for number in self.chance.sample(numbers, len(numbers)):
            await asyncio.sleep(self.chance.uniform(0.01, 0.2))
            if has_lost_the_time:
                self._skew(number, -86_400)
            self.start(number)

    async def _damage(self, name: str, files: str, *, is_outdated: bool = False, flips: bool = False) -> None:
        """Let all nodes fail, and damage the files of one of the last.

        Mostly, the applications take turns before: the oldest log then names only its own node and the victim, and the
        nodes that have the other good logs start their applications late.
        """
        if self.chance.random() < 0.8:  # else the service may still wait for its first start
            await within(2, lambda: "" if self.has_logged_service() else "no log yet")
        early, victim, *late = self._some(len(self.numbers))
        take_turns = self.chance.random() < 0.7
        if take_turns:
            await self._restart_without_application(*late)
        backup = self.cluster.backup(victim) if is_outdated else {}
        if take_turns:
            await self._restart_without_application(early)
            self._release(*late)
        await asyncio.sleep(self.chance.uniform(0.5, 1.5))
        if take_turns:
            self.count("total failures")
            self.kill(*self.numbers)
            self.held = set(late)
        elif self.has_logged_service():
            await self._fail_in_turn([early, *late, victim])
        else:
            await self._fail_all(last=victim)
        self.count(name, f"node {victim}")
        with self._lasting("outdated files" if is_outdated else "lost files", [victim]):
            fault = DamageDisk(victim, files, self.chance.random()) if flips else LoseDisk(victim, files, backup)
            await inject(self.cluster, fault)
        await self._start_all()
        await asyncio.sleep(self.chance.uniform(1, 2) if take_turns else 0)
        self._release(*late)

    async def _impair_disk(self, name: str, fault: SlowDisk | FillDisk) -> None:
        """Make one node's disk slow or full for a while, and check that the other nodes keep serving.

        A node that cannot store a vote is blocked, or exits. So the node is started again afterwards if necessary.
        """
        self.count(name, f"node {fault.node}")
        self.premises.slow([fault.node])
        with self._lasting("pause" if isinstance(fault, SlowDisk) else "crash", [fault.node]):
            await inject(self.cluster, fault, Wait(self._seconds()))
            await self.expect_service([number for number in self.numbers if number != fault.node])
            await inject(self.cluster, RepairDisk(fault.node), Wait(2))  # until it has exited, or is no longer blocked
            self.start(fault.node)

    async def _restart_without_application(self, *numbers: int) -> None:
        self.held.update(numbers)
        self.kill(*numbers)
        await self._short_wait()
        await self.recover()

    def _release(self, *numbers: int) -> None:
        self.held.difference_update(numbers)
        self.start(*numbers)

    async def _pause(self, number: int, only: Part | None = None) -> None:
        seconds = self._seconds()
        if only == "application":
            seconds *= self.chance.choice((1, 3))  # a daemon is more patient than other nodes are
        with self.paused(number, only):
            await asyncio.sleep(seconds)

    async def _separate(self, *side: int) -> None:
        directions: list[Direction] = ["out", "in", "both", "both"]
        await self._cut_for(Partition(side, direction=self.chance.choice(directions)))

    async def _cut_for(self, *partitions: Partition, name: str = "") -> None:
        self.premises.was_ever_slow = True
        with self.partitioned(*partitions, name=name):
            await asyncio.sleep(self._seconds())
