"""The messages with which sites agree on views. Each includes the views that its receiver may lack.

Spec: SiteViews!SitePacket.
"""

from __future__ import annotations

from typing import Literal

from vsync.types import Address, NodeList, Ordinal, SiteView, WireStruct


class Change(WireStruct, frozen=True, kw_only=True):
    """A change that a site asks for: a site fails or joins, a process starts or stops, or the list of nodes changes.

    ``change`` is ``"fail"``, ``"join"``, ``"start"``, ``"stop"`` or ``"relist"``. Only the last has ``nodes``, and its
    ``who`` is the site that asks.  Spec: SiteViews!Change, SiteViewsNodes!Relist.
    """

    change: Literal["fail", "join", "start", "stop", "relist"]
    who: Address
    nodes: NodeList | None = None

    def as_json(self) -> list[object]:
        """The value as it appears in a trace."""
        return [self.change, str(self.who), *([self.nodes.as_json()] if self.nodes else [])]


class Proposal(WireStruct, frozen=True, kw_only=True):
    """A proposal for the next site view, with the ballot under which it was made.

    ``free`` is true if the coordinator chose the view itself, and did not have to repeat an earlier proposal.

    Spec: SiteViews!Proposal.
    """

    ballot: Ordinal
    view: SiteView
    free: bool = False

    def as_json(self) -> dict[str, object]:
        """The value as it appears in a trace."""
        return {"ballot": self.ballot, "view": self.view.as_json(), "free": self.free}


class JoinRequest(WireStruct, frozen=True, kw_only=True, tag=0x42):
    """From a new site: ask to be added to the view."""


class Report(WireStruct, frozen=True, kw_only=True, tag=0x43):
    """To the coordinator: the changes that the sender asks for."""

    views: tuple[SiteView, ...]
    wanted: tuple[Change, ...]


class Interrogation(WireStruct, frozen=True, kw_only=True, tag=0x44):
    """From a new coordinator: ask what the receiver has accepted. The lessons call it "Take-over"."""

    views: tuple[SiteView, ...]
    ballot: Ordinal


class Response(WireStruct, frozen=True, kw_only=True, tag=0x45):
    """To a new coordinator: the proposal accepted last, and the promise to accept none with an earlier ballot.

    The lessons call it "Promise".
    """

    views: tuple[SiteView, ...]
    ballot: Ordinal
    proposal: Proposal | None


class ViewProposal(WireStruct, frozen=True, kw_only=True, tag=0x46):
    """From the coordinator: a proposal to accept. The lessons call it "Propose"."""

    views: tuple[SiteView, ...]
    proposal: Proposal


class Accepted(WireStruct, frozen=True, kw_only=True, tag=0x47):
    """To the coordinator: the proposal with this ballot is accepted. The lessons call it "Vote".

    Spec: SiteViews!Acknowledgement.
    """

    views: tuple[SiteView, ...]
    ballot: Ordinal


class Refusal(WireStruct, frozen=True, kw_only=True, tag=0x48):
    """To a coordinator: the sender has promised this higher ballot."""

    views: tuple[SiteView, ...]
    ballot: Ordinal


class Commitment(WireStruct, frozen=True, kw_only=True, tag=0x49):
    """These views are decided; the last one is new. The lessons call it "Commit"."""

    views: tuple[SiteView, ...]


class Dismissal(Commitment, frozen=True, kw_only=True, tag=0x4C):
    """Notifies a site that it is not in the last of these views.

    ``past`` says that the site was a member of an earlier view, which the sender no longer remembers.

    Spec: SiteViews!Dismiss.
    """

    past: bool


ViewsMessage = Report | Interrogation | Response | ViewProposal | Accepted | Refusal | Commitment | Dismissal
"""A message of the agreement that includes views: any but ``JoinRequest``."""
SiteMessage = ViewsMessage | JoinRequest
"""A message of the agreement on site views."""
