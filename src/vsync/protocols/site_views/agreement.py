"""The agreement on the next view: one instance of Paxos per view, among the sites of the current one.

All sites must install the same sequence of views, even if they disagree on who has failed. Suppose that a partition
separates A from B and C, and each side suspects the other. If each installed a view of its own, there would be two
systems. So a majority of the current view decides the next one:

1. The *coordinator*, the oldest site that is not suspected, proposes the current view with the ``wanted`` changes.
2. When a majority has accepted, the coordinator commits, and the sites install the view.

For example, A, B and C are in a view, and A suspects C. A proposes a view of A and B, and B accepts it. With A's own
vote that is ``enough``, so A commits.

A coordinator may crash after it has committed, but before anybody has heard of that. So attempts are numbered by
*ballots*, each of which has one ``owner``. The oldest site owns the first. Any other coordinator begins with one more
phase, the *prepare* phase of Paxos:

0. It *interrogates* the sites under a higher ballot: what have they accepted? If it has ``found`` a proposal that may
   have been committed, it is ``bound`` to propose that again. Otherwise its proposal is ``free``.

There are two additions to Paxos. A coordinator starts over if its own free proposal excludes a site that it trusts
again, so that a proposal from a network outage excludes no site that is reachable again. And crashed sites can count
towards the majority: a *witness* votes from their stored votes (``witness``), or an operator *evicts* them.

From ``ViewHistory`` come ``known``, the views that the site keeps, and ``current``, the last of them. ``_to`` and
``_to_others`` send a message together with the views that its receiver may lack. The *voters* are the sites that count
towards a majority. In the actions, q is the sender of the message, and Q is a set of sites.

Spec: SiteViews.
Paper: Birman and Joseph 1987, sections 2.1, 2.4, 3.2; Ricciardi and Birman 1991.
"""

from __future__ import annotations

from typing import Any

from vsync.actions import action, as_json
from vsync.effects import Cease, InstallSiteView, SendToSite, SiteViewsEffect
from vsync.messages import (
    Accepted,
    Change,
    Commitment,
    Interrogation,
    Proposal,
    Refusal,
    Report,
    Response,
    ViewProposal,
)
from vsync.protocols.site_views.definitions import (
    FIRST_BALLOT,
    coordinator,
    fail,
    gone,
    later,
    majority,
    owner,
    successor,
    whom,
)
from vsync.protocols.site_views.history import ViewHistory
from vsync.types import Address, SiteView


