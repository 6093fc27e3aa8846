"""Site views: the sites agree on one sequence of views; each view is decided by a majority of the one before.

The oldest site that is not suspected is the coordinator. It proposes the next view and commits it when a majority of
the current view has accepted. A coordinator that takes over first asks what has been accepted, and completes it if it
may have been committed. An excluded site stops. A minority cannot install views, unless witnesses vote with it
(``vsync.protocols.witness``), or an operator writes the others off.

A coordinator whose own proposal leaves out a site that it trusts again proposes anew, under its next ballot. So a
proposal that was made while the network was away excludes nobody who is back.

Every message includes the views that its receiver may lack. A site answers a message that is based on an old view with
the newer views. So a site that stays a member misses no view. A site that is missing from the last view that it is
shown has been excluded, and needs no others.

All who knew an excluded site may fail before they can tell it. So a site shows its views to each outsider that it hears
(``heard``). A joiner gives up when it sees so that none of its contacts is left.

When a machine comes back after a crash, its new incarnation replaces the earlier one in one view. So a machine has one
site in a view, however often it crashes.

A site forgets a view when no remaining site can lack it; the protocols above report that (``view_installed``). So a
site normally keeps two views, and more only while another site lags behind.

In the specification, a packet includes all views since the first. Here a message includes the views from the last one
that its receiver is known to have. A joiner gets all views that are kept, because it may have to pass them on to
others. Of the members of forgotten views, a site remembers one number for each machine: its latest incarnation. Earlier
incarnations never come again.

Spec: SiteViews.
Paper: Birman and Joseph 1987, sections 2.1, 2.4, 3.2; Ricciardi and Birman 1991.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterable
from itertools import filterfalse
from typing import Any

from vsync.actions import action, as_json
from vsync.effects import Cease, InstallSiteView, SendToSite, SetTimer, SiteViewsEffect
from vsync.errors import LocalProtocolError, RemoteProtocolError
from vsync.messages import (
    Accepted,
    Change,
    Commitment,
    Dismissal,
    Interrogation,
    JoinRequest,
    Proposal,
    Propounded,
    Refusal,
    Report,
    Response,
    SiteMessage,
    ViewsMessage,
)
from vsync.types import Address, SiteView

FIRST_BALLOT = 1
JOIN = "join"
JOIN_MS = (200, 400)


def fail(site: Address) -> Change:
    """The change that a site has failed; a site that wants it suspects the other."""
    return Change(change="fail", who=site)


def join(site: Address) -> Change:
    """The change that a new site joins."""
    return Change(change="join", who=site)


def start(process: Address) -> Change:
    """The change that a process joins the group."""
    return Change(change="start", who=process)


def stop(process: Address) -> Change:
    """The change that a process has crashed or leaves."""
    return Change(change="stop", who=process)


def whom(changes: Iterable[Change], kind: str) -> tuple[Address, ...]:
    """The sites or processes of all changes of this kind, in order.  Spec: SiteViews!Whom."""
    return tuple([change.who for change in changes if change.change == kind])


def majority(part: Iterable[Address], whole: tuple[Address, ...]) -> bool:
    """Whether the part has more than half of the whole.  Spec: VSTypes!Majority."""
    return 2 * len(set(part) & set(whole)) > len(whole)


def owner(view: SiteView, ballot: int) -> Address:
    """The site that owns a ballot; the sites take turns, by rank.  Spec: SiteViews!Owner."""
    return view.sites[(ballot - 1) % len(view.sites)]


def earlier(one: Address, other: Address) -> bool:
    """Whether one site is an earlier incarnation of the other's machine.  Spec: SiteViews!Earlier."""
    return one.site == other.site and one.incarnation < other.incarnation


def gone(sites: Iterable[Address], changes: Collection[Change]) -> tuple[Address, ...]:
    """Those of these sites that are suspected, or of whose machine a later incarnation would join.

    Spec: SiteViews!Gone.
    """
    if not changes:
        return ()
    failed: set[Address] = set()
    latest: dict[int, Address] = {}  # of each machine that would join
    for change in changes:
        if change.change == "fail":
            failed.add(change.who)
        elif change.change == "join":
            latest[change.who.site] = max(change.who, latest.get(change.who.site, change.who))
    if not latest:
        return tuple(filter(failed.__contains__, sites))
    return tuple(
        [site for site in sites if site in failed or (site.site in latest and earlier(site, latest[site.site]))]
    )


