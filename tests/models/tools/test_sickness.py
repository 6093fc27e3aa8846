"""The decisions of the rule for a sick member, without nodes."""

import pytest

from vsync.tools.durability.sickness import (
    TICK_SECONDS,
    AskToVouch,
    Leave,
    Probation,
    SicknessMachine,
    Situation,
    Standing,
    probation_seconds,
)

ALL = Situation(holders=("a", "b", "c"), needs_half=True, nodes=("a", "b", "c"))


def machine():
    made = SicknessMachine("a", 1, None)
    made.view_changed(ALL.nodes)
    return made


def write(member, seconds, ticks=1):
    """In each tick, a write ends that has taken so long."""
    return [effect for _ in range(ticks) for effect in member.ticked(0, seconds, seconds or 0, ALL)]


def idle(member, seconds):
    return write(member, None, round(seconds / TICK_SECONDS))


def test_a_member_asks_once_its_writes_have_been_slow_for_a_second():
    """A fast write in between begins the count again. Being idle does not, and is no reason to ask."""
    member = machine()
    assert write(member, 0.3, 3) + write(member, 0.01) + write(member, 0.3, 3) + idle(member, 20) == []
    assert write(member, 0.3, 3) == [AskToVouch(write_seconds=0.3, wanted=2)]
    assert member.answers_received(["b"], [], ALL) + idle(member, 1) == []
    assert write(member, 0.3) == [AskToVouch(write_seconds=0.3, wanted=2)]
    assert member.answers_received(["b", "c"], [], ALL) == [Leave(write_seconds=0.3)]


@pytest.mark.parametrize(("vouching", "nodes"), [("bd", "abcd"), ("bc", "ab")])
def test_only_holders_count_that_still_have_a_member(vouching, nodes):
    """Node d holds no log, and c has left since it vouched."""
    member = machine()
    write(member, 1, 4)
    assert member.answers_received(vouching, [], Situation(holders=ALL.holders, needs_half=True, nodes=(*nodes,))) == []


def test_a_member_stays_if_its_disk_recovers_before_the_answers():
    """Until then it vouches for nobody, or two members could each count on the other."""
    member = machine()
    write(member, 0.25, 4)
    write(member, 0.001)
    assert not member.may_vouch(5)
    assert member.answers_received(["b", "c"], [], ALL) == []
    assert member.may_vouch(5)


def test_a_member_vouches_only_if_its_probe_and_its_recent_writes_were_fast():
    """It forgets a slow write after ten seconds."""
    member = machine()
    assert (member.may_vouch(1, 0.2), member.may_vouch(1, 0.21), member.may_vouch(0.09)) == (True, False, False)
    write(member, 0.5)
    write(member, 0.001, 39)
    assert not member.may_vouch(1)
    write(member, 0.001)
    assert member.may_vouch(1)


def test_the_probation_doubles_with_each_relapse_until_a_member_has_been_stable():
    """Two restarts are free. A node that no longer asks to join is not called flapping for ever."""
    member, probations = machine(), []
    for stay in [1] * 9 + [60, 1, 1]:
        member.view_changed("abc")
        idle(member, stay)
        member.view_changed("ab")
        probations.append(probation_seconds(member.standing_of("c", ALL).strikes))
    assert probations == [0, 0, 2, 4, 8, 16, 32, 60, 60, 0, 0, 2]
    idle(member, 59)
    member.standing_of("c", ALL)
    idle(member, 59)
    assert member.sick_nodes() == {"c": "flapping"}
    idle(member, 1)
    assert member.sick_nodes() == {}


def test_a_member_that_says_it_is_sick_is_on_probation_the_first_time():
    """It is reported from its departure until its return."""
    member = machine()
    member.sickness_announced("c", "full_disk")
    assert member.sick_nodes() == {}
    member.view_changed("ab")
    assert member.sick_nodes() == {"c": "full_disk"}
    assert probation_seconds(member.standing_of("c", ALL).strikes) == 2
    member.view_changed("abc")
    assert member.sick_nodes() == {}


def standings(nodes="ab", seconds=0.001, lagging="", strikes=3):
    return {each: Standing(ALL.holders, (*nodes,), seconds, each in lagging, strikes, "flapping") for each in nodes}


def test_a_slow_write_begins_the_probation_again():
    """The node has to be well for all of it."""
    probation, probes = Probation(None), [(0, 0.001), (1.5, 0.5), (2, 0.001), (3.5, 0.001), (4, 0.001)]
    assert [probation.examined(now, seconds, standings()) for now, seconds in probes] == [False] * 4 + [True]


@pytest.mark.parametrize(
    ("probe_seconds", "answers", "may_join"),
    [
        (0.001, standings("a"), True),
        (2, standings("a"), True),
        (None, standings("a"), False),  # its disk is full
        (0.001, standings(lagging="b"), True),
        (2, standings(lagging="b"), False),  # it would be no better than b
        (2, standings(strikes=0), False),
        (2, standings(seconds=1, strikes=0), True),  # all are slow
        (2, {}, True),
    ],
)
def test_a_node_joins_at_once_if_it_is_needed_or_no_worse_than_the_others(probe_seconds, answers, may_join):
    """It is needed if the members are no majority; or if those that keep pace are none, and it would."""
    assert Probation(None).examined(0, probe_seconds, answers) == may_join
