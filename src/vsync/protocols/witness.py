"""Witnesses: the memory of a site that has crashed votes in its place, and does nothing else.

A site stores its ``Votes`` before it sends anything that follows from them, and so does its witness. So a witness is
what a very slow site would be, and those who are left can decide the next view with it.

Spec: SiteViews (Testify).
Birman and Joseph 1987, section 2.1, lets a minority block.
"""

from __future__ import annotations

from typing import Any, Final

from msgspec import Struct

from vsync.actions import action, as_json
from vsync.effects import SendToSite, SiteViewsEffect
from vsync.errors import RemoteProtocolError
from vsync.messages import Accepted, Commitment, Interrogation, Proposal, Propounded, Refusal, Response
from vsync.protocols.site_views import FIRST_BALLOT, SiteViewsMachine, owner
from vsync.types import Address, SiteView

#: The labels of the marks by which a trace names the ``sites`` that one counts on.
WITNESSES: Final = "counts on witnesses"
WRITTEN_OFF: Final = "writes off"


class Votes(Struct, frozen=True):
    """What a memory has of a site: the variables of these names."""

    known: tuple[SiteView, ...] = ()
    promised: int = FIRST_BALLOT
    accepted: Proposal | None = None


def votes_of(site: SiteViewsMachine) -> Votes | None:
    """What has to be stored after a step. A site that has ceased has forgotten it, and must leave no witness."""
    return None if site.ceased else Votes(tuple(site.known), site.promised, site.accepted)


class WitnessMachine:
    """The witness of the site ``who``. Store its ``votes`` before an answer is sent."""

    def __init__(self, who: Address, votes: Votes, *, recording: bool = True) -> None:
        self.who = who
        self.votes = votes
        self.recording = recording

    def summoned(self, q: Address, message: object) -> list[SiteViewsEffect]:
        """Answer a coordinator.  Errors: ``RemoteProtocolError`` for what no correct one asks."""
        if isinstance(message, Interrogation | Propounded):
            proposal = message.proposal if isinstance(message, Propounded) else None
            ballot = message.proposal.ballot if isinstance(message, Propounded) else message.ballot
            if self.who in message.views[-1].sites and owner(message.views[-1], ballot) == q:
                return self._testify(q, message.views, ballot, proposal)
        raise RemoteProtocolError(f"expected from {q} a question to {self.who} under its own ballot; {message} came")

    @action("SiteViews!Testify")
    def _testify(
        self, q: Address, views: tuple[SiteView, ...], ballot: int, proposal: Proposal | None
    ) -> list[SiteViewsEffect]:
        """Accept the proposal; without one, promise to follow the ballot. Or say why not."""
        if not self.votes.known or self.votes.known[-1].id < views[-1].id:
            self.votes = Votes(views)
        known, promised, accepted = self.votes.known, self.votes.promised, self.votes.accepted
        if views[-1].id < known[-1].id:
            return [SendToSite(to=q, payload=Commitment(views=known))]
        if ballot < promised:
            return [SendToSite(to=q, payload=Refusal(views=known, ballot=promised))]
        self.votes = Votes(known, ballot, proposal or accepted)
        if proposal:
            return [SendToSite(to=q, payload=Accepted(views=known, ballot=ballot))]
        return [SendToSite(to=q, payload=Response(views=known, ballot=ballot, proposal=accepted))]

    def snapshot(self) -> dict[str, Any]:
        """The variables under their TLA+ names; for ``known``, only the last view."""
        votes = self.votes
        return {"known": as_json(votes.known[-1]), "promised": votes.promised, "accepted": as_json(votes.accepted)}