def coordinator(view: SiteView, changes: Collection[Change]) -> Address | None:
    """The oldest site that is not gone.  Spec: SiteViews!Coordinator."""
    failed = gone(view.sites, changes)
    return next(filterfalse(failed.__contains__, view.sites), None)


def successor(view: SiteView, changes: tuple[Change, ...]) -> SiteView:
    """The view after these changes. New sites and members come last, in the order of the changes.

    If no member stays, no process starts in that view. So the failure of the whole group has a view of its own, without
    members, and new processes start in the view after it.
    Spec: one of SiteViews!Successors.
    """
    failed, stopped = gone(view.sites, changes), whom(changes, "stop")
    joining = whom(changes, "join")
    stay = tuple(x for x in view.members if x not in stopped and x.at not in failed)
    failing = bool(view.members) and not stay
    started = () if failing else tuple(x for x in whom(changes, "start") if x.at not in failed)
    changed = bool(started) or stay != view.members
    return SiteView(
        id=view.id + 1,
        sites=tuple(s for s in (*view.sites, *joining) if s not in (*failed, *gone(joining, changes))),
        group=view.group + 1 if changed else view.group,
        members=stay + started,
    )


def later(a: Proposal | None, b: Proposal | None) -> Proposal | None:
    """The proposal with the higher ballot.  Spec: SiteViews!Later."""
    if a is None or (b is not None and b.ballot > a.ballot):
        return b
    return a


