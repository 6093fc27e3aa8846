"""The leases of a site: it renews its own, grants those of the others, and restricts whom the site may vote out.

A node with wire version 4 has no leases, and could vote at any time. While one is in the view, the failure detector
stands in for the lease: the site is active as long as it suspects less than half of the view.

Spec: Lease.
"""

from __future__ import annotations

import asyncio
import math
from collections.abc import Collection
from typing import Final

from vsync.node.net.peers import Peers
from vsync.node.site.driver import Driver
from vsync.node.site.resignation import is_witness
from vsync.node.values.frames import LeaseFrame, LeaseGrant, LeaseRequest, LeaseReturn
from vsync.node.values.settings import Settings
from vsync.protocols.lease import LeaseMachine
from vsync.types import Address, SiteView

RENEWALS: Final = 4
"""How many times a lease is renewed within its length."""


def has_ended(site: Address, system: str, peers: Peers) -> bool:
    """Whether a site's port refuses connections, or its node has restarted since.  Spec: Lease!Release.

    A firewall can refuse connections on behalf of a running node, and an address can pass to another host while the
    first one is partitioned. So this counts only if ``Roster.trusts_refusals``.
    """
    if site.site in peers.refused:
        return True
    hello = peers.last.get(site.site)
    if hello is None:
        return False
    return is_witness(site, system, hello) or (hello.system == system and hello.incarnation > site.incarnation)


def lease_ms_of(site: Address, peers: Peers, settings: Settings) -> int:
    """Return the longest lease that a site may hold."""
    hello = peers.last.get(site.site)
    return max(hello.lease_ms, settings.lease_ms) if hello else settings.lease_ms


