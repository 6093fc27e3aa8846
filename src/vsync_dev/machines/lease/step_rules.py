"""The rules of a site's lease: what it asks for and grants, how long it may act, and whom it may exclude.

Spec: Lease (MayGrant, MayExclude, IsQuorum).
"""

from __future__ import annotations

import math
from collections.abc import Collection, Mapping

from vsync.protocols.lease import LeaseEffect, LeaseMachine, Request, SendGrant, SendRequest
from vsync.types import Address, SiteView
from vsync_dev.machines.expecting import expect

DRIFT_PERCENT = 5


class LeaseRules:
    """What the lease machine of a site must know. It has the same inputs, which return the effects that are due."""

    def __init__(self, who: Address, lease_ms: int, situations: set[str]) -> None:
        self.who, self.lease_ms, self.situations = who, lease_ms, situations
        self.view: SiteView | None = None
        self.requests: dict[Address, Request] = {}  # the last one that each site has sent, unless it is granted
        self.granted_ms: dict[Address, int] = {}  # by grantor in this view: the latest request that it has granted
        self.ends_ms = 0
        self.kept_until_ms: dict[Address, int] = {}  # the sites of the view that are not known to have ended
        self.excludable: set[Address] = set()
        self.observe(0)

    def observe(
        self, now_ms: int, *, has_accepted: bool = False, unwanted: Collection[Address] = (), voters_min: int = 0
    ) -> None:
        self.now_ms, self.has_accepted, self.unwanted, self.voters_min = now_ms, has_accepted, unwanted, voters_min

    def view_installed(self, view: SiteView, lengths_ms: Mapping[Address, int]) -> list[LeaseEffect]:
        """A new view voids the grants, and promises each site a whole lease unless it has ended."""
        ended = [site for site in self.view.sites if site not in self.kept_until_ms] if self.view else []
        if set(ended) & set(view.sites):
            self.situations.add("a view has a site that has ended")
        self.view, self.granted_ms, self.excludable = view, {}, set()
        self.kept_until_ms = {site: self.promise_ends_ms(lengths_ms[site]) for site in view.sites if site not in ended}
        self.requests = {site: request for site, request in self.requests.items() if request.view >= view.id}
        if self.requests:
            self.situations.add("a request has waited for its view")
        return self.renew()

    def renew(self) -> list[LeaseEffect]:
        assert self.view is not None
        request = Request(site=self.who, view=self.view.id, asked_ms=self.now_ms, lease_ms=self.lease_ms)
        asked = [SendRequest(to=site, request=request) for site in self.view.sites if site != self.who]
        return [*asked, *self.request_received(request)]

    def request_received(self, request: Request) -> list[LeaseEffect]:
        self.requests[request.site] = request
        return self.grant()

    def grant_received(self, by: Address, request: Request) -> list[LeaseEffect]:
        """The lease lasts from each time since which a quorum has granted a request."""
        view = self.view
        if view is None or request.site != self.who or request.view != view.id or by not in view.sites:
            self.situations.add("a grant that does not count")
            return []
        if request.asked_ms < self.granted_ms.setdefault(by, request.asked_ms):
            self.situations.add("a grant is overtaken")
        else:
            self.granted_ms[by] = request.asked_ms
        voters = voters_of(view)
        for since_ms in self.granted_ms.values():
            grantors = sum(self.granted_ms.get(site, -1) >= since_ms for site in voters)
            if 2 * grantors > len(voters):
                if grantors >= self.voters_min:
                    self.ends_ms = max(self.ends_ms, since_ms + self.lease_ms)
                else:
                    self.situations.add("a majority has too few voters")
        return []

    def site_ended(self, site: Address) -> list[LeaseEffect]:
        self.requests.pop(site, None)
        self.kept_until_ms.pop(site, None)
        return []

    def review(self) -> list[LeaseEffect]:
        effects = self.grant()
        self.excludable = {site for site in self.unwanted if self.kept_until_ms.get(site, 0) <= self.now_ms}
        return effects

    def grant(self) -> list[LeaseEffect]:
        """Grant the requests of this view's sites, but none after a vote, and none of a site that may be voted out."""
        view, effects = self.view, list[LeaseEffect]()
        for site, request in [*self.requests.items()]:
            if view is None or request.view != view.id or site not in view.sites or site in self.unwanted:
                continue
            if self.has_accepted or site in self.excludable:
                self.situations.add(
                    "a request after a vote" if self.has_accepted else "a request of an excludable site"
                )
                continue
            del self.requests[site]
            self.kept_until_ms[site] = max(self.kept_until_ms.get(site, 0), self.promise_ends_ms(request.lease_ms))
            effects += self.grant_received(site, request) if site == self.who else [SendGrant(request=request)]
        return effects

    def promise_ends_ms(self, lease_ms: int) -> int:
        """A promise allows for the drift of the clocks, and for their rounding."""
        return self.now_ms + lease_ms + math.ceil(lease_ms * DRIFT_PERCENT / 100) + 1

    def check(self, machine: LeaseMachine, effects: list[LeaseEffect], due: list[LeaseEffect]) -> None:
        """Check the effects of an input, and the state after it."""
        expect(self.who, "the effects", effects, due)
        expect(self.who, "the ends of the promises", machine.promises, self.kept_until_ms)
        expect(self.who, "the requests that wait", machine.waiting, self.requests)
        expect(self.who, "the excludable sites", machine.excludable, self.excludable)
        if self.view is not None:
            is_own_quorum = self.view.sites == (self.who,) and self.voters_min < 2
            if is_own_quorum:
                self.situations.add("a site is a quorum by itself")
            until_ms = math.inf if is_own_quorum else self.ends_ms
            expect(self.who, "the end of the lease", machine.active_until_ms(), until_ms)

    def check_queries(self, machine: LeaseMachine) -> None:
        """Check who is known to have answered recently, for the times at which that changes."""
        for asked_ms in set(self.granted_ms.values()):
            for time_ms, now_ms in (
                (asked_ms - 1, self.now_ms),
                (asked_ms, self.now_ms),
                (0, asked_ms + self.lease_ms),
            ):
                due = [site for site, ms in self.granted_ms.items() if time_ms < ms and now_ms < ms + self.lease_ms]
                expect(self.who, "the recent grantors", machine.granted_since(time_ms, now_ms), due)


def voters_of(view: SiteView) -> list[Address]:
    """The sites of a view whose nodes vote."""
    others = [node.number for node in view.nodes.nodes if node.role != "voter"] if view.nodes else []
    return [site for site in view.sites if site.site not in others]
