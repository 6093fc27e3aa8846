"""Leases: the state machine against a model of views."""

import pytest
from hypothesis import Phase, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, rule, run_state_machine_as_test

from vsync.messages import Commitment, Interrogation, Proposal, ViewProposal
from vsync.protocols import lease
from vsync.protocols.lease import DRIFT, LeaseMachine
from vsync.protocols.site_views import SiteViewsMachine
from vsync.types import Address, SiteView

LEASE_MS = 800
SITES = [Address.of_site(number) for number in range(1, 4)]
sites = st.sampled_from(SITES)


class Leasing(RuleBasedStateMachine):
    """Three sites with drifting clocks. A view is committed when a majority of the one before has accepted it."""

    @initialize(fast=st.sets(sites))
    def bootstrap(self, fast):
        self.now, self.rates = 0, {site: 1 + DRIFT * (site in fast) for site in SITES}
        self.views = [SiteView(id=1, sites=tuple(SITES))]
        self.machines = {site: LeaseMachine(LEASE_MS) for site in SITES}
        self.accepted, self.grants = {}, []
        for site in SITES:
            self.learn(site)

    def clock(self, site):
        return int(self.now * self.rates[site])

    @rule(ms=st.sampled_from([1, 400, 770, 810, 850]))
    def wait(self, ms):
        self.now += ms

    @rule(site=sites)
    def learn(self, site):
        machine, view = self.machines[site], self.views[-1]
        if site in view.sites and machine.view != view:
            machine.install(view, dict.fromkeys(SITES, LEASE_MS), self.clock(site))
            self.accepted.pop(site, None)

    @rule(site=sites, other=sites, is_late=st.booleans())
    def request(self, site, other, is_late):
        view = self.machines[site].view.id
        for grantor in dict.fromkeys((site, other)):
            machine = self.machines[grantor]
            if machine.may_grant(site, view, has_accepted=grantor in self.accepted, unwanted=()):
                machine.grant(site, LEASE_MS, self.clock(grantor))
                self.grants.append((site, grantor, view, self.clock(site)))
        if not is_late:
            self.deliver_grants()

    @rule()
    def deliver_grants(self):
        for site, *grant in self.grants:
            self.machines[site].receive_grant(*grant)
        self.grants = []

    @rule(without=sites, first=sites, everyone=st.booleans())
    def accept(self, without, first, everyone):
        view = self.views[-1]
        for voter in view.sites if everyone else [first]:
            machine = self.machines[voter]
            if machine.view == view and without in view.sites and machine.may_exclude(without, self.clock(voter)):
                self.accepted.setdefault(voter, (view.id, without))
        if 2 * list(self.accepted.values()).count((view.id, without)) > len(view.sites) > 1:
            self.views.append(SiteView(id=view.id + 1, sites=tuple(each for each in view.sites if each != without)))

    @invariant()
    def no_excluded_site_holds_a_lease(self):
        for site in set(SITES).difference(self.views[-1].sites):
            assert not self.machines[site].holds(self.clock(site)), "an excluded site holds a lease"


@pytest.mark.slow
def test_no_site_holds_a_lease_once_a_view_without_it_is_committed():
    """Lease!ExclusionInv."""
    run_state_machine_as_test(Leasing)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("owner", "name", "bug"),
    [
        (LeaseMachine, "grant", lambda self, site, lease_ms, now_ms: None),
        (LeaseMachine, "may_grant", lambda self, site, view, **_: site in self.view.sites),
        (lease, "promise_ms", lambda lease_ms: lease_ms // 2),
    ],
)
def test_the_model_finds_a_planted_bug(owner, name, bug, monkeypatch):
    """A grant promises nothing, is given after a vote, or promises too little."""
    monkeypatch.setattr(owner, name, bug)
    with pytest.raises(AssertionError, match="holds a lease"):
        run_state_machine_as_test(Leasing, settings=settings(max_examples=3000, phases=[Phase.generate]))


def test_a_postponed_proposal_holds_back_later_messages_only_while_it_can_be_accepted():
    """A higher ballot makes it void. No promise has ended, and yet the commitment behind it has to be taken."""
    one, two, three = SITES
    view, following = SiteView(id=1, sites=tuple(SITES)), SiteView(id=2, sites=tuple(SITES))
    site = SiteViewsMachine(two, view)
    site.restrict(())
    site.message_received(
        one, ViewProposal(views=(view,), proposal=Proposal(ballot=1, view=SiteView(id=2, sites=(one, two)), free=True))
    )
    site.message_received(one, Commitment(views=(view, following)))
    assert (site.accepted, site.view, site.unwanted(), site.may_resume()) == (None, view, {three}, False)
    site.message_received(three, Interrogation(views=(view,), ballot=3))
    assert site.may_resume()
    site.restrict(())
    assert (site.view, site.postponed) == (following, [])


def test_a_lease_needs_a_majority_and_expires_before_the_promises():
    """It is counted from the request, and a grantor waits longer than that to allow for clock drift."""
    one, two, _ = SITES
    holder, grantor = LeaseMachine(LEASE_MS), LeaseMachine(LEASE_MS)
    for machine in (holder, grantor):
        machine.install(SiteView(id=1, sites=tuple(SITES)), dict.fromkeys(SITES, LEASE_MS), 0)
    holder.receive_grant(one, 1, 1000)
    assert not holder.holds(1000)
    grantor.grant(one, LEASE_MS, 1000)
    holder.receive_grant(two, 1, 1000)
    assert [holder.holds(now_ms) for now_ms in (1799, 1800)] == [True, False]
    assert [grantor.may_exclude(one, now_ms) for now_ms in (1840, 1842)] == [False, True]


# -- The rules of one site --------------------------------------------------------------------------------

ONE, TWO, THREE, STRANGER = *SITES, Address.of_site(4)
PROMISE_MS = lease.promise_ms(LEASE_MS)


def in_view(number, now_ms=0, machine=None):
    machine = machine or LeaseMachine(LEASE_MS)
    machine.install(SiteView(id=number, sites=tuple(SITES)), dict.fromkeys(SITES, LEASE_MS), now_ms)
    return machine


def test_only_a_wanted_member_of_the_same_view_is_granted_a_lease():
    def may_grant(machine, site, view, unwanted=()):
        return machine.may_grant(site, view, has_accepted=False, unwanted=unwanted)

    assert may_grant(in_view(2), TWO, 2)
    assert not may_grant(LeaseMachine(LEASE_MS), TWO, 2)
    assert not any(may_grant(in_view(2), *each) for each in ((TWO, 1), (TWO, 3), (STRANGER, 2), (TWO, 2, [TWO])))


def test_only_the_latest_grants_by_members_of_the_same_view_count():
    machine = LeaseMachine(LEASE_MS)
    machine.receive_grant(TWO, 2, 100)
    in_view(2, machine=machine)
    for grant in ((ONE, 2, 100), (ONE, 2, 50), (TWO, 1, 100), (STRANGER, 2, 100)):
        machine.receive_grant(*grant)
        assert not machine.holds(100)
    machine.receive_grant(TWO, 2, 100)
    assert machine.ends_ms == 100 + LEASE_MS


def test_a_new_view_renews_the_promise_to_each_site_that_has_not_ended():
    """A lease from an earlier view may still last, and the majority that granted it may be gone."""
    machine = in_view(1)
    machine.release(THREE)
    in_view(2, 100, machine)
    assert [machine.may_exclude(TWO, 100 + PROMISE_MS - early) for early in (1, 0)] == [False, True]
    assert machine.may_exclude(THREE, 100)
