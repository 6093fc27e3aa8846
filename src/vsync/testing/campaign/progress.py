"""The liveness guarantees: what must have happened when the faults have ended and the cluster had time to recover.

The safety guarantees (`vsync.check.guarantees`) are checked on traces. These concern a whole cluster and what its
applications observe, so they are checked while it runs. Each holds under premises (`vsync.testing.campaign.premises`).

Spec: the temporal properties of SiteViews, Groups and Flush.
Paper: Birman and Joseph 1987, sections 2.1 and 2.4.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Callable, Collection
from typing import Final

from attrs import frozen

from vsync.node.lifecycle.roster import numbers_of
from vsync.node.server.embedded import Embedded
from vsync.node.site.driver import Driver
from vsync.protocols.link import QUEUE_MAX
from vsync.sim.campaign import GuaranteeVerdict
from vsync.testing.campaign.premises import RECOVERY_SECONDS, Premises
from vsync.testing.campaign.site_memory import table_sizes
from vsync.testing.cluster import Cluster
from vsync.types import Address
from vsync.wire.link_format import FRAGMENT_BYTES_MAX
from vsync.wire.parts import PART_BYTES


@frozen
class Guarantee:
    """What a liveness guarantee says, and its premise; `docs/concepts/guarantees.md` explains the premises."""

    says: str
    holds_if: str


PROGRESS: Final = {
    "MembershipPrecision": Guarantee(
        "All nodes that work are in one view, and no other is.", "the cluster can recover"
    ),
    "CallTermination": Guarantee(
        "Each call has ended: it is done, or refused with a reason.", "the cluster has recovered, and the caller runs"
    ),
    "DeliveryTermination": Guarantee(
        "What was multicast has been delivered to each destination that is still there.",
        "the cluster has recovered, and the sender runs",
    ),
    "TimelyExclusion": Guarantee(
        "A node that is down or hears nobody is excluded in time; so is one end of a link that stays cut, "
        "and a member that hangs at a daemon.",
        "a majority continues",
    ),
    "FaultIsolation": Guarantee(
        "A process that hangs holds up no group of which it is no member.", "the process is at a daemon"
    ),
    "StateSurvival": Guarantee(
        "A joiner gets the state of its group, however slowly that is saved.", "a member that has it stays reachable"
    ),
    # This concerns only exclusions by the failure detector.
    "NoWrongExclusion": Guarantee(
        "A node or process that was never down, partitioned or too slow is never excluded.",
        "nobody kills or evicts it, its state has not diverged, and a voter continues",
    ),
    # Unfinished messages to and from absent nodes do not count.
    "BoundedMemory": Guarantee(
        "What a site keeps is bounded by what is there: sites, groups and processes.", "nothing is in flight"
    ),
    "CleanRefusal": Guarantee("A call that is refused has not taken effect.", "always"),
    "NoWrongRefusal": Guarantee("No node refuses what another node has sent.", "always"),
    # A message may still wait at its destination's node, for a lease or a state. It precedes all later events there.
    "FlushIndication": Guarantee(
        "When `flush` returns, each destination that is still there has the caller's earlier multicasts.", "always"
    ),
    "StateAgreement": Guarantee(
        "Members whose states have the same origin have the same state at each view.", "updates are deterministic"
    ),
    "NoSplitBrain": Guarantee(
        "A node that the others have excluded delivers no new multicast, and completes no new `flush`.",
        "the assumptions of leases are met",
    ),
}
"""The liveness guarantees, and those of safety that no trace shows."""

POLL_SECONDS: Final = 0.1
STABLE_POLLS: Final = 4
"""How often in a row a cluster has to look complete before earlier faults no longer excuse an exclusion."""
WITHOUT_PREMISE_SECONDS: Final = 4
"""How long the operator waits for a cluster that need not recover by itself."""

SPARE_ENTRIES: Final = 40
"""How many entries a table of a site may have that are not explained by what is there."""
_FRAGMENTS: Final = PART_BYTES // FRAGMENT_BYTES_MAX
LEFT_IN_LINKS: Final = {"links.linked[].queue": QUEUE_MAX + _FRAGMENTS, "links.linked[].partial": _FRAGMENTS}
"""How many fragments may be left in a link with a node that is away: unsent, and of a message that never ended."""


class Stuck(Exception):
    """A liveness guarantee is violated, and the rest of the run would only wait."""


def now() -> float:
    """The virtual time."""
    return asyncio.get_running_loop().time()


async def within(seconds: float, problem: Callable[[], str]) -> str:
    """Poll ``problem`` until it returns an empty text, for at most ``seconds``, and return its last result."""
    ends = now() + seconds
    while (left := problem()) and now() < ends:
        await asyncio.sleep(POLL_SECONDS)
    return left


class Progress:
    """Checks the liveness guarantees in one run. ``broken`` has the first violation of each."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.premises = Premises(cluster.numbers)
        self.cases: Counter[str] = Counter()
        self.broken: dict[str, str] = {}
        self.was_blocked = False  # whether the operator had to restart the cluster
        self._in_views: dict[int, tuple[Embedded, Driver]] = {}

    def check(self, guarantee: str, problem: str = "", *, cases: int = 1) -> None:
        """Count that a guarantee was exercised, and note the problem if it is violated."""
        self.cases[guarantee] += cases
        if problem:
            self.broken.setdefault(guarantee, f"at {now():.3f} s, {problem}")

    async def expect(self, guarantee: str, problem: Callable[[], str], seconds: float = RECOVERY_SECONDS) -> None:
        """Wait until there is no problem.  Raises Stuck if there still is one after so many seconds."""
        left = await within(seconds, problem)
        self.check(guarantee, left and f"after {seconds:g} s of waiting, {left}")
        if left:
            raise Stuck(self.broken[guarantee])

    def verdicts(self) -> tuple[GuaranteeVerdict, ...]:
        """The verdict on each guarantee."""
        return tuple(
            GuaranteeVerdict(guarantee=name, cases=self.cases[name], sentence=self.broken.get(name, ""))
            for name in PROGRESS
        )

    # -- Membership -----------------------------------------------------------------------------

    def note_exclusions(self) -> None:
        """Check each exclusion of a node since the last call."""
        for number, site in self.cluster.sites.items():
            before, driver = self._in_views.get(number, (None, None))
            if before is site and driver and (driver.ended or self.is_excluded(number, driver.site.who)):
                del self._in_views[number]
                view = driver.site.views.view  # sites without votes cannot continue alone
                has_no_voter = view and all(each.site in self.premises.failed for each in view.voters)
                if self.premises.is_healthy(number) and not has_no_voter:
                    self.check(
                        "NoWrongExclusion", f"node {number} always worked, but is excluded. {driver.ended}".strip()
                    )
                self.premises.excluded(number)
            if (driver := site.supervisor.driver) and not driver.ended and driver.site.views.known:
                self._in_views[number] = site, driver

    def not_in_one_view(self, numbers: Collection[int]) -> str:
        """Why these nodes, and no others, are not in one view, by their status; empty if they are."""
        self.note_exclusions()
        statuses = {number: self.cluster.sites[number].status() for number in numbers}
        running = sorted(str(status["site"]) for status in statuses.values())
        for number, status in statuses.items():
            if not status["sites"] or not status["has_majority"]:
                return f"node {number} is not ready: it waits for {status['waits_for']}"
            if sorted(status["sites"]) != running:
                return f"node {number} sees the sites {', '.join(status['sites'])}, but {', '.join(running)} work"
        if len({status["view"] for status in statuses.values()}) > 1:
            return "the nodes are in different views"
        return ""

    def pending_promotions(self) -> str:
        """Which nodes are still learners; empty if none is."""
        lists = (site.supervisor.roster.listed for site in self.cluster.sites.values())
        learners = sorted({number for listed in lists for number in numbers_of(listed, "learner")})
        return f"the nodes {learners} have not become voters" if learners else ""

    def is_excluded(self, number: int, process: Address) -> bool:
        """Whether another node has installed a later view without the site of this process at this node."""
        site = self.cluster.sites.get(number)
        driver = site.supervisor.driver if site else None
        if not site or not driver or driver.site.who != process.at or not (own := driver.site.views.view):
            return False
        system = site.supervisor.discovery.system
        others = (
            each.supervisor.driver for each in self.cluster.sites.values() if each.supervisor.discovery.system == system
        )
        views = (other.site.groups.site_view for other in others if other and other.site.groups.informed)
        return any(view.id > own.id and process.at not in view.members for view in views)

    async def recover(self, numbers: Collection[int] = ()) -> bool:
        """Wait until these nodes, or all, are stably in one view. Return whether they are.

        Raises Stuck if they are not, although the premises demand it.
        """
        numbers, calm = numbers or self.cluster.numbers, 0

        def problem() -> str:
            nonlocal calm
            found = self.not_in_one_view(numbers) or self._pending_changes(numbers)
            calm = 0 if found else calm + 1
            return found or ("the view keeps changing" if calm < STABLE_POLLS else "")

        if await within(WITHOUT_PREMISE_SECONDS, problem):
            if not self.premises.must_recover and self.not_in_one_view(numbers):
                return False
            await self.expect("MembershipPrecision", problem)
        else:
            self.check("MembershipPrecision")
        if self.premises.failed or self.premises.link_ends:
            self.check("NoWrongExclusion", cases=sum(map(self.premises.is_healthy, numbers)))
        listed = self.cluster.sites[min(numbers)].supervisor.roster.listed
        self.premises.reset(numbers, without_vote=numbers_of(listed, "learner", "non-voter"))
        return True

    def _pending_changes(self, numbers: Collection[int]) -> str:
        """What may still lead to an exclusion among nodes that are in one view."""
        for number in numbers:
            supervisor = self.cluster.sites[number].supervisor
            views = supervisor.driver.site.views if supervisor.driver else None
            if self.cluster.is_suspended(number) or not views or views.suspects or views.wanted or views.accepted:
                return f"node {number} is busy with a view change"
            if unreached := [other for other in supervisor.peers.unreached() if other in numbers]:
                return f"node {number} has no connection with node {unreached[0]}"
        return ""

    # -- Memory ---------------------------------------------------------------------------------

    async def check_memory(self) -> None:
        """Check what the sites keep, as soon as nothing is in flight."""
        drivers = [site.supervisor.driver for site in self.cluster.sites.values() if site.supervisor.driver]

        def busy() -> str:
            return "busy" if any(each.has_to_send() or each.site.multicasts.received for each in drivers) else ""

        if await within(3, busy):
            return
        groups = drivers[0].site.groups.directory.values()
        there = len(self.cluster.numbers) + sum(len(driver.clients) for driver in drivers)
        there += sum(1 + len(group.view.members) + len(group.configuration) for group in groups)
        for driver in drivers:
            self.check("BoundedMemory")
            for place, size in table_sizes(driver.linked).items():
                if not place.endswith("(bytes)") and size > there + SPARE_ENTRIES + LEFT_IN_LINKS.get(place, 0):
                    self.check(
                        "BoundedMemory",
                        f"nothing is in flight, but the site {driver.site.who} keeps {size} entries in {place}; "
                        f"there are only {there} sites, groups, members and processes",
                    )
