"""Makes the calls by which a node controls its site: setting monitors, and influencing the agreement on views.

Spec: Lease!MayExclude, SiteViewsNodes!Relist, SiteViews (Summon, Testify, Overrule).
"""

from __future__ import annotations

from collections.abc import Mapping

from vsync.actions import ActionTaken
from vsync.effects import SendToSite, SiteEffect
from vsync.messages import ViewsMessage
from vsync.protocols.site_views import WitnessMachine
from vsync.sim.environment import moves
from vsync.site import Site
from vsync.types import Address, Kind, ListedNode, NodeList


def set_monitor(site: Site, move: moves.Monitor) -> None:
    """Set a monitor of a group, or of the sites."""
    owner = move.owner if move.owner.kind is Kind.PROCESS else None
    if move.of and move.of[0].kind is Kind.GROUP:
        site.monitor_group(move.ticket, *move.of[:2], owner=owner)
    else:
        site.monitor_sites(move.ticket, move.of[0].site if move.of else None, owner=owner)


def restrict(site: Site, move: moves.Restrict) -> list[SiteEffect]:
    """Set which sites a site may vote to exclude, which it must spare, and how many voters a list of nodes needs."""
    return site.require_voters(move.voters_min) + site.restrict(move.excludable, move.spared)


def list_of_nodes(move: moves.ChangeNodes) -> NodeList:
    """Return the list that a move asks for."""
    nodes = [
        ListedNode(
            number=site.site,
            address=f"node{site.site}:1",
            machine="simulated",
            role="voter" if site in move.voters else "learner",
        )
        for site in sorted(move.sites)
    ]
    return NodeList(version=move.version, nodes=tuple(nodes))


def count_on(site: Site, move: moves.CountOn, witnesses: Mapping[Address, WitnessMachine]) -> list[SiteEffect]:
    """Let a site count crashed sites towards its majority, and return the effects.

    A *witness* answers for a crashed site from that site's stored votes. This makes one round trip to each witness.
    """
    if lacking := [each for each in move.witnesses if each not in witnesses]:
        raise moves.ImpossibleMove(f"site {lacking[0]} has left no votes: name a site that has crashed between steps")
    effects = site.count_on(move.witnesses, move.evicted)
    summoned = site.summon()
    effects += [each for each in summoned if isinstance(each, ActionTaken)]
    for request in [each for each in summoned if isinstance(each, SendToSite)]:
        for effect in witnesses[request.to].summoned(site.who, request.payload):
            if isinstance(effect, ActionTaken):
                effects.append(effect)
            elif isinstance(effect, SendToSite) and not site.ceased:
                assert isinstance(effect.payload, ViewsMessage)
                effects += site.testified(request.to, effect.payload)
    return effects
