"""When a node gives up its site, and when it offers its stored votes for a restart of the cluster.

``vsync.node.lifecycle.majority_restart`` has the rules that make a restart safe. These only decide when to try one.

Spec: MajorityRestart.
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from vsync.node.lifecycle import majority_restart
from vsync.node.site.driver import Driver
from vsync.node.values.frames import Record
from vsync.node.values.settings import Settings
from vsync.node.values.watermark_names import logged_services
from vsync.protocols.lease import promise_ms

if TYPE_CHECKING:
    from vsync.node.supervision.supervisor import SiteSupervisor


def patience_seconds(settings: Settings) -> float:
    """Return how long a node looks for a majority of the running system, before it takes part in a restart."""
    return majority_restart.PATIENCE_SECONDS * max(1, settings.failure_seconds)


def offered_record(node: SiteSupervisor) -> Record | None:
    """Return the node's record if it is willing to restart the cluster.

    Without a site, it first waits for its leases to end, and looks for a running site. With one, it is willing if that
    has no majority, and all state is in logs.
    """
    settings, driver = node.settings, node.driver
    if driver is None:
        lease_ms = max([settings.lease_ms, *(hello.lease_ms for hello in node.peers.last.values())])
        idle_seconds = asyncio.get_running_loop().time() - node.witnesses.idle_since if node.is_open else 0
        is_willing = idle_seconds >= promise_ms(lease_ms) / 1000 + patience_seconds(settings)
    else:
        is_willing = not driver.has_majority and not majority_restart.unlogged(
            driver.site.all_groups(), logged_services(node.watermarks.values)
        )
    return node.storage.stored.record() if is_willing else None


def is_stranded(node: SiteSupervisor) -> bool:
    """Whether the site has no majority, and only keeps a restart from happening, or has never begun to work."""
    driver = node.driver
    if not driver or not node.discovery.record or not (view := driver.site.agreed_view()):
        return False
    return (view.id == 1 and not driver.was_active) or node.discovery.may_restart(node.peers.heard)


def reason_to_end(node: SiteSupervisor, driver: Driver) -> str:
    """Return why the site can never have a majority again; empty if it may."""
    if not (view := driver.site.agreed_view()) or driver.has_majority:
        return ""
    if majority_restart.is_superseded(node.discovery.system, node.peers.heard.values()):
        return "the other nodes have restarted the cluster without this one"
    if node.discovery.is_orphaned(node.peers.heard, view):
        return "it does not vote, and the voters have restarted"
    return ""