class SiteViewsMachine:
    """The part of a site that agrees with the others on views.

    Arguments: ``who`` is the address of the site; ``founding`` is the first view of the system, if the site is in it;
    with ``recording``, actions record their trace lines. The attributes bear the names of the TLA+ variables.
    """

    def __init__(self, who: Address, founding: SiteView | None = None, *, recording: bool = True) -> None:
        if founding is not None and who not in founding.sites:
            raise LocalProtocolError(f"{who} is not among the founders {founding.sites}; let it join instead")
        self.who = who
        self.recording = recording
        self.known: list[SiteView] = [founding] if founding else []
        self.wanted: tuple[Change, ...] = ()
        self.promised = FIRST_BALLOT
        self.accepted: Proposal | None = None
        self.found: Proposal | None = None
        self.replies: set[Address] = set()
        self.ceased = False
        self.shown_by: dict[Address, int] = {}  # the last view that each site has shown to have
        self.incarnations: dict[int, int] = {}  # for each machine, its latest incarnation in forgotten views
        self.numbers: dict[Address, int] = {}  # for each site, its latest process in forgotten views
        self.contacts: tuple[Address, ...] = ()  # whom it asks to be added; when it has ceased, whom the next may ask
        self.dismissed: dict[int, Address] = {}  # for each machine, the site that was dismissed in this view
        self.witnesses: frozenset[Address] = frozenset()  # of this view, as far as this site knows of them
        self.written_off: frozenset[Address] = frozenset()
        self.excludable: frozenset[Address] | None = None  # whom it may vote out of this view; None: anybody
        self.spared: frozenset[Address] = frozenset()  # whom it does not propose to exclude
        self.postponed: list[tuple[Address, ViewsMessage]] = []  # proposals that must wait, and what came after them

    # -- Inputs ---------------------------------------------------------------------------------

    def suspect(self, *suspected: Address) -> list[SiteViewsEffect]:
        """Take suspicions of the failure detector, which may be wrong.

        Sites that fell silent together are given together. Otherwise this site could propose a view without one of them
        before it is told of the others.
        """
        return self.judge(suspected=suspected)

    def trust(self, *trusted: Address) -> list[SiteViewsEffect]:
        """Withdraw the suspicions of these sites."""
        return self.judge(trusted=trusted)

    def judge(self, suspected: Iterable[Address] = (), trusted: Iterable[Address] = ()) -> list[SiteViewsEffect]:
        """Take all changes in the judgement of the failure detector, and only then act on them.

        Errors: ``LocalProtocolError`` if the site itself is suspected.
        """
        suspected = tuple(suspected)
        if self.who in suspected:
            raise LocalProtocolError(f"{self.who} cannot suspect itself")
        withdrawn = tuple(site for site in trusted if site in self.suspected)
        effects = self._trust(withdrawn) if withdrawn else []
        if new := tuple(site for site in suspected if self._may_want(fail(site))):
            effects += self._suspect(new)
        return effects + self._settle() if withdrawn or new else []

    def ask(self, c: Change) -> list[SiteViewsEffect]:
        """Ask for a change: a site joins, or a process of this site starts, leaves or has crashed."""
        if c.change == "fail":
            raise LocalProtocolError(f"{c.who} is suspected with suspect(), not asked for")
        return self._ask(c) + self._settle() if self._may_want(c) else []

    def join(self, contacts: tuple[Address, ...]) -> list[SiteViewsEffect]:
        """As a new site, ask these sites to be added; ask again until it is done."""
        if self.known:
            raise LocalProtocolError(f"{self.who} is a member of view {self.known[-1].id} already")
        self.contacts = contacts
        return self._request()

    def timer_fired(self, timer: str) -> list[SiteViewsEffect]:
        """Ask again to be added; a stale timer is ignored."""
        return self._request() if timer == JOIN and not self.known and not self.ceased else []

    def heard(self, q: Address) -> list[SiteViewsEffect]:
        """Note that q has sent something to this machine. If it is an outsider, tell it so, once in each view."""
        if not self.is_outsider(q) or join(q) in self.wanted or self.dismissed.get(q.site) == q:
            return []
        return self._dismiss(q)

    def count_on(self, witnesses: Iterable[Address], written_off: Iterable[Address] = ()) -> list[SiteViewsEffect]:
        """Note, for this view, which sites have crashed and left a witness, and which an operator has written off."""
        self.witnesses, self.written_off = frozenset(witnesses), frozenset(written_off)
        return self._settle()

    def restrict(self, excludable: Iterable[Address], spared: Iterable[Address] = ()) -> list[SiteViewsEffect]:
        """From now on, vote only for views that exclude none but these sites, and propose none without the spared.

        Each new view begins with nobody excludable. This only delays actions, as a slow site or network would.
        """
        self.excludable, self.spared = frozenset(excludable), frozenset(spared)
        postponed, self.postponed = self.postponed, []
        effects: list[SiteViewsEffect] = []
        for q, message in postponed:
            effects += [] if self.ceased else self.message_received(q, message)
        return effects + self._settle()

    def summon(self) -> list[SiteViewsEffect]:
        """As the coordinator, ask the witnesses that have not replied. They have no links: ask again until they do."""
        asked = self.witnesses.intersection(self.current.sites) - self.replies if self.replies else ()
        return [effect for q in sorted(asked) for effect in self._summon(q)]

    def view_installed(self, k: int) -> list[SiteViewsEffect]:
        """Note that the protocols above have installed view k, and forget older views.

        They install view k only when every site that continues from view k - 1 has it. So no remaining site lacks view
        k - 1. It is kept all the same: a site that joins in view k may need it as the view before its first.
        """
        assert not self.known or k <= self.current.id
        effects: list[SiteViewsEffect] = []
        while self.known and self.known[0].id < k - 1:
            effects += self._forget()
        return effects

    def message_received(self, q: Address, message: SiteMessage) -> list[SiteViewsEffect]:
        """Take a message from site q. The driver delivers none after this site has ceased.

        Errors: ``RemoteProtocolError`` for a message that no correct site q sends.
        """
        assert not self.ceased
        if isinstance(message, JoinRequest):
            return self.ask(join(q))
        self.check(q, message)
        if isinstance(message, Dismissal) and self.of_another_system(message.views[-1]):
            return []
        if any(q == sender for sender, _ in self.postponed):
            self.postponed.append((q, message))
            return []
        self.shown_by[q] = max(self.shown_by.get(q, 0), message.views[-1].id)
        effects = self._catch_up(q, message)
        if self.known and not self.may_exclude(self.proposed_out(message)):
            self.postponed.append((q, message))
        elif self.known and not (effects and isinstance(message, Commitment)):
            effects += self._handle(q, message)
        elif not effects and isinstance(message, Dismissal):
            effects += self._discard(q)
        return effects + self._settle()

    def check(self, q: Address, message: ViewsMessage) -> None:
        """Raise ``RemoteProtocolError`` for a message that no correct site q sends."""
        if not self.genuine(q, message):
            raise RemoteProtocolError(
                f"expected from {q} what it may say as a site of the views that it shows, and under its own ballot; "
                f"{message} came: drop it"
            )
        if self.known and message.views[0].id > self.current.id + 1 and not self.excluded_by(message):
            raise RemoteProtocolError(
                f"expected views that follow on view {self.current.id} of {self.who}, as it is shown all that it "
                f"lacks; from {q} came view {message.views[0].id}: drop it"
            )

    # -- Decisions ------------------------------------------------------------------------------

    @property
    def view(self) -> SiteView | None:
        """The view installed last, or None before a joiner's first.  Spec: SiteViews!Current."""
        return self.known[-1] if self.known else None

    @property
    def current(self) -> SiteView:
        """The view installed last, at a site that has one."""
        return self.known[-1]

    @property
    def suspects(self) -> tuple[Address, ...]:
        """The sites of the view that this site holds for gone.  Spec: SiteViews!Suspects."""
        return gone(self.current.sites, self.wanted) if self.wanted else ()

    @property
    def suspected(self) -> tuple[Address, ...]:
        """The sites that its failure detector suspects.  Spec: SiteViews!Suspected."""
        return whom(self.wanted, "fail")

    def is_outsider(self, q: Address) -> bool:
        """Whether this site has a view, and q is not in it."""
        return q not in self.known[-1].sites if self.known else False

    def is_open(self, c: Change) -> bool:
        """Whether the change can still be made.  Spec: SiteViews!Open."""
        match c.change:
            case "fail":
                return c.who in self.current.sites
            case "join":
                return not any(c.who == site or earlier(c.who, site) for view in self.known for site in view.sites)
            case "start":
                return c.who.at in self.current.sites and self._is_new(c.who)
            case _:
                member = c.who in self.current.members
                return c.who.at in self.current.sites and (member or self._is_new(c.who))

    def leads(self) -> bool:
        """Whether the site has promised to follow a ballot of its own.  Spec: SiteViews!Leads."""
        return owner(self.known[-1], self.promised) == self.who

    def proposing(self) -> bool:
        """Whether the site leads and has made its proposal.  Spec: SiteViews!Proposing."""
        return self.accepted is not None and self.accepted.ballot == self.promised and self.leads()

    def next_ballot(self) -> int:
        """This site's next ballot after the promised one.  Spec: SiteViews!NextBallot."""
        n = len(self.current.sites)
        return next(b for b in range(self.promised + 1, self.promised + n + 1) if owner(self.current, b) == self.who)

    def enough(self) -> bool:
        """Whether a majority of the current view has replied.  Spec: SiteViews!Enough."""
        return majority(self.replies, self.current.sites)

    def may_accept(self, ballot: int) -> bool:
        """Whether the site has not promised to follow a later ballot.  Spec: SiteViews!MayAccept."""
        return self.promised <= ballot

    def void(self, proposal: Proposal) -> bool:
        """Whether neither this proposal nor any of an earlier ballot is ever committed.  Spec: SiteViews!Void."""
        return proposal.free and owner(self.current, proposal.ballot) in self.replies

    def bound(self) -> Proposal | None:
        """The proposal that the site has found and must complete, if any.  Spec: SiteViews!Bound."""
        return None if self.found is None or self.void(self.found) else self.found

    def awaits(self) -> bool:
        """Whether the coordinator whose proposal was found works, and must reply first.  Spec: SiteViews!Awaits."""
        found = self.bound()
        return found is not None and found.free and owner(self.current, found.ballot) not in self.suspects

    def overtaken(self) -> bool:
        """Whether this site's proposal leaves out a site that it trusts again.  Spec: SiteViews!Overtaken."""
        if self.accepted is None or not self.accepted.free:
            return False
        return not {*self.accepted.view.sites, *self.suspects}.issuperset(self.current.sites)

    def to_propose(self) -> SiteView | None:
        """The view that the site may propose now, if any.  Spec: SiteViews!Propose, Proposals."""
        if not self.leads() or self.proposing() or self.awaits():
            return None
        if not (self.wanted if self.promised == FIRST_BALLOT else self.enough()):
            return None
        if found := self.bound():
            return found.view
        view = successor(self.current, self.wanted)
        return view if majority((*view.sites, *self.witnesses, *self.written_off), self.current.sites) else None

    def left_out(self, view: SiteView) -> set[Address]:
        """The sites that this successor of the current view excludes."""
        return set(self.current.sites).difference(view.sites)

    def proposed_out(self, message: ViewsMessage) -> set[Address]:
        """The sites that this site would vote out by accepting a message."""
        if not isinstance(message, Propounded) or message.views[-1].id != self.current.id:
            return set()
        return self.left_out(message.proposal.view) if self.may_accept(message.proposal.ballot) else set()

    def may_exclude(self, sites: set[Address]) -> bool:
        """Whether no lease keeps this site from voting these sites out.  Spec: Lease!MayExclude."""
        return self.excludable is None or sites <= self.excludable

    def may_resume(self) -> bool:
        """Whether a postponed proposal need not wait any more, for instance because a higher ballot has come."""
        first = dict(reversed(self.postponed))
        return any(self.may_exclude(self.proposed_out(message)) for message in first.values())

    def may_propose(self, view: SiteView) -> bool:
        """Whether nothing delays this proposal. One that has to be completed spares nobody."""
        left_out = self.left_out(view)
        return self.may_exclude(left_out) and (self.bound() is not None or self.spared.isdisjoint(left_out))

    def unwanted(self) -> set[Address]:
        """The sites that this site suspects, or waits to vote out."""
        waiting = [self.proposed_out(message) for _, message in self.postponed]
        if found := self.bound():
            waiting.append(self.left_out(found.view))
        return set(self.suspects).union(*waiting)

    def may_overrule(self) -> bool:
        """Whether only replies are missing of suspects that are written off.  Spec: SiteViews!AllLeftReplied."""
        if not self.written_off or self.enough():
            return False
        return set(self.current.sites) - self.replies <= self.written_off.intersection(self.suspects)

    def may_take_over(self) -> bool:
        """Whether this site must take over from a coordinator that it suspects."""
        return (
            owner(self.current, self.promised) in self.suspects and coordinator(self.current, self.wanted) == self.who
        )

    def may_reconsider(self) -> bool:
        """Whether this site must propose anew.  Spec: SiteViews!Reconsider."""
        return self.proposing() and self.overtaken()

    def may_commit(self) -> bool:
        """Whether a majority has accepted this site's proposal."""
        return self.proposing() and not self.overtaken() and self.enough()

    def excluded_by(self, message: ViewsMessage) -> bool:
        """Whether the message shows that this site has been excluded.  Spec: SiteViews!Excludes."""
        last = message.views[-1]
        was_in = last.id > self.current.id if self.known else any(self.who in view.sites for view in message.views)
        return was_in and self.who not in last.sites

    def of_another_system(self, view: SiteView) -> bool:
        """Whether a view with a higher number has no machine of this site's view, or an earlier incarnation of one.

        Such a view comes from a site that is left over when a system has lost its majority and was founded anew.
        """
        if not self.known or view.id <= self.current.id:
            return False
        mine = {site.site: site for site in self.current.sites}
        shared = [site for site in view.sites if site.site in mine]
        return not shared or any(earlier(site, mine[site.site]) for site in shared)

    def asks_in_vain(self, q: Address, message: ViewsMessage) -> bool:
        """Whether the message shows a joiner that nobody will add it.  Spec: a case of SiteViews!Foreign."""
        if self.known or not isinstance(message, Dismissal):
            return False
        replaced = any(earlier(contact, q) for contact in self.contacts)
        return message.past or (replaced and set(self.contacts).isdisjoint(message.views[-1].sites))

    def stale(self, message: ViewsMessage) -> bool:
        """Whether the message has become useless for good.  Spec: SiteViews!Stale."""
        old = message.views[-1].id < self.current.id
        match message:
            case Commitment():
                return True
            case Response():
                return old or message.ballot != self.promised or self.proposing()
            case Accepted():
                return old or message.ballot != self.promised
            case Refusal():
                return old or message.ballot <= self.promised
            case _:
                return False

    def genuine(self, q: Address, message: ViewsMessage) -> bool:
        """Whether a correct site q may send this message.  Spec: SiteViews!Genuine."""
        view = message.views[-1]
        match message:
            case Propounded(proposal=Proposal(ballot=ballot)) | Interrogation(ballot=ballot):
                return owner(view, ballot) == q
            case Response(ballot=ballot) | Accepted(ballot=ballot):
                return q in view.sites and owner(view, ballot) == self.who
            case Commitment(views=views):
                before = views[-2:-1] or tuple(known for known in self.known if known.id == view.id - 1)
                return q in view.sites or not before or q in before[0].sites
            case Report() | Refusal():
                return q in view.sites

    # -- Actions --------------------------------------------------------------------------------

    @action("SiteViews!Suspect")
    def _suspect(self, Q: tuple[Address, ...]) -> list[SiteViewsEffect]:
        """Suspect the sites Q: ask for a view without them."""
        return self._want(*map(fail, Q))

    @action("SiteViews!Trust")
    def _trust(self, Q: tuple[Address, ...]) -> list[SiteViewsEffect]:
        """Withdraw the suspicions of the sites Q."""
        trusted = [*map(fail, Q)]
        self.wanted = tuple(change for change in self.wanted if change not in trusted)
        return self._report()

    @action("SiteViews!Ask")
    def _ask(self, c: Change) -> list[SiteViewsEffect]:
        """Ask for a change, for a new site or a process of this site."""
        return self._want(c)

    @action("SiteViews!ReceiveReport")
    def _receive_report(self, q: Address, wanted: tuple[Change, ...]) -> list[SiteViewsEffect]:
        """Adopt the changes that q asks for; its suspicions are only a hint for the failure detector."""
        asked = tuple(change for change in wanted if change.change != "fail" and change not in self.wanted)
        self.wanted += asked
        return []

    @action("SiteViews!Propose")
    def _propose(self, view: SiteView) -> list[SiteViewsEffect]:
        """Propose a view to the sites of the current one: step 1."""
        proposal = Proposal(ballot=self.promised, view=view, free=not self.bound())
        self.accepted = proposal
        self.found = None
        self.replies = {self.who}
        return self._to_others(lambda views: Propounded(views=views, proposal=proposal))

    @action("SiteViews!TakeOver")
    def _take_over(self) -> list[SiteViewsEffect]:
        """Take over from a coordinator that failed."""
        assert self.may_take_over()
        return self._interrogate()

    @action("SiteViews!Reconsider")
    def _reconsider(self) -> list[SiteViewsEffect]:
        """Begin anew, because the proposal of this site leaves out a site that it trusts again."""
        assert self.may_reconsider()
        return self._interrogate()

    def _interrogate(self) -> list[SiteViewsEffect]:
        """Ask the sites of the current view what they have accepted: step 0.  Spec: SiteViews!Interrogate."""
        ballot = self.next_ballot()
        self.promised = ballot
        self.found = self.accepted
        self.replies = {self.who}
        return self._to_others(lambda views: Interrogation(views=views, ballot=ballot))

    @action("SiteViews!Respond")
    def _respond(self, q: Address, ballot: int) -> list[SiteViewsEffect]:
        """Tell a new coordinator what this site has accepted, and promise to follow it."""
        gone = self._give_up(ballot)
        self._follow(ballot)
        accepted = self.accepted
        return gone + self._to((q,), lambda views: Response(views=views, ballot=ballot, proposal=accepted))

    @action("SiteViews!ReceiveResponse")
    def _receive_response(self, q: Address, proposal: Proposal | None) -> list[SiteViewsEffect]:
        """Learn what q has accepted."""
        self.found = later(self.found, proposal)
        self.replies.add(q)
        return []

    @action("SiteViews!Acknowledge")
    def _acknowledge(self, q: Address, proposal: Proposal) -> list[SiteViewsEffect]:
        """Accept a proposal, and tell its coordinator."""
        gone = self._give_up(proposal.ballot)
        self._follow(proposal.ballot)
        self.accepted = proposal
        return gone + self._to((q,), lambda views: Accepted(views=views, ballot=proposal.ballot))

    @action("SiteViews!ReceiveAcknowledgement")
    def _receive_acknowledgement(self, q: Address) -> list[SiteViewsEffect]:
        """Count q among the sites that have accepted."""
        self.replies.add(q)
        return []

    @action("SiteViews!Refuse")
    def _refuse(self, q: Address) -> list[SiteViewsEffect]:
        """Tell a coordinator that this site follows a later ballot."""
        promised = self.promised
        return self._to((q,), lambda views: Refusal(views=views, ballot=promised))

    @action("SiteViews!ReceiveRefusal")
    def _receive_refusal(self, q: Address, ballot: int) -> list[SiteViewsEffect]:
        """Follow the later ballot that q reports."""
        gone = self._give_up(ballot)
        self._follow(ballot)
        return gone

    @action("SiteViews!Commit")
    def _commit(self) -> list[SiteViewsEffect]:
        """Tell the sites of both views that the proposed one is decided: step 2."""
        assert self.may_commit()
        assert self.accepted is not None
        view = self.accepted.view
        sites = dict.fromkeys((*self.current.sites, *view.sites))
        others = tuple(site for site in sites if site != self.who)
        return self._to(others, lambda views: Commitment(views=views), (*self.known, view))

    @action("SiteViews!Install")
    def _install(self, q: Address, view: SiteView, previous: SiteView) -> list[SiteViewsEffect]:
        """Install the next view, and begin afresh for the one after it: nothing promised, nothing accepted."""
        assert self.who in view.sites
        self.known = [*self.known, view]
        self.wanted = tuple(change for change in self.wanted if self.is_open(change))
        self.promised = FIRST_BALLOT
        self.accepted = None
        self.found = None
        self.replies = set()
        self.dismissed = {}
        self.witnesses = self.written_off = frozenset()
        self.excludable = None if self.excludable is None else frozenset()
        return [InstallSiteView(view=view, previous=previous), *self._pass_on(q, previous), *self._report()]

    @action("SiteViews!Inform")
    def _inform(self, q: Address) -> list[SiteViewsEffect]:
        """Send the newer views to a site that acts on an old one."""
        return self._to((q,), lambda views: Commitment(views=views))

    @action("SiteViews!Dismiss")
    def _dismiss(self, q: Address) -> list[SiteViewsEffect]:
        """Show the views to a site that is not in the last one."""
        self.dismissed[q.site] = q
        return self._to((q,), lambda views: Dismissal(views=views, past=self._is_of_the_past(join(q))))

    @action("SiteViews!Summon")
    def _summon(self, q: Address) -> list[SiteViewsEffect]:
        """Ask a witness what the sites were asked."""
        if self.accepted and self.proposing():
            return [SendToSite(to=q, payload=Propounded(views=tuple(self.known), proposal=self.accepted))]
        return [SendToSite(to=q, payload=Interrogation(views=tuple(self.known), ballot=self.promised))]

    @action("SiteViews!Overrule")
    def _overrule(self) -> list[SiteViewsEffect]:
        """Count the sites that are written off as if they had replied."""
        self.replies = set(self.current.sites)
        return []

    @action("SiteViews!Discard")
    def _discard(self, q: Address) -> list[SiteViewsEffect]:
        """Drop a message that has become useless."""
        return []

    @action("SiteViews!Forget")
    def _forget(self) -> list[SiteViewsEffect]:
        """Forget the oldest view that is kept; remember only the latest incarnations and processes in it."""
        view = self.known[0]
        self.known = self.known[1:]
        for site in view.sites:
            self.incarnations[site.site] = max(site.incarnation, self.incarnations.get(site.site, 0))
        numbers = Counter({x.at: x.number for x in sorted(view.members)}) | Counter(self.numbers)
        self.numbers = {site: number for site, number in numbers.items() if site in self.current.sites}
        self.shown_by = {site: k for site, k in self.shown_by.items() if site in self.current.sites}
        return []

    @action("SiteViews!Cease")
    def _cease(self, q: Address) -> list[SiteViewsEffect]:
        """Stop, because the next view excludes this site."""
        self.known, self.wanted, self.replies = [], (), set()
        self.promised, self.accepted, self.found = FIRST_BALLOT, None, None
        self.ceased = True
        return [Cease()]

    # -- Helpers --------------------------------------------------------------------------------

    def _may_want(self, c: Change) -> bool:
        return bool(self.known) and c not in self.wanted and self.is_open(c) and not self._is_of_the_past(c)

    def _is_of_the_past(self, c: Change) -> bool:
        """Whether the site or process was in a forgotten view and is in none that is kept."""
        if c.change == "join":
            return c.who.incarnation <= self.incarnations.get(c.who.site, 0)
        return c.change != "fail" and self._is_new(c.who) and c.who.number <= self.numbers.get(c.who.at, 0)

    def _want(self, *changes: Change) -> list[SiteViewsEffect]:
        assert all(map(self._may_want, changes))
        self.wanted = (*self.wanted, *changes)
        return self._report()

    def _is_new(self, process: Address) -> bool:
        return not any(process in view.members for view in self.known)

    def _follow(self, ballot: int) -> None:
        """Spec: SiteViews!Follow."""
        self.promised = ballot
        self.found = None
        self.replies = set()

    def _give_up(self, ballot: int) -> list[SiteViewsEffect]:
        """Tell the others of a later ballot, if this site leads an earlier one.  Spec: SiteViews!GivenUp."""
        if self.leads() and FIRST_BALLOT < self.promised < ballot:
            return self._to_others(lambda views: Refusal(views=views, ballot=ballot))
        return []

    def _pass_on(self, q: Address, previous: SiteView) -> list[SiteViewsEffect]:
        """Send the view to the sites that might never get it if q fails now.  Spec: SiteViews!PassedOn."""
        view = self.current
        excluded = [site for site in previous.sites if site not in view.sites] if q != self.who else []
        orphaned = view.sites if q not in view.sites else ()
        missing = tuple(site for site in (*excluded, *orphaned) if site not in (self.who, q))
        return self._to(missing, lambda views: Commitment(views=views))

    def _report(self) -> list[SiteViewsEffect]:
        """Tell the coordinator which changes this site asks for.  Spec: SiteViews!Reported."""
        to, wanted = coordinator(self.current, self.wanted), self.wanted
        if not wanted or to is None or to == self.who:
            return []
        return self._to((to,), lambda views: Report(views=views, wanted=wanted))

    def _request(self) -> list[SiteViewsEffect]:
        requests = [SendToSite(to=contact, payload=JoinRequest()) for contact in self.contacts]
        return [*requests, SetTimer(timer=JOIN, min_ms=JOIN_MS[0], max_ms=JOIN_MS[1])]

    def _catch_up(self, q: Address, message: ViewsMessage) -> list[SiteViewsEffect]:
        """Install, in order, the views in a message that this site lacks; or cease."""
        effects: list[SiteViewsEffect] = []
        while (taken := self._learn(q, message)) is not None:
            effects += taken
        return effects

    def _learn(self, q: Address, message: ViewsMessage) -> list[SiteViewsEffect] | None:
        """Take one action because of a view that this site lacks, if the message has one."""
        if self.ceased:
            return None
        if self.excluded_by(message) or self.asks_in_vain(q, message):
            self.contacts = message.views[-1].sites
            return self._cease(q)
        before = self.known or self._before_the_first(message.views)
        for view in message.views:
            if before and view.id == before[-1].id + 1:
                self.known = before
                return self._install(q, view, before[-1])
        return None

    def _before_the_first(self, views: tuple[SiteView, ...]) -> list[SiteView]:
        """The views before a joiner's first, from those in a message; other remaining sites may lack them."""
        first = next((i for i, view in enumerate(views) if self.who in view.sites), 0)
        return list(views[:first])

    def _handle(self, q: Address, message: ViewsMessage) -> list[SiteViewsEffect]:
        """Take the action that the message asks for."""
        if self.stale(message):
            return self._discard(q)
        if message.views[-1].id < self.current.id:
            return self._inform(q)
        match message:
            case Report(wanted=wanted):
                return self._receive_report(q, wanted)
            case Interrogation(ballot=ballot):
                return self._respond(q, ballot) if self.may_accept(ballot) else self._refuse(q)
            case Propounded(proposal=proposal):
                may = self.may_accept(proposal.ballot)
                return self._acknowledge(q, proposal) if may else self._refuse(q)
            case Response(proposal=found):
                return self._receive_response(q, found)
            case Accepted():
                return self._receive_acknowledgement(q)
            case Refusal(ballot=ballot):
                return self._receive_refusal(q, ballot)
            case Commitment():
                raise AssertionError("a commitment that shows nothing new is stale")

    def _settle(self) -> list[SiteViewsEffect]:
        """Take every action that is due as coordinator, until none is left."""
        effects: list[SiteViewsEffect] = []
        while self.known and (self.wanted or self.replies or self.written_off):  # else nothing is asked or begun
            if self.may_commit():
                assert self.accepted is not None
                view = self.accepted.view
                effects += self._commit()
                own = Commitment(views=(self.current, view))
                effects += self._catch_up(self.who, own)
            elif self.may_reconsider():
                effects += self._reconsider()
            elif (view_to := self.to_propose()) is not None and self.may_propose(view_to):
                effects += self._propose(view_to)
            elif self.may_take_over():
                effects += self._take_over()
            elif self.may_overrule():
                effects += self._overrule()
            else:
                break
        return effects

    def _to_others(self, build: Callable[[tuple[SiteView, ...]], ViewsMessage]) -> list[SiteViewsEffect]:
        return self._to(tuple(site for site in self.current.sites if site != self.who), build)

    def _to(
        self,
        sites: tuple[Address, ...],
        build: Callable[[tuple[SiteView, ...]], ViewsMessage],
        views: tuple[SiteView, ...] | None = None,
    ) -> list[SiteViewsEffect]:
        """Send each of these sites a message with the views that it may lack."""
        mine = tuple(self.known) if views is None else views
        return [SendToSite(to=site, payload=build(self._shown_to(site, mine))) for site in sites]

    def _shown_to(self, site: Address, views: tuple[SiteView, ...]) -> tuple[SiteView, ...]:
        since = self.shown_by.get(site, 0)
        return tuple(view for view in views if view.id >= since) or views[-1:]

    def snapshot(self) -> dict[str, Any]:
        """The variables of the site under their TLA+ names; for ``known``, only the last view."""
        return {
            "known": as_json(self.view),
            "wanted": as_json(self.wanted),
            "promised": self.promised,
            "accepted": as_json(self.accepted),
            "found": as_json(self.found),
            "replies": as_json(self.replies),
        }
