"""Leases: a site acts for its processes only while no view without it can have been committed.

A site may be excluded while it is running. Suppose that C is partitioned from A and B, which install a view without it.
C cannot know that, and would continue to answer reads from its old state, or to use a lock that A has taken over.

So C acts only while it holds a *lease*. It asks all sites of its view for one, itself included, and keeps asking
(``renew``). A *grant* is a promise neither to propose nor to accept a view without C for that long. With grants from a
majority, C holds a lease. Every majority that could exclude C contains one of those grantors, which has to wait. When B
comes to suspect C, it grants no more, and once its promise has run out, C is ``excludable`` there.

A lease outlasts the view in which it was granted, and the majorities of later views need not overlap with the one that
granted it. Two rules cover that. A site grants nothing once it has accepted a proposal, so every lease begins before
the next view is committed. And a site that installs a view makes the same promise to all sites in it.

Only *voters* count towards a majority. In a cluster that logs a service to disk, a lease also needs ``voters_min`` of
them, half of those that are configured, however small the view is. Otherwise a view that has shrunk to one node of
five could act, while the other four restart without knowing what it did.

There are two assumptions: the rates of two clocks differ by at most ``DRIFT``, and ``site_ended`` is called only for a
site that has really ended.

Spec: Lease.
Paper: Gray and Cheriton 1989, Leases. Birman and Joseph 1987 let an excluded site work until it learns of that.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Mapping
from typing import Any, Final

from attrs import asdict, frozen

from vsync.actions import ActionTaken, action
from vsync.types import Address, SiteView

DRIFT: Final = 0.05
"""By which fraction the clock of one site may run faster than that of another."""


def promise_ms(lease_ms: int) -> int:
    """How long the promise for a lease of this length lasts, on the grantor's clock."""
    # The promise must not end before the lease does, even if the grantor's clock is the faster one.
    return math.ceil(lease_ms * (1 + DRIFT)) + 1  # clocks are read in whole milliseconds


@frozen(kw_only=True)
class Request:
    """A site's request for a lease. A grant repeats it."""

    site: Address  # the requester
    view: int  # the number of its view
    asked_ms: int  # when it asked, on its own clock
    lease_ms: int  # how long the lease is to last

    def as_json(self) -> dict[str, Any]:
        """The request as it appears in a trace."""
        return asdict(self) | {"site": str(self.site)}


@frozen(kw_only=True)
class SendRequest:
    """Send a request to another site."""

    to: Address  # the site that is asked
    request: Request  # what it is asked for


@frozen(kw_only=True)
class SendGrant:
    """Tell another site that its request is granted."""

    request: Request  # the granted request, which names the site to tell

    @property
    def to(self) -> Address:
        """The site that has asked."""
        return self.request.site


LeaseEffect = SendRequest | SendGrant | ActionTaken


