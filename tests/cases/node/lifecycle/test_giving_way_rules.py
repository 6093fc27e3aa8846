"""Which majority the nodes choose, and which node gives way to it, without running any node."""

from itertools import combinations
from types import SimpleNamespace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from msgspec.structs import replace

from support.lifecycle import (
    ALL,
    FIRST,
    PATIENT_MS,
    address,
    disk,
    hello,
    invitation,
    listing,
    member,
    record,
    running,
    see,
    started,
    view,
    willing,
)
from vsync.node.lifecycle.giving_way import GivingWay, Health, choice_of, in_the_way
from vsync.node.lifecycle.interface import EndSite, Phase
from vsync.node.supervision.node_sickness import NodeSickness
from vsync.node.values.frames import Links

FIVE = range(1, 6)
BLOCKED = Links(choice=(2, 3), in_the_way=(1,))


def by_number(*hellos):
    return {each.number: each for each in hellos}


@settings(max_examples=60)
@given(st.sets(st.sampled_from([*combinations(FIVE, 2)]), max_size=6), st.sets(st.sampled_from(FIVE), max_size=2))
def test_one_majority_is_agreed_if_any_is_linked_and_none_has_more_fit_nodes(broken, unfit):
    """Each node sees only its neighbours, and only one end announces a broken link."""
    links = {n: Links(unreached=tuple(b for a, b in broken if a == n), is_fit=n not in unfit) for n in FIVE}
    hellos = {n: member(n, links=links[n]) for n in FIVE}
    choices = {n: choice_of(hellos[n], hellos, listing(0, "vvvvv")) for n in FIVE}
    agreed = {choice for choice in choices.values() if choice and all(choices[n] == choice for n in choice)}
    linked = [
        each for size in (3, 4, 5) for each in combinations(FIVE, size) if broken.isdisjoint(combinations(each, 2))
    ]
    assert len(agreed) == bool(linked)
    assert all(choice in linked and n in choice for n, choice in choices.items() if choice)
    assert all(len({*choice} - unfit) >= len({*other} - unfit) for choice in agreed for other in linked)


@settings(max_examples=60)
@given(st.sets(st.sampled_from([*combinations(FIVE, 2)]), max_size=4), *[st.sets(st.sampled_from(FIVE))] * 2)
def test_the_choice_is_the_best_majority_of_the_specification(broken, unfit, outside):
    """Nodes of different releases must break ties alike, or they agree on none.  Spec: GivingWay!Best."""
    links = {n: Links(unreached=tuple(b for a, b in broken if a == n), is_fit=n not in unfit) for n in FIVE}
    hellos = {n: (hello if n in outside else member)(n, links=links[n]) for n in FIVE}
    majorities = (each for size in (3, 4, 5) for each in combinations(FIVE, size))
    linked = [{*each} for each in majorities if broken.isdisjoint(combinations(each, 2))]

    def is_better(one, other):
        ranks = [(len(each - unfit), len(each - outside), len(each)) for each in (one, other)]
        return ranks[0] > ranks[1] or (ranks[0] == ranks[1] and min(one ^ other) in other)

    for n in FIVE:
        chosen = {*choice_of(hellos[n], hellos, listing(0, "vvvvv"))}
        assert all(is_better(chosen, other) for other in linked if n in other and other != chosen)


@pytest.mark.parametrize(
    ("first", "third", "roles", "expected"),
    [
        (member(1), willing(3), "vvv", (1, 2)),
        (member(1, links=Links(is_fit=False)), willing(3), "vvv", (2, 3)),
        (member(1, links=Links(is_fit=False)), hello(3), "vvv", (2, 3)),
        (member(1, links=Links(is_fit=False)), member(3, durable=True), "vvv", (2, 3)),
        (member(1, links=Links(is_fit=False)), hello(3, durable=True), "vvv", (1, 2)),
        (member(1, links=Links(is_fit=False)), willing(3), "vvl", (1, 2)),
        (member(1), willing(3), "vnv", ()),
        (member(1), willing(3), "vvvv", ()),
    ],
)
def test_fit_voters_with_their_disks_come_first_and_then_those_in_the_view(first, third, roles, expected):
    first = replace(first, links=replace(first.links or Links(), unreached=(3,)))
    assert choice_of(member(2), by_number(first, member(2), third), listing(0, roles)) == expected


def test_a_node_that_is_in_no_majority_chooses_none():
    hellos = by_number(member(1), member(2), member(3))
    assert choice_of(member(3), hellos, listing(0, "vvl")) == ()
    see(unlisted := started(join=(address(2),))).health_checked(Health(lacks_member=True, unreached=(2,)))
    assert unlisted.way.links is None


def test_only_an_agreed_majority_that_can_proceed_has_a_node_in_its_way():
    def obstacles(second, third=(2, 3), **of_both):
        """Node 4 is down."""
        two = second(2, links=Links(unreached=(4,), choice=(2, 3)), **{k: v(2) for k, v in of_both.items()})
        three = hello(3, links=Links(unreached=(1, 4), choice=third), **{k: v(3) for k, v in of_both.items()})
        return in_the_way((2, 3), by_number(two, three), FIRST)

    assert obstacles(member) == obstacles(hello, stored=record) == (1,)
    assert obstacles(member, third=()) == in_the_way((), {}, FIRST) == ()
    assert obstacles(hello) == obstacles(hello, stored=lambda n: record(n, view(3, 1))) == ()


def ticks(way, count, health=Health(), *heard, serves=False):  # noqa: B008
    for _ in range(count):
        way.tick(member(2), by_number(*heard), FIRST, health, serves=serves)
    return way.links


