"""The decisions of the rule for sick members and nodes, without nodes."""

import pytest

from vsync.node.durability.sickness import Lag, Others, Record, SicknessMachine

IDLE, FAST = None, 0.001
WELL = Others(holders="abc", present="bc", healthy="bc", write_seconds=FAST)


def lag_after(waits, *arguments):
    """Each wait is that of one tick."""
    lag = Lag(*arguments)
    for each in waits:
        lag.ticked(each)
    return lag


def machine(waits=(), write_seconds_max=None):
    return SicknessMachine(lag_after(waits), write_seconds_max)


# -- The measure --------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("waits", "seconds"),
    [
        ([0.3] * 4, 0.3),
        ([9] * 3, 0),  # no wait counts for more than the time that has passed
        ([0.1] * 11, 0.1),
        ([0.1] * 9, 0),
        ([0.09] * 40, 0),
        ([0.3, 0.3, FAST, 0.3, 0.3, 0.3], 0),
        ([0.3, IDLE] * 4, 0.3),
        ([0.3] * 4 + [FAST], 0),
        ([0.3] * 4 + [IDLE] * 37, 0),
        ([FAST, 0.7, 0.7] * 6, 0.7),
        ([FAST, 0.7, 0.7] * 5, 0),
        (([FAST] * 7 + [0.7] * 2) * 20, 0),  # hiccups are forgotten
        ([0.25] * 3 + [2], 0.25),  # nobody would vouch against that after a time in which all have been so slow
        ([0.7] * 20 + [FAST], 0),
        ([0.09] * 39 + [0.1], 0),
    ],
)
def test_somebody_lags_after_a_second_of_slow_waits_in_a_row_or_three_of_ten(waits, seconds):
    assert lag_after(waits).usual_seconds == seconds


def test_a_patience_may_be_longer_than_the_memory():
    assert [lag_after([1] * ticks, 30).usual_seconds for ticks in (119, 120)] == [0, 1]


def test_the_worst_wait_is_forgotten_after_ten_seconds_unless_it_is_the_latest():
    worst = [lag_after([0.5] + [each] * ticks).worst_seconds for each, ticks in ((FAST, 39), (FAST, 40), (IDLE, 99))]
    assert worst == [0.5, FAST, 0.5]


# -- Leaving ------------------------------------------------------------------------------------


@pytest.mark.guarantee("MajorityRemainsInv")
@pytest.mark.parametrize(
    ("holders", "vouching", "leaves"), [("abc", "bc", True), ("abc", "bd", False), ("abcd", "bc", False)]
)
def test_a_slow_member_leaves_only_if_more_than_half_of_the_holders_have_vouched(holders, vouching, leaves):
    member = machine([9] * 4)
    assert member.ask() == 9
    assert member.answers_received(Others(holders=holders, healthy=vouching), can_continue=True) == leaves


def test_a_hung_member_leaves_if_the_others_can_continue():
    one = Others(holders="ab", healthy="b")
    assert [machine([10] * 4).answers_received(one, can_continue=each) for each in (True, False)] == [True, False]


def test_a_member_stays_if_its_disk_recovers_before_the_answers():
    """Until then it vouches for nobody, or two members could each count on the other."""
    member = machine([0.25] * 4)
    member.ask()
    member.lag.ticked(FAST)
    assert not member.may_vouch(5, 0)
    assert not member.answers_received(WELL)
    assert member.may_vouch(5, 0)
    assert (member.ask(), member.may_vouch(5, 0)) == (0, True)


@pytest.mark.guarantee("AlikeStayInv")
def test_a_member_vouches_only_if_it_is_five_times_as_fast_and_has_been_lately():
    questions = (1, 0.2), (1, 0.21), (0.1, 0), (0.09, 0)
    assert [machine().may_vouch(*each) for each in questions] == [True, False, True, False]
    assert not machine([0.5, FAST]).may_vouch(1, 0)


def test_disk_seconds_max_alone_decides_when_a_member_leaves_and_returns():
    member = machine([2] * 40, 3)
    assert (member.ask(), member.is_over_the_limit(2.9), member.is_over_the_limit(3)) == (0, False, True)
    assert not machine().is_over_the_limit(1000)
    assert [member.examined(0, seconds, Record(), WELL) for seconds in (2.9, 3)] == ["", "slow_disk"]


# -- Returning ----------------------------------------------------------------------------------

FLAPPING = Record(strikes=3, cause="flapping")


