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
    is_dispensable,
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


def stutter(member, times, seconds=0.7):
    """Half a second of slow writes, and then a fast one."""
    return [effect for _ in range(times) for effect in write(member, seconds, 2) + write(member, 0.001)]


def test_a_member_asks_once_its_slow_writes_add_up_to_three_of_ten_seconds():
    """Fast writes in between do not save it, until there has been no slow one for two seconds."""
    member = machine()
    assert stutter(member, 5) + write(member, 0.7) == []
    assert stutter(member, 1) == [AskToVouch(write_seconds=0.7, wanted=2)]
    write(member, 0.001, 6)
    assert member.answers_received(["b", "c"], [], ALL) == [Leave(write_seconds=0.7)]
    write(member, 0.001)
    assert not member.is_lagging


def test_hiccups_are_forgotten_and_count_for_no_more_than_they_take():
    member = machine()
    assert [stutter(member, 1) + idle(member, 1.5) for _ in range(20)] == [[]] * 20
    assert stutter(machine(), 13, 0.1) == []
    assert stutter(SicknessMachine("a", 8, None), 40) == []


@pytest.mark.guarantee("AlikeStayInv")
def test_a_stuttering_member_is_compared_by_its_usual_slow_write_and_a_steadily_slow_one_by_its_last():
    """After a time in which all disks have taken 0.25 s, nobody would vouch against that."""
    member = machine()
    idle(member, 10)
    assert stutter(member, 1, 1) + stutter(member, 4, 0.25) + write(member, 0.25) + write(member, 2) == [
        AskToVouch(write_seconds=0.25, wanted=2)
    ]
    member = machine()
    assert write(member, 0.25, 3) + write(member, 2) == [AskToVouch(write_seconds=2, wanted=2)]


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


def test_only_the_clients_at_a_flapping_node_wait_and_only_until_it_has_stayed_up():
    member = machine()
    member.heard_from("unknown", 1)
    member.sickness_announced("b", "slow_disk")
    for nodes in ("a", "ac", "a", "ac", "a"):
        member.view_changed(nodes)
    assert [member.clients_must_wait(node) for node in ("b", "c", "unknown")] == [False, True, False]
    member.heard_from("c", 5)
    idle(member, 2 - TICK_SECONDS)
    member.heard_from("c", 5)
    assert member.clients_must_wait("c")
    idle(member, TICK_SECONDS)
    assert not member.clients_must_wait("c")
    member.heard_from("c", 6)
    assert member.clients_must_wait("c")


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


def running(member, seconds, situation=ALL):
    """One write runs for so long."""
    ticks = range(1, round(seconds / TICK_SECONDS) + 1)
    return [effect for tick in ticks for effect in member.ticked(tick * TICK_SECONDS, None, 0, situation)]


def test_a_write_counts_while_it_runs_but_for_no_more_than_the_time_that_has_passed():
    """One that has just begun does not hide the slower one before it. A member that is alone asks nobody."""
    member = machine()
    assert write(member, 3) + running(member, 0.5) == []
    assert running(member, 0.25) == [AskToVouch(write_seconds=3, wanted=2)]
    assert running(machine(), 5, Situation(holders=ALL.holders, needs_half=True, nodes=("a",))) == []
    assert write(machine(), 0.1, 11) == [AskToVouch(write_seconds=0.1, wanted=2)]
    assert machine().may_vouch(0.1)
    assert write(member := machine(), 0.09) + write(member, 0.23, 4) == []


def test_the_standing_has_the_slowest_recent_write_and_the_last_however_old_it_is():
    member = machine()
    write(member, 0.5)
    write(member, 0.01)
    assert member.standing_of("c", ALL).write_seconds == 0.5
    idle(member, 20)
    assert member.standing_of("c", ALL).write_seconds == 0.01


def test_disk_seconds_max_alone_decides_when_a_member_leaves_and_returns():
    assert running(SicknessMachine("a", 1, 3), 2.75) == []
    assert running(SicknessMachine("a", 1, 3), 3) == running(SicknessMachine("a", 1, 3), 9) == [Leave(write_seconds=3)]
    assert [Probation(3).examined(0, seconds, standings(strikes=0)) for seconds in (2.9, 3)] == [True, False]


@pytest.mark.guarantee("MajorityRemainsInv")
@pytest.mark.parametrize(("holders", "vouching", "older"), [("abc", "b", "c"), ("abcd", "bc", ""), ("ab", "b", "")])
def test_a_slow_member_stays_unless_more_than_half_of_the_holders_have_vouched(holders, vouching, older):
    member, situation = machine(), Situation(holders=(*holders,), needs_half=True, nodes=(*holders,))
    running(member, 9.75, situation)
    assert member.answers_received(vouching, older, situation) == []


@pytest.mark.parametrize(
    ("holders", "needs_half", "older", "leaves"),
    [("ab", True, "b", True), ("abc", True, "b", False), ("abc", True, "bc", True), ("abc", False, "b", True)],
)
def test_a_hung_member_leaves_if_the_others_can_go_on_even_if_they_run_an_older_release(
    holders, needs_half, older, leaves
):
    member, situation = machine(), Situation(holders=(*holders,), needs_half=needs_half, nodes=(*holders,))
    running(member, 10, situation)
    assert bool(member.answers_received([], older, situation)) == leaves


def test_only_a_change_of_its_own_membership_counts_for_a_node():
    """Other views and questions neither add a strike nor begin its stable minute again. Only flapping is forgotten."""
    member = machine()
    for view in ("ab", "a", "ab", "abc"):
        member.view_changed(view)
        assert member.sick_nodes() == {}
    assert member.standing_of("c", ALL).strikes == 1
    idle(member, 30)
    member.view_changed("abc")
    member.standing_of("c", ALL)
    idle(member, 30)
    member.sickness_announced("b", "slow_disk")
    member.view_changed("a")
    assert member.standing_of("c", ALL).strikes == 1
    idle(member, 61)
    assert member.sick_nodes() == {"b": "slow_disk"}


def test_the_worst_that_any_member_knows_counts_and_a_full_disk_begins_the_probation_again():
    """Member a has joined lately, so it knows nothing of this node. The disk of b is as slow as that of this node."""
    answers = {"a": Standing(ALL.holders, ("a", "b"), 0.001, False, 0, "")} | {"b": standings(seconds=1)["b"]}
    probation, seen = Probation(None), []
    for now, seconds in ((0, 1), (1, None), (2, 1), (4, 1)):
        seen.append((probation.examined(now, seconds, answers), probation.cause))
    assert seen == [(False, "flapping"), (False, "full_disk"), (False, "flapping"), (True, "flapping")]


def test_a_node_with_a_full_disk_is_dispensable_only_beside_more_than_half_of_the_holders():
    def standing(nodes, cause):
        return Standing((*"abcd",), (*nodes,), 0, False, 3, cause)

    assert is_dispensable({"a": standing("abd", ""), "b": standing("abd", "full_disk")})
    assert not is_dispensable({"a": standing("ab", "full_disk"), "b": standing("abd", "flapping")})


@pytest.mark.guarantee("AlikeStayInv")
def test_a_member_is_not_far_ahead_of_a_hang_for_ten_seconds_after_a_pause_of_its_own():
    member = machine()
    assert (member.is_far_ahead_of_hang(5, 1), member.is_far_ahead_of_hang(5, 1.1)) == (True, False)
    member.paused(1.1)
    for _ in range(round(10 / TICK_SECONDS)):
        assert not member.is_far_ahead_of_hang(5, 0)
        member.paused(0)
    assert member.is_far_ahead_of_hang(5, 0)
