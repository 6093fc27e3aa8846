"""Leases: a site acts for its processes only while no view without it can have been committed.

A site asks all sites of its view, itself included, for a lease. A grant is a promise neither to propose nor to accept a
view without the requester for that long. With grants from a majority, the site holds a lease, which it counts from its
own requests. Every majority that could exclude it contains a site that has to wait until that lease has expired.

A lease outlasts the view in which it was granted, and the majorities of later views need not meet the one that granted
it. So a site grants nothing once it has accepted a proposal, which makes every lease of a view older than the next
view, and a site that installs a view makes the same promise to all sites in it.

Two assumptions: the rates of two clocks differ by at most ``DRIFT``, and ``release`` is called only for a site that has
really ended.

Spec: Lease.
Paper: Gray and Cheriton 1989, Leases. Birman and Joseph 1987 let an excluded site work until it learns of that.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Mapping
from typing import Final

from vsync.types import Address, SiteView

DRIFT: Final = 0.05
"""By which fraction the clock of one site may run faster than that of another."""


def promise_ms(lease_ms: int) -> int:
    """How long the promise for a lease of this length lasts, on the grantor's clock."""
    return math.ceil(lease_ms * (1 + DRIFT)) + 1  # clocks are read in whole milliseconds


class LeaseMachine:
    """The lease of one site, and its promises to the others. It has no clock: each input gives the time.

    Attributes:
        lease_ms: The length of this site's leases.
        voters_min: How many voters must grant a lease, even if fewer are a majority of the view.
        ends_ms: When the lease that it holds expires.
    """

    def __init__(self, lease_ms: int) -> None:
        self.lease_ms = lease_ms
        self.view: SiteView | None = None
        self.voters_min = 0
        self.ends_ms = 0
        self.grants: dict[Address, int] = {}  # for each grantor in this view, when the granted request was made
        self.promises: dict[Address, int] = {}  # until when each site must stay; none for a site that has ended

    # -- Decisions ------------------------------------------------------------------------------

    def holds(self, now_ms: int) -> bool:
        """Whether the site has a lease.  Spec: Lease!Holds."""
        return now_ms < self.ends_ms

    def may_grant(self, site: Address, view: int, *, has_accepted: bool, unwanted: Collection[Address]) -> bool:
        """Whether a request that a site has made in this view may be granted.  Spec: Lease!MayGrant."""
        is_current = self.view is not None and self.view.id == view and site in self.view.sites
        return is_current and not has_accepted and site not in unwanted

    def may_exclude(self, site: Address, now_ms: int) -> bool:
        """Whether this site may propose or accept a view without another.  Spec: Lease!MayExclude."""
        return now_ms >= self.promises.get(site, 0)

    # -- Actions --------------------------------------------------------------------------------

    def install(self, view: SiteView, lengths_ms: Mapping[Address, int], now_ms: int) -> None:
        """Enter a view whose sites take leases of these lengths.  Spec: Lease!Install."""
        ended = set(self.view.sites) - self.promises.keys() if self.view else set()
        self.view, self.grants = view, {}
        self.promises = {site: now_ms + promise_ms(lengths_ms[site]) for site in view.sites if site not in ended}

    def grant(self, site: Address, lease_ms: int, now_ms: int) -> None:
        """Promise a site a lease of this length.  Spec: Lease!Grant."""
        self.promises[site] = max(self.promises.get(site, 0), now_ms + promise_ms(lease_ms))

    def receive_grant(self, site: Address, view: int, asked_ms: int) -> None:
        """Handle a site's grant of the request that was made in this view at this time.  Spec: Lease!ReceiveGrant."""
        if self.view is None or self.view.id != view or site not in (voters := self.view.voters):
            return
        self.grants[site] = max(self.grants.get(site, asked_ms), asked_ms)
        latest, quorum = sorted(self.grants.values(), reverse=True), max(len(voters) // 2 + 1, self.voters_min)
        if len(latest) >= quorum:
            self.ends_ms = max(self.ends_ms, latest[quorum - 1] + self.lease_ms)

    def release(self, site: Address) -> None:
        """End the promise to a site that has ended.  Spec: Lease!Release."""
        self.promises.pop(site, None)