class Agreement(ViewHistory):
    """The variables, guards and actions of one site in the agreement. ``SiteViewsMachine`` decides when it acts."""

    def __init__(self, who: Address, initial_view: SiteView | None, *, recording: bool) -> None:
        super().__init__(who, initial_view, recording=recording)
        # The changes that this site asks for; to suspect a site is to want its failure.
        self.wanted: tuple[Change, ...] = ()
        self.promised = FIRST_BALLOT  # it accepts no proposal with a lower ballot
        self.accepted: Proposal | None = None  # the proposal that it accepted last
        self.found: Proposal | None = None  # as a new coordinator: the latest proposal among the responses
        self.replies: set[Address] = set()  # as the coordinator: who has replied in this phase
        self.ceased = False  # whether it has learned of its exclusion, and has shut down
        self.witnesses: frozenset[Address] = frozenset()  # crashed sites of this view whose witnesses vote
        self.evicted: frozenset[Address] = frozenset()  # sites of this view that an operator has declared lost

    # -- Decisions ------------------------------------------------------------------------------

    @property
    def suspects(self) -> tuple[Address, ...]:
        """The sites of the view that this site considers gone.  Spec: SiteViews!Suspects."""
        return gone(self.current.sites, self.wanted) if self.wanted else ()  # the test only saves work

    @property
    def suspected(self) -> tuple[Address, ...]:
        """The sites that its failure detector suspects.  Spec: SiteViews!Suspected."""
        return whom(self.wanted, "fail")

    def may_want(self, c: Change) -> bool:
        """Whether the change is new to this site, and can still be made."""
        # A request to join may arrive long after the site has joined and failed. It must not bring the site back.
        return bool(self.known) and c not in self.wanted and self.is_open(c) and not self.is_forgotten(c)

    def leads(self) -> bool:
        """Whether the ballot that this site has promised is its own.  Spec: SiteViews!Leads."""
        return owner(self.current, self.promised) == self.who

    def proposing(self) -> bool:
        """Whether the site leads and has made its proposal.  Spec: SiteViews!Proposing."""
        return self.accepted is not None and self.accepted.ballot == self.promised and self.leads()

    def next_ballot(self) -> int:
        """This site's next ballot after the promised one.  Spec: SiteViews!NextBallot.

        Ballots go round by rank: among three sites, the oldest owns 1, 4, 7 and so on.
        """
        n = len(self.current.sites)
        return next(b for b in range(self.promised + 1, self.promised + n + 1) if owner(self.current, b) == self.who)

    def enough(self) -> bool:
        """Whether a majority of the current view's voters has replied.  Spec: SiteViews!Enough."""
        return majority(self.replies, self.current.voters)

    def may_accept(self, ballot: int) -> bool:
        """Whether the site has not promised a higher ballot.  Spec: SiteViews!MayAccept."""
        # This is the promise of Paxos. A new coordinator chooses by what the sites had accepted when they replied. If
        # one accepted an older ballot afterwards, two different views could be committed under one number.
        return self.promised <= ballot

    def void(self, proposal: Proposal) -> bool:
        """Whether neither this proposal nor one with a lower ballot can be committed.  Spec: SiteViews!Void.

        For example, A proposed freely under ballot 1, and now answers B's interrogation under ballot 2, still in the
        old view. So A has not committed, and never will under ballot 1. B may then propose what it likes.
        """
        # Only a ballot's owner commits under it, and by replying it has promised not to. If its choice was free, it had
        # also made sure that no earlier proposal can be committed.
        return proposal.free and owner(self.current, proposal.ballot) in self.replies

    def bound(self) -> Proposal | None:
        """The proposal that the site has found and must complete, if any.  Spec: SiteViews!Bound."""
        return None if self.found is None or self.void(self.found) else self.found

    def awaits(self) -> bool:
        """Whether the owner of the found proposal is not suspected, and must reply first.  Spec: SiteViews!Awaits."""
        found = self.bound()
        # Its reply either makes the proposal void, or shows that it was committed. Without waiting, this site would
        # complete a proposal from a network outage, and exclude sites that are reachable again.
        return found is not None and found.free and owner(self.current, found.ballot) not in self.suspects

    def overtaken(self) -> bool:
        """Whether this site's proposal excludes a site that it trusts again.  Spec: SiteViews!Overtaken."""
        # A proposal that was not free may have been committed, so it must be completed as it is.
        if self.accepted is None or not self.accepted.free:
            return False
        excluded = set(self.current.sites).difference(self.accepted.view.sites)
        return not excluded.issubset(self.suspects)

    def outdated(self) -> bool:
        """Whether this site's proposal excludes a witness, but keeps a suspect.  Spec: SiteViews!Outdated.

        For example, A proposes a view without C, and then B crashes before it votes. C's witness can give A a majority
        now. But in a view of A and B, A would be stuck, so it starts over and excludes both.
        """
        if self.accepted is None or not self.accepted.free:
            return False
        kept = set(self.accepted.view.sites)
        # The proposed view might have no running majority, whereas the current one has the vote of the witness.
        excludes_witness = not kept.issuperset(self.witnesses.intersection(self.current.sites))
        return excludes_witness and not kept.isdisjoint(self.suspects)

    def to_propose(self) -> SiteView | None:
        """The view that the site may propose now, if any.  Spec: SiteViews!Propose, Proposals."""
        if not self.leads() or self.proposing() or self.awaits():
            return None
        # Under the first ballot nothing can have been accepted earlier, so a wanted change is enough. Under a later one
        # the site needs a majority of responses: only that is sure to include a site that accepted a committed view.
        is_due = bool(self.wanted) if self.promised == FIRST_BALLOT else self.enough()
        if not is_due:
            return None
        # That proposal may have been committed. To propose another could give two different views the same number.
        if found := self.bound():
            return found.view
        view = successor(self.current, self.wanted)
        # A minority blocks instead of excluding the majority. Sites that are known to have ended count as staying,
        # because they cannot continue elsewhere.
        keeps_majority = majority((*view.sites, *self.witnesses, *self.evicted), self.current.voters)
        # A view without voters could never have a successor.
        return view if keeps_majority and view.voters else None

    def may_take_over(self) -> bool:
        """Whether this site is the successor of a coordinator that it suspects.  Spec: SiteViews!TakeOver."""
        # A younger leader that is not suspected is left to finish.
        return (
            owner(self.current, self.promised) in self.suspects and coordinator(self.current, self.wanted) == self.who
        )

    def may_reconsider(self) -> bool:
        """Whether this site must replace its own proposal.  Spec: SiteViews!Reconsider."""
        return self.proposing() and (self.overtaken() or self.outdated())

    def may_commit(self) -> bool:
        """Whether a majority has accepted this site's proposal.  Spec: SiteViews!Commit."""
        # With less than a majority, both sides of a partition could commit a view.
        return self.proposing() and not self.overtaken() and self.enough()

    def may_overrule(self) -> bool:
        """Whether the only missing replies are those of sites that are both evicted and suspected.

        Spec: SiteViews!AllLeftReplied.
        """
        if not self.evicted or self.enough():
            return False
        # Every other site must have replied, since any one of them may know a later view.
        return set(self.current.sites) - self.replies <= self.evicted.intersection(self.suspects)

    # -- Actions: asking for changes ------------------------------------------------------------

    @action("SiteViews!Suspect")
    def _suspect(self, Q: tuple[Address, ...]) -> list[SiteViewsEffect]:
        """Suspect the sites Q: ask for a view without them."""
        return self._want(*map(fail, Q))

    @action("SiteViews!Trust")
    def _trust(self, Q: tuple[Address, ...]) -> list[SiteViewsEffect]:
        """Withdraw the suspicions of the sites Q."""
        trusted = [*map(fail, Q)]
        assert all(change in self.wanted for change in trusted)
        self.wanted = tuple(change for change in self.wanted if change not in trusted)
        return self._report()

    @action("SiteViews!Ask")
    def _ask(self, c: Change) -> list[SiteViewsEffect]:
        """Ask for a change on behalf of a new site, or of a local process."""
        return self._want(c)

    @action("SiteViews!ReceiveReport")
    def _receive_report(self, q: Address, wanted: tuple[Change, ...]) -> list[SiteViewsEffect]:
        """Adopt the changes that q asks for, except its suspicions, which are only a hint for the failure detector."""
        # If suspicions were adopted, one site with a bad link could have healthy sites excluded.
        self.wanted += tuple(change for change in wanted if change.change != "fail" and change not in self.wanted)
        return []

    def _want(self, *changes: Change) -> list[SiteViewsEffect]:
        """Add changes to the wanted ones, and report them.  Spec: SiteViews!Want."""
        assert all(map(self.may_want, changes))
        self.wanted = (*self.wanted, *changes)
        return self._report()

    def _report(self) -> list[SiteViewsEffect]:
        """Tell the coordinator which changes this site asks for.  Spec: SiteViews!Reported."""
        to, wanted = coordinator(self.current, self.wanted), self.wanted
        # A coordinator needs no report from itself.
        if not wanted or to is None or to == self.who:
            return []
        return self._to((to,), lambda views: Report(views=views, wanted=wanted))

    # -- Actions: phase 0, a new coordinator ----------------------------------------------------

    @action("SiteViews!TakeOver")
    def _take_over(self) -> list[SiteViewsEffect]:
        """Take over from a suspected coordinator."""
        assert self.may_take_over()
        return self._interrogate()

    @action("SiteViews!Reconsider")
    def _reconsider(self) -> list[SiteViewsEffect]:
        """Start over, because this site's proposal was made under other suspicions."""
        assert self.may_reconsider()
        return self._interrogate()

    def _interrogate(self) -> list[SiteViewsEffect]:
        """Ask the sites of the current view what they have accepted.  Spec: SiteViews!Interrogate."""
        ballot = self.next_ballot()
        self.promised = ballot
        self.found = self.accepted  # this site's own vote is the first response
        self.replies = {self.who}
        return self._to_others(lambda views: Interrogation(views=views, ballot=ballot))

    @action("SiteViews!Respond")
    def _respond(self, q: Address, ballot: int) -> list[SiteViewsEffect]:
        """Promise the ballot of a new coordinator, and tell it what this site has accepted."""
        assert self.may_accept(ballot)
        refusals = self._follow(ballot)
        return refusals + self._to((q,), lambda views: Response(views=views, ballot=ballot, proposal=self.accepted))

    @action("SiteViews!ReceiveResponse")
    def _receive_response(self, q: Address, proposal: Proposal | None) -> list[SiteViewsEffect]:
        """Learn what q has accepted."""
        # Of several proposals, it is the one with the highest ballot that may have been committed.
        self.found = later(self.found, proposal)
        self.replies.add(q)
        return []

    @action("SiteViews!Refuse")
    def _refuse(self, q: Address) -> list[SiteViewsEffect]:
        """Tell a coordinator that this site has promised a higher ballot."""
        return self._to((q,), lambda views: Refusal(views=views, ballot=self.promised))

    @action("SiteViews!ReceiveRefusal")
    def _receive_refusal(self, q: Address, ballot: int) -> list[SiteViewsEffect]:
        """Promise the higher ballot that q reports."""
        assert ballot > self.promised
        return self._follow(ballot)

    def _follow(self, ballot: int) -> list[SiteViewsEffect]:
        """Promise a ballot. A site that led a lower one tells the others.  Spec: SiteViews!Follow, GivenUp."""
        # Without the announcement, an older site could wait forever for this one to finish, if the owner of the higher
        # ballot crashes. Nobody waits for the first ballot in that way.
        gives_up = self.leads() and FIRST_BALLOT < self.promised < ballot
        self.promised = ballot
        self.found = None
        self.replies = set()
        return self._to_others(lambda views: Refusal(views=views, ballot=ballot)) if gives_up else []

    # -- Actions: phase 1, the proposal ---------------------------------------------------------

    @action("SiteViews!Propose")
    def _propose(self, view: SiteView) -> list[SiteViewsEffect]:
        """Propose a view to the sites of the current one."""
        assert self.to_propose() is not None
        proposal = Proposal(ballot=self.promised, view=view, free=not self.bound())
        self.accepted = proposal
        self.found = None
        self.replies = {self.who}
        return self._to_others(lambda views: ViewProposal(views=views, proposal=proposal))

    @action("SiteViews!Acknowledge")
    def _acknowledge(self, q: Address, proposal: Proposal) -> list[SiteViewsEffect]:
        """Accept a proposal, and tell its coordinator."""
        assert self.may_accept(proposal.ballot)
        refusals = self._follow(proposal.ballot)
        self.accepted = proposal
        return refusals + self._to((q,), lambda views: Accepted(views=views, ballot=proposal.ballot))

    @action("SiteViews!ReceiveAcknowledgement")
    def _receive_acknowledgement(self, q: Address) -> list[SiteViewsEffect]:
        """Count q among the sites that have accepted."""
        self.replies.add(q)
        return []

    # -- Actions: replies on behalf of crashed sites, in phases 0 and 1 -------------------------

    @action("SiteViews!Summon")
    def _summon(self, q: Address) -> list[SiteViewsEffect]:
        """Send a witness the request of the current phase."""
        assert q in self.witnesses
        if self.accepted and self.proposing():  # the first operand is only for the type checker
            return [SendToSite(to=q, payload=ViewProposal(views=tuple(self.known), proposal=self.accepted))]
        return [SendToSite(to=q, payload=Interrogation(views=tuple(self.known), ballot=self.promised))]

    @action("SiteViews!Overrule")
    def _overrule(self) -> list[SiteViewsEffect]:
        """Count the evicted sites as if they had replied."""
        assert self.may_overrule()
        self.replies = set(self.current.sites)
        return []

    # -- Actions: phase 2, the commit -----------------------------------------------------------

    @action("SiteViews!Commit")
    def _commit(self) -> list[SiteViewsEffect]:
        """Tell the sites of both views that the proposed one is decided."""
        assert self.may_commit()
        assert self.accepted is not None
        view = self.accepted.view
        # The old view includes the excluded sites, which must learn to shut down. The new one includes the joiners.
        sites = dict.fromkeys((*self.current.sites, *view.sites))
        others = tuple(site for site in sites if site != self.who)
        return self._to(others, lambda views: Commitment(views=views), (*self.known, view))

    @action("SiteViews!Install")
    def _install(self, q: Address, view: SiteView, previous: SiteView) -> list[SiteViewsEffect]:
        """Install the next view, and reset the ballots for the agreement on the one after it."""
        assert self.who in view.sites
        self.known = [*self.known, view]
        self.wanted = tuple(change for change in self.wanted if self.is_open(change))
        self._reset_votes()
        self.witnesses = self.evicted = frozenset()
        return [InstallSiteView(view=view, previous=previous), *self._pass_on(q, previous), *self._report()]

    @action("SiteViews!Inform")
    def _inform(self, q: Address) -> list[SiteViewsEffect]:
        """Send the newer views to a site that acts on an old one."""
        return self._to((q,), lambda views: Commitment(views=views))

    @action("SiteViews!Cease")
    def _cease(self, q: Address) -> list[SiteViewsEffect]:
        """Shut down, because the next view excludes this site."""
        self.known, self.wanted = [], ()
        self._reset_votes()
        self.ceased = True
        return [Cease()]

    def _reset_votes(self) -> None:
        """Promise only the first ballot, and accept nothing.  Spec: SiteViews!Unvoted."""
        self.promised = FIRST_BALLOT
        self.accepted = None
        self.found = None
        self.replies = set()

    def _pass_on(self, q: Address, previous: SiteView) -> list[SiteViewsEffect]:
        """Forward the view to the sites that might never get it if q fails now.  Spec: SiteViews!PassedOn."""
        view = self.current
        # No later view is sent to the excluded sites, so one that missed q's packet would wait forever.
        excluded = [site for site in previous.sites if site not in view.sites] if q != self.who else []
        # If q has excluded itself, its failure causes no further view from which the others could learn this one.
        orphaned = view.sites if q not in view.sites else ()
        missing = tuple(site for site in (*excluded, *orphaned) if site not in (self.who, q))
        return self._to(missing, lambda views: Commitment(views=views))

    def snapshot(self) -> dict[str, Any]:
        """The variables under their TLA+ names. Of ``known``, only the last view is given."""
        return super().snapshot() | {
            "wanted": as_json(self.wanted),
            "promised": self.promised,
            "accepted": as_json(self.accepted),
            "found": as_json(self.found),
            "replies": as_json(self.replies),
        }
