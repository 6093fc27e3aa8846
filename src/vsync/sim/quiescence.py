"""Decides whether a world has settled, is blocked because its majority is lost, or still has work to do.

Spec: Settled of Groups, SiteViews and the other liveness models.
Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

from vsync.messages import Heartbeat
from vsync.sim.world import World
from vsync.site import Site
from vsync.types import Address


def blocked(world: World) -> bool:
    """Return whether the latest view has lost the majority of its sites."""
    views = {view.id: view for site in world.sites.values() if (view := site.agreed_view())}
    if not views:
        return True
    latest = views[max(views)]
    running = [site for site in latest.sites if site in world.sites]
    return 2 * len(running) <= len(latest.sites)


def unsettled(world: World) -> str:
    """Describe what has not settled yet; return "" if everything has."""
    views = {address: site.agreed_view() for address, site in _participants(world).items()}
    if not views:
        return "no site is left"
    if len({view.id if view else 0 for view in views.values()}) > 1:
        return f"the sites are in different views: { {str(s): v.id if v else 0 for s, v in views.items()} }"
    view = next(iter(views.values()))
    if view is None or set(view.sites) != set(views):
        return f"the view has the sites {view.sites if view else ()}, but {tuple(views)} are running"
    return _unfinished(world)


def links_are_busy(world: World) -> bool:
    """Return whether a link between running sites has queued or unacknowledged data other than heartbeats."""
    return any(linked.has_in_flight(to) for site, linked in world.linked.items() for to in world.sites if to != site)


def is_quiescent_with_detectors(world: World) -> bool:
    """Return whether only heartbeats are in flight, all failure detectors are right, and nothing more can happen."""
    packets = (packet for channel in world.network.channels.values() for packet in channel)
    if links_are_busy(world) or not all(isinstance(packet, Heartbeat) for packet in packets):
        return False
    for site in world.sites.values():
        view = site.agreed_view()
        if view and set(site.suspects()) != {other for other in view.sites if other not in world.sites}:
            return False
    return blocked(world) or not unsettled(world)


def _participants(world: World) -> dict[Address, Site]:
    """Return the running sites that have to end up in one view, in order.

    A joiner asks only the contacts that it was started with. If all of them stop before they have passed on its
    request, no protocol can add it.
    """
    admitted = {who for site in world.sites.values() if (view := site.agreed_view()) for who in view.sites}
    return {
        who: site
        for who, site in sorted(world.sites.items())
        if site.agreed_view() or who in admitted or any(contact in world.sites for contact in site.views.contacts)
    }


def _unfinished(world: World) -> str:
    """Describe a site that still waits for something, or a disagreement about the groups; "" if there is none."""
    directories = set()
    for who, site in _participants(world).items():
        if site.multicasts.frozen or site.unstable_messages():
            return f"{who} waits for acknowledgements or for a view, and holds {site.unstable_messages()} messages"
        if waits := site.groups.waits_for():
            return f"{who} waits for: {waits}"
        if waiting := site.transfers.waiting():
            return f"at {who}, {sorted(waiting)} wait for the state of a group"
        if site.flushes:
            return f"at {who}, calls of flush have not returned: {sorted(site.flushes.values())}"
        directories.add(tuple(sorted(site.all_groups(), key=lambda group: group.address)))
    if len(directories) > 1:
        return "the sites disagree about the groups"
    members = {(p, group.address) for group in next(iter(directories)) for p in group.view.members}
    if members != set(world.memberships()):
        return f"the groups have the members {sorted(members)}, but {world.memberships()} are in views"
    return ""
