"""What one site does in the corners of the agreement on views: old messages, forgotten views, joins and leases.

Spec: SiteViews, Lease (MayExclude).
"""

import pytest

from vsync import messages as packets
from vsync.effects import Cease, SendToSite
from vsync.errors import RemoteProtocolError
from vsync.messages import Change, Proposal
from vsync.protocols.site_views import SiteViewsMachine
from vsync.protocols.site_views.witness import votes_of
from vsync.types import Address, SiteView

ONE, TWO, THREE, FOUR, FIVE = map(Address.of_site, (1, 2, 3, 4, 5))
ALL = (ONE, TWO, THREE)


def view(number, *sites, members=()):
    return SiteView(id=number, sites=sites, members=members)


FIRST, SAME_SITES, WITHOUT_THREE = view(1, *ALL), view(2, *ALL), view(2, ONE, TWO)


def site_in(who, *views):
    """A site that has installed these views, as the oldest other site has told it."""
    site = SiteViewsMachine(who, views[0], recording=False)
    site.message_received(next(q for q in views[-1].sites if q != who), packets.Commitment(views=views))
    return site


def payloads(effects):
    return [each.payload for each in effects if isinstance(each, SendToSite)]


def sent(effects):
    return {type(payload) for payload in payloads(effects)}


def proposal(to, *, free=True):
    return Proposal(ballot=1, view=to, free=free)


# -- A new view begins without the votes of the last one --------------------------------------------------


def taking_over():
    """The second of five sites has found a proposal that it must complete, and lacks one answer."""
    first = view(1, *ALL, FOUR, FIVE)
    site, found = site_in(TWO, first), proposal(view(2, *ALL, FOUR), free=False)
    site.suspect(ONE)
    site.message_received(THREE, packets.Response(views=(first,), ballot=2, proposal=found))
    return site, first


def test_what_a_takeover_has_found_ends_with_its_view():
    site, first = taking_over()
    site.message_received(THREE, packets.Commitment(views=(first, view(2, TWO, THREE, FOUR, FIVE))))
    assert site.count_on([FIVE]) == site.summon() == []
    assert {each.proposal.view for each in payloads(site.suspect(FOUR))} == {view(3, TWO, THREE, FIVE)}


def test_witnesses_count_only_in_their_view():
    site = site_in(ONE, FIRST)
    site.count_on([THREE])
    site.message_received(TWO, packets.Commitment(views=(FIRST, SAME_SITES)))
    assert site.suspect(TWO, THREE) == []


def test_a_coordinator_starts_over_as_soon_as_it_trusts_a_site_that_it_would_exclude():
    site = site_in(ONE, FIRST)
    site.suspect(THREE)
    assert sent(site.trust(THREE)) == {packets.Interrogation}


@pytest.mark.parametrize(
    "answer",
    [
        packets.Accepted(views=(FIRST,), ballot=1),
        packets.Response(views=(FIRST,), ballot=1, proposal=None),
        packets.Refusal(views=(FIRST,), ballot=2),
    ],
    ids=lambda answer: type(answer).__name__,
)
def test_an_answer_about_an_earlier_view_is_dropped(answer):
    assert site_in(ONE, FIRST, SAME_SITES).message_received(THREE, answer) == []


@pytest.mark.parametrize("who", [ONE, THREE], ids=["owns the first ballot", "has promised the second"])
def test_only_a_site_that_has_taken_over_announces_that_it_gives_up(who):
    """Nobody waits for the others."""
    first = view(1, *ALL, FOUR)
    site = site_in(who, first)
    for q, ballot in ((TWO, 2), (FOUR, 4)):
        assert sent(site.message_received(q, packets.Interrogation(views=(first,), ballot=ballot))) == {
            packets.Response
        }


def test_a_coordinator_sends_each_site_the_new_view_once():
    site = site_in(ONE, FIRST)
    site.suspect(THREE)
    effects = site.message_received(TWO, packets.Accepted(views=(FIRST,), ballot=1))
    assert [each.to for each in effects if isinstance(each, SendToSite)] == [TWO, THREE]


def test_a_view_is_not_passed_on_while_its_coordinator_stays():
    assert not sent(site_in(TWO, FIRST).message_received(ONE, packets.Commitment(views=(FIRST, SAME_SITES))))


def test_a_report_is_not_repeated_without_a_change():
    site = site_in(TWO, FIRST)
    assert sent(site.suspect(THREE)) == {packets.Report}
    assert site.suspect(THREE) == site.trust(ONE) == []
    assert len(payloads(site.ask(Change(change="start", who=TWO.process(1))) + site.trust(THREE))) == 2
    assert len(payloads(site.suspect(THREE))) == 1


# -- Leases -----------------------------------------------------------------------------------------------


def test_a_coordinator_excludes_no_site_that_may_hold_a_lease_or_is_spared():
    site = site_in(ONE, FIRST)
    assert site.restrict([]) == site.suspect(THREE) == site.restrict([THREE], spared=[THREE]) == []
    assert sent(site.restrict([THREE])) == {packets.ViewProposal}


def test_an_eviction_does_not_shorten_a_lease():
    site = site_in(TWO, FIRST)
    site.restrict([])
    site.suspect(ONE)
    site.message_received(THREE, packets.Response(views=(FIRST,), ballot=2, proposal=None))
    assert site.count_on([], evicted=[ONE]) == []


def test_a_proposal_that_must_be_completed_spares_nobody():
    site, first = taking_over()
    site.restrict(first.sites, spared=[FIVE])
    effects = site.message_received(FOUR, packets.Response(views=(first,), ballot=2, proposal=None))
    assert sent(effects) == {packets.ViewProposal}


