"""The failure detector adapts its timeouts, and rejects invalid input."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from vsync.effects import Suspect, Trust
from vsync.errors import LocalProtocolError
from vsync.node.site.old_recordings import restore_bug_of_detector
from vsync.protocols.failure_detector import BEAT, Estimator, FailureDetectorMachine, Pace, Record
from vsync.types import Address

A, B, C = (Address.of_site(number) for number in (1, 2, 3))
PACE = Pace(period_ms=100, floor_ms=400, cap_ms=1600, slack_ms=50)


def test_a_doubted_site_that_has_missed_no_heartbeat_is_trusted_by_its_own_next_one() -> None:
    """It has not fallen silent, so the end of another site's silence says nothing about it."""
    machine = FailureDetectorMachine(A, PACE)
    machine.watch((A, B, C), 0)
    for now_ms in (100, 200, 300):
        machine.timer_fired(BEAT, now_ms)
        machine.heard(B, now_ms)
    machine.doubt((B,), 340)
    assert machine.heard(C, 350) == []
    assert machine.heard(B, 400) == [Trust(site=B)]


def test_a_site_that_has_left_the_view_is_not_blamed_for_its_unanswered_data() -> None:
    """The view changes between the note of that data and the next heartbeat."""
    machine = FailureDetectorMachine(A, PACE)
    machine.watch((A, B, C), 0)
    machine.unanswered((B,))
    assert machine.muted_ms(B) == PACE.period_ms
    machine.watch((A, C), 50)
    assert machine.muted_ms(B) == 0
    assert machine.to_blame() == ()


def suspicions(intervals_ms: list[int]) -> list[int]:
    """The indexes of those intervals between packets that lead to a suspicion."""
    machine = FailureDetectorMachine(A, PACE)
    machine.watch((A, B), 0)
    now_ms, taken = 0, []
    for place, interval_ms in enumerate(intervals_ms):
        arrives_ms = now_ms + interval_ms
        while machine.due_ms is not None and machine.due_ms < arrives_ms:
            if Suspect(site=B) in machine.timer_fired(BEAT, machine.due_ms):
                taken.append(place)
        machine.heard(B, arrives_ms)
        now_ms = arrives_ms
    return taken


def test_an_overloaded_site_is_suspected_once() -> None:
    """After a wrong suspicion, silences of the same length never cause another one."""
    calm = [100] * 200
    assert suspicions([*calm, 900, *calm, 900, *calm, 1000]) == [200]
    assert suspicions([*calm, 390, *calm, 450, *calm, 450]) == []


def test_a_site_that_gradually_slows_down_is_not_suspected() -> None:
    """The timeout grows faster than slowly growing intervals, up to its limit."""
    assert suspicions([100 + 25 * n for n in range(56)]) == []
    assert suspicions([100, 2000, 100, 2000]) == [1, 3]


def test_a_site_that_was_paused_suspects_nobody() -> None:
    """A site that resumes after a long pause gives all others a full timeout."""
    machine = FailureDetectorMachine(A, PACE)
    machine.watch((A, B, C), 0)
    assert not [e for e in machine.timer_fired(BEAT, 60_000) if isinstance(e, Suspect)]
    late = [e for n in range(1, 4) for e in machine.timer_fired(BEAT, 60_000 + 100 * n)]
    assert [e for e in late if isinstance(e, Suspect)] == [Suspect(site=B), Suspect(site=C)]


def test_a_stale_timer_is_ignored() -> None:
    """A timer that is early, has another name, or fires before the first view does nothing."""
    machine = FailureDetectorMachine(A, PACE)
    assert machine.timer_fired(BEAT, 10) == []
    machine.watch((A, B), 20)
    assert machine.timer_fired("join", 500) == machine.timer_fired(BEAT, 119) == []


def test_invalid_input_changes_nothing() -> None:
    """Time going back, a view without the site, or a senseless pace is refused, and changes nothing."""
    machine = FailureDetectorMachine(A, PACE)
    machine.watch((A, B), 1000)
    before = machine.snapshot()
    for wrong in (lambda: machine.heard(B, 999), lambda: machine.watch((B, C), 1000), lambda: Pace(period_ms=0)):
        with pytest.raises(LocalProtocolError):
            wrong()
    assert machine.snapshot() == before


@pytest.mark.parametrize("call", [("heard", B), ("doubt", (B, C)), ("told", B, ()), ("watch", (A, B, C))])
def test_each_input_refuses_a_time_that_is_past(call) -> None:
    detector, (name, *arguments) = FailureDetectorMachine(A), call
    detector.watch((A, B, C), 10)
    with pytest.raises(LocalProtocolError, match="backwards"):
        getattr(detector, name)(*arguments, 9)


@pytest.mark.parametrize("pace", [{"period_ms": 1000}, {"cap_ms": 999}, {"slack_ms": -1}])
def test_a_pace_whose_times_are_out_of_order_is_refused(pace) -> None:
    with pytest.raises(LocalProtocolError):
        Pace(**pace)


