"""The leases of a site: it renews its own, grants those of the others, and tells its views whom it may vote out.

While a node of a release without leases is in the view, that one could vote at any time. The failure detector then
stands in for the lease: the site is active as long as it suspects no majority.

Spec: Lease.
"""

from __future__ import annotations

import asyncio
import math
from collections.abc import Collection
from typing import Final

from vsync.node.driver import Driver
from vsync.node.frames import LeaseFrame, LeaseGrant, LeaseRequest, LeaseReturn
from vsync.node.peers import Peers
from vsync.node.settings import Settings
from vsync.protocols.lease import LeaseMachine
from vsync.types import Address, SiteView

RENEWALS: Final = 4
"""How often a lease is renewed in the time that it lasts."""


def has_ended(site: Address, system: str, peers: Peers) -> bool:
    """Whether nobody listens at a site's port, or a later start of its node does.  Spec: Lease!Release.

    A firewall can refuse connections on behalf of a node that runs, and an address can pass to another host while the
    first one is partitioned. So this counts only if ``Settings.trusts_refusals``.
    """
    if site.site in peers.refused:
        return True
    hello = peers.last.get(site.site)
    if hello is None:
        return False
    is_remembered = hello.remembered and hello.remembered.system == system and site in hello.remembered.sites
    return bool(is_remembered) or (hello.system == system and hello.incarnation > site.incarnation)


def lease_ms_of(site: Address, peers: Peers, settings: Settings) -> int:
    """How long the leases of a site may last."""
    hello = peers.last.get(site.site)
    return max(hello.lease_ms, settings.lease_ms) if hello else settings.lease_ms


class Leases:
    """The leases of one site of this system. Call ``review`` whenever its votes or suspicions may have changed."""

    def __init__(self, driver: Driver, system: str, peers: Peers, settings: Settings) -> None:
        self.machine = LeaseMachine(settings.lease_ms)
        self._driver = driver
        self._views = driver.site.views
        self._system = system
        self._peers = peers
        self._settings = settings
        self._trusts_refusals = settings.trusts_refusals
        self._waiting: dict[Address, LeaseRequest] = {}  # the latest request of each site, until it is granted
        self._lives: dict[Address, str] = {}  # which start of its node each site is
        self._loop = asyncio.get_running_loop()
        driver.do(driver.site.restrict(()))
        self._renew()

    def review(self, spared: Collection[Address]) -> None:
        """Grant what can be granted, and let the views exclude whom no promise protects, except the ``spared``."""
        driver, views = self._driver, self._views
        if not self._follow_view():
            return
        self._grant_waiting()
        self._update_activity()
        unwanted = views.unwanted()
        for site in unwanted if self._trusts_refusals else ():
            if self._has_ended(site):
                self.machine.release(site)
        now_ms = driver.now_ms()
        excludable = frozenset(site for site in unwanted if self.machine.may_exclude(site, now_ms))
        if views.may_resume() or (excludable, frozenset(spared)) != (views.excludable, views.spared):
            driver.do(driver.site.restrict(excludable, spared))

    def received(self, frame: LeaseFrame) -> None:
        """Take a frame from another node."""
        if not self._follow_view():
            if type(frame) is LeaseRequest and frame.system == self._system:
                self._waiting[frame.site] = frame
            return
        match frame:
            case LeaseRequest(system, site) if system == self._system:
                self._waiting[site] = frame
                self._grant_waiting()
            case LeaseGrant(granter, LeaseRequest(system, site, view, asked_ms)):
                if (system, site) == (self._system, self._views.who):
                    self.machine.receive_grant(granter, view, asked_ms)
                    self._update_activity()
            case LeaseReturn(system, site) if system == self._system:
                self._waiting.pop(site, None)
                self.machine.release(site)

    def give_back(self) -> None:
        """Tell the others that they need not wait for the end of this site's lease. The site must have ended."""
        assert self._driver.ended
        for number in self._peers.others:
            self._peers.send_back(number, LeaseReturn(self._system, self._views.who))

    def _follow_view(self) -> bool:
        """Enter the view that the site has installed, if that is a new one; return whether it runs in any."""
        view = self._views.view
        if view is None or self._driver.ended:
            return False
        if self.machine.view is None or self.machine.view.id != view.id:
            lengths = {site: lease_ms_of(site, self._peers, self._settings) for site in view.sites}
            self.machine.install(view, lengths, self._driver.now_ms())
            self._lives = {site: life for site, life in self._lives.items() if site in view.sites}
            self._request(view)
        return True

    def _renew(self) -> None:
        """Ask for a lease, again and again; and have the site look at its own in the moment when that ends."""
        if self._driver.ended:
            return
        period = self._settings.lease_seconds / RENEWALS
        self._loop.call_later(period, self._renew)
        if self._follow_view():
            self._request(self._views.current)
            if 0 <= (left := self._driver.lease_ends_ms / 1000 - self._loop.time()) < 2 * period:
                self._loop.call_later(left + 0.001, self._driver.check_activity)

    def _request(self, view: SiteView) -> None:
        """Spec: Lease!Request."""
        me = self._views.who
        self._waiting[me] = request = LeaseRequest(
            self._system, me, view.id, self._driver.now_ms(), self.machine.lease_ms
        )
        for site in view.sites:
            if site != me:
                self._peers.send_back(site.site, request)
                if hello := self._peers.said_by(site, self._system):
                    self._lives[site] = hello.life
        self._grant_waiting()
        self._update_activity()

    def _grant_waiting(self) -> None:
        """Spec: Lease!Grant."""
        if not self._waiting:
            return
        views, me = self._views, self._views.who
        has_accepted, unwanted = views.accepted is not None, views.unwanted() | (views.excludable or frozenset())
        for site, request in list(self._waiting.items()):
            if self.machine.may_grant(site, request.view, has_accepted=has_accepted, unwanted=unwanted):
                self.machine.grant(site, request.lease_ms, self._driver.now_ms())
                if site == me:
                    self.machine.receive_grant(me, request.view, request.asked_ms)
                else:
                    self._peers.send_back(site.site, LeaseGrant(me, request))
                del self._waiting[site]
            elif request.view < views.current.id:
                del self._waiting[site]

    def _update_activity(self) -> None:
        sites = self._views.current.sites
        needs_no_lease = len(sites) == 1 or self._peers.any_is_old(sites)
        self._driver.lease_ends_ms = math.inf if needs_no_lease else self.machine.ends_ms
        self._driver.check_activity()

    def _has_ended(self, site: Address) -> bool:
        hello = self._peers.last.get(site.site)
        is_replaced = hello is not None and self._lives.get(site, hello.life) != hello.life
        return is_replaced or has_ended(site, self._system, self._peers)
