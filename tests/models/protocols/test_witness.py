"""Witnesses: however many sites crash, there is one sequence of views, and the remaining sites make progress.

Spec: SiteViews (Summon, Testify), MCSiteViews_Memory (GoesOnInv).
"""

from __future__ import annotations

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule, run_state_machine_as_test

from vsync.errors import RemoteProtocolError
from vsync.messages import Commitment, Interrogation, Proposal, Refusal, ViewProposal
from vsync.protocols.site_views import SiteViewsMachine, Votes, WitnessMachine, votes_of
from vsync.types import Address, SiteView
from vsync_dev.machines.site_views_search import SiteViewsSearch
from vsync_dev.machines.strategies import one_of, some_of

ONE, TWO, THREE, FOUR = map(Address.of_site, range(1, 5))
FIRST = SiteView(id=1, sites=(ONE, TWO, THREE))


class WitnessSearch(SiteViewsSearch):
    """Each site that crashes leaves a witness. Requests to it arrive late, twice or never."""

    def __init__(self) -> None:
        super().__init__()
        self.witnesses, self.summonses = {}, []

    def stop_site(self, site) -> None:
        if votes := votes_of(self.sites[site]):
            self.witnesses[site] = WitnessMachine(site, votes, recording=False)
            for view in votes.known:
                self.decide(view)
        super().stop_site(site)

    def counted(self, view) -> set:
        return {*view.sites, *self.witnesses}

    def may_crash(self) -> list:
        return sorted(self.sites)

    def majority_left(self) -> bool:
        return bool(set(self.members()) & set(self.views()[-1].sites))

    def ask_witnesses(self, site, witnesses) -> list:
        machine = self.sites[site]
        self.step(site, lambda: machine.update_suspicions(suspected=witnesses) + machine.count_on(witnesses))
        return [(site, each.to, each.payload) for each in machine.summon()] if site in self.sites else []

    def answer(self, site, witness, message) -> None:
        (answer,) = self.witnesses[witness].summoned(site, message)
        self.send(witness, site, answer.payload)

    @rule(data=st.data(), at_once=st.booleans())
    @precondition(lambda self: self.witnesses and self.members())
    def summon(self, data, at_once) -> None:
        """Spec: SiteViews!Summon."""
        asked = self.ask_witnesses(one_of(data, self.members(), "site"), some_of(data, set(self.witnesses), "back"))
        self.summonses += asked
        for each in asked if at_once else ():
            self.answer(*each)

    @rule(data=st.data())
    @precondition(lambda self: self.summonses)
    def testify(self, data) -> None:
        """Spec: SiteViews!Testify."""
        self.answer(*self.summonses[data.draw(st.integers(0, len(self.summonses) - 1))])

    def calm_round(self) -> bool:
        asked = [each for site in self.members() for each in self.ask_witnesses(site, list(self.witnesses))]
        for each in asked:
            self.answer(*each)
        return super().calm_round()


def test_witnesses() -> None:
    """The guarantees of SiteViews hold, and the sites that run end in one view."""
    run_state_machine_as_test(WitnessSearch)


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
