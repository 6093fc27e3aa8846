"""What a site may do with one input of its lease, and what it must do.

`StepRules` has a method for each input of `LeaseMachine`, of the same name, which gets the input and its effects. It
notes what the site now knows and owes, and calls the rules. Each rule is a method ``check_...``, which asks either
whether what has happened is allowed, or whether something is left due.
"""

from __future__ import annotations

import math
from collections.abc import Mapping

from models.protocols.lease.sites import DRIFT_PERCENT, Site
from models.search.step_rules import require
from vsync.protocols.lease import LeaseEffect, Request, SendGrant, SendRequest, promise_ms
from vsync.types import Address, SiteView


class StepRules:
    """The rules for one site. All times are on its own clock."""

    def __init__(self, site: Site, situations: set[str]) -> None:
        self.site, self.who, self.situations = site, site.who, situations
        self.ended: set[Address] = set()  # the sites that it knows to have ended
        self.received: dict[Request, float] = {}  # each request that has arrived, and until when it may be granted
        self.newest: dict[Address, tuple[int, int]] = {}  # the view and the time of each site's newest request
        self.unanswered: dict[Address, tuple[Request, int]] = {}  # that request, and until when a grant is of use
        self.keeps_until_ms: dict[Address, int] = {}  # each promise must last so long
        self.free_after_ms: dict[Address, int] = {}  # and no longer than this
        self.granted_ms: dict[Address, int] = {}  # by grantor in this view: when the latest granted request was made
        self.lease_ends_ms = 0

    # -- Inputs ---------------------------------------------------------------------------------

    def view_installed(self, view: SiteView, lengths_ms: Mapping[Address, int], effects: list[LeaseEffect]) -> None:
        self.granted_ms, self.keeps_until_ms = {}, {}
        for other in view.sites:
            self.note_promise(other, lengths_ms[other])
        self.renew(effects)

    def renew(self, effects: list[LeaseEffect]) -> None:
        self.check_all_are_asked(effects)
        if not self.site.has_accepted:  # it grants its own request, without a packet
            self.granted_ms[self.who] = self.site.now_ms
        self.after_each_input(effects, has_new_grant=not self.site.has_accepted)

    def request_received(self, request: Request, effects: list[LeaseEffect]) -> None:
        self.received[request] = math.inf
        self.unanswered.pop(request.site, None)  # if an older request comes last, the site may keep either
        if (request.view, request.asked_ms) > self.newest.get(request.site, (0, 0)):
            self.newest[request.site] = request.view, request.asked_ms
            self.unanswered[request.site] = request, self.site.now_ms + request.lease_ms
        self.after_each_input(effects)
        self.check_no_grant_is_due(request.site)

    def grant_received(self, by: Address, request: Request, effects: list[LeaseEffect]) -> None:
        counts = request.site == self.who and request.view == self.site.view.id and by in self.site.view.sites
        is_new = counts and request.asked_ms > max(self.granted_ms.get(by, 0), self.site.now_ms - request.lease_ms)
        if is_new:
            self.granted_ms[by] = request.asked_ms
        else:
            self.situations.add("a grant comes too late" if counts else "a grant is for another site or view")
        self.after_each_input(effects, has_new_grant=is_new)

    def site_ended(self, other: Address, effects: list[LeaseEffect]) -> None:
        self.ended.add(other)
        self.keeps_until_ms[other] = self.free_after_ms[other] = 0
        self.after_each_input(effects)

    def review(self, effects: list[LeaseEffect]) -> None:
        self.after_each_input(effects)
        for requester in self.unanswered:
            self.check_no_grant_is_due(requester)
        self.check_excludable()
        self.check_granted_since()

    def after_each_input(self, effects: list[LeaseEffect], *, has_new_grant: bool = False) -> None:
        for grant in effects:
            if isinstance(grant, SendGrant):
                self.check_grant(grant.request)
                self.note_promise(grant.to, grant.request.lease_ms)
                if (grant.request.view, grant.request.asked_ms) == self.newest[grant.to]:
                    self.unanswered.pop(grant.to, None)
        variables = self.site.machine.snapshot()
        if variables["grants"].get(str(self.who)) == self.site.lease_ms and not self.site.has_accepted:
            self.granted_ms[self.who] = self.site.now_ms  # it may renew with any input
        self.check_promises(variables["promises"])
        self.check_lease(variables["lease"], has_new_grant=has_new_grant)
        self.check_activity(variables["lease"])

    # -- The site as a grantor ------------------------------------------------------------------

    def obstacle_to(self, request: Request) -> str:
        """Why a request may not be granted now, or "" if it may.  Spec: Lease!MayGrant."""
        if request.view != self.site.view.id or request.site not in self.site.view.sites:
            return "it is not in the view of the request"
        if self.site.has_accepted:
            return "it has accepted a proposal for the next view"
        return "it wants the requester out of the view" if request.site in self.site.unwanted else ""

    def check_grant(self, request: Request) -> None:
        """A grant repeats a request that has arrived, and to which there is no obstacle."""
        obstacle = self.obstacle_to(request) if request in self.received else "it has received no such request"
        require("Lease!Grant", not obstacle, "{} grants {}, although {}", self.who, request, obstacle)
        # A grant may be repeated, but not for ever: that would keep renewing the promise to a site that is silent.
        self.received[request] = min(self.received[request], self.site.now_ms + request.lease_ms)
        sentence = "{} grants {} again, although it has granted that more than a lease ago, and was not asked since"
        require("Lease!Grant", self.site.now_ms <= self.received[request], sentence, self.who, request)

    def check_no_grant_is_due(self, requester: Address) -> None:
        """The newest request of a site is granted at once, or by the first review at which that is possible."""
        request, of_use_until_ms = self.unanswered.get(requester, (None, 0))
        if request and self.site.now_ms < of_use_until_ms and requester not in self.ended | self.site.was_excludable:
            obstacle = self.obstacle_to(request)
            sentence = "{} leaves {} unanswered, although it is in that view, has not voted, and trusts {}"
            require("LeaseMachine.request_received", obstacle, sentence, self.who, request, requester)
            self.situations.add(f"a site withholds a grant, as {obstacle}")

    def note_promise(self, to: Address, lease_ms: int) -> None:
        """A promise must outlast the lease even on a fast clock, which is read in whole milliseconds."""
        if to != self.who and to not in self.ended:
            least_ms = math.ceil(lease_ms * (100 + DRIFT_PERCENT) / 100) + 1
            self.keeps_until_ms[to] = max(self.keeps_until_ms.get(to, 0), self.site.now_ms + least_ms)
        self.free_after_ms[to] = max(self.free_after_ms.get(to, 0), self.site.now_ms + promise_ms(lease_ms))

    def check_promises(self, promises_ms: Mapping[str, int]) -> None:
        """A site keeps the promises of its grants and of its install, and would vote against none of them."""
        for other, until_ms in self.keeps_until_ms.items():
            if (due_ms := until_ms - self.site.now_ms) > 0:
                left_ms = promises_ms.get(str(other), 0)
                sentence = "{} promises to keep {} for {} more ms, but that site's lease and the drift need {} ms"
                require("Lease!PromiseTo", left_ms >= due_ms, sentence, self.who, other, left_ms, due_ms)
                sentence = "{} has {} as excludable, although it has promised to keep it for {} more ms"
                require("Lease!MayExclude", other not in self.site.excludable, sentence, self.who, other, due_ms)

    def check_excludable(self) -> None:
        """A review makes an unwanted site excludable once the promise to it is over, and no other site."""
        site = self.site
        sentence = "{} has {} as excludable after a review, but wants only {} out"
        require("Lease!Tick", site.excludable <= site.unwanted, sentence, self.who, site.excludable, site.unwanted)
        for other in sorted(site.unwanted.intersection(site.view.sites) - site.excludable):
            why = "that site has ended" if other in self.ended else "its promise has run out"
            sentence = "{} wants {} out, but does not have it as excludable after a review, although {}"
            require("LeaseMachine.review", site.now_ms <= self.free_after_ms[other], sentence, self.who, other, why)

    # -- The site as a requester ----------------------------------------------------------------

    def check_all_are_asked(self, effects: list[LeaseEffect]) -> None:
        """A renewal asks each other site of the view that may still run for a lease that begins now."""
        site = self.site
        due = Request(site=self.who, view=site.view.id, asked_ms=site.now_ms, lease_ms=site.lease_ms)
        sent = {effect.to: effect.request for effect in effects if isinstance(effect, SendRequest)}
        for other in site.view.sites:
            if other != self.who and other not in self.ended:
                found = sent.get(other, "nothing")
                require("Lease!Request", found == due, "{} sends {} {} instead of {}", self.who, other, found, due)

    def check_lease(self, left_ms: int, *, has_new_grant: bool) -> None:
        """A lease is never shortened. It is extended as far as the grants of a quorum last, and no further."""
        site, who = self.site, self.who
        had_ms, self.lease_ends_ms = max(0, self.lease_ends_ms - site.now_ms), site.now_ms + left_ms
        require("Lease!ReceiveGrant", left_ms >= had_ms, "{} shortens its lease from {} to {} ms", who, had_ms, left_ms)
        if left_ms > had_ms or has_new_grant:
            voters = site.view.voters
            grants_ms = {by: max(0, self.granted_ms.get(by, 0) + site.lease_ms - site.now_ms) for by in voters}
            quorum = max(len(voters) // 2 + 1, site.voters_min)
            if len(voters) // 2 + 1 < quorum <= len(voters):
                self.situations.add("a lease needs more voters than a majority")
            facts = who, left_ms, quorum, grants_ms
            is_covered = left_ms == had_ms or sum(ms >= left_ms for ms in grants_ms.values()) >= quorum
            sentence = "{} extends its lease to {} ms, but that needs {} voters, whose grants have these ms left: {}"
            require("Lease!ReceiveGrant", is_covered, sentence, *facts)
            sentence = "the lease of {} lasts only {} ms, but {} voters suffice, whose grants have these ms left: {}"
            require("Lease!ReceiveGrant", sum(ms > left_ms for ms in grants_ms.values()) < quorum, sentence, *facts)

    def check_activity(self, left_ms: int) -> None:
        """A site acts as long as its lease lasts, and for ever if it is a quorum by itself."""
        site, sites = self.site, self.site.view.sites
        found_ms = max(0, site.machine.active_until_ms() - site.now_ms) if sites else 0
        due_ms = math.inf if sites == (self.who,) and site.voters_min <= 1 else left_ms
        sentence = "{} would act for {} ms instead of {}, in a view of {} with voters_min {}"
        require("SystemLease!Active", found_ms == due_ms, sentence, self.who, found_ms, due_ms, sites, site.voters_min)

    def check_granted_since(self) -> None:
        """``granted_since`` names the sites whose grant still lasts, and is for a request after the given time."""
        site, own_ms = self.site, self.granted_ms.get(self.who, 1)
        for time_ms in (0, own_ms - 1, own_ms):
            found = {*site.machine.granted_since(time_ms, site.now_ms)}
            due = {by for by, ms in self.granted_ms.items() if time_ms < ms and site.now_ms < ms + site.lease_ms}
            sentence = "{} answers granted_since({}, {}) with {} instead of {}: in this view it has grants for {}"
            facts = self.who, time_ms, site.now_ms, found, due, self.granted_ms
            require("LeaseMachine.granted_since", found == due, sentence, *facts)