def test_a_site_that_a_found_proposal_excludes_is_unwanted_until_another_site_leads():
    site, first = taking_over()
    assert site.unwanted() == {ONE, FIVE}
    site.message_received(THREE, packets.Interrogation(views=(first,), ballot=3))
    assert site.unwanted() == {ONE}


def test_in_a_new_view_nobody_may_be_excluded_yet():
    """But a proposal for the view before is answered at once."""
    site = site_in(TWO, FIRST)
    site.restrict(ALL)
    site.message_received(THREE, packets.Commitment(views=(FIRST, SAME_SITES)))
    old = packets.ViewProposal(views=(FIRST,), proposal=proposal(WITHOUT_THREE))
    assert sent(site.message_received(ONE, old)) == {packets.Commitment}
    new = packets.ViewProposal(views=(SAME_SITES,), proposal=proposal(view(3, ONE, TWO)))
    assert site.message_received(ONE, new) == []


def test_a_running_site_leaves_its_views_to_a_witness():
    votes = votes_of(site_in(THREE, FIRST))
    assert votes is not None
    assert votes.known == (FIRST,)


def test_an_excluded_site_drops_what_it_has_postponed_and_leaves_no_witness():
    site, commitment = site_in(THREE, FIRST), packets.Commitment(views=(FIRST, WITHOUT_THREE))
    site.restrict([])
    for message in (packets.ViewProposal(views=(FIRST,), proposal=proposal(WITHOUT_THREE)), commitment, commitment):
        assert site.message_received(ONE, message) == []
    assert site.restrict(ALL)[-1] == Cease()
    assert (votes_of(site), site.contacts) == (None, WITHOUT_THREE.sites)


# -- Joins and exclusions ---------------------------------------------------------------------------------


@pytest.mark.parametrize(("joiner", "is_added"), [(THREE, False), (FOUR, True)])
def test_only_a_later_incarnation_of_its_own_host_keeps_a_site_out(joiner, is_added):
    site = site_in(ONE, view(1, ONE, TWO, Address(3, 2)))
    assert bool(site.message_received(joiner, packets.JoinRequest())) == is_added


@pytest.mark.parametrize("number", [1, 2], ids=["earlier", "same"])
def test_only_a_later_view_excludes_a_member(number):
    """The others are from before its join, or from a system that was bootstrapped again."""
    site, foreign = site_in(TWO, SAME_SITES), view(number, FOUR)
    assert not site.of_another_system(foreign)
    assert site.message_received(FOUR, packets.Dismissal(views=(foreign,), past=True)) == []


def test_a_joiner_waits_until_it_is_added_or_has_no_contact_left():
    joiner = SiteViewsMachine(THREE, recording=False)
    joiner.join((ONE,))
    assert joiner.view_installed(1) == joiner.count_on([], evicted=[ONE]) == []
    assert joiner.message_received(ONE, packets.ViewProposal(views=(FIRST,), proposal=proposal(SAME_SITES))) == []
    assert joiner.message_received(TWO, packets.Dismissal(views=(view(2, TWO),), past=False)) == []
    assert joiner.message_received(Address(1, 2), packets.Dismissal(views=(view(2, Address(1, 2)),), past=False)) == [
        Cease()
    ]


def test_a_view_is_taken_from_its_own_sites_and_from_those_of_the_one_before():
    third = view(3, TWO, FOUR)
    site = site_in(TWO, FIRST, WITHOUT_THREE)
    with pytest.raises(RemoteProtocolError):
        site.message_received(THREE, packets.Commitment(views=(third,)))
    site.message_received(FOUR, packets.Commitment(views=(third,)))
    assert site.view == third
    assert site.message_received(FIVE, packets.Commitment(views=(view(5, FOUR),))) == [Cease()]


def test_a_commitment_is_refused_if_its_own_views_show_that_the_sender_was_out():
    """The receiver has not installed the view before the last, so only the message can tell."""
    site = SiteViewsMachine(TWO, FIRST, recording=False)
    with pytest.raises(RemoteProtocolError):
        site.message_received(THREE, packets.Commitment(views=(WITHOUT_THREE, view(3, TWO, FOUR))))
    assert site.view == FIRST


# -- Forgotten views --------------------------------------------------------------------------------------


def test_a_message_has_the_views_from_the_last_that_its_receiver_has_shown():
    views = (FIRST, SAME_SITES, view(3, *ALL))
    site = site_in(ONE, *views)
    site.message_received(THREE, packets.Commitment(views=views[:2]))
    site.message_received(THREE, packets.Commitment(views=views[:1]))
    assert [each.views for each in payloads(site.suspect(TWO))] == [views[2:], views[1:]]


def test_the_processes_of_forgotten_views_are_remembered_while_their_sites_stay():
    staying, stopped = ONE.process(1), ONE.process(2)
    first = view(1, *ALL, members=(staying, stopped, THREE.process(1)))
    site = site_in(ONE, first)
    site.message_received(THREE, packets.Commitment(views=(first,)))
    later = [view(number, ONE, TWO, members=(staying,)) for number in (2, 3)]
    site.message_received(TWO, packets.Commitment(views=(first, *later)))
    site.view_installed(3)
    assert ([*site.numbers], [*site.shown_by]) == ([ONE], [TWO])
    assert site.ask(Change(change="start", who=stopped)) == []
    assert sent(site.ask(Change(change="stop", who=staying))) == {packets.ViewProposal}


def test_the_stop_of_a_process_is_not_wanted_once_its_site_is_out_of_the_view():
    """No view could make that change, so the coordinator would propose one view after another."""
    assert site_in(ONE, FIRST, WITHOUT_THREE).ask(Change(change="stop", who=THREE.process(1))) == []