@pytest.mark.parametrize(("probe_seconds", "symptom"), [(0.5, "slow_disk"), (None, "full_disk")])
def test_a_symptom_begins_the_probation_again(probe_seconds, symptom):
    member, probes = machine(), [(0, FAST), (1.5, probe_seconds), (2, FAST), (3.9, FAST), (4, FAST)]
    causes = [member.examined(now, seconds, FLAPPING, WELL) for now, seconds in probes]
    assert causes == ["flapping", symptom, "flapping", "flapping", ""]


@pytest.mark.parametrize(
    ("probe_seconds", "lacks_room", "present", "healthy", "cause"),
    [
        (FAST, False, "b", "b", ""),
        (2, False, "b", "b", ""),
        (FAST, True, "b", "b", ""),
        (None, False, "b", "b", "full_disk"),  # it would only fail again
        (FAST, False, "bc", "b", ""),
        (2, False, "bc", "b", "slow_disk"),  # it would be no better than c
        (FAST, True, "bc", "b", "full_disk"),
    ],
)
def test_whoever_is_needed_returns_at_once(probe_seconds, lacks_room, present, healthy, cause):
    others = Others(holders="abc", present=present, healthy=healthy)
    assert machine().examined(0, probe_seconds, FLAPPING, others, lacks_room=lacks_room) == cause


def test_a_disk_that_is_not_far_behind_the_others_is_no_reason_to_stay_out():
    assert machine().examined(0, 2, Record(), Others(holders="abc", present="bc", healthy="bc", write_seconds=1)) == ""


# -- Records ------------------------------------------------------------------------------------


def test_the_probation_doubles_with_each_relapse_until_a_member_has_been_stable():
    """Two restarts are free. Other views, and questions while it is a member, count for nothing."""
    member, now, probations = machine(), 0, []
    for stay in [1] * 9 + [60, 1, 1]:
        member.view_changed(now, "abc")
        member.view_changed(now + stay / 2, "ac")
        member.asked_to_return(now + stay / 2, "c")
        now += stay
        member.view_changed(now, "ab")
        member.view_changed(now, "a")
        probations.append(member.record_of(now, "c").probation_seconds)
    assert probations == [0, 0, 2, 4, 8, 16, 32, 60, 60, 0, 0, 2]


@pytest.mark.guarantee("SaysWhyInv")
def test_the_record_of_a_crash_loop_is_forgiven_as_a_whole_a_minute_after_its_last_attempt():
    member = machine()
    for nodes in ("ac", "a") * 5:
        member.view_changed(0, nodes)
    assert member.asked_to_return(59, "c").probation_seconds == 8
    assert (member.sick_nodes(118), member.sick_nodes(119)) == ({"c": "flapping"}, {})
    assert member.asked_to_return(119, "c") == Record()


def test_a_member_that_says_it_is_sick_is_on_probation_the_first_time():
    """It is named from its departure until its return, however long that takes."""
    member = machine()
    member.view_changed(0, "abc")
    member.sickness_announced("c", "full_disk")
    assert member.sick_nodes(0) == {}
    member.view_changed(0, "ab")
    member.view_changed(0, "a")
    assert [member.record_of(0, node).strikes for node in "abc"] == [0, 1, 3]
    assert (member.sick_nodes(999), member.record_of(999, "c").probation_seconds) == ({"c": "full_disk"}, 2)
    member.view_changed(999, "abc")
    assert member.sick_nodes(999) == {}
    member.view_changed(999, "ab")
    assert member.sick_nodes(999) == {"c": "flapping"}


def test_a_member_that_was_sick_is_forgiven_a_minute_after_its_return():
    member = machine()
    member.sickness_announced("c", "slow_disk")
    for now, nodes in ((0, "ac"), (0, "a"), (1, "ac"), (61, "a")):
        member.view_changed(now, nodes)
    assert (member.sick_nodes(61), member.record_of(61, "c").probation_seconds) == ({}, 0)


def test_a_node_that_is_excluded_again_serves_a_new_probation_even_if_the_others_are_slow_too():
    machine = SicknessMachine(Lag())
    others = Others(holders="abc", healthy="bc", present="bc", write_seconds=1)
    for now in (0, 100):
        machine.view_changed(now, ["a"])
        machine.sickness_announced("a", "slow_disk")
        machine.view_changed(now, [])
        record = machine.record_of(now, "a")
        assert machine.examined(now, 1, record, others) == "slow_disk"
        assert machine.examined(now + record.probation_seconds, 1, record, others) == ""