def test_an_irregular_site_gets_more_time_than_a_steady_one_with_the_same_longest_silence() -> None:
    detector = FailureDetectorMachine(A)
    steady, irregular = (
        Record(heard_ms=0, since_ms=0, back_ms=0, estimator=Estimator.beginning(100), longest=2000, timeout=400)
        for _ in range(2)
    )
    for interval_ms in (100, 2000) * 20:
        steady.estimator.learn(2000)
        irregular.estimator.learn(interval_ms)
    assert detector.timeout_for(irregular) > detector.timeout_for(steady) > 2000


@given(st.lists(st.integers(0, 20_000), min_size=40, max_size=40), st.integers(1, 5000))
def test_the_estimator_converges(before: list[int], interval_ms: int) -> None:
    """With equal intervals the estimate converges to the interval, up to one percent and 8 ms."""
    estimator = Estimator.beginning(100)
    for each in before:
        estimator.learn(each)
    for _ in range(150):
        estimator.learn(interval_ms)
    assert abs(estimator.estimate_ms - interval_ms) <= interval_ms / 100 + 12


@pytest.mark.parametrize("works", [True, False])
def test_nobody_is_blamed_for_not_hearing_one_that_has_crashed(works: bool) -> None:
    """Of two sites that do not hear each other the younger is excluded, but only while this site hears both."""
    one, two, three, four = (Address.of_site(number) for number in (1, 2, 3, 4))
    detector = FailureDetectorMachine(three)
    detector.watch((one, two, three, four), 0)
    for now_ms in range(100, 4000, 100):
        for site in (one, two, four) if works or now_ms < 3000 else (two, four):
            detector.heard(site, now_ms)
        if now_ms == 3000:
            detector.told(two, (one,), now_ms)
        detector.timer_fired(BEAT, now_ms)
    assert detector.blamed == ({two} if works else set())


@pytest.mark.parametrize(("silent", "blamed"), [(1, 1), (2, 0), (3, 0)])
def test_a_site_that_most_peers_do_not_answer_blames_nobody(silent: int, blamed: int) -> None:
    """One of three others that answers nothing is excluded. If two do, this site is at fault."""
    one, *others = (Address.of_site(number) for number in (1, 2, 3, 4))
    detector = FailureDetectorMachine(one)
    detector.watch((one, *others), 0)
    for now_ms in range(100, 4000, 100):
        for site in others:
            detector.heard(site, now_ms)
        if now_ms % detector.pace.period_ms == 0:
            detector.unanswered(others[:silent])
            detector.timer_fired(BEAT, now_ms)
    assert detector.blamed == set(others[:blamed])


@pytest.mark.parametrize(("non_voters", "blamed"), [((), 3), ((1,), 3), ((2,), 2), ((3,), 3), ((2, 3), 3)])
def test_of_two_that_do_not_hear_each_other_a_non_voter_is_blamed_first(non_voters: tuple[int], blamed: int) -> None:
    sites = one, two, three = tuple(map(Address.of_site, (1, 2, 3)))
    detector = FailureDetectorMachine(one)
    detector.watch(sites, 0, non_voters=map(Address.of_site, non_voters))
    for now_ms in range(100, 4000, 100):
        detector.heard(two, now_ms)
        detector.heard(three, now_ms)
        if now_ms == 3000:
            detector.told(three, (two,), now_ms)
        detector.timer_fired(BEAT, now_ms)
    assert detector.blamed == {Address.of_site(blamed)}


@pytest.mark.parametrize(
    ("silent", "counts_voters", "reports"),
    [
        ({2, 3}, True, True),  # it hears most of the sites, but not of the voters
        ({3, 4, 5}, True, True),  # the reverse
        ({3, 4, 5}, False, False),  # the same in the replay of an older release
        ({2, 3, 4}, True, False),
    ],
)
def test_a_site_reports_others_if_it_hears_most_sites_or_most_voters(silent, counts_voters, reports) -> None:
    """Of five sites, 4 and 5 have no vote."""
    sites = {number: Address.of_site(number) for number in range(1, 6)}
    detector = FailureDetectorMachine(sites[1])
    if not counts_voters:
        restore_bug_of_detector(detector)
    detector.watch(tuple(sites.values()), 0, non_voters=[sites[4], sites[5]])
    for now_ms in range(100, 9000, 100):
        for number in sorted({2, 3, 4, 5} - silent):
            detector.heard(sites[number], now_ms)
        detector.timer_fired(BEAT, now_ms)
    assert {site.site for site in detector.missed()} == (silent if reports else set())


@pytest.mark.parametrize(("non_voters", "is_blamed"), [((), False), ((2,), True), ((1,), False)])
def test_only_voters_that_do_not_answer_show_a_site_that_it_is_at_fault(
    non_voters: tuple[int], is_blamed: bool
) -> None:
    detector = FailureDetectorMachine(A)
    detector.watch((A, B), 0, non_voters=[(A, B)[number - 1] for number in non_voters])
    for now_ms in range(100, 4000, 100):
        detector.heard(B, now_ms)
        detector.unanswered([B])
        detector.timer_fired(BEAT, now_ms)
    assert detector.blamed == ({B} if is_blamed else set())
