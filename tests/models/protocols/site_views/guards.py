"""The variables of SiteViews for one site, and the guards of a coordinator's actions, which the step rules ask."""

from __future__ import annotations

from collections.abc import Iterable

from models.protocols.site_views.definitions import is_majority, owner, replaces, version, voters, was_added
from vsync.messages import Change, Proposal
from vsync.types import Address, NodeList, SiteView


class Variables:
    """The variables of one site, and the guards of its actions as a coordinator."""

    def __init__(self, who: Address, view: SiteView | None) -> None:
        self.who = who
        self.known = [view] if view else []  # none is forgotten here
        self.wanted: set[Change] = set()
        self.promised = 1
        self.accepted: Proposal | None = None
        self.replies: dict[Address, Proposal | None] = {}  # with what each has reported as accepted
        # What the driver has said.
        self.witnesses: set[Address] = set()
        self.evicted: set[Address] = set()
        self.excludable: set[Address] | None = None
        self.spared: set[Address] = set()
        self.voters_min = 0

    @property
    def view(self) -> SiteView:
        return self.known[-1]

    def whom(self, kind: str) -> set[Address]:
        return {c.who for c in self.wanted if c.change == kind}

    def gone(self) -> set[Address]:
        """The sites and joiners that are suspected, or whose node has restarted."""
        joining = self.whom("join")
        return self.whom("fail") | {s for new in joining for s in (*self.view.sites, *joining) if replaces(new, s)}

    def coordinator(self) -> Address | None:
        gone = self.gone()
        return next((s for s in self.view.sites if s not in gone), None)

    def is_open(self, c: Change) -> bool:
        if c.change == "fail":
            return c.who in self.view.sites
        if c.change == "join":
            return not was_added(c.who, self.known)
        if c.nodes:
            return c.nodes.version == version(self.view) + 1 and bool(voters(self.view.sites, c.nodes))
        is_new = all(c.who not in view.members for view in self.known)
        return c.who.at in self.view.sites and (is_new or (c.change == "stop" and c.who in self.view.members))

    def successors(self) -> tuple[set[Address], set[Address], list[NodeList | None]]:
        """The sites and the members of the view with the wanted changes, and the lists of nodes that it may have."""
        sites = {*self.view.sites, *self.whom("join")} - self.gone()
        members = {x for x in self.view.members if x.at in sites} - self.whom("stop")
        if members or not self.view.members:
            members |= {x for x in self.whom("start") if x.at in sites}
        lists: list[NodeList | None] = [c.nodes for c in self.wanted if c.nodes and voters(sites, c.nodes)]
        return sites, members, lists or [self.view.nodes]

    def found(self) -> Proposal | None:
        return max(filter(None, self.replies.values()), key=lambda each: each.ballot, default=None)

    def bound(self) -> Proposal | None:
        found = self.found()
        return None if found and found.free and owner(self.view, found.ballot) in self.replies else found

    def own_proposal(self) -> Proposal | None:
        return self.accepted if self.replies and self.accepted and self.accepted.ballot == self.promised else None

    def left_out(self, sites: Iterable[Address]) -> set[Address]:
        return set(self.view.sites).difference(sites)

    def may_hold_lease(self, sites: set[Address]) -> bool:
        return self.excludable is not None and not sites <= self.excludable

    def may_take_over(self) -> bool:
        return owner(self.view, self.promised) in self.gone() and self.coordinator() == self.who

    def may_reconsider(self) -> bool:
        own = self.own_proposal()
        if not (own and own.free):
            return False
        out, suspects = self.left_out(own.view.sites), self.gone().intersection(self.view.sites)
        return bool(out - suspects or (out & self.witnesses and suspects - out))

    def may_overrule(self) -> bool:
        is_short = self.evicted and self.replies and not is_majority(self.replies, self.view)
        return bool(is_short) and self.left_out(self.replies) <= self.evicted & self.gone()

    def why_not_propose(self) -> str:
        """The guard of Propose that is false; nothing if all hold."""
        if owner(self.view, self.promised) != self.who or self.own_proposal():
            return "it has promised another's ballot, or has proposed under its own already"
        if not (self.wanted if self.promised == 1 else is_majority(self.replies, self.view)):
            return "it wants no change" if self.promised == 1 else "no majority has responded to that ballot"
        if bound := self.bound():
            if bound.free and owner(self.view, bound.ballot) not in self.gone():
                return "it trusts the owner of the free proposal that it has found, and must await its response"
            sites = set(bound.view.sites)
        else:
            sites, _, lists = self.successors()
            if not is_majority(sites | self.witnesses | self.evicted, self.view) or not voters(sites, lists[0]):
                return "the changes that it wants keep no majority of the voters"
            if self.left_out(sites) & self.spared:
                return "the driver spares a site that it leaves out"
        return "a site that it leaves out may hold a lease" if self.may_hold_lease(self.left_out(sites)) else ""

    def why_not_commit(self) -> str:
        """The guard of Commit that is false; nothing if all hold."""
        own = self.own_proposal()
        if not own or not is_majority(self.replies, self.view):
            return "no majority has accepted a proposal under its ballot"
        if own.free and self.left_out(own.view.sites) - self.gone():
            return "that view leaves out a site that it trusts again"
        is_short = own.view.nodes != self.view.nodes and len(voters(self.replies, self.view.nodes)) < self.voters_min
        return "fewer than voters_min voters have accepted the new list of nodes" if is_short else ""