class LeaseMachine:
    """The lease of one site, and its promises to the others. Call ``observe`` before each other input.

    Attributes:
        who: The address of the site.
        recording: Whether each action adds a record of itself to its effects.
        lease_ms: The length of this site's leases.
        view: The site's view; None before its first.
        ends_ms: When the lease that it holds expires.
        excludable: The sites that it may vote out of this view.
    """

    def __init__(self, who: Address, lease_ms: int, *, recording: bool = False) -> None:
        self.who, self.lease_ms, self.recording = who, lease_ms, recording
        self.view: SiteView | None = None
        self.ends_ms = 0
        self.excludable: frozenset[Address] = frozenset()
        self.grants: dict[Address, int] = {}  # for each grantor in this view, when the granted request was made
        self.promises: dict[Address, int] = {}  # until when each site must stay; none for a site that has ended
        self.waiting: dict[Address, Request] = {}  # the latest request of each site, until it is granted
        self.observe(0)  # sets `now_ms`, `has_accepted`, `unwanted` and `voters_min`

    # -- Inputs ---------------------------------------------------------------------------------

    def observe(
        self, now_ms: int, *, has_accepted: bool = False, unwanted: Collection[Address] = (), voters_min: int = 0
    ) -> None:
        """Store the time, and the state of the agreement on views, for the inputs that follow. This is not an action.

        Args:
            now_ms: The time on a monotonic clock.
            has_accepted: Whether the site has accepted a proposal for the next view.
            unwanted: The sites that it suspects, or is waiting to vote out.
            voters_min: How many voters must grant a lease, even if fewer are a majority of the view.
        """
        self.now_ms, self.has_accepted, self.unwanted, self.voters_min = now_ms, has_accepted, unwanted, voters_min

    def view_installed(self, view: SiteView, lengths_ms: Mapping[Address, int]) -> list[LeaseEffect]:
        """Enter a view whose sites take leases of these lengths, and ask them for one."""
        return self._install(view, lengths_ms) + self.renew()

    def renew(self) -> list[LeaseEffect]:
        """Ask all sites of the view for a lease that begins now."""
        assert self.view is not None
        request = Request(site=self.who, view=self.view.id, asked_ms=self.now_ms, lease_ms=self.lease_ms)
        return self._request(request) + self.request_received(request)

    def request_received(self, request: Request) -> list[LeaseEffect]:
        """Grant a request, now or when that becomes possible."""
        self.waiting[request.site] = request
        return self._grant_waiting()

    def grant_received(self, by: Address, request: Request) -> list[LeaseEffect]:
        """Count a grant, if it answers a request of this site in its present view."""
        # A late grant of an earlier view is ignored: the majority that it belonged to may no longer be one.
        counts = request.site == self.who and self.is_in_view(by, request.view)
        return self._receive_grant(by, request, self.voters_min) if counts else []

    def site_ended(self, site: Address) -> list[LeaseEffect]:
        """End the promise to a site that has ended."""
        self.waiting.pop(site, None)
        return self._release(site) if site in self.promises else []

    def review(self) -> list[LeaseEffect]:
        """Grant what can be granted, and update ``excludable``. The site votes by that until the next review."""
        effects = self._grant_waiting()
        excludable = frozenset(filter(self.may_exclude, self.unwanted))
        return effects if excludable == self.excludable else effects + self._tick(excludable)

    # -- Decisions ------------------------------------------------------------------------------

    def active_until_ms(self) -> float:
        """Return the time until which the site may act for its processes.  Spec: SystemLease!Active."""
        assert self.view is not None
        # Nobody can exclude a site that is a quorum by itself.
        return math.inf if len(self.view.sites) == 1 and self.voters_min <= 1 else self.ends_ms

    def is_in_view(self, site: Address, view: int) -> bool:
        """Whether this site is in the view of that number, together with the other.  Spec: Lease!InView."""
        return self.view is not None and self.view.id == view and site in self.view.sites

    def may_grant(self, request: Request) -> bool:
        """Whether a request may be granted.  Spec: Lease!MayGrant."""
        # A site that kept renewing its promise to one that it wants out could never vote for the exclusion.
        wants_out = request.site in self.unwanted or request.site in self.excludable
        # After accepting a proposal it grants nothing, since that view may be committed at any moment.
        return self.is_in_view(request.site, request.view) and not self.has_accepted and not wants_out

    def may_exclude(self, site: Address) -> bool:
        """Whether this site may propose or accept a view without another.  Spec: Lease!MayExclude."""
        return self.now_ms >= self.promises.get(site, 0)

    def granted_since(self, time_ms: int, now_ms: int) -> list[Address]:
        """Return the sites that have granted a request made after this time, for a lease that would still last."""
        time_ms = max(time_ms, now_ms - self.lease_ms)
        return [site for site, asked_ms in self.grants.items() if asked_ms > time_ms]

    # -- Actions --------------------------------------------------------------------------------

    @action("Lease!Install")
    def _install(self, view: SiteView, lengths_ms: Mapping[Address, int]) -> list[LeaseEffect]:
        """Make a promise to each site of a new view that has not ended."""
        # The promises to all sites of a view are made here, so a missing one was released because its site has ended.
        ended = set(self.view.sites) - self.promises.keys() if self.view else set()
        self.view, self.grants, self.excludable = view, {}, frozenset()
        # A lease from an earlier view may still run, and this view's majorities need not include any of its grantors.
        # So every site waits out a full lease before it excludes anybody.
        self.promises = {site: self.now_ms + promise_ms(lengths_ms[site]) for site in view.sites if site not in ended}
        # A site that was quicker to install this view may have asked already. Its request is kept.
        self.waiting = {site: request for site, request in self.waiting.items() if request.view >= view.id}
        return []

    @action("Lease!Request")
    def _request(self, m: Request) -> list[LeaseEffect]:
        """Send a request to the other sites of the view."""
        assert self.view is not None
        return [SendRequest(to=site, request=m) for site in self.view.sites if site != self.who]

    @action("Lease!Grant")
    def _grant(self, m: Request) -> list[LeaseEffect]:
        """Promise a site a lease of the length that it has asked for."""
        del self.waiting[m.site]
        self.promises[m.site] = max(self.promises.get(m.site, 0), self.now_ms + promise_ms(m.lease_ms))
        return [] if m.site == self.who else [SendGrant(request=m)]

    @action("Lease!ReceiveGrant")
    def _receive_grant(self, by: Address, m: Request, voters_min: int) -> list[LeaseEffect]:
        """Extend the lease for as long as the grants of a quorum last.

        For example, three voters have last granted the requests made at 100, 400 and 700 ms. Two are a quorum, so the
        lease lasts until ``lease_ms`` after 400.
        """
        assert self.view is not None
        # A lease counts from the request, which is certainly before the promise. Counted from the arrival of a delayed
        # grant, it could outlast the promise.
        self.grants[by] = max(self.grants.get(by, m.asked_ms), m.asked_ms)
        voters = self.view.voters
        # Only voters count, since only they are sure to be in a majority that could exclude this site.
        latest = sorted((self.grants[site] for site in voters if site in self.grants), reverse=True)
        quorum = max(len(voters) // 2 + 1, voters_min)
        if len(latest) >= quorum:
            # The lease ends with the oldest of the newest `quorum` grants.
            self.ends_ms = max(self.ends_ms, latest[quorum - 1] + self.lease_ms)
        return []

    @action("Lease!Release")
    def _release(self, a: Address) -> list[LeaseEffect]:
        """Drop a promise."""
        del self.promises[a]
        return []

    @action("Lease!Tick")
    def _tick(self, excludable: frozenset[Address]) -> list[LeaseEffect]:
        """Note which promises to unwanted sites have run out."""
        self.excludable = excludable
        return []

    # -- Helpers --------------------------------------------------------------------------------

    def _grant_waiting(self) -> list[LeaseEffect]:
        """Grant all waiting requests that may be granted now."""
        effects: list[LeaseEffect] = []
        for request in [*filter(self.may_grant, self.waiting.values())]:
            # The site's grant of its own request counts at once. `grant_received` ignores the requests of others.
            effects += self._grant(request) + self.grant_received(self.who, request)
        return effects

    def snapshot(self) -> dict[str, Any]:
        """The variables under their TLA+ names, each as the milliseconds that are left; and the time."""
        now_ms = self.now_ms
        return {
            "now": now_ms,
            "promises": {str(site): max(0, ends_ms - now_ms) for site, ends_ms in self.promises.items()},
            "grants": {str(site): max(0, asked_ms + self.lease_ms - now_ms) for site, asked_ms in self.grants.items()},
            "lease": max(0, self.ends_ms - now_ms),
        }
