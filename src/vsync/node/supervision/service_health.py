"""Whether a logged service waits for more members, and whether this node has one for it.

A node without one may have to give its place in the view to another: see ``vsync.node.lifecycle.giving_way``.
"""

from __future__ import annotations

from vsync.node.lifecycle.giving_way import Health
from vsync.node.net.peers import Peers
from vsync.node.site.driver import Driver
from vsync.node.values.events import LAGGING, LOBBY, TOO_FEW
from vsync.node.values.watermark_names import logged_services


def health_of(peers: Peers, driver: Driver | None, *, has_waiting_process: bool) -> Health:
    """Return how the node is doing. Without a site, a process that waits for one is all that it has to show."""
    hello, unreached = peers.hello, peers.unreached()
    names = logged_services(hello.watermarks)
    if not (driver and driver.was_active):
        return Health(unreached=unreached, lacks_member=bool(names) and not has_waiting_process)
    is_of_use = []  # for each service that waits
    for name in names:
        members = _nodes_in(driver, name)
        if lagging := _nodes_in(driver, LAGGING + name):
            is_of_use.append(hello.number in members - lagging)
        elif members and _nodes_in(driver, TOO_FEW + name):
            is_of_use.append(hello.number in members)
        elif not members and (waiting := _nodes_in(driver, LOBBY + name)):
            # The members wait for a log, so one without a log does not help them.
            is_of_use.append(hello.number in waiting and bool(hello.logs.get(name)))
    return Health(unreached=unreached, is_short=bool(is_of_use), lacks_member=not all(is_of_use))


def _nodes_in(driver: Driver, name: str) -> set[int]:
    """Return the nodes at which a group has members."""
    group = driver.site.group_named(name)
    return {member.site for member in group.view.members} if group else set()
