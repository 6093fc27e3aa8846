"""The inputs of a site in the agreement on views, and the choice of the action that each one leads to.

The sites agree on each next view by Paxos, with the oldest site that is not suspected as the *coordinator*. The actions
are in ``agreement``, and this class decides when to take them. For each message, a site does three things: it installs
the views in the message that it lacks (``_catch_up``), it answers the message (``_handle``), and it takes every action
that is now enabled for it as the coordinator (``_coordinate``).

For example, A, B and C are in view 1, and C crashes.

1. At A, ``update_suspicions`` notes that A wants C out. A is the oldest site, so ``_coordinate`` proposes view 2.
2. At B, ``message_received`` finds no new view in the proposal, and ``_handle`` accepts it.
3. B's answer completes a majority at A, so ``_coordinate`` commits view 2 and installs it.
4. At B, ``_catch_up`` installs view 2 from A's ``Commitment``.

If C is in fact running, the same commitment makes it shut down. But all who could tell it may fail first. So a site
also sends its views to each *outsider* that it hears from, that is, to each site outside its view. That is a
``Dismissal``.

A *site* is one incarnation of a node. In an address q, ``q.site`` is the number of that node, which its incarnations
share. Each view also carries the *list of nodes*: the configured membership, which says who votes.

The base classes have the rest:

- ``history``: ``known`` are the views that the site keeps, and ``current`` is the last. ``known`` is empty while the
  site joins, and after it has shut down (``ceased``). ``shown_by`` is the last view that each other site is known to
  have, so that messages to it can leave out older ones.
- ``agreement``: ``wanted`` are the changes that the site asks for, ``accepted`` is the proposal that it has voted for,
  and ``replies`` are the sites that have answered it as the coordinator. A *witness* votes for a crashed site, from its
  stored votes. An *evicted* site is one that an operator has declared lost.
- ``message_checks``: which messages are invalid (``check``) or out of date (``stale``).
- ``restrictions``: a site that may hold a lease is not voted out. Such a proposal is ``postponed`` until the lease has
  expired, and the site is ``excludable``. That is None if there are no leases, so that anybody may be voted out, and
  empty if nobody may be yet.

Spec: SiteViews (Handle, Coordinate).
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import assert_never

from vsync.actions import action
from vsync.effects import SendToSite, SetTimer, SiteViewsEffect
from vsync.errors import LocalProtocolError
from vsync.messages import (
    Accepted,
    Change,
    Commitment,
    Dismissal,
    Interrogation,
    JoinRequest,
    Refusal,
    Report,
    Response,
    SiteMessage,
    ViewProposal,
    ViewsMessage,
)
from vsync.protocols.site_views.definitions import fail, join
from vsync.protocols.site_views.restrictions import Restrictions
from vsync.types import Address, SiteView

JOIN = "join"  # the name of the only timer
JOIN_MS = (200, 400)  # the least and the greatest delay before a request to join is repeated


class SiteViewsMachine(Restrictions):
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
        self.dismissed: dict[int, Address] = {}  # by the number of a node: its site that was dismissed in this view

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
        is_joining = not self.known and not self.ceased
        if timer == JOIN and is_joining:
            return self._request_to_join()
        return []

    def heard(self, q: Address) -> list[SiteViewsEffect]:
        """Note that q has sent something to this node. If q is not in the view, tell it so, once per view."""
        # A site that is about to be added is not dismissed. Nor is one dismissed twice, or each of its heartbeats would
        # get an answer.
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
        """Commit a view that changes the list of nodes only when so many voters have accepted it (``may_relist``)."""
        self.voters_min = voters_min
        return self._coordinate()

    def summon(self) -> list[SiteViewsEffect]:
        """As the coordinator, ask the witnesses that have not replied. They have no links, so call this repeatedly."""
        # A coordinator counts itself in `replies` as soon as it interrogates or proposes. So if the set is empty, this
        # site has no request in flight, and asks nobody.
        if not self.replies:
            return []
        missing = self.witnesses.intersection(self.current.sites) - self.replies
        return [effect for q in sorted(missing) for effect in self._summon(q)]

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
        brought_view = bool(effects)  # the message has made this site install a view, or shut down
        if not self.known:
            # The site is still joining, or has just shut down, so it takes no part in the agreement. A dismissal that
            # says nothing about a joiner is dropped by an action, which only records the step.
            if isinstance(message, Dismissal) and not brought_view:
                effects += self._discard(q)
        elif not self.may_exclude(self.proposed_out(message)):
            # A site that may still hold a lease must not be voted out: it would continue to act in a view that is over.
            self.postponed.append((q, message))
        elif not (isinstance(message, Commitment) and brought_view):
            # A commitment has nothing but its views. Any other message still needs its answer.
            effects += self._handle(q, message)
        return effects + self._coordinate()

    # -- Actions outside the agreement ----------------------------------------------------------

    @action("SiteViews!Dismiss")
    def _dismiss(self, q: Address) -> list[SiteViewsEffect]:
        """Send the views to a site that is not in the last one."""
        assert self.is_outsider(q)
        self.dismissed[q.site] = q
        # `past` tells q that it was in a view which is forgotten here. Without that, a joiner that was added and
        # excluded without hearing of either would find itself in none of the views, and ask to join forever.
        return self._to((q,), lambda views: Dismissal(views=views, past=self.is_forgotten(join(q))))

    @action("SiteViews!Discard")
    def _discard(self, q: Address) -> list[SiteViewsEffect]:
        """Drop a stale message."""
        return []

    # -- Choosing the next action ---------------------------------------------------------------

    def _request_to_join(self) -> list[SiteViewsEffect]:
        """Ask all contacts to add this site, and set the timer to ask again."""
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
            # The node will start a new incarnation, which asks these sites to add it. Its old contacts may all be gone.
            self.contacts = message.views[-1].sites
            return self._cease(q)
        # A member installs the successor of its last view. A joiner installs the first view that contains it.
        before = self.known or self._views_before_joining(message.views)
        for view in message.views:
            if before and view.id == before[-1].id + 1:
                self.known = before
                self.dismissed = {}
                # In a new view nobody may be voted out until the leases have been checked again. Without leases (None),
                # there is nothing to check.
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
        # The sender has missed a view. Its request is about one that is decided already, so it gets the views instead.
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
            # A majority has accepted. A view that changes the list of nodes may need more votes (`may_relist`).
            if self.accepted and self.may_commit() and self.may_relist(self.accepted.view):
                # The coordinator installs the view in the same step, so the view is stored before the commitments go
                # out. Otherwise A could send its commitment of view 2 and crash, with only view 1 on disk. A's witness
                # would then answer the next coordinator from view 1. That one would conclude that A never committed,
                # and could decide a different view 2.
                own = Commitment(views=(self.current, self.accepted.view))
                effects += self._commit()
                effects += self._catch_up(self.who, own)
            elif self.may_reconsider():  # its own proposal no longer fits its suspicions
                effects += self._reconsider()
            elif (view := self.to_propose()) is not None and self.may_propose(view):
                effects += self._propose(view)
            elif self.may_take_over():  # it suspects the coordinator, and is itself the oldest site that is left
                effects += self._take_over()
            elif self.may_overrule():  # it has no majority, but an operator has evicted all who have not replied
                effects += self._overrule()
            else:
                break
        return effects