def test_a_node_chooses_only_after_it_has_been_unable_to_serve_for_a_while():
    way, third = GivingWay(4, 18), hello(3, links=Links(unreached=(1,), choice=(2, 3)))
    assert ticks(way, 9, Health(), third, serves=True) is None
    assert ticks(way, 3, Health(), third) is None
    assert ticks(way, 1, Health(), third) == BLOCKED
    assert ticks(way, 1, Health(unreached=(4,)), third, serves=True) == Links(unreached=(4,))
    assert ticks(way, 4, Health(is_short=True), third, serves=True) == BLOCKED


def test_a_node_is_unfit_when_it_has_lacked_a_member_for_a_while():
    way, lacking = GivingWay(4, 18), Health(lacks_member=True)
    assert ticks(way, 3, lacking, serves=True) is None
    assert ticks(way, 1, lacking, serves=True) == Links(is_fit=False)
    assert ticks(way, 1, serves=True) is None


def test_a_node_rests_twice_as_long_each_time_that_it_gives_way_until_it_has_served():
    def rest_after(*served):
        for seconds in served:
            ticks(way, seconds, serves=True)
            ticks(way, 1)
        way.give_way()
        return next((second for second in range(1, 99) if ticks(way, 1) is None), None)

    way = GivingWay(4, 18)
    assert [rest_after(), rest_after(), rest_after(17, 17), rest_after(18)] == [16, 32, 64, 16]


def phases(machine, *reports, unreached=(3,)):
    for links in reports:
        see(machine, member(2, links=links)).health_checked(Health(unreached=unreached))
    return machine.phase


def test_a_site_ends_if_it_is_in_the_way_for_two_seconds_and_misses_the_link_itself():
    assert phases(machine := running(), BLOCKED, BLOCKED) is Phase.SEEKING
    assert phases(machine, BLOCKED) is Phase.SEEKING
    assert not machine.hello().links.is_fit
    assert phases(running(), BLOCKED, None, BLOCKED) is Phase.RUNNING
    assert phases(running(), BLOCKED, BLOCKED, unreached=(4,)) is Phase.RUNNING
    assert phases(running(), *[Links(choice=(2, 3))] * 2) is Phase.RUNNING
    phases(outside := started(1, disk()), BLOCKED, BLOCKED, BLOCKED)
    assert outside.hello().links.is_fit, "it had no site to end"


@pytest.mark.parametrize(
    ("third", "leaves"),
    [
        (member(3), True),
        (member(3, sick=(("kv", "slow_disk"),)), False),
        (member(3, links=Links(unreached=(2,))), False),
        (hello(3, durable=True, generation=0), False),
        (member(4), False),
    ],
)
def test_a_node_is_too_slow_if_it_has_not_served_for_a_while_and_a_majority_has_fast_disks(third, leaves):
    machine, storage, verdicts = running(), SimpleNamespace(), []
    peers = SimpleNamespace(heard=by_number(member(2), third), roster=machine.roster, hello=machine.hello())
    sickness = NodeSickness(machine, peers, storage)
    for seconds in (2, 0.5, 2, 2, 2, 2):
        storage.recent_write_seconds = seconds
        sickness.tick(None)
        verdicts.append(sickness.must_leave())
    assert verdicts == [False] * 5 + [leaves]


@pytest.mark.parametrize("has_logs", [True, False])
def test_a_site_that_is_too_slow_ends_once_and_only_for_a_logged_service(has_logs):
    machine, ends = running(), []
    for second in range(1, 7):
        effects = see(machine, member(2), member(3), logs=has_logs).health_checked(Health(is_too_slow=second >= 4))
        ends += [second for effect in effects if isinstance(effect, EndSite)]
    assert ends == [4] * has_logs


def test_a_site_without_a_data_directory_stays_if_the_others_need_its_vote():
    without_vote = view(2, 1, 2, nodes=listing(1, "nvv"))
    cases = [(ALL, ""), (view(2, 1, 2), ""), (view(2, 1, 2), "data"), (without_vote, "")]
    ended = [phases(running(1, now, directory=path), BLOCKED, BLOCKED) is Phase.SEEKING for now, path in cases]
    assert ended == [True, False, True, True]
    see(joining := started(directory=""), member(2, grants={1: ("try1", 3)})).reconsider()
    assert phases(joining, BLOCKED, BLOCKED) is Phase.SEEKING
    alone = running(1, view(2, 1, 4, nodes=listing(1, "nvvv")), directory="")
    assert phases(alone, BLOCKED, BLOCKED) is Phase.SEEKING


@pytest.mark.parametrize(
    ("current", "seen", "expected"),
    [
        (view(2, 1, 2), {"is_active": True}, True),
        (ALL, {}, False),
        (ALL, {"is_active": True, "suspects": (3,)}, False),
        (view(2, 1, 2, nodes=listing(1, "vvvv")), {"is_active": True}, False),
    ],
)
def test_a_site_serves_with_a_lease_and_a_majority_of_the_listed_voters(current, seen, expected):
    assert see(running(1, current), **seen).serves() == expected
    assert not see(started(), **seen).serves()


def test_a_node_that_is_in_the_way_takes_no_part_in_joins_and_restarts():
    granter = running(2, view(2, 2))
    see(granter, willing(1, attempt="next"), willing(3, attempt="next", links=BLOCKED)).reconsider()
    assert granter.hello().grants[3][1] == 3
    assert granter.hello().grants[1][1] == 1

    second = started(2, disk(2))
    see(second, willing(1), willing(3, links=BLOCKED), now_ms=PATIENT_MS).reconsider()
    assert second.hello().grants.keys() == {2, 3}

    phases(first := started(1, disk()), BLOCKED)
    see(first, willing(2, links=BLOCKED), invitation(1, 3), now_ms=PATIENT_MS).reconsider()
    assert first.phase is Phase.SEEKING
