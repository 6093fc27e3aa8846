"""Witnesses: a restarted node votes in place of its crashed site, from the votes that this site had stored.

Each view is decided by a majority of the previous one, and a node that restarts comes back as a *new* site. Suppose
that B and C crash together and restart. A alone is no majority of A, B and C, so it could never admit their new sites.

But the old sites have left their votes on disk: a site stores its ``Votes`` before it sends anything that depends on
them. So each restarted node can run a ``WitnessMachine``, which answers A as the old site would have, and stores its
votes in the same way. To A, the witness looks like a very slow site, which is why this is safe.

A witness is only an acceptor of Paxos. The coordinator *summons* it with an ``Interrogation`` (the *prepare* of Paxos)
or a ``ViewProposal`` (the *accept*), and it *testifies* with its answer. ``vsync.node.site.quorum_recovery`` runs it.

Spec: SiteViews (Testify).
Paper: unlike Birman and Joseph 1987, section 2.1, where a minority always blocks.
"""

from __future__ import annotations

from typing import Any, Final

from msgspec import Struct

from vsync.actions import action, as_json
from vsync.effects import SendToSite, SiteViewsEffect
from vsync.errors import RemoteProtocolError
from vsync.messages import Accepted, Commitment, Interrogation, Proposal, Refusal, Response, ViewProposal
from vsync.protocols.site_views.agreement import Agreement
from vsync.protocols.site_views.definitions import FIRST_BALLOT, owner
from vsync.types import Address, SiteView

#: When a node calls ``SiteViewsMachine.count_on``, it writes a note (a *mark*) into its trace, from which trace
#: validation learns who the witnesses and the evicted sites were. These are the labels of the two notes. They appear in
#: stored traces, so the second keeps its older wording.
WITNESSES: Final = "counts on witnesses"
EVICTED: Final = "writes off"


class Votes(Struct, frozen=True):
    """The persistent state of a site: the variables of SiteViews with these names."""

    known: tuple[SiteView, ...] = ()  # the views that the site keeps, oldest first
    promised: int = FIRST_BALLOT  # it accepts no proposal with a lower ballot
    accepted: Proposal | None = None  # the last proposal that it accepted for the next view


def votes_of(site: Agreement) -> Votes | None:
    """The votes to store after a step, or None if the site has shut down: then it must leave no witness."""
    # An excluded site has dropped its promises, so a witness of it could contradict its own earlier votes.
    return None if site.ceased else Votes(tuple(site.known), site.promised, site.accepted)


class WitnessMachine:
    """The witness of the site ``who``. Store its ``votes`` before sending a reply."""

    def __init__(self, who: Address, votes: Votes, *, recording: bool = True) -> None:
        self.who = who  # the address of the crashed site
        self.votes = votes  # its persistent state, with the votes that the witness has cast since
        self.recording = recording  # whether each action adds a record of itself to its effects

    def summoned(self, q: Address, message: object) -> list[SiteViewsEffect]:
        """Reply to coordinator q. Raises ``RemoteProtocolError`` if no correct coordinator sends this message."""
        if isinstance(message, Interrogation | ViewProposal):
            # An interrogation has a ballot but no proposal; a proposal has its ballot inside.
            proposal = message.proposal if isinstance(message, ViewProposal) else None
            ballot = message.proposal.ballot if isinstance(message, ViewProposal) else message.ballot
            # Only the owner of a ballot may ask under it, and only about a view in which the crashed site had a vote.
            if self.who in message.views[-1].sites and owner(message.views[-1], ballot) == q:
                return self._testify(q, message.views, ballot, proposal)
        raise RemoteProtocolError(f"{q} sent the witness of {self.who} no request under its own ballot: {message}")

    @action("SiteViews!Testify")
    def _testify(
        self, q: Address, views: tuple[SiteView, ...], ballot: int, proposal: Proposal | None
    ) -> list[SiteViewsEffect]:
        """Accept the proposal or, if there is none, promise the ballot; refuse if the view or the ballot is old."""
        # Votes concern the successor of one view, so a later view resets them.
        if not self.votes.known or self.votes.known[-1].id < views[-1].id:
            self.votes = Votes(views)
        known, promised, accepted = self.votes.known, self.votes.promised, self.votes.accepted
        # The coordinator is behind: the view that it wants to decide has been decided already.
        if views[-1].id < known[-1].id:
            return [SendToSite(to=q, payload=Commitment(views=known))]
        # The promise survives the crash. Otherwise the site could vote for two coordinators.
        if ballot < promised:
            return [SendToSite(to=q, payload=Refusal(views=known, ballot=promised))]
        self.votes = Votes(known, ballot, proposal or accepted)
        if proposal:
            return [SendToSite(to=q, payload=Accepted(views=known, ballot=ballot))]
        return [SendToSite(to=q, payload=Response(views=known, ballot=ballot, proposal=accepted))]

    def snapshot(self) -> dict[str, Any]:
        """The variables under their TLA+ names. Of ``known``, only the last view is given."""
        votes = self.votes
        return {"known": as_json(votes.known[-1]), "promised": votes.promised, "accepted": as_json(votes.accepted)}
