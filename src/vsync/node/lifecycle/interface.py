"""The vocabulary of the lifecycle machine: its phases, what it observes, and the effects that it returns.

Spec: Lifecycle.
"""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum
from typing import Final

from attrs import field, frozen

from vsync.actions import ActionTaken
from vsync.node.lifecycle.discovery import Heard
from vsync.types import Address, SiteView


class Phase(Enum):
    """The stage that a node has reached between starting, entering a view, and stopping."""

    UNLISTED = "unlisted"  # it waits for an entry in the list of nodes
    SEEKING = "seeking"  # it looks for a system to join, or for nodes with which to bootstrap one
    PLEDGED = "pledged"  # it waits for the other founders of a new system
    JOINING = "joining"  # its site waits for its first view
    RUNNING = "running"  # its site is in a view
    RESIGNING = "resigning"  # it is stopping cleanly, and still answers from its last votes
    REMOVED = "removed"  # it is stopping, and must not start again as it is


_ENDS: Final = frozenset({Phase.RESIGNING, Phase.REMOVED})  # the node may have to stop in any phase
_AFRESH: Final = frozenset({Phase.UNLISTED, Phase.SEEKING})  # and a new attempt begins in one of these

TRANSITIONS: Final[Mapping[Phase, frozenset[Phase]]] = {
    Phase.UNLISTED: _ENDS | _AFRESH,
    Phase.SEEKING: _ENDS | _AFRESH | {Phase.PLEDGED, Phase.JOINING},
    Phase.PLEDGED: _ENDS | _AFRESH | {Phase.RUNNING},
    Phase.JOINING: _ENDS | _AFRESH | {Phase.RUNNING},
    Phase.RUNNING: _ENDS | _AFRESH,
    Phase.RESIGNING: frozenset({Phase.REMOVED}),
    Phase.REMOVED: frozenset(),
}
"""For each phase, the phases that may follow it."""


@frozen(kw_only=True)
class SiteState:
    """The state of the node's current site, as far as the lifecycle machine needs it.

    Attributes:
        suspects: The sites of its view that it suspects.
        is_active: It holds a lease.
        was_active: It has ever held one.
        ended: Why it has ended; empty while it runs.
        unlogged: While it has no quorum, the groups of which it has a state that no log has.
    """

    suspects: tuple[Address, ...] = ()
    is_active: bool = False
    was_active: bool = False
    ended: str = ""
    unlogged: tuple[str, ...] = ()


@frozen(kw_only=True)
class Observation:
    """What a node currently knows about the time, the other nodes and its site. This is the lifecycle machine's input.

    Attributes:
        now_ms: The time on a monotonic clock.
        heard: The last ``Hello`` of each connected node.
        lately: The entries of ``heard`` for the nodes whose ping is not overdue.
        last: The last ``Hello`` of each node that has ever been connected.
        has_logs: The node's watermarks show that the cluster has a logged service.
        unanswered: The addresses of the setting ``join`` at which no node of its cluster has answered lately.
        has_asked_for_removal: The node has agreed to an operator's request to remove it.
        site: The state of its site, if it has one.
    """

    now_ms: int = 0
    heard: Heard = field(factory=dict)
    lately: Heard = field(factory=dict)
    last: Heard = field(factory=dict)
    has_logs: bool = False
    unanswered: tuple[str, ...] = ()
    has_asked_for_removal: bool = False
    site: SiteState = SiteState()


@frozen(kw_only=True)
class Store:
    """An effect: write the machine's ``stored`` to disk. If that fails, skip all further effects, and stop the node."""


@frozen(kw_only=True)
class Announce:
    """An effect: send the machine's ``hello`` to all nodes."""


@frozen(kw_only=True)
class Dial:
    """An effect: stay connected to the nodes in the cluster's list, and to those ``in_view``.

    If ``afresh`` is true, all connections are replaced by new ones.
    """

    in_view: tuple[int, ...]  # the nodes that have a site in its view, listed or not
    afresh: bool = False  # whether the node has a new identity, which its old connections do not show


@frozen(kw_only=True)
class PublishList:
    """An effect: send the cluster's new list of nodes to this node's processes."""


@frozen(kw_only=True)
class StartSite:
    """An effect: start the site whose incarnation the node has just obtained."""


@frozen(kw_only=True)
class RequestJoin:
    """An effect: ask to add a site that was granted an incarnation, but will never start.

    This forces a new view, in which the site's node can be granted another incarnation.
    """

    site: Address  # the site to add


@frozen(kw_only=True)
class EndSite:
    """An effect: end the current site, if there is one. The node then tries to become a new site."""

    reason: str  # why, for the log


@frozen(kw_only=True)
class StopNode:
    """An effect: close the node cleanly."""

    reason: str  # why, for the operator


Effect = Store | Announce | Dial | PublishList | StartSite | RequestJoin | EndSite | StopNode | ActionTaken


def nodes_in(view: SiteView | None) -> tuple[int, ...]:
    """Return the numbers of the nodes that have a site in a view."""
    return tuple(site.site for site in view.sites) if view else ()
