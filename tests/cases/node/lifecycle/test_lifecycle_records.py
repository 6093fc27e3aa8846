"""What a node stores, and what the records of several nodes prove."""

import pytest

from support.lifecycle import ALL, FIRST, SYSTEM, disk, listing, record, site, view, votes
from vsync.node.lifecycle.majority_restart import (
    awaited,
    founding_list,
    generation_of,
    may_have_forgotten,
    may_restart,
)
from vsync.node.values.frames import Remembered
from vsync.protocols.site_views import Votes

ALONE, WITH_THREE = view(3, 3), listing(1, "v-v")
FIVE = view(2, 1, 2, 3, 4, 5, nodes=listing(1, "vvvvv"))


def both(first, second=None):
    return {1: first, 2: second or record(2)}


@pytest.mark.parametrize(
    ("records", "may"),
    [
        (both(record(1)), True),
        ({}, False),
        ({1: record(1, view(3, 1), guarded=True)}, False),
        (both(record(1, view(3, 1, 3))), True),
        (both(record(1, ALONE)), False),
        (both(record(1, ALL, ALONE)), False),
        (both(record(1, ALL, ALONE), record(2, view(3, 1, 2))), True),
        (both(record(1, None), record(2, None)), False),
        (both(record(1, None)), True),
        (both(record(1, ALONE, system="1-older")), True),
        (both(record(1, ALONE, system="2-rival")), False),
        (both(record(1, ALL, ALONE, guarded=True)), True),
        (both(record(1, guarded=True), record(2, ALONE)), False),
        (both(record(1, None, guarded=True, position=4), record(2, ALONE)), True),
        (both(record(1, guarded=True, position=9, system="1-older"), record(2, ALONE)), False),
        (both(record(1, proposed=(WITH_THREE,))), False),
        (both(record(1, ALL, view(3, 1, 3, nodes=WITH_THREE), guarded=True)), False),
    ],
)
def test_a_majority_restarts_if_the_latest_node_was_guarded_or_the_last_views_are_blocked(records, may):
    assert may_restart(records, FIRST) == may


def test_only_the_sites_that_a_node_has_stored_have_ended():
    """Of a system that it has never been in, that is the site of the first view."""
    for system, may in ((SYSTEM, False), ("1-older", True)):
        assert may_restart(both(disk(votes={7: Votes()}, system=system).record()), FIRST) == may


@pytest.mark.parametrize(
    ("first", "may"),
    [
        (record(1, founders=5), False),
        (record(1, view(3, 1, 2, nodes=FIVE.nodes)), False),
        (record(1, FIVE, guarded=True, last_list=FIVE.nodes), False),
        (record(1, view(3, 1, nodes=listing(2, "vvv")), guarded=True, last_list=FIVE.nodes), False),
        (record(1, guarded=True, proposed=(FIVE.nodes,)), False),
        (record(1, guarded=True, proposed=(FIVE.nodes,), last_list=listing(2, "vvv")), True),
        (record(1, None, guarded=True, position=3, last_list=FIVE.nodes), False),
        (record(1, view(3, 1, nodes=listing(2, "vvv")), founders=5), True),
        (record(1, ALL, view(3, 1, nodes=FIVE.nodes)), False),
        (record(1, proposed=(listing(2, "v-v"),)), True),
    ],
)
def test_a_majority_of_a_list_that_was_only_heard_of_is_not_enough(first, may):
    assert may_restart(both(first), listing(2, "vvv")) == may


def test_only_the_newest_installed_list_needs_a_majority():
    newest = listing(2, "vvv")
    assert may_restart({1: record(1, guarded=True, last_list=newest), 2: record(2, last_list=FIVE.nodes)}, newest)


def test_only_the_latest_installed_list_counts():
    latest = view(3, 1, 2, nodes=listing(2, "vvv"))
    assert may_restart(both(record(1, latest, guarded=True), record(2, FIVE)), latest.nodes)


def test_watermarks_are_trusted_if_half_of_the_voters_have_seen_the_end():
    two = listing(0, "vv")
    assert [may_have_forgotten({}, each) for each in (FIRST, WITH_THREE)] == [False, True]
    assert [may_have_forgotten({1: record(1, view(2, 1, 2))}, each) for each in (two, FIRST)] == [False, True]
    assert may_have_forgotten({1: record(1, view(2, 2))}, two)
    assert not may_have_forgotten(both(record(1, ALONE, guarded=True)), FIRST)


def test_the_founding_list_is_later_than_all_that_were_proposed():
    assert founding_list(both(record(1, proposed=(WITH_THREE, listing(3, "v")))), FIRST) == listing(4, "vvv")


def test_only_the_nodes_of_views_that_may_continue_are_awaited():
    cases = {1: record(1)}, both(record(1)), {1: record(1, guarded=True)}
    assert [*map(awaited, cases)] == [{2, 3}, set(), set()]


def test_a_name_from_an_older_release_has_no_generation():
    assert [*map(generation_of, ("12-a", "12", "a-1", ""))] == [12, 0, 0, 0]


# -- The stored state -------------------------------------------------------------------------------------


def test_a_record_has_the_proposals_of_the_last_view_only():
    last, following = view(3, 1, 2), view(4, 1)
    shown = disk(votes={1: votes(ALL, ALONE), 3: votes(last, following), 4: Votes(), 5: votes(last)}).record()
    assert (shown.view, shown.accepted, len(shown.sites)) == (last, (following,), 4)
    assert (disk(counts=False).record(), disk(counts=False).generation) == (None, 0)


def test_the_latest_list_may_be_in_the_votes():
    assert disk(votes={1: votes(FIVE), 2: Votes()}).latest_list == FIVE.nodes


def test_a_pledge_is_kept_until_the_next_view():
    stored = disk().pledged("4-a", WITH_THREE).pledged("3-b", WITH_THREE).pledged("2-c", FIRST).joined(SYSTEM, 3)
    assert (stored.promised, stored.proposed, stored.counts) == (4, (WITH_THREE,), True)
    assert stored.remembered(site(1, 3)) == Remembered(SYSTEM, (), ALL)
    stored = stored.installed(SYSTEM, 3, votes(ALONE))
    assert (stored.promised, stored.proposed, stored.remembered(None).sites) == (0, (), (site(1, 3),))
    assert not any(each.joined(SYSTEM, 3).sealed for each in (disk(), disk(votes={}, sealed=True)))


def test_a_node_that_drops_the_votes_of_a_system_counts_only_in_a_later_one():
    assert [disk().joined(system, 3).counts for system in ("1-older", "2-rival", "3-next")] == [False, False, True]
    assert not disk().pledged("1-older", None).counts
    assert not (disk(counts=False).joined("3-next", 3).counts)
    assert not (disk(counts=False).pledged("3-next", None).counts)


def test_an_accepted_list_survives_an_exclusion_if_it_is_news():
    voted = votes(ALL, FIVE)
    stored = disk(nodes=None).voted(3, voted).excluded(3)
    assert (stored.proposed, [*stored.votes]) == ((FIVE.nodes,), [1])
    assert not disk(last=FIVE).voted(1, voted).proposed
