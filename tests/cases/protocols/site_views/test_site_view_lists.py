"""Changes of the list of nodes, and proposals that were made before a witness was known.

Spec: SiteViewsNodes, SiteViews (Outdated).
"""

import pytest

from vsync import messages as packets
from vsync.effects import SendToSite
from vsync.messages import Change, Proposal
from vsync.protocols.site_views import SiteViewsMachine
from vsync.protocols.site_views.definitions import fail, relist, successor
from vsync.types import Address, ListedNode, NodeList, SiteView

ONE, TWO, THREE, FOUR, FIVE = SITES = tuple(map(Address.of_site, (1, 2, 3, 4, 5)))


def listed(version, *voters):
    nodes = (ListedNode(number=site.site, address=f"node{site.site}:1", machine=str(site)) for site in voters)
    return NodeList(version=version, nodes=tuple(nodes))


def sent(effects):
    return {type(each.payload) for each in effects if isinstance(each, SendToSite)}


@pytest.mark.parametrize(
    ("present", "asked", "is_proposed"),
    [
        (None, listed(1, ONE, TWO), True),
        (None, listed(2, ONE, TWO), False),
        (listed(1, ONE, TWO), listed(2, ONE), True),
        (listed(1, ONE, TWO), listed(1, ONE), False),
        (None, listed(1, FOUR), False),
        (None, None, False),
    ],
    ids=["first", "skips one", "next", "stale", "no voter runs", "no list"],
)
def test_only_the_next_list_is_proposed_and_only_if_one_of_its_voters_runs(present, asked, is_proposed):
    site = SiteViewsMachine(ONE, SiteView(id=1, sites=SITES[:3], nodes=present), recording=False)
    assert bool(site.ask(Change(change="relist", who=ONE, nodes=asked))) == is_proposed


def test_a_view_takes_the_first_list_that_leaves_it_a_voter():
    lists = listed(1, THREE), listed(1, TWO), listed(1, ONE)
    changes = (fail(THREE), *(relist(ONE, each) for each in lists))
    assert successor(SiteView(id=1, sites=SITES[:3]), changes).nodes == lists[1]


def test_no_view_is_proposed_without_a_voter():
    """The witness of the only voter would make a majority."""
    site = SiteViewsMachine(ONE, SiteView(id=1, sites=SITES[:3], nodes=listed(1, THREE)), recording=False)
    site.count_on([THREE])
    assert site.suspect(THREE) == []


@pytest.mark.parametrize(
    ("suspects", "witnesses", "starts_over"),
    [([FOUR], [FIVE], True), ([], [FIVE], False), ([FOUR], [FOUR], False), ([FOUR], [], False)],
    ids=["outdated", "keeps no suspect", "keeps the witness", "no witness"],
)
def test_a_coordinator_starts_over_if_it_excludes_a_witness_and_keeps_a_suspect(suspects, witnesses, starts_over):
    site = SiteViewsMachine(ONE, SiteView(id=1, sites=SITES), recording=False)
    site.suspect(FIVE)
    assert not site.suspect(*suspects)
    assert sent(site.count_on(witnesses)) == ({packets.Interrogation} if starts_over else set())


def test_a_proposal_that_must_be_completed_is_never_outdated():
    first = SiteView(id=1, sites=SITES)
    site = SiteViewsMachine(TWO, first, recording=False)
    site.suspect(ONE, FIVE)
    found = Proposal(ballot=1, view=SiteView(id=2, sites=SITES[:4]), free=True)
    for q in (THREE, FOUR):
        site.message_received(q, packets.Response(views=(first,), ballot=2, proposal=found))
    assert site.proposing()
    assert site.count_on([FIVE]) == []


@pytest.mark.parametrize("is_forced", [False, True])
def test_another_list_is_committed_only_when_half_of_the_listed_voters_have_accepted_it(is_forced):
    """A view that keeps the list needs only a majority of the view."""
    site = SiteViewsMachine(ONE, SiteView(id=1, sites=SITES[:3], nodes=listed(1, *SITES)), recording=False)

    def accepted_by(q):
        site.message_received(q, packets.Accepted(views=(site.current,), ballot=site.promised))
        return site.current.id

    site.require_voters(3)
    site.ask(relist(ONE, listed(2, *SITES[:4])))
    assert accepted_by(TWO) == 1
    if is_forced:
        site.require_voters(0)
    assert (site.current.id if is_forced else accepted_by(THREE)) == 2
    site.suspect(THREE)
    assert accepted_by(TWO) == 3
