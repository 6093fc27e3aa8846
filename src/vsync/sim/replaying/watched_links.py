"""Tracks the packets of a world whose sites use the link protocol, where the network itself has only datagrams.

A packet counts as sent when a site hands it to its link. It arrives when the other end of the link hands it to the
receiving site. Whatever the links do in between, such as retransmitting, only appears as a delay.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final, cast

from vsync.effects import SendToSite, SiteEffect
from vsync.messages import Payload
from vsync.messages.failure_detector import Heartbeat, Unheard, Vouch
from vsync.sim.environment.network import Network
from vsync.sim.world import World
from vsync.site import Site
from vsync.site.linked_site import LinkedEffect, LinkedSite
from vsync.types import Address

SIGNS_OF_LIFE: Final = (Heartbeat, Unheard, Vouch)
"""The packets of the failure detector, which are too many to draw."""


class WatchedLinks:
    """Mirrors the packets on the links of a world in its `network`, which the world itself does not use then."""

    def __init__(self, world: World) -> None:
        self._world = world
        world.link_up = lambda site, **options: _WatchedLinkedSite(self, site, **options)

    @property
    def _network(self) -> Network:
        return self._world.network

    def sent(self, source: Address, effect: SendToSite) -> None:
        """Take a packet that a site hands to its link."""
        if effect.to in self._world.sites and not isinstance(effect.payload, SIGNS_OF_LIFE):
            self._network.send(source, effect.to, effect.payload)

    def received(self, source: Address, to: Address, payload: Payload) -> None:
        """Record that a link has handed a packet to the site ``to``.

        Links preserve the order, so any earlier packets that are still in the channel were dropped.
        """
        packets = [*self._network.channels.get((source, to), ())]
        place = next((place for place, each in enumerate(packets) if type(each) is type(payload)), None)
        if place is not None:
            self._network.channels[source, to].rotate(-place)
            self._network.shorten(source, to, place)
            self._network.take(source, to)

    def move_ended(self) -> None:
        """Lose the packets of crashed sites that no datagram can bring any more."""
        world = self._world
        for source, to in [channel for channel in self._network.arriving() if channel[0] not in world.sites]:
            if all((each.source, each.destination) != (source, to) for each in world.datagrams.in_flight.values()):
                self._network.shorten(source, to, self._network.waiting(source, to))


class _WatchedSite:
    """A site that reports each packet that it gets."""

    def __init__(self, links: WatchedLinks, site: Site) -> None:
        self._links, self._site = links, site

    def __getattr__(self, name: str) -> Any:
        return getattr(self._site, name)

    def received(self, source: Address, payload: Payload, now_ms: int = 0) -> list[SiteEffect]:
        self._links.received(source, self._site.who, payload)
        return self._site.received(source, payload, now_ms)


class _WatchedLinkedSite(LinkedSite):
    """A linked site that reports each packet that it sends or gets."""

    def __init__(self, links: WatchedLinks, site: Site, **options: Any) -> None:
        super().__init__(cast(Site, _WatchedSite(links, site)), **options)
        self._watcher = links

    def _pass_on(self, effects: Iterable[Any], now_ms: int, out: list[LinkedEffect]) -> None:
        effects = [*effects]
        for effect in effects:
            if type(effect) is SendToSite:
                self._watcher.sent(self.site.who, effect)
        super()._pass_on(effects, now_ms, out)
