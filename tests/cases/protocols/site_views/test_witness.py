"""Witnesses: however many sites crash, there is one sequence of views, and the remaining sites make progress.

Spec: SiteViews (Summon, Testify), MCSiteViews_Memory (GoesOnInv).
"""

from __future__ import annotations

import pytest

from vsync.errors import RemoteProtocolError
from vsync.messages import Commitment, Interrogation, Proposal, Refusal, ViewProposal
from vsync.protocols.site_views import SiteViewsMachine, Votes, WitnessMachine
from vsync.types import Address, SiteView

ONE, TWO, THREE, FOUR = map(Address.of_site, range(1, 5))
FIRST = SiteView(id=1, sites=(ONE, TWO, THREE))


def test_a_witness_remembers_its_votes() -> None:
    """It reports what it has accepted, refuses earlier ballots, and shows later views."""
    second = SiteView(id=2, sites=(ONE, THREE))
    proposed = ViewProposal(views=(FIRST,), proposal=Proposal(ballot=1, view=second, free=True))
    witness = WitnessMachine(THREE, Votes(), recording=False)
    witness.summoned(ONE, proposed)
    assert witness.summoned(TWO, Interrogation(views=(FIRST,), ballot=2))[0].payload.proposal == proposed.proposal
    assert witness.summoned(ONE, proposed)[0].payload == Refusal(views=(FIRST,), ballot=2)
    assert witness.summoned(ONE, Interrogation(views=(FIRST, second), ballot=3))[0].payload.proposal is None
    assert witness.summoned(ONE, proposed)[0].payload == Commitment(views=(FIRST, second))
    with pytest.raises(RemoteProtocolError, match="own ballot"):
        witness.summoned(TWO, proposed)


def test_sites_are_overruled_only_when_all_others_have_replied() -> None:
    """Spec: SiteViews!Overrule."""
    view = SiteView(id=1, sites=(ONE, TWO, THREE, FOUR))
    one, two = (SiteViewsMachine(site, view, recording=False) for site in (ONE, TWO))
    assert not one.count_on((), evicted=(THREE, FOUR))
    proposed = one.suspect(THREE, FOUR)[0].payload
    assert one.current == view
    one.message_received(TWO, two.message_received(ONE, proposed)[0].payload)
    assert one.current.sites == (ONE, TWO)
