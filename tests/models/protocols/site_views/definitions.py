"""The operators and the packets of SiteViews, written without the protocol's code, and how reports name them."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from models.search.wording import described
from vsync.messages import (
    Change,
    Commitment,
    JoinRequest,
    Proposal,
    Report,
    Response,
    SiteMessage,
    ViewProposal,
)
from vsync.types import Address, NodeList, SiteView


def voters(sites: Iterable[Address], nodes: NodeList | None) -> set[Address]:
    """The sites whose nodes vote. Without a list, all do."""
    if nodes is None:
        return set(sites)
    voting = {node.number for node in nodes.nodes if node.role == "voter"}
    return {site for site in sites if site.site in voting}


def is_majority(part: Iterable[Address], view: SiteView) -> bool:
    voting = voters(view.sites, view.nodes)
    return 2 * len(voting.intersection(part)) > len(voting)


def owner(view: SiteView, ballot: int) -> Address:
    return view.sites[(ballot - 1) % len(view.sites)]


def replaces(new: Address, old: Address) -> bool:
    """Whether one site is a later incarnation of the other."""
    return new.site == old.site and new.incarnation > old.incarnation


def was_added(site: Address, views: Iterable[SiteView]) -> bool:
    """Whether one of the views has this site, or a later incarnation of it."""
    return any(each == site or replaces(each, site) for view in views for each in view.sites)


def version(view: SiteView) -> int:
    """The version of a view's list of nodes."""
    return view.nodes.version if view.nodes else 0


class Packet(NamedTuple):
    """What matters of a message. ``view`` is the number of the last view in it.  Spec: SiteViews!SitePacket."""

    kind: str
    view: int
    ballot: int = 0
    proposal: Proposal | None = None
    wanted: frozenset[Change] = frozenset()

    @staticmethod
    def of(message: SiteMessage) -> Packet:
        if isinstance(message, JoinRequest):
            return Packet("JoinRequest", 0)
        view = message.views[-1].id
        match message:
            case Commitment():
                return Packet("Commitment", view)
            case Report():
                return Packet("Report", view, wanted=frozenset(message.wanted))
            case ViewProposal():
                return Packet("ViewProposal", view, message.proposal.ballot, message.proposal)
            case Response():
                return Packet("Response", view, message.ballot, message.proposal)
            case _:
                return Packet(type(message).__name__, view, message.ballot)

    def __str__(self) -> str:
        details = [f"view {self.view}"] * bool(self.view) + [f"ballot {self.ballot}"] * bool(self.ballot)
        details += sorted(str(Short(change)) for change in self.wanted)
        if self.kind == "Response":
            details.append(f"accepted {Short(self.proposal)}")
        elif self.proposal:
            details.append(str(Short(self.proposal.view)))
        return f"{self.kind}({', '.join(details)})"


class Short:
    """A view, a proposal or a change, which a report gives in a few words."""

    def __init__(self, value: SiteView | Proposal | Change | None) -> None:
        self.value = value

    def __str__(self) -> str:
        match self.value:
            case SiteView(id=number, sites=sites, members=members, nodes=nodes):
                listed = f" list {nodes.version}, voters {described(voters(sites, nodes))}" if nodes else ""
                return f"view {number} {described(sites)}{f' members {described(members)}' * bool(members)}{listed}"
            case Proposal(ballot=ballot, view=view, free=free):
                return f"{'free' if free else 'bound'} ballot {ballot}: {Short(view)}"
            case Change(change=change, who=who, nodes=nodes):
                return f"{change} {nodes.version if nodes else who}"
            case _:
                return "nothing"
