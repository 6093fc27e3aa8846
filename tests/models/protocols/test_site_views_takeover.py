"""A new coordinator takes over: rare cases, played as fixed lists of moves.

Three sites, and a fourth that would join.  The coordinator's proposal is accepted by the second site; the
coordinator commits it, installs it, and crashes before its Commit has left.  The second site takes over, and
must complete the proposal that it finds: the view was decided.

Spec: SiteViews!TakeOver, SiteViews!Proposals; planted bug MCSiteViews_ForgetsProposal.
"""

from __future__ import annotations

from typing import Any

import pytest

from vsync.engines.protocol import check_protocol_with_tlc
from vsync.protocols.site_views import SiteViewsMachine
from vsync.sim import moves
from vsync.sim.moves import Move
from vsync.sim.world import World
from vsync.types import Address, SiteView

ONE, TWO, THREE, FOUR = (Address.of_site(number) for number in (1, 2, 3, 4))


def schedule(accepts: Address, other: Address) -> list[Move]:
    """The moves in which this site accepts the coordinator's proposal, and the other one does not get it."""
    return [
        moves.Found(sites=(ONE, TWO, THREE)),
        moves.StartSite(site=FOUR, contacts=(ONE,)),
        moves.Arrive(source=FOUR, destination=ONE),
        moves.Arrive(source=ONE, destination=accepts),
        moves.Arrive(source=accepts, destination=ONE),
        moves.CrashSite(site=ONE, lost=((accepts, 2), (other, 3), (FOUR, 1))),
        moves.Suspect(site=TWO, suspected=ONE),
        moves.Arrive(source=TWO, destination=THREE),
        moves.Arrive(source=THREE, destination=TWO),
        moves.Arrive(source=TWO, destination=THREE),
        moves.Arrive(source=THREE, destination=TWO),
    ]


def played(accepts: Address = TWO, other: Address = THREE) -> list[dict[str, Any]]:
    """The trace of these moves."""
    lines: list[dict[str, Any]] = []
    world = World(on_line=lines.append)
    for move in schedule(accepts, other):
        world.make(move)
    return lines


def second_views(lines: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """View 2 as each site has installed it."""
    installed = [line["variables"]["known"] for line in lines if line.get("action") == "SiteViews!Install"]
    return [view for view in installed if view["id"] == 2]


def test_a_take_over_completes_the_proposal_that_it_finds() -> None:
    """The new coordinator completes the proposal that it has accepted, because the old one may have installed it."""
    views = second_views(played())
    assert len(views) == 2
    assert views[0] == views[1]
    assert views[0]["sites"] == ["1.1", "2.1", "3.1", "4.1"]


def test_a_take_over_completes_the_proposal_that_it_is_told_of() -> None:
    """The new coordinator also completes a proposal that it only hears of from another site."""
    views = second_views(played(accepts=THREE, other=TWO))
    assert len(views) == 2
    assert views[0] == views[1]


def test_a_take_over_that_forgets_the_proposal_is_noticed(monkeypatch: pytest.MonkeyPatch) -> None:
    """If the new coordinator proposes its own view instead, AgreementInv is broken, and TLC names the line."""
    to_propose = SiteViewsMachine.to_propose

    def stubborn(self: SiteViewsMachine) -> SiteView | None:
        self.found = None
        return to_propose(self)

    monkeypatch.setattr(SiteViewsMachine, "to_propose", stubborn)
    monkeypatch.setattr(World, "_check_primary", lambda self, site: None)  # which would notice it, too
    lines = played()
    views = second_views(lines)
    assert len(views) == 2
    assert views[0] != views[1]
    check_result = check_protocol_with_tlc([lines])[0]
    assert not check_result.accepted
    assert check_result.line is not None
    assert lines[check_result.line - 2]["action"] in {"SiteViews!ReceiveResponse", "SiteViews!Propose"}