class Leases:
    """The leases of one site. Call ``review`` whenever its votes or suspicions may have changed."""

    def __init__(self, driver: Driver, system: str, peers: Peers, settings: Settings) -> None:
        self.machine = LeaseMachine(settings.lease_ms)
        self._driver = driver
        self._site = driver.site
        self._system = system
        self._peers = peers
        self._settings = settings
        self._waiting: dict[Address, LeaseRequest] = {}  # the latest request of each site, until it is granted
        self._attempts: dict[Address, str] = {}  # which start of its node each site is
        self._granted: dict[Address, int] = {}  # as the grants of the machine, but also of sites without a vote
        self._required = 0  # what the site was last told by ``require_voters``
        self._loop = asyncio.get_running_loop()
        driver.do(driver.site.restrict(()))
        self._renew()

    def review(self, spared: Collection[Address]) -> None:
        """Grant what can be granted, and allow the exclusion of sites that neither a lease nor ``spared`` protects."""
        driver = self._driver
        if not self._follow_view():
            return
        self._grant_waiting()
        self._update_activity()
        unwanted = self._site.unwanted()
        for site in unwanted if self._peers.roster.trusts_refusals else ():
            if self._has_ended(site):
                self.machine.release(site)
        now_ms = driver.now_ms()
        excludable = frozenset(site for site in unwanted if self.machine.may_exclude(site, now_ms))
        has_changed = (excludable, frozenset(spared)) != (self._site.excludable(), self._site.spared())
        if has_changed or self._site.may_resume_agreement():
            driver.do(driver.site.restrict(excludable, spared))
        if self._required != (required := 0 if driver.is_forced else driver.voters_min):
            self._required = required
            driver.do(driver.site.require_voters(required))

    def received(self, frame: LeaseFrame) -> None:
        """Handle a frame from another node."""
        if not self._follow_view():
            if type(frame) is LeaseRequest and frame.system == self._system:
                self._waiting[frame.site] = frame
            return
        match frame:
            case LeaseRequest(system, site) if system == self._system:
                self._waiting[site] = frame
                self._grant_waiting()
            case LeaseGrant(granter, LeaseRequest(system, site, view, asked_ms)):
                if (system, site) == (self._system, self._site.who):
                    self._driver.host.latencies["lease_seconds"].observe(self._loop.time() - asked_ms / 1000)
                    self.machine.receive_grant(granter, view, asked_ms)
                    self._granted[granter] = asked_ms
                    self._update_activity()
            case LeaseReturn(system, site) if system == self._system:
                self._waiting.pop(site, None)
                self.machine.release(site)

    def granted_since(self, time_ms: int) -> list[Address]:
        """Return the sites that have granted a request made after this time, for a lease that would still last."""
        time_ms = max(time_ms, self._driver.now_ms() - self.machine.lease_ms)
        return [site for site, asked_ms in self._granted.items() if asked_ms > time_ms]

    def release_lease(self) -> None:
        """Tell the others that they need not wait for this site's lease to expire. The site must have ended."""
        assert self._driver.ended
        for number in self._peers.others:
            self._peers.send_back(number, LeaseReturn(self._system, self._site.who))

    @property
    def _view(self) -> SiteView:
        view = self._site.agreed_view()
        assert view is not None
        return view

    def _follow_view(self) -> bool:
        """Adopt the site's view if it is new, and return whether the site is running in a view."""
        view = self._site.agreed_view()
        if view is None or self._driver.ended:
            return False
        self.machine.voters_min = self._driver.voters_min
        if self.machine.view is None or self.machine.view.id != view.id:
            lengths = {site: lease_ms_of(site, self._peers, self._settings) for site in view.sites}
            self.machine.install(view, lengths, self._driver.now_ms())
            self._attempts = {site: attempt for site, attempt in self._attempts.items() if site in view.sites}
            self._granted = {}
            self._request(view)
        return True

    def _renew(self) -> None:
        """Request a lease periodically, and have the site check its own at the moment it expires."""
        if self._driver.ended:
            return
        period = self._settings.lease_seconds / RENEWALS
        self._loop.call_later(period, self._renew)
        if self._follow_view():
            self._request(self._view)
            if 0 <= (left := self._driver.lease_ends_ms / 1000 - self._loop.time()) < 2 * period:
                self._loop.call_later(left + 0.001, self._driver.check_activity)

    def _request(self, view: SiteView) -> None:
        """Spec: Lease!Request."""
        me = self._site.who
        self._waiting[me] = request = LeaseRequest(
            self._system, me, view.id, self._driver.now_ms(), self.machine.lease_ms
        )
        for site in view.sites:
            if site != me:
                self._peers.send_back(site.site, request)
                if hello := self._peers.hello_of(site, self._system):
                    self._attempts[site] = hello.attempt
        self._grant_waiting()
        self._update_activity()

    def _grant_waiting(self) -> None:
        """Spec: Lease!Grant."""
        if not self._waiting:
            return
        me, has_accepted = self._site.who, self._site.accepted_proposal() is not None
        unwanted = self._site.unwanted() | (self._site.excludable() or frozenset())
        for site, request in list(self._waiting.items()):
            if self.machine.may_grant(site, request.view, has_accepted=has_accepted, unwanted=unwanted):
                self.machine.grant(site, request.lease_ms, self._driver.now_ms())
                if site == me:
                    self.machine.receive_grant(me, request.view, request.asked_ms)
                else:
                    self._peers.send_back(site.site, LeaseGrant(me, request))
                del self._waiting[site]
            elif request.view < self._view.id:
                del self._waiting[site]

    def _update_activity(self) -> None:
        sites = self._view.sites
        needs_no_lease = (len(sites) == 1 and self._driver.voters_min <= 1) or self._peers.any_is_old(sites)
        self._driver.lease_ends_ms = math.inf if needs_no_lease else self.machine.ends_ms
        self._driver.check_activity()

    def _has_ended(self, site: Address) -> bool:
        hello = self._peers.last.get(site.site)
        is_replaced = hello is not None and self._attempts.get(site, hello.attempt) != hello.attempt
        return is_replaced or has_ended(site, self._system, self._peers)
