"""Whether a logged service waits for more members, whether this node has one for it, and which members are sick.

A node without one may have to give its place in the view to another: see ``vsync.node.lifecycle.giving_way``.
"""

from __future__ import annotations

from vsync.node.lifecycle.giving_way import Health
from vsync.node.net.peers import Peers
from vsync.node.site.driver import Driver
from vsync.node.values.events import LOBBY, TOO_FEW
from vsync.node.values.sick_members import LAGGING, SickMember, sick_members
from vsync.node.values.watermark_names import logged_services


def health_of(peers: Peers, driver: Driver | None, *, has_waiting_process: bool) -> Health:
    """Return which nodes this node cannot reach, and whether a logged service lacks members here or elsewhere.

    A node without a site can have no members. ``has_waiting_process`` then says whether an application is waiting to
    provide them.
    """
    hello, unreached = peers.hello, peers.unreached()
    names = logged_services(hello.watermarks)
    if not (driver and driver.was_active):
        return Health(unreached=unreached, lacks_member=bool(names) and not has_waiting_process)
    is_of_use = []  # for each service that lacks members: whether this node has a useful one
    all_lagging = shown_sick(driver, LAGGING) if names else []
    for name in names:
        members = _nodes_in(driver, name)
        if lagging := [each.node for each in all_lagging if each.service == name]:
            is_of_use.append(hello.number in members and peers.roster.address_of(hello.number) not in lagging)
        elif members and _nodes_in(driver, TOO_FEW + name):
            is_of_use.append(hello.number in members)
        elif not members and (waiting := _nodes_in(driver, LOBBY + name)):
            # The members wait for a log, so one without a log does not help them.
            is_of_use.append(hello.number in waiting and bool(hello.logs.get(name)))
    return Health(unreached=unreached, is_short=bool(is_of_use), lacks_member=not all(is_of_use))


def shown_sick(driver: Driver | None, prefix: str) -> list[SickMember]:
    """Return the members that the cluster reports as sick, for example because of a slow disk.

    Such reports are encoded in the names of internal groups. ``prefix`` selects the kind: ``SICK`` or ``LAGGING``.
    """
    return sick_members((group.name for group in driver.site.all_groups()), prefix) if driver else []


def announced_sick(peers: Peers, driver: Driver | None) -> list[SickMember]:
    """Return the sick members that the nodes have reported in their last ``Hello``.

    A report is ignored if its node currently has a member in the service's group.
    """
    roster = peers.roster
    hellos = {**peers.last, roster.number: peers.hello}
    return [
        SickMember(service, address, cause)
        for number, address in roster.addresses.items()
        if number in hellos
        for service, cause in hellos[number].sick
        if not (driver and number in _nodes_in(driver, service))
    ]


def _nodes_in(driver: Driver, name: str) -> set[int]:
    """Return the nodes at which a group has members."""
    group = driver.site.group_named(name)
    return {member.site for member in group.view.members} if group else set()
