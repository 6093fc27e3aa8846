"""The inputs of a site in the agreement on views: their validation, and the choice of the action that each one takes.

A site first installs the views in a message that it lacks, then handles the message, and then takes every action that
is enabled for it as the coordinator.

All sites that knew an excluded site may fail before they can tell it. A site therefore sends its views to each outsider
that it hears from (``heard``). A joiner gives up when those views show that none of its contacts is left.

Leases only delay actions (``restrict``): a proposal that excludes the holder of a lease waits until the lease has
expired, and so do later messages from the same sender.

The class inherits the views from ``history``, and Paxos from ``agreement``. It uses these names of theirs:

- ``known`` are the views that the site keeps, and ``current`` is the last. ``known`` is empty while the site joins, and
  after it has shut down (``ceased``). An *outsider* is a site that is not in ``current``.
- ``wanted`` are the changes that the site asks for. To suspect a site is to want its failure.
- ``promised`` is the highest ballot that it has promised, and ``accepted`` is the last proposal that it has voted for.
- ``replies`` are the sites that have answered it as the coordinator, in the present phase.
- ``bound()`` is an earlier proposal that a new coordinator has found and must complete, since it may have been
  committed.
- A *witness* votes from the stored votes of a crashed site. An *evicted* site is one that an operator has declared
  lost.

For example, A, B and C are in view 1, and C crashes.

1. At A, ``update_suspicions`` adds C's failure to ``wanted``. A is the oldest site, so ``_coordinate`` proposes view 2.
2. At B, ``message_received`` finds no new view in the proposal, and ``_handle`` accepts it. If C may still hold a
   lease, the proposal first waits in ``postponed`` until ``restrict`` names C as ``excludable``.
3. B's answer completes a majority in A's ``replies``, so ``_coordinate`` commits view 2 and installs it.
4. At B, ``_catch_up`` installs view 2 from A's ``Commitment``.

If C is in fact running, the same commitment makes it shut down. So does a ``Dismissal``, which is the kind of
``Commitment`` that ``heard`` sends to an outsider.

Spec: SiteViews (Handle, Coordinate), Lease!MayExclude.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import assert_never

from vsync.actions import action
from vsync.effects import SendToSite, SetTimer, SiteViewsEffect
from vsync.errors import LocalProtocolError, RemoteProtocolError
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
from vsync.protocols.site_views.agreement import Agreement
from vsync.protocols.site_views.definitions import earlier, fail, join, owner
from vsync.types import Address, SiteView

JOIN = "join"  # the name of the only timer
JOIN_MS = (200, 400)  # the least and the greatest delay before a request to join is repeated


class SiteViewsMachine(Agreement):
    """The part of a site that agrees with the other sites on views.

    Each input returns the effects that the caller must carry out, in order.

    Args:
        who: The address of the site.
        initial_view: The first view of the system, if the site bootstraps it. Otherwise call ``join``.
        recording: Whether each action also returns an ``ActionTaken`` for the trace.

    Raises:
        LocalProtocolError: If the site is not in ``initial_view``.
    """

    def __init__(self, who: Address, initial_view: SiteView | None = None, *, recording: bool = True) -> None:
        if initial_view is not None and who not in initial_view.sites:
            raise LocalProtocolError(f"{who} is not among the initial sites {initial_view.sites}; let it join instead")
        super().__init__(who, initial_view, recording=recording)
        # The sites that this one asks to add it. After a shutdown they are the sites of the view that it was shown,
        # which the next incarnation of its node can ask.
        self.contacts: tuple[Address, ...] = ()
        self.dismissed: dict[int, Address] = {}  # for each host, the site that was dismissed in this view
        # The sites that this one may vote out of the view, as far as leases go; None if there are no leases.
        self.excludable: frozenset[Address] | None = None
        self.spared: frozenset[Address] = frozenset()  # whom it does not propose to exclude
        self.voters_min = 0  # how many voters must accept a change of the list of nodes
        self.postponed: list[tuple[Address, ViewsMessage]] = []  # delayed proposals, and the messages after them

    # -- Inputs ---------------------------------------------------------------------------------

    def suspect(self, *suspected: Address) -> list[SiteViewsEffect]:
        """Suspect sites, rightly or wrongly.

        Args:
            *suspected: The sites. Pass those that fell silent together in one call; otherwise this site could propose
                a view without one of them before it learns of the others.

        Raises:
            LocalProtocolError: If the site itself is among them.
        """
        return self.update_suspicions(suspected=suspected)

    def trust(self, *trusted: Address) -> list[SiteViewsEffect]:
        """Withdraw the suspicions of these sites. Sites that are not suspected are ignored."""
        return self.update_suspicions(trusted=trusted)

    def update_suspicions(
        self, suspected: Iterable[Address] = (), trusted: Iterable[Address] = ()
    ) -> list[SiteViewsEffect]:
        """Apply all changes that the failure detector reports, and only then act on them.

        Args:
            suspected: The sites that are suspected from now on.
            trusted: The sites that are no longer suspected.

        Raises:
            LocalProtocolError: If the site itself is suspected.
        """
        suspected = tuple(suspected)
        if self.who in suspected:
            raise LocalProtocolError(f"{self.who} cannot suspect itself")
        withdrawn = tuple(site for site in trusted if site in self.suspected)
        effects = self._trust(withdrawn) if withdrawn else []
        if new := tuple(site for site in suspected if self.may_want(fail(site))):
            effects += self._suspect(new)
        if not withdrawn and not new:
            return []
        return effects + self._coordinate()

    def ask(self, c: Change) -> list[SiteViewsEffect]:
        """Ask for a change of the view. A change that can no longer be made is ignored.

        Args:
            c: A site joins, a local process starts or stops, or the list of nodes changes.

        Raises:
            LocalProtocolError: If the change is the failure of a site.
        """
        if c.change == "fail":
            raise LocalProtocolError(f"ask() cannot report that {c.who} has failed; call suspect() instead")
        if not self.may_want(c):
            return []
        return self._ask(c) + self._coordinate()

    def join(self, contacts: tuple[Address, ...]) -> list[SiteViewsEffect]:
        """Ask to be added to a running system, and repeat the request until that has happened.

        Args:
            contacts: The sites to ask.

        Raises:
            LocalProtocolError: If the site already has a view.
        """
        if self.known:
            raise LocalProtocolError(f"{self.who} is already a member of view {self.known[-1].id}")
        self.contacts = contacts
        return self._request_to_join()

    def timer_fired(self, timer: str) -> list[SiteViewsEffect]:
        """Repeat the request to join. A stale timer is ignored."""
        return self._request_to_join() if timer == JOIN and not self.known and not self.ceased else []

    def heard(self, q: Address) -> list[SiteViewsEffect]:
        """Note that q has sent something to this host. If q is not in the view, tell it so, once per view."""
        # A site that is about to be added is not dismissed.
        if not self.is_outsider(q) or join(q) in self.wanted or self.dismissed.get(q.site) == q:
            return []
        return self._dismiss(q)

    def count_on(self, witnesses: Iterable[Address], evicted: Iterable[Address] = ()) -> list[SiteViewsEffect]:
        """Count crashed sites towards the majority, until the next view is installed.

        Args:
            witnesses: The crashed sites whose witnesses can vote.
            evicted: The sites that an operator has declared lost.
        """
        self.witnesses, self.evicted = frozenset(witnesses), frozenset(evicted)
        return self._coordinate()

    def restrict(self, excludable: Iterable[Address], spared: Iterable[Address] = ()) -> list[SiteViewsEffect]:
        """Limit which sites this one votes out. This only delays actions, as a slow site or network would.

        Args:
            excludable: The only sites whose exclusion it proposes or accepts. Each new view resets this to none.
            spared: Sites whose exclusion it does not propose.
        """
        self.excludable, self.spared = frozenset(excludable), frozenset(spared)
        postponed, self.postponed = self.postponed, []
        effects: list[SiteViewsEffect] = []
        for q, message in postponed:
            if not self.ceased:  # an earlier message of this loop may have excluded the site
                effects += self.message_received(q, message)
        return effects + self._coordinate()

    def require_voters(self, voters_min: int) -> list[SiteViewsEffect]:
        """Delay the commit of another list of nodes until so many voters have accepted it, even beyond a majority."""
        self.voters_min = voters_min
        return self._coordinate()

    def summon(self) -> list[SiteViewsEffect]:
        """As the coordinator, ask the witnesses that have not replied. They have no links, so call this repeatedly."""
        # A coordinator counts itself in `replies` as soon as it interrogates or proposes. So if the set is empty, this
        # site has no request in flight, and asks nobody.
        asked = self.witnesses.intersection(self.current.sites) - self.replies if self.replies else ()
        return [effect for q in sorted(asked) for effect in self._summon(q)]

    def view_installed(self, k: int) -> list[SiteViewsEffect]:
        """Note that the protocols above have installed view k, and forget the views before k - 1.

        Suppose that k is 5. Every surviving site of view 4 knows view 5 by now, so nobody needs view 3 or an earlier
        one. View 4 is kept for the sites that join in view 5: a joiner installs its first view only from a message that
        also has the one before.
        """
        assert not self.known or k <= self.current.id
        effects: list[SiteViewsEffect] = []
        while self.known and self.known[0].id < k - 1:
            effects += self._forget()
        return effects

    def message_received(self, q: Address, message: SiteMessage) -> list[SiteViewsEffect]:
        """Handle a message. Do not call this after the effect ``Cease``.

        Args:
            q: The site that sent the message.
            message: The message.

        Raises:
            RemoteProtocolError: If no correct site q would send this message.
        """
        assert not self.ceased
        if isinstance(message, JoinRequest):
            return self.ask(join(q))
        self.check(q, message)
        # Without this, a leftover site of the old system could shut down one that was bootstrapped again.
        if isinstance(message, Dismissal) and self.of_another_system(message.views[-1]):
            return []
        # The protocol needs FIFO channels to make progress, so nothing overtakes a postponed message of its sender.
        if any(q == sender for sender, _ in self.postponed):
            self.postponed.append((q, message))
            return []
        self.shown_by[q] = max(self.shown_by.get(q, 0), message.views[-1].id)
        effects = self._catch_up(q, message)
        # From here on, `effects` is empty unless the message has made this site install a view or shut down. A site
        # that may still hold a lease must not be voted out: it would go on acting on a view that is over.
        if self.known and not self.may_exclude(self.proposed_out(message)):
            self.postponed.append((q, message))
        # A commitment that brought a new view has done its work. Any other message still has to be handled.
        elif self.known and not (effects and isinstance(message, Commitment)):
            effects += self._handle(q, message)
        # A joiner drops a dismissal that says nothing about it. This only records the step.
        elif not effects and isinstance(message, Dismissal):
            effects += self._discard(q)
        return effects + self._coordinate()

    # -- Decisions about a message --------------------------------------------------------------

    def check(self, q: Address, message: ViewsMessage) -> None:
        """Raise ``RemoteProtocolError`` if no correct site q would send this message."""
        if not self.genuine(q, message):
            raise RemoteProtocolError(
                f"{q} is not in the view or does not own the ballot of its message {message}. Drop the packet"
            )
        # A member must install every view, so it could not use a message that begins after its next one.
        if self.known and message.views[0].id > self.current.id + 1 and not self.excluded_by(message):
            raise RemoteProtocolError(
                f"{q} skipped a view: it sent view {message.views[0].id}, but {self.who} is in view {self.current.id}. "
                "Drop the packet"
            )

    def genuine(self, q: Address, message: ViewsMessage) -> bool:
        """Whether a correct site q may send this message.  Spec: SiteViews!Genuine."""
        view = message.views[-1]
        match message:
            case ViewProposal(proposal=Proposal(ballot=ballot)) | Interrogation(ballot=ballot):
                # Two coordinators under one ballot could each get a majority for a different view.
                return owner(view, ballot) == q
            case Response(ballot=ballot) | Accepted(ballot=ballot):
                return q in view.sites and owner(view, ballot) == self.who
            case Commitment(views=views):
                # This case includes `Dismissal`. A coordinator may have to commit a view that excludes itself, so the
                # view before counts too. `before` has that view, from the message or else from `known`. If neither has
                # it, nothing shows that q was not in it, and the message passes.
                before = views[-2:-1] or tuple(known for known in self.known if known.id == view.id - 1)
                return q in view.sites or not before or q in before[0].sites
            case Report() | Refusal():
                return q in view.sites
            case _:
                assert_never(message)

    def stale(self, message: ViewsMessage) -> bool:
        """Whether a message without a new view can no longer have any effect.  Spec: SiteViews!Stale."""
        # Ballots start again in each view. An answer about an earlier view may have the same ballot, and would be
        # counted as a vote in this one.
        old = message.views[-1].id < self.current.id
        match message:
            case Commitment():
                return True
            case Response():
                # Once the site proposes, `replies` counts acceptances, and a late response must not count as one.
                return old or message.ballot != self.promised or self.proposing()
            case Accepted():
                return old or message.ballot != self.promised
            case Refusal():
                return old or message.ballot <= self.promised
            case Report() | Interrogation() | ViewProposal():
                return False
            case _:
                assert_never(message)

    def cannot_join(self, q: Address, message: ViewsMessage) -> bool:
        """Whether the message shows a joiner that nobody will add it.  Spec: a case of SiteViews!Foreign."""
        if self.known or not isinstance(message, Dismissal):
            return False
        # There are two signs. `past` says that this incarnation, or a later one, was in a view that q has forgotten. Or
        # a later incarnation answers for a contact, and no contact is in the view: the requests reach nobody.
        replaced = any(earlier(contact, q) for contact in self.contacts)
        return message.past or (replaced and set(self.contacts).isdisjoint(message.views[-1].sites))

    # -- Decisions about leases -----------------------------------------------------------------

    def left_out(self, view: SiteView) -> set[Address]:
        """The sites that this successor of the current view excludes."""
        return set(self.current.sites).difference(view.sites)

    def proposed_out(self, message: ViewsMessage) -> set[Address]:
        """The sites that this site would vote out by accepting a message."""
        if not isinstance(message, ViewProposal) or message.views[-1].id != self.current.id:
            return set()
        # A proposal that will be refused excludes nobody, and so need not wait for a lease.
        return self.left_out(message.proposal.view) if self.may_accept(message.proposal.ballot) else set()

    def may_exclude(self, sites: set[Address]) -> bool:
        """Whether no lease keeps this site from voting these sites out.  Spec: Lease!MayExclude."""
        return self.excludable is None or sites <= self.excludable

    def may_resume(self) -> bool:
        """Whether a postponed proposal no longer has to wait, for instance because a higher ballot has arrived."""
        first = dict(reversed(self.postponed))  # the first postponed message of each sender
        return any(self.may_exclude(self.proposed_out(message)) for message in first.values())

    def may_propose(self, view: SiteView) -> bool:
        """Whether nothing delays this proposal. A proposal that must be completed ignores ``spared``."""
        left_out = self.left_out(view)
        return self.may_exclude(left_out) and (self.bound() is not None or self.spared.isdisjoint(left_out))

    def may_relist(self, view: SiteView) -> bool:
        """Whether a view keeps the list of nodes, or enough voters have accepted it."""
        return view.nodes == self.current.nodes or len(self.replies & {*self.current.voters}) >= self.voters_min

    def unwanted(self) -> set[Address]:
        """The sites that this site suspects, or is waiting to vote out."""
        waiting = [self.proposed_out(message) for _, message in self.postponed]
        if found := self.bound():
            waiting.append(self.left_out(found.view))
        return set(self.suspects).union(*waiting)

    # -- Actions outside the agreement ----------------------------------------------------------

    @action("SiteViews!Dismiss")
    def _dismiss(self, q: Address) -> list[SiteViewsEffect]:
        """Send the views to a site that is not in the last one."""
        assert self.is_outsider(q)
        self.dismissed[q.site] = q
        return self._to((q,), lambda views: Dismissal(views=views, past=self.is_forgotten(join(q))))

    @action("SiteViews!Discard")
    def _discard(self, q: Address) -> list[SiteViewsEffect]:
        """Drop a stale message."""
        return []

    # -- Choosing the next action ---------------------------------------------------------------

    def _request_to_join(self) -> list[SiteViewsEffect]:
        requests = [SendToSite(to=contact, payload=JoinRequest()) for contact in self.contacts]
        return [*requests, SetTimer(timer=JOIN, min_ms=JOIN_MS[0], max_ms=JOIN_MS[1])]

    def _catch_up(self, q: Address, message: ViewsMessage) -> list[SiteViewsEffect]:
        """Install, in order, the views of a message that this site lacks, or shut down if they exclude it."""
        effects: list[SiteViewsEffect] = []
        while (taken := self._learn(q, message)) is not None:
            effects += taken
        return effects

    def _learn(self, q: Address, message: ViewsMessage) -> list[SiteViewsEffect] | None:
        """Take one action for a view that this site lacks, or return None if the message has no such view."""
        if self.ceased:
            return None
        if self.excluded_by(message) or self.cannot_join(q, message):
            self.contacts = message.views[-1].sites
            return self._cease(q)
        before = self.known or self._views_before_joining(message.views)
        for view in message.views:
            if before and view.id == before[-1].id + 1:
                self.known = before
                self.dismissed = {}
                # In a new view nobody may be voted out until the leases have been checked again.
                self.excludable = None if self.excludable is None else frozenset()
                return self._install(q, view, before[-1])
        return None

    def _views_before_joining(self, views: tuple[SiteView, ...]) -> list[SiteView]:
        """The views before the first one that contains this site. It keeps them, because other sites may lack them."""
        # Without such a view the result is empty, and the joiner installs nothing.
        first = next((i for i, view in enumerate(views) if self.who in view.sites), 0)
        return list(views[:first])

    def _handle(self, q: Address, message: ViewsMessage) -> list[SiteViewsEffect]:
        """Take the action for a message that contains no new view.  Spec: SiteViews!Handle."""
        if self.stale(message):
            return self._discard(q)
        assert not isinstance(message, Commitment), "a commitment without a new view is stale"
        if message.views[-1].id < self.current.id:
            return self._inform(q)
        match message:
            case Report(wanted=wanted):
                return self._receive_report(q, wanted)
            case Interrogation(ballot=ballot):
                return self._respond(q, ballot) if self.may_accept(ballot) else self._refuse(q)
            case ViewProposal(proposal=proposal):
                return self._acknowledge(q, proposal) if self.may_accept(proposal.ballot) else self._refuse(q)
            case Response(proposal=found):
                return self._receive_response(q, found)
            case Accepted():
                return self._receive_acknowledgement(q)
            case Refusal(ballot=ballot):
                return self._receive_refusal(q, ballot)
            case _:
                assert_never(message)

    def _coordinate(self) -> list[SiteViewsEffect]:
        """Take the enabled actions of a coordinator until none is left.  Spec: SiteViews!Coordinate."""
        effects: list[SiteViewsEffect] = []
        while self.known and (self.wanted or self.replies or self.evicted):  # otherwise none is enabled
            if self.accepted and self.may_commit() and self.may_relist(self.accepted.view):
                # The coordinator installs the view in the same step, so the view is stored before the commitments go
                # out. Otherwise it could crash in between, and its witness would answer the next coordinator from the
                # old view. That one would conclude that the proposal was never committed (`void`), and could decide
                # another view with the same number.
                own = Commitment(views=(self.current, self.accepted.view))
                effects += self._commit()
                effects += self._catch_up(self.who, own)
            # Its own proposal no longer fits its suspicions, so it starts over under a higher ballot.
            elif self.may_reconsider():
                effects += self._reconsider()
            elif (view := self.to_propose()) is not None and self.may_propose(view):
                effects += self._propose(view)
            # It suspects the owner of the promised ballot, and is itself the oldest site that is left.
            elif self.may_take_over():
                effects += self._take_over()
            # It has no majority, but all sites that have not replied are both evicted and suspected.
            elif self.may_overrule():
                effects += self._overrule()
            else:
                break
        return effects
