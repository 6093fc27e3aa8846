"""What one site must do for each input in the agreement on views: the actions of SiteViews, without any shortcut.

The model shares no code with the protocol. It remembers every view and every response, where a site keeps summaries.
It leaves open which earlier views a packet includes, since `decided_views` has a rule for that.

Spec: SiteViews, SiteViewsNodes, Lease!MayExclude.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import Any

from vsync.effects import Cease, InstallSiteView
from vsync.messages import (
    Accepted,
    Change,
    Commitment,
    Dismissal,
    Interrogation,
    JoinRequest,
    Proposal,
    Refusal,
    Report,
    Response,
    SiteMessage,
    ViewProposal,
    ViewsMessage,
)
from vsync.types import Address, NodeList, SiteView

Outcome = tuple[Address, SiteMessage] | InstallSiteView | Cease
"""An effect. A packet is a pair of its receiver and its message, which has only the last of its views."""


def voters(sites: Iterable[Address], nodes: NodeList | None) -> set[Address]:
    """The sites whose nodes vote. Without a list, all do."""
    return {s for s in sites if nodes is None or any(n.number == s.site and n.role == "voter" for n in nodes.nodes)}


def is_majority(part: Iterable[Address], view: SiteView) -> bool:
    voting = voters(view.sites, view.nodes)
    return 2 * len(voting.intersection(part)) > len(voting)


def owner(view: SiteView, ballot: int) -> Address:
    return view.sites[(ballot - 1) % len(view.sites)]


def replaces(new: Address, old: Address) -> bool:
    """Whether one site is a later incarnation of the other."""
    return new.site == old.site and new.incarnation > old.incarnation


class Voter:
    """A site, or its witness after a crash. Each input appends what must follow to ``outcomes``."""

    def __init__(self, who: Address, view: SiteView | None) -> None:
        self.who = who
        self.outcomes: list[Outcome] = []
        self.known = [view] if view else []
        self.forgotten: list[SiteView] = []
        self.contacts: tuple[Address, ...] = ()
        self.has_ceased = False
        self.wanted: list[Change] = []
        self.promised = 1
        self.accepted: Proposal | None = None
        self.replies: dict[Address, Proposal | None] = {}  # in the present phase, with what each has accepted before
        self.dismissed: dict[int, Address] = {}
        self.witnesses: set[Address] = set()
        self.evicted: set[Address] = set()
        self.excludable: set[Address] | None = None
        self.spared: set[Address] = set()
        self.voters_min = 0
        self.postponed: list[tuple[Address, ViewsMessage]] = []

    # -- Definitions ----------------------------------------------------------------------------

    @property
    def view(self) -> SiteView:
        return self.known[-1]

    def whom(self, kind: str) -> list[Address]:
        return [c.who for c in self.wanted if c.change == kind]

    def gone(self, sites: Iterable[Address]) -> set[Address]:
        """Those of the sites that are suspected, or whose node has restarted."""
        failed, joining = self.whom("fail"), self.whom("join")
        return {s for s in sites if s in failed or any(replaces(new, s) for new in joining)}

    def coordinator(self) -> Address | None:
        gone = self.gone(self.view.sites)
        return next((s for s in self.view.sites if s not in gone), None)

    def is_open(self, c: Change, views: list[SiteView]) -> bool:
        """Whether a change can still be made after these views."""
        view, who = self.view, c.who
        is_new = all(who not in each.members for each in views)
        match c.change:
            case "fail":
                return who in view.sites
            case "join":
                return not any(s == who or replaces(s, who) for each in views for s in each.sites)
            case "start":
                return who.at in view.sites and is_new
            case "stop":
                return who.at in view.sites and (is_new or who in view.members)
            case "relist":
                follows = c.nodes is not None and c.nodes.version == (view.nodes.version if view.nodes else 0) + 1
                return follows and bool(voters(view.sites, c.nodes))

    def successor(self) -> SiteView:
        view, candidates = self.view, [*self.view.sites, *self.whom("join")]
        gone = self.gone(candidates)
        sites = tuple(s for s in candidates if s not in gone)
        members = [x for x in view.members if x.at not in gone and x not in self.whom("stop")]
        if members or not view.members:
            members += [x for x in self.whom("start") if x.at not in gone]
        lists = [c.nodes for c in self.wanted if c.nodes and voters(sites, c.nodes)]
        group = view.group + (tuple(members) != view.members)
        return SiteView(id=view.id + 1, sites=sites, group=group, members=(*members,), nodes=[*lists, view.nodes][0])

    def bound(self) -> Proposal | None:
        """The latest proposal among the responses, unless its owner has replied, too, and had chosen freely."""
        found = max(filter(None, self.replies.values()), key=lambda each: each.ballot, default=None)
        return None if found and found.free and owner(self.view, found.ballot) in self.replies else found

    def own_proposal(self) -> Proposal | None:
        leads = owner(self.view, self.promised) == self.who
        return self.accepted if leads and self.accepted and self.accepted.ballot == self.promised else None

    def left_out(self, view: SiteView) -> set[Address]:
        return set(self.view.sites) - set(view.sites)

    def voted_out_by(self, message: ViewsMessage) -> set[Address]:
        if isinstance(message, ViewProposal) and message.views[-1] == self.view:
            return self.left_out(message.proposal.view) if message.proposal.ballot >= self.promised else set()
        return set()

    def has_no_lease(self, sites: set[Address]) -> bool:
        return self.excludable is None or not sites - self.excludable

    def unwanted(self) -> set[Address]:
        """The sites that get no further lease."""
        bound = self.bound()
        waiting = [self.voted_out_by(message) for _, message in self.postponed]
        return self.gone(self.view.sites).union(*waiting, self.left_out(bound.view) if bound else ())

    def may_resume(self) -> bool:
        senders = [q for q, _ in self.postponed]
        return any(self.has_no_lease(self.voted_out_by(self.postponed[senders.index(q)][1])) for q in senders)

    # -- Inputs ---------------------------------------------------------------------------------

    def update_suspicions(self, suspected: Collection[Address], trusted: Collection[Address]) -> None:
        if withdrawn := [c for c in self.wanted if c.change == "fail" and c.who in trusted]:
            self.wanted = [c for c in self.wanted if c not in withdrawn]
            self._report()
        self.ask(*(Change(change="fail", who=s) for s in suspected))

    def ask(self, *changes: Change) -> None:
        views = self.forgotten + self.known
        if new := [c for c in changes if self.known and c not in self.wanted and self.is_open(c, views)]:
            self.wanted += new
            self._report()
        self._coordinate()

    def join(self, contacts: tuple[Address, ...]) -> None:
        self.contacts = contacts
        self.outcomes += [(contact, JoinRequest()) for contact in contacts]

    def timer_fired(self, timer: str) -> None:
        if timer == "join" and not self.known:
            self.join(self.contacts)

    def heard(self, q: Address) -> None:
        is_outsider = self.known and q not in self.view.sites and q not in self.whom("join")
        if is_outsider and self.dismissed.get(q.site) != q:
            self.dismissed[q.site] = q
            past = any(s == q or replaces(s, q) for view in self.forgotten for s in view.sites)
            self._send([q], Dismissal, past=past)

    def count_on(self, witnesses: Collection[Address], evicted: Collection[Address]) -> None:
        self.witnesses, self.evicted = set(witnesses), set(evicted)
        self._coordinate()

    def restrict(self, excludable: Collection[Address], spared: Collection[Address]) -> None:
        self.excludable, self.spared = set(excludable), set(spared)
        postponed, self.postponed = self.postponed, []
        for q, message in postponed:
            if not self.has_ceased:
                self.message_received(q, message)
        self._coordinate()

    def require_voters(self, voters_min: int) -> None:
        self.voters_min = voters_min
        self._coordinate()

    def summon(self) -> None:
        silent = sorted(s for s in self.witnesses if self.replies and s in self.view.sites and s not in self.replies)
        if silent and (proposal := self.own_proposal()):
            self._send(silent, ViewProposal, proposal=proposal)
        else:
            self._send(silent, Interrogation, ballot=self.promised)

    def view_installed(self, k: int) -> None:
        self.forgotten += [view for view in self.known if view.id < k - 1]
        self.known = [view for view in self.known if view.id >= k - 1]

    def message_received(self, q: Address, message: SiteMessage) -> None:
        if isinstance(message, JoinRequest):
            self.ask(Change(change="join", who=q))
        elif isinstance(message, Dismissal) and self._is_foreign(message.views[-1]):
            pass
        elif q in dict(self.postponed):
            self.postponed.append((q, message))
        else:
            self._learn(q, message)
            if self.known and self.has_no_lease(self.voted_out_by(message)):
                self._answer(q, message)
            elif self.known:
                self.postponed.append((q, message))
            self._coordinate()

    def summoned(self, q: Address, message: Interrogation | ViewProposal) -> None:
        """Vote as a witness, which leads no ballot any more."""
        if not self.known or self.view.id < message.views[-1].id:
            self.known, self.promised, self.accepted = [*message.views], 1, None
        if message.views[-1] != self.view:
            self._send([q], Commitment)
        else:
            self._vote(q, message, is_running=False)

    # -- Views ----------------------------------------------------------------------------------

    def _is_foreign(self, view: SiteView) -> bool:
        if not self.known or view.id <= self.view.id:
            return False
        pairs = [(mine, other) for mine in self.view.sites for other in view.sites if mine.site == other.site]
        return not pairs or any(replaces(mine, other) for mine, other in pairs)

    def _is_out(self, q: Address, message: ViewsMessage) -> bool:
        """Whether the message shows that the site is excluded, or will never be added."""
        last = message.views[-1]
        if self.known:
            return self.who not in last.sites and last.id > self.view.id
        if isinstance(message, Dismissal):
            has_no_contact = not set(self.contacts) & set(last.sites)
            if message.past or (has_no_contact and any(replaces(q, contact) for contact in self.contacts)):
                return True
        return self.who not in last.sites and any(self.who in view.sites for view in message.views)

    def _learn(self, q: Address, message: ViewsMessage) -> None:
        if self._is_out(q, message):
            self.has_ceased, self.known, self.contacts = True, [], message.views[-1].sites
            self.outcomes.append(Cease())
            return
        if not self.known and self.who in message.views[-1].sites:
            self.known = [view for view in message.views if self.who not in view.sites]
        for view in message.views:
            if self.known and view.id == self.view.id + 1:
                self._install(q, view)

    def _install(self, q: Address, view: SiteView) -> None:
        previous = self.view
        self.known.append(view)
        self.wanted = [c for c in self.wanted if self.is_open(c, self.known)]
        self.promised, self.accepted, self.replies = 1, None, {}
        self.dismissed, self.witnesses, self.evicted = {}, set(), set()
        self.excludable = None if self.excludable is None else set()
        self.outcomes.append(InstallSiteView(view=view, previous=previous))
        if q != self.who:  # it may crash before these have the view, and no later view would tell them
            excluded = [s for s in previous.sites if s not in view.sites]
            self._send([s for s in (*excluded, *(() if q in view.sites else view.sites)) if s != q], Commitment)
        self._report()

    # -- Ballots --------------------------------------------------------------------------------

    def _answer(self, q: Address, message: ViewsMessage) -> None:
        is_current = message.views[-1] == self.view
        match message:
            case Report() | Interrogation() | ViewProposal() if not is_current:
                self._send([q], Commitment)
            case Report(wanted=wanted):
                self.wanted += [c for c in wanted if c.change != "fail" and c not in self.wanted]
            case Interrogation() | ViewProposal():
                self._vote(q, message, is_running=True)
            case Response(ballot=ballot) if is_current and ballot == self.promised and not self.own_proposal():
                self.replies[q] = message.proposal
            case Accepted(ballot=ballot) if is_current and ballot == self.promised:
                self.replies[q] = None
            case Refusal(ballot=ballot) if is_current and ballot > self.promised:
                self._promise(ballot, is_running=True)
            case _:
                pass

    def _vote(self, q: Address, message: Interrogation | ViewProposal, *, is_running: bool) -> None:
        ballot = message.ballot if isinstance(message, Interrogation) else message.proposal.ballot
        if ballot < self.promised:
            self._send([q], Refusal, ballot=self.promised)
            return
        self._promise(ballot, is_running=is_running)
        if isinstance(message, Interrogation):
            self._send([q], Response, ballot=ballot, proposal=self.accepted)
        else:
            self.accepted = message.proposal
            self._send([q], Accepted, ballot=ballot)

    def _promise(self, ballot: int, *, is_running: bool) -> None:
        if is_running and owner(self.view, self.promised) == self.who and 1 < self.promised < ballot:
            self._send(self.view.sites, Refusal, ballot=ballot)
        self.promised, self.replies = ballot, {}

    def _coordinate(self) -> None:
        while self.known and self._lead():
            pass

    def _lead(self) -> bool:
        """Take an action of a coordinator, if one is enabled."""
        view, suspects, own = self.view, self.gone(self.view.sites), self.own_proposal()
        leader, is_enough = owner(view, self.promised), bool(self.replies) and is_majority(self.replies, view)
        out = self.left_out(own.view) if own else set()
        is_overtaken = own and own.free and out - suspects
        is_outdated = own and own.free and out & self.witnesses and suspects - out
        if own and is_enough and not is_overtaken and self._may_relist(own.view):
            self._send(dict.fromkeys(view.sites + own.view.sites), Commitment, views=(own.view,))
            self._learn(self.who, Commitment(views=(own.view,)))
        elif is_overtaken or is_outdated or (leader in suspects and self.coordinator() == self.who):
            self.promised += 1
            while owner(view, self.promised) != self.who:
                self.promised += 1
            self.replies = {self.who: self.accepted}
            self._send(view.sites, Interrogation, ballot=self.promised)
        elif leader == self.who and not own and (proposal := self._proposal(suspects, is_enough=is_enough)):
            self.accepted, self.replies = proposal, {self.who: None}
            self._send(view.sites, ViewProposal, proposal=proposal)
        elif not is_enough and all(s in self.replies or s in self.evicted & suspects for s in view.sites):
            self.replies = dict.fromkeys(view.sites) | self.replies
        else:
            return False
        return True

    def _proposal(self, suspects: set[Address], *, is_enough: bool) -> Proposal | None:
        if not (self.wanted if self.promised == 1 else is_enough):
            return None
        if bound := self.bound():
            view = bound.view
            is_ready = not bound.free or owner(self.view, bound.ballot) in suspects
        else:
            view = self.successor()
            keeps_majority = is_majority({*view.sites, *self.witnesses, *self.evicted}, self.view)
            is_ready = keeps_majority and bool(voters(view.sites, view.nodes)) and not self.left_out(view) & self.spared
        is_allowed = is_ready and self.has_no_lease(self.left_out(view))
        return Proposal(ballot=self.promised, view=view, free=bound is None) if is_allowed else None

    def _may_relist(self, view: SiteView) -> bool:
        return view.nodes == self.view.nodes or len(voters(self.replies, self.view.nodes)) >= self.voters_min

    # -- Packets --------------------------------------------------------------------------------

    def _report(self) -> None:
        if self.wanted and (coordinator := self.coordinator()):
            self._send([coordinator], Report, wanted=tuple(self.wanted))

    def _send(self, to: Iterable[Address], kind: type[ViewsMessage], **fields: Any) -> None:
        self.outcomes += [(s, kind(**{"views": (self.view,), **fields})) for s in to if s != self.who]
