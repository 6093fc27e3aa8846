"""Two linked sites that exchange datagrams by hand, and two checks that planted bugs of `LinkedSite` fail."""

from __future__ import annotations

from typing import Any

from vsync.effects import RecordSiteView, SendDatagram, SendToSite
from vsync.messages import JoinRequest, Report
from vsync.site import Site
from vsync.site.linked_site import LinkedSite
from vsync.types import Address, SiteView, View

OLD, NEW, OTHER = Address(1, 1), Address(1, 2), Address(2, 1)


def linked(who: Address) -> LinkedSite:
    return LinkedSite(Site(who, SiteView(id=1, sites=(OLD, OTHER)), recording=False), recording=False)


def datagrams(effects: list[Any]) -> list[bytes]:
    return [effect.data for effect in effects if isinstance(effect, SendDatagram)]


def heard_by(site: LinkedSite) -> list[object]:
    """Collect what the links deliver to a site; the site does not get it."""
    heard: list[object] = []

    def received(source: Address, payload: object, now_ms: int = 0) -> list[Any]:
        heard.append(payload)
        return []

    site.site.received = received  # type: ignore[method-assign]
    return heard


def forgets() -> None:
    """Whether a site ignores an old incarnation once a view has a newer one."""
    site, old = linked(OTHER), linked(OLD)
    heard = heard_by(site)
    (first,) = datagrams(old.outgoing([SendToSite(to=OTHER, payload=JoinRequest())], 0))
    (second,) = datagrams(old.outgoing([SendToSite(to=OTHER, payload=JoinRequest())], 0))
    site.datagram_received(first, 1)
    assert len(heard) == 1
    site.outgoing([RecordSiteView(view=View(id=3, members=(OTHER, NEW)))], 2)
    site.datagram_received(second, 3)
    assert len(heard) == 1, "a newer incarnation is in the view, and the old one is listened to"


def keeps_order() -> None:
    """Whether data that a full link refuses waits, and is then sent once and in order."""
    site, other = linked(OLD), linked(OTHER)
    site.links.queue_max = 2
    heard = heard_by(other)
    sent = [Report(views=(SiteView(id=number, sites=(OLD,)),), wanted=()) for number in range(1, 7)]
    way = [data for each in sent for data in datagrams(site.outgoing([SendToSite(to=OTHER, payload=each)], 0))]
    assert len(way) == 2
    assert len(site.waiting[OTHER]) == len(sent) - 2
    while way:
        back = [answer for data in way for answer in datagrams(other.datagram_received(data, 1))]
        way = [more for data in back for more in datagrams(site.datagram_received(data, 2))]
    assert heard == sent
    assert not site.waiting
