"""The step rules of SiteViews: what one site may do, and what it must have done at the end of each input.

A `Voter` follows the variables of one site. It reads the site's inputs, and notes which packets the specification makes
*due* for them. Those may go out in any order, and be repeated. It does not predict what the site does as a coordinator:
it sees that in the effects, and checks the guard of the action. At the end no such action may be left enabled.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Collection, Iterable, Sequence

from models.protocols.site_views.definitions import Packet, Short, owner, replaces, was_added
from models.protocols.site_views.guards import Variables
from models.search.step_rules import WrongStep, owed, require, require_equal
from vsync.actions import as_json
from vsync.effects import Cease, InstallSiteView, SendToSite, SiteViewsEffect
from vsync.messages import Change, Dismissal, JoinRequest, Proposal, SiteMessage, ViewProposal, ViewsMessage
from vsync.protocols.site_views import SiteViewsMachine, WitnessMachine
from vsync.types import Address, SiteView

Machine = SiteViewsMachine | WitnessMachine

HANDLERS = {
    "Report": "SiteViewsChanges!ReceiveReport",
    "Interrogation": "SiteViewsAgreement!Respond",
    "Response": "SiteViewsAgreement!ReceiveResponse",
    "ViewProposal": "SiteViewsAgreement!Acknowledge",
    "Accepted": "SiteViewsAgreement!ReceiveAcknowledgement",
    "Refusal": "SiteViewsAgreement!ReceiveRefusal",
}


class Voter(Variables):
    """A site, or its witness after a crash. The inputs have the names of those of ``SiteViewsMachine``."""

    def __init__(self, who: Address, view: SiteView | None) -> None:
        super().__init__(who, view)
        self.contacts: tuple[Address, ...] = ()
        self.may_give_up = self.has_ceased = False
        self.keeps_from = 0  # it must keep the views from this one on
        self.oldest = 0  # the first view that it does keep
        self.dismissed: set[Address] = set()
        self.postponed: list[tuple[Address, ViewsMessage]] = []  # they wait for a lease
        self.resumed: deque[tuple[Address, ViewsMessage]] = deque()  # the site tries them again during this input
        self.due: dict[tuple[Address, Packet], str] = {}  # in this input, each with its source
        self.allowed: set[tuple[Address, Packet]] = set()  # all that were ever due
        self.action = "SiteViewsDefinitions!SiteViewsInit"  # the last that has changed a variable, for reports

    def owe(self, source: str, to: Iterable[Address], packet: Packet) -> None:
        due = dict.fromkeys([(site, packet) for site in to if site != self.who], owed(source))
        self.due |= due
        self.allowed.update(due)

    # -- Inputs ---------------------------------------------------------------------------------

    def update_suspicions(self, suspected: Collection[Address], trusted: Collection[Address]) -> None:
        new = {Change(change="fail", who=site) for site in suspected}
        self.want({c for c in self.wanted if c.change != "fail" or c.who not in trusted} | new)

    def ask(self, c: Change) -> None:
        if self.known and self.is_open(c):
            self.want(self.wanted | {c})

    def want(self, wanted: set[Change]) -> None:
        if wanted != self.wanted:
            self.wanted, self.action = wanted, "SiteViewsChanges!Want"
            self.report()

    def report(self) -> None:
        self.due = {(to, packet): source for (to, packet), source in self.due.items() if packet.kind != "Report"}
        if self.wanted and (to := self.coordinator()):
            self.owe("SiteViewsChanges!Reported", [to], Packet("Report", self.view.id, wanted=frozenset(self.wanted)))

    def join(self, contacts: tuple[Address, ...]) -> None:
        self.contacts = contacts

    def timer_fired(self, timer: str) -> None:
        """Nothing is due at once: the guarantees notice a joiner that stops asking."""

    def heard(self, q: Address) -> None:
        if self.known and q not in {*self.view.sites, *self.whom("join"), *self.dismissed}:
            self.dismissed.add(q)
            self.owe("SiteViewsHistory!Dismiss", [q], Packet("Commitment", self.view.id))

    def count_on(self, witnesses: Collection[Address], evicted: Collection[Address]) -> None:
        self.witnesses, self.evicted = set(witnesses), set(evicted)

    def restrict(self, excludable: Collection[Address], spared: Collection[Address]) -> None:
        self.excludable, self.spared = set(excludable), set(spared)
        self.resume()

    def require_voters(self, voters_min: int) -> None:
        self.voters_min = voters_min

    def summon(self) -> None:
        if self.replies:
            self.owe("SiteViewsWitnesses!Summon", self.witnesses & self.left_out(self.replies), self.request())

    def view_installed(self, k: int) -> None:
        self.keeps_from = k - 1

    def message_received(self, q: Address, message: SiteMessage) -> None:
        if isinstance(message, JoinRequest):
            self.ask(Change(change="join", who=q))
        elif isinstance(message, Dismissal) and self.is_of_another_system(message.views[-1]):
            pass
        elif q in dict(self.postponed):
            self.postponed.append((q, message))
        else:
            self.learn(q, message)
            if self.known and self.may_hold_lease(self.voted_out_by(message)):
                self.postponed.append((q, message))
            elif self.known:
                self.handle(q, Packet.of(message))

    def summoned(self, q: Address, message: ViewsMessage) -> None:
        self.wanted, self.replies, self.postponed = set(), {}, []
        if not self.known or self.view.id < message.views[-1].id:
            self.known, self.promised, self.accepted = [*message.views], 1, None
        self.handle(q, Packet.of(message))
        self.action = "SiteViewsWitnesses!Testify"
        self.due = dict.fromkeys(self.due, self.action)

    # -- Packets that arrive --------------------------------------------------------------------

    def is_of_another_system(self, view: SiteView) -> bool:
        if not self.known or view.id <= self.view.id:
            return False
        pairs = [(mine, other) for mine in self.view.sites for other in view.sites if mine.site == other.site]
        return not pairs or any(replaces(mine, other) for mine, other in pairs)

    def voted_out_by(self, message: ViewsMessage) -> set[Address]:
        if isinstance(message, ViewProposal) and message.views[-1].id == self.view.id:
            return self.left_out(message.proposal.view.sites) if message.proposal.ballot >= self.promised else set()
        return set()

    def may_resume(self) -> bool:
        firsts = dict(reversed(self.postponed)).values()
        return bool(self.known) and any(not self.may_hold_lease(self.voted_out_by(message)) for message in firsts)

    def resume(self) -> None:
        self.resumed, self.postponed = deque([*self.postponed, *self.resumed]), []

    def learn(self, q: Address, message: ViewsMessage) -> None:
        """Spec: SiteViews!Install, Cease."""
        last = message.views[-1]
        if self.known and last.id <= self.view.id:
            return
        if self.who in last.sites:
            self.known = self.known or [view for view in message.views if self.who not in view.sites]
            for view in message.views[self.view.id + 1 - message.views[0].id :]:
                self.install(q, view)
            return
        is_out = bool(self.known) or any(self.who in view.sites for view in message.views)
        if isinstance(message, Dismissal) and not is_out:
            self.may_give_up = not set(self.contacts) <= set(last.sites)
            is_unheard = set(self.contacts).isdisjoint(last.sites) and any(replaces(q, c) for c in self.contacts)
            is_out = message.past or is_unheard
        if is_out:
            self.cease(last)

    def cease(self, shown: SiteView) -> None:
        self.has_ceased, self.known, self.contacts = True, [], shown.sites
        self.resumed.clear()

    def install(self, q: Address, view: SiteView) -> None:
        told = self.left_out(view.sites).union(() if q in view.sites else view.sites)
        self.known.append(view)
        self.action = "SiteViewsHistory!Install"
        self.wanted = {c for c in self.wanted if self.is_open(c)}
        self.promised, self.accepted, self.replies = 1, None, {}
        self.dismissed, self.witnesses, self.evicted = set(), set(), set()
        self.excludable = None if self.excludable is None else set()
        if q != self.who:
            self.owe("SiteViewsHistory!PassedOn", told - {q}, Packet("Commitment", view.id))
        self.report()

    def handle(self, q: Address, packet: Packet) -> None:
        """Spec: SiteViews!Handle."""
        kind, view, ballot = packet.kind, self.view.id, packet.ballot
        is_request = kind in ("Interrogation", "ViewProposal")
        self.action = HANDLERS.get(kind, self.action)
        if packet.view < view:
            if is_request or kind == "Report":
                self.owe("SiteViewsHistory!Inform", [q], Packet("Commitment", view))
        elif kind == "Report":
            self.wanted |= {c for c in packet.wanted if c.change != "fail"}
        elif is_request and ballot < self.promised:
            self.owe("SiteViewsAgreement!Refuse", [q], Packet("Refusal", view, self.promised))
        elif kind == "Interrogation":
            self.follow(ballot)
            self.owe(self.action, [q], Packet("Response", view, ballot, self.accepted))
        elif kind == "ViewProposal":
            self.follow(ballot)
            self.accepted = packet.proposal
            self.owe(self.action, [q], Packet("Accepted", view, ballot))
        elif kind == "Refusal" and ballot > self.promised:
            self.follow(ballot)
        elif ballot == self.promised and kind == ("Accepted" if self.own_proposal() else "Response"):
            self.replies[q] = packet.proposal

    def follow(self, ballot: int) -> None:
        if self.replies and self.promised > 1:
            self.owe("SiteViewsAgreement!GivenUp", self.view.sites, Packet("Refusal", self.view.id, ballot))
        self.promised, self.replies = ballot, {}

    # -- Effects --------------------------------------------------------------------------------

    def check(self, machine: Machine, effects: Sequence[SiteViewsEffect], stopped: Collection[Address]) -> None:
        """Check that each effect of an input is allowed, and that no packet is left due."""
        for effect in effects:
            while True:
                try:
                    self.check_effect(effect)
                    break
                except WrongStep:  # a step that shows in no effect may have come first
                    if not self.resumed and self.may_resume():
                        self.resume()
                    if not self.take_silent_step():
                        raise
        if self.postponed and isinstance(machine, SiteViewsMachine) and self.may_resume() and not machine.may_resume():
            self.resume()  # it has not waited for its driver
        while self.take_silent_step():
            pass
        sent = [(e.to, Packet.of(e.payload)) for e in effects if isinstance(e, SendToSite)]  # type: ignore[arg-type]
        for (to, packet), source in self.due.items():
            is_sent = (to, packet) in sent or to in stopped
            if not is_sent and packet.kind == "Commitment":  # a later view will do
                is_sent = any(q == to and each.view >= packet.view for q, each in sent)
            require(source, is_sent, "{} does not send {} to {}", self.who, packet, to)
        self.due = {}
        is_right = self.has_ceased == any(isinstance(effect, Cease) for effect in effects)
        require("SiteViews!Cease", is_right, "{} is shown that it is out, but does not shut down", self.who)
        if isinstance(machine, SiteViewsMachine):
            self.check_site(machine)
        else:
            self.check_variables(machine)

    def take_silent_step(self) -> bool:
        if self.known and self.may_overrule():
            self.replies = dict.fromkeys(self.view.sites) | self.replies
        elif self.resumed:
            self.message_received(*self.resumed.popleft())
        else:
            return False
        return True

    def check_effect(self, effect: SiteViewsEffect) -> None:
        match effect:
            case SendToSite(to=to, payload=message) if isinstance(message, SiteMessage):
                if isinstance(message, Dismissal):
                    self.check_dismissal(to, message)
                if (to, packet := Packet.of(message)) not in self.allowed:
                    self.check_packet(to, packet, message)
            case InstallSiteView(view=view) if self.known and view.id > self.view.id:
                self.commit(view)
            case Cease() if not self.has_ceased:
                own = self.own_proposal()
                is_out = self.who not in own.view.sites if own else self.may_give_up and not self.known
                require("SiteViews!Cease", is_out, "{} shuts down, although nothing shows that it is out", self.who)
                if own:
                    self.commit(own.view)
                else:
                    self.cease(SiteView(id=1, sites=()))
            case _:
                pass

    def check_dismissal(self, to: Address, message: Dismissal) -> None:
        source = "SiteViewsHistory!Dismiss"
        require(source, self.known and to not in self.view.sites, "{} dismisses {}, no outsider", self.who, to)
        is_hidden = was_added(to, [view for view in self.known if view.id < self.oldest])
        is_true = was_added(to, self.known) if message.past else not is_hidden
        sentence = "{} dismisses {} with past={}, which must say whether it was in a forgotten view"
        require(source, is_true, sentence, self.who, to, message.past)

    def check_packet(self, to: Address, packet: Packet, message: SiteMessage) -> None:
        """Check a packet that is not due. It must be harmless, or begin an action of a coordinator."""
        who, kind = self.who, packet.kind
        is_in_place = not self.has_ceased and to != who and bool(self.known) != isinstance(message, JoinRequest)
        require("SiteViews!React", is_in_place, "{} sends {} to {}, which no action does now", who, packet, to)
        if isinstance(message, JoinRequest):
            return
        if kind == "Commitment":
            if packet.view > self.view.id:
                self.commit(message.views[-1])
            return
        is_current = packet.view == self.view.id and to in self.view.sites
        require("SiteViews!React", is_current, "{} is in {}, but sends {} to {}", who, Short(self.view), packet, to)
        if kind == "Report":
            is_true = packet.wanted and {c for c in packet.wanted if c.change != "fail"} <= self.wanted
            require("SiteViewsChanges!Reported", is_true, "{} sends {}, which is not what it wants", who, packet)
        elif kind in ("Interrogation", "ViewProposal"):
            if not self.replies or packet != self.request():
                if packet.proposal:
                    self.propose(packet.proposal)
                else:
                    self.interrogate(packet.ballot)
        else:
            is_true = kind == "Refusal" and packet.ballot == self.promised
            due = [each for q, each in self.due if q == to] or "nothing"
            sentence = "{} has promised ballot {} and sends {} to {}, but {} is due"
            require("SiteViews!Handle", is_true, sentence, who, self.promised, packet, to, due)

    def request(self) -> Packet:
        """What a coordinator asks for in its present phase."""
        own = self.own_proposal()
        return Packet("ViewProposal" if own else "Interrogation", self.view.id, self.promised, own)

    def interrogate(self, ballot: int) -> None:
        is_enabled = self.may_take_over() or self.may_reconsider()
        sentence = "{} suspects {} and begins ballot {}, but neither succeeds the leader {} nor has a stale proposal"
        leader = owner(self.view, self.promised)
        require("SiteViewsAgreement!TakeOver", is_enabled, sentence, self.who, self.gone(), ballot, leader)
        is_next = ballot > self.promised and owner(self.view, ballot) == self.who
        sentence = "{} begins ballot {}, instead of one of its own after ballot {}"
        require("SiteViewsAgreement!NextBallot", is_next, sentence, self.who, ballot, self.promised)
        self.promised, self.replies, self.action = ballot, {self.who: self.accepted}, "SiteViewsAgreement!Interrogate"
        self.owe(self.action, self.view.sites, self.request())

    def propose(self, proposal: Proposal) -> None:
        source, who, view, bound = "SiteViewsAgreement!Propose", self.who, proposal.view, self.bound()
        obstacle = self.why_not_propose()
        require(source, not obstacle, "{} proposes {}, although {}", who, Short(proposal), obstacle)
        sentence = "{} has found {} and proposes {}, but that must be {} under ballot {}"
        is_right = (proposal.ballot, proposal.free) == (self.promised, not bound) and (not bound or view == bound.view)
        choice = "the same view, bound," if bound else "free"
        require(source, is_right, sentence, who, Short(self.found()), Short(proposal), choice, self.promised)
        if not bound:
            sites, members, lists = self.successors()
            has = {"id": view.id, "sites": {*view.sites}, "members": {*view.members}, "list": view.nodes in lists}
            due = {"id": self.view.id + 1, "sites": sites, "members": members, "list": True}
            sentence = "{} proposes {}, which does not follow from {} and the changes {}"
            wanted = [*map(Short, self.wanted)]
            require_equal(source, has, due, sentence, who, Short(view), Short(self.view), wanted)
        self.accepted, self.replies, self.action = proposal, {who: None}, source
        self.owe(source, self.view.sites, self.request())

    def commit(self, view: SiteView) -> None:
        source, who = "SiteViewsAgreement!Commit", self.who
        if self.view.sites == (who,) and not self.accepted:  # no packet has shown the proposal
            self.propose(Proposal(ballot=1, view=view, free=True))
        is_own = self.accepted and self.accepted.view == view
        obstacle = self.why_not_commit() or ("" if is_own else "it has proposed another view")
        sentence = "{} commits {} with the votes of {}, although {}"
        require(source, not obstacle, sentence, who, Short(view), set(self.replies), obstacle)
        self.owe(source, self.view.sites + view.sites, Packet("Commitment", view.id))
        if who in view.sites:
            self.install(who, view)
        else:
            self.cease(view)

    # -- The end of an input --------------------------------------------------------------------

    def check_site(self, site: SiteViewsMachine) -> None:
        """Check the variables and the answers to the driver, and that no action of a coordinator is left enabled."""
        who = self.who
        if not self.known:
            sentence = "{} has no view, and must name as its contacts those that it was given or shown last"
            is_right = site.view is None and (set(site.contacts) == set(self.contacts) or not self.contacts)
            require("MessageChecks", is_right, sentence, who)
            return
        if self.view.sites == (who,) and site.accepted and not self.accepted:
            self.propose(site.accepted)
        self.check_variables(site)
        self.oldest = site.known[0].id
        is_kept = self.oldest <= max(self.keeps_from, self.known[0].id)
        require("SiteViewsHistory!Forget", is_kept, "{} forgets view {} too early", who, self.oldest - 1)
        if self.wanted or self.replies:
            is_due = self.may_take_over()
            require("SiteViewsAgreement!TakeOver", not is_due, "{} is next in line, but does not take over", who)
            sentence = "{} suspects {} by now, but keeps its proposal of {}"
            is_due, own = self.may_reconsider(), Short(self.accepted)
            require("SiteViewsAgreement!Reconsider", not is_due, sentence, who, self.gone(), own)
            require("SiteViewsAgreement!Propose", self.why_not_propose(), "{} can propose a view, but does not", who)
            require("SiteViewsAgreement!Commit", self.why_not_commit(), "{} can commit {}, but does not", who, own)
        if self.excludable is not None:
            self.check_leases(site)

    def check_variables(self, machine: Machine) -> None:
        has = machine.snapshot()
        has["known"] = has["known"] and has["known"]["id"]
        due = {"known": self.view.id, "promised": self.promised, "accepted": as_json(self.accepted)}
        if isinstance(machine, SiteViewsMachine):
            has["wanted"] = sorted(has["wanted"], key=str)
            wanted = sorted([c.as_json() for c in self.wanted], key=str)
            due |= {"wanted": wanted, "found": as_json(self.found()), "replies": as_json({*self.replies})}
        if (has := {name: has[name] for name in due}) != due:
            wrong = " and ".join(name for name in due if has[name] != due[name])
            sentence = "the last step of {} leaves it with another value of `{}` than the specification gives"
            require_equal(self.action, has, due, sentence, self.who, wrong)

    def check_leases(self, site: SiteViewsMachine) -> None:
        bound = self.bound()
        unwanted = self.gone().intersection(self.view.sites).union(*(self.voted_out_by(m) for _, m in self.postponed))
        unwanted |= self.left_out(bound.view.sites) if bound else set()
        sentence = "{} must refuse a lease to just the sites that it suspects, or waits to vote out"
        require_equal("Restrictions.unwanted", set(site.unwanted()), unwanted, sentence, self.who)
