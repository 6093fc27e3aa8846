"""A new coordinator completes a proposal that may have been committed.

Spec: SiteViews!TakeOver, SiteViews!Proposals; planted bug MCSiteViews_ForgetsProposal.
"""

from __future__ import annotations

import pytest

from support.takeover import THREE, TWO, check_takeover, played, second_views
from vsync.modelcheck.validation.protocol import check_protocol_with_tlc
from vsync.protocols.site_views import SiteViewsMachine
from vsync.sim.world import World
from vsync.types import SiteView


def test_a_takeover_completes_its_own_accepted_proposal() -> None:
    """The new coordinator completes the proposal that it has accepted, because the old one may have installed it."""
    check_takeover(accepts=TWO, other=THREE)


def test_a_take_over_completes_the_proposal_that_it_is_told_of() -> None:
    """The new coordinator also completes a proposal that it only hears of from another site."""
    check_takeover(accepts=THREE, other=TWO)


@pytest.mark.java
def test_a_takeover_that_forgets_the_proposal_is_noticed(monkeypatch: pytest.MonkeyPatch) -> None:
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
