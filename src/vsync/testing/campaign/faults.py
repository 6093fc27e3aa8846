"""The faults of a run on whole nodes. Each is a method that picks its victims, lasts for a while, and ends.

Each also records its victims in the premises. Most faults overlap with others; those in ``EXCLUSIVE`` do not.

Spec: the environment of Flush, SiteViews and Groups (Crash, Lose, Suspect).
Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Iterable, Sequence
from itertools import permutations
from typing import Final

from vsync.testing.campaign.injector import Injector, Link
from vsync.testing.campaign.node_changes import NODE_CHANGES, NodeChanges
from vsync.testing.campaign.progress import Progress
from vsync.testing.cluster import Part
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
FILE_FAULTS: Final = ("lost_log", "outdated_log", "lost_directory", "outdated_directory")
"""These hit one node during a total failure, in which the logs of the nodes differ."""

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
        others = [number for number in self.numbers if number not in back]
        links = [link for p in back for q in others for link in ((p, q), (q, p))]
        with self.cut(links if (is_partition := self.chance.random() < 0.4) else ()):
            if is_partition:
                self.premises.slow(others)
                self.kill(*back, power=False)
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
            await (
                self._restart(victim, power=False) if self.chance.random() < 0.5 else self._separate([victim], "a site")
            )

    def on_critical_moment(self, number: int, name: str) -> None:
        """Called by the application of a node when a fault would do most harm now."""
        for moment in self._moments:
            if not moment.done():
                moment.set_result(number)

    # -- Files ----------------------------------------------------------------------------------

    async def lost_log(self) -> None:
        """One node has lost its logs after a total failure."""
        await self._damage("lost logs", LOGS, is_outdated=False)

    async def outdated_log(self) -> None:
        """The logs of one node come from a backup."""
        await self._damage("outdated logs", LOGS, is_outdated=True)

    async def lost_directory(self) -> None:
        """One node has lost its whole data directory."""
        await self._damage("lost directories", "*", is_outdated=False)

    async def outdated_directory(self) -> None:
        """The data directory of one node comes from a backup."""
        await self._damage("outdated directories", "*", is_outdated=True)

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
        victim, rate = self._victim(), self.chance.choice((3_000, 30_000, 250_000))
        self.count("limits of bandwidth", f"node {victim}, {rate} B/s")
        self.premises.slow([victim])
        with self._lasting("partition", [victim]):
            self.cluster.limit_bandwidth(victim, bytes_per_second=rate)
            await asyncio.sleep(self._seconds())
            self.cluster.limit_bandwidth(victim, bytes_per_second=None)

    async def clock_skew(self) -> None:
        """The wall clock of a host jumps, and stays wrong."""
        self._skew(self.chance.choice(self.numbers), self.chance.choice((-3600, -5, 5, 3600)))

    # -- The network ----------------------------------------------------------------------------

    async def isolation(self) -> None:
        """One node is partitioned from all others, in one direction or both."""
        await self._separate([self._victim()], "a site")

    async def partition(self) -> None:
        """The nodes are partitioned into two sides, or three."""
        if len(self._targets) > 1 and self.chance.random() < 0.3:
            first, second = self.chance.sample(self._targets, 2)
            self.count("partitions into three sides", f"nodes {first} and {second} alone")
            self.premises.slow([first, second])
            await self._cut_for([link for link in permutations(self.numbers, 2) if first in link or second in link])
        else:
            size = min(len(self._targets), (len(self.numbers) - 1) // 2)  # nodes may have been added since
            await self._separate(self.chance.sample(self._targets, size), "two sides")

    async def bridge(self) -> None:
        """Two sides reach each other only through one node."""
        middle, *others = self._some(len(self.numbers))
        left, right = others[::2], others[1::2]
        self.count("partitions with a bridge", f"{left} and {right}, through node {middle}")
        self.premises.link_ends.update(others)
        await self._cut_for([link for p in left for q in right for link in ((p, q), (q, p))])

    async def link_cut(self) -> None:
        """One link fails, in one direction or both."""
        p, q = self._some(2)
        links = [(p, q), (q, p)][: self.chance.randint(1, 2)]
        self.count(f"cuts of a link, {'both ways' if links[1:] else 'one way'}", f"from node {p} to node {q}")
        self.premises.link_ends.update((p, q))
        await self._cut_for(links)

    async def firewall(self) -> None:
        """A firewall refuses and resets all connections to a node that runs. Those from it, it may drop in silence."""
        victim, is_silent = self._victim(), self.chance.random() < 0.6
        others = [number for number in self.numbers if number != victim]
        self.count("firewalls that refuse connections", f"node {victim}")
        self.premises.slow([victim])
        with self.cut([(victim, other) for other in others], reject=not is_silent):
            await self._cut_for([(other, victim) for other in others], reject=True)

    async def connection_resets(self) -> None:
        """The connections of a link are reset, with whatever was in flight."""
        p, q = self._some(2)
        self.count("connection resets", f"between nodes {p} and {q}")
        self.premises.link_ends.update((p, q))
        with self.cut([(p, q), (q, p)], reject=True):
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

    def _skew(self, number: int, seconds: int) -> None:
        if self.may_skew_clocks:
            self.count("skewed clocks", f"node {number}, {seconds:+} s")
            self.cluster.skew_clock(number, seconds)

    async def _start_all(self, numbers: Sequence[int] = ()) -> None:
        has_lost_the_time, numbers = self.chance.random() < 0.3, numbers or self.numbers
        for number in self.chance.sample(numbers, len(numbers)):
            await asyncio.sleep(self.chance.uniform(0.01, 0.2))
            if has_lost_the_time:
                self._skew(number, -86_400)
            self.start(number)

    async def _damage(self, name: str, files: str, *, is_outdated: bool) -> None:
        """Let all nodes fail, and damage the files of one of the last.

        Mostly, the applications take turns before: the oldest log then names only its own node and the victim, and the
        nodes that have the other good logs start their applications late.
        """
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
        else:
            await self._fail_all(last=victim)
        self.count(name, f"node {victim}")
        with self._lasting("outdated files" if is_outdated else "lost files", [victim]):
            await self.cluster.restore(victim, backup, files)
        await self._start_all()
        await asyncio.sleep(self.chance.uniform(1, 2) if take_turns else 0)
        self._release(*late)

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
            self.count("pauses of a process at a daemon", f"node {number}, {seconds:.2f} s")
            self.premises.app_faults.add(number)
        else:
            self.count("pauses of a site", f"node {number}, {seconds:.2f} s")
            self.premises.slow([number])
        with self._lasting("hang" if only == "application" else "pause", [number]):
            self.cluster.pause(number, only=only)
            await asyncio.sleep(seconds)
            self.cluster.resume(number, only=only)

    async def _separate(self, side: Collection[int], what: str) -> None:
        out = [(p, q) for p in side for q in self.numbers if q not in side]
        back = [(q, p) for p, q in out]
        direction, links = self.chance.choice((("out", out), ("in", back), ("", out + back), ("", out + back)))
        name = f"cuts {'of' if what == 'a site' else 'between'} {what}, {'one way' if direction else 'both ways'}"
        self.count(name, f"nodes {list(side)} {direction}".strip())
        self.premises.slow(side)
        await self._cut_for(links)

    async def _cut_for(self, links: Iterable[Link], *, reject: bool = False) -> None:
        self.premises.was_ever_slow = True
        with self.cut(links, reject=reject):
            await asyncio.sleep(self._seconds())
