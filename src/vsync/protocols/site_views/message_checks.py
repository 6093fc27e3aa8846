"""Checks of a message about views: is it invalid, is it out of date, or does it tell a joiner to give up?

The sites decide each view by one instance of Paxos (``agreement``), and the ballots start again from 1 in each
instance. Messages may be delayed for any time, so a site must not take each one at face value.

For example, coordinator A proposes view 2 under ballot 1, and commits it with B's vote. Then it proposes view 3, again
under ballot 1. Now C's vote for view 2 arrives. If A counted it, A could commit view 3 without a majority. So every
message carries the latest ``views`` of its sender, and an answer about an earlier view is ``stale``.

A stale message comes from a correct site, and is dropped silently. One that is not ``genuine`` comes from a faulty
site, and raises an error.

An ``Interrogation`` and its ``Response`` are the *prepare* and *promise* of Paxos, and ``ViewProposal`` and
``Accepted`` are its *accept* and *accepted*. A ``Refusal`` reports a higher ballot, a ``Commitment`` announces decided
views, and a ``Report`` asks the coordinator for changes. A ``Dismissal`` is a commitment to a site that is not in the
view. From the base classes come ``known``, the views that the site keeps (none while it joins); ``current``, the last
of them; and ``promised``, its highest ballot. Each ballot has one ``owner``, and q is the sender of the message.

Spec: SiteViews (Genuine, Stale, Foreign).
"""

from __future__ import annotations

from typing import assert_never

from vsync.errors import RemoteProtocolError
from vsync.messages import (
    Accepted,
    Commitment,
    Dismissal,
    Interrogation,
    Proposal,
    Refusal,
    Report,
    Response,
    ViewProposal,
    ViewsMessage,
)
from vsync.protocols.site_views.agreement import Agreement
from vsync.protocols.site_views.definitions import earlier, owner
from vsync.types import Address, SiteView


class MessageChecks(Agreement):
    """The decisions of a site about a message that it has received."""

    def __init__(self, who: Address, initial_view: SiteView | None, *, recording: bool) -> None:
        super().__init__(who, initial_view, recording=recording)
        # The sites that this one asks to add it. After a shutdown they are the sites of the view that it was shown,
        # which the next incarnation of its node can ask.
        self.contacts: tuple[Address, ...] = ()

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
                # This case includes `Dismissal`. A coordinator may have to commit a view that excludes itself, so it is
                # enough that q was in the view before. If that view is not known here, the message passes.
                before = self._view_before(views)
                return q in view.sites or before is None or q in before.sites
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
            case Commitment():  # it has nothing but its views, and none of them is new
                return True
            case Response():
                # Once the site proposes, `replies` counts acceptances, and a late response must not count as one.
                return old or message.ballot != self.promised or self.proposing()
            case Accepted():
                return old or message.ballot != self.promised
            case Refusal():
                return old or message.ballot <= self.promised
            case Report() | Interrogation() | ViewProposal():  # even an old request gets an answer: the newer views
                return False
            case _:
                assert_never(message)

    def cannot_join(self, q: Address, message: ViewsMessage) -> bool:
        """Whether the message shows a joiner that nobody will add it.  Spec: a case of SiteViews!Foreign."""
        if self.known or not isinstance(message, Dismissal):
            return False
        # There are two signs. `past` says that this incarnation, or a later one, was in a view that q has forgotten,
        # and no site is added twice. Or the joiner asks only B, but B's node has restarted, and its new incarnation
        # answers. If no contact is in the view any more, the requests reach nobody, and the joiner would wait forever.
        replaced = any(earlier(contact, q) for contact in self.contacts)
        return message.past or (replaced and set(self.contacts).isdisjoint(message.views[-1].sites))

    def _view_before(self, views: tuple[SiteView, ...]) -> SiteView | None:
        """Return the predecessor of the last of these views, if it is among them or among those that the site keeps."""
        if len(views) > 1:
            return views[-2]
        return next((known for known in self.known if known.id == views[-1].id - 1), None)
