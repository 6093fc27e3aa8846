"""The decisions of the machine that decides which data survives, case by case.

test_durability_model.py has the runs in which a wrong decision loses data. These are the cases in which it would only
wait too long, refuse needlessly, or report something else.

Spec: DurabilityDecisions.
"""

import pytest
from attrs import evolve
from msgspec.structs import replace

from vsync.node.durability import restarts
from vsync.node.durability.holders import Listing
from vsync.node.durability.joins import Fate, fate_of
from vsync.node.durability.list_changes import Copies, Risk, may_promote, removal_risk
from vsync.node.durability.machine import DurabilityMachine, RaiseStarts, RaiseView
from vsync.node.durability.marks import Known, KnownHolders, Mark, position
from vsync.node.durability.restarts import BEHIND, SHORT, UNRECORDED, RestartVerdict, Survey, verdict_on
from vsync.node.values.eras import EPOCH_SECONDS
from vsync.types import Address

ERA = 1000
ABC = Listing(frozenset("abc"))
LENIENT = evolve(ABC, strict=False)
EMPTY, DAMAGED = Mark(), Mark(replaces_damaged=True)
LOG = Mark(2, 5, 9, tuple("abc"), holders=tuple("abc"), starter="x")
OLD, SHORTENED = replace(LOG, view=4), replace(LOG, may_be_short=True)
RESTORED = replace(LOG, nodes=(), holders=())
TRUSTED = Known(position(LOG), 2)
DOUBTED = evolve(TRUSTED, doubted=TRUSTED.view)


def survey(known=TRUSTED, listing=ABC, *, running="", waited=False, forced=False, **marks):
    clock = (EPOCH_SECONDS + ERA) * 1_000_000
    return Survey(
        marks=marks, known=known, listing=listing, running=frozenset(running), waited=waited, forced=forced, clock=clock
    )


def waits(missing="", doubt=""):
    return RestartVerdict(missing=frozenset(missing), doubt=doubt)


# -- Holders


@pytest.mark.parametrize(
    ("listing", "nodes", "expected"),
    [
        (ABC, "a", False),
        (ABC, "ab", True),
        (evolve(ABC, listed=frozenset("ab")), "a", True),
        (LENIENT, "a", True),
        (evolve(ABC, named=frozenset("ab")), "a", True),
        (evolve(ABC, learners=frozenset("b")), "a", True),
        (evolve(ABC, non_voters=frozenset("b")), "a", True),
        (evolve(ABC, non_voters=frozenset("b"), named=frozenset("abc")), "a", False),
        (evolve(ABC, non_voters=frozenset("abc")), "a", False),
    ],
)
def test_which_views_have_half_of_the_holders(listing, nodes, expected):
    assert listing.has_half(replace(LOG, nodes=tuple(nodes))) == expected


# -- Restarts


def recorded(nodes, **fields):
    return replace(LOG, known_holders=KnownHolders(nodes=tuple(nodes), **fields))


CHANGED = evolve(ABC, version=1)
YOUNGER_FIRST = replace(LOG, nodes=tuple("cba"))
VERDICTS = {
    "the others are down": (survey(a=LOG), RestartVerdict("a")),
    "another node runs": (survey(a=LOG, running="ab"), waits("bc")),
    "a minority has waited": (survey(a=LOG, running="ab", waited=True), waits("bc")),
    "a majority has not waited": (survey(a=LOG, b=LOG, running="abc"), waits("c")),
    "a majority has waited": (survey(a=LOG, b=LOG, running="abc", waited=True), RestartVerdict("a")),
    "the oldest wins a tie": (survey(a=YOUNGER_FIRST, b=YOUNGER_FIRST, c=OLD), RestartVerdict("b")),
    "all logs are behind": (survey(a=OLD, b=OLD), waits("c", BEHIND)),
    "the latest log may be short": (survey(a=SHORTENED, b=OLD), waits("c", SHORT)),
    "another log is whole": (survey(a=SHORTENED, b=LOG), RestartVerdict("a")),
    "one of two logs is damaged": (survey(a=LOG, b=DAMAGED, waited=True), waits("c")),
    "availability is preferred": (survey(listing=LENIENT, a=LOG, b=DAMAGED), RestartVerdict("a")),
    "a majority is undamaged": (
        survey(listing=evolve(ABC, listed=frozenset("abcd")), a=LOG, b=LOG, d=DAMAGED),
        RestartVerdict("a"),
    ),
    "a restore waits for all nodes": (survey(a=RESTORED), waits("bc")),
    "a doubt ends with a raise": (survey(evolve(TRUSTED, doubted=TRUSTED.view - 1), a=LOG), RestartVerdict("a")),
    "a watermark that was never raised": (survey(Known(starts=1), a=replace(LOG, nodes=("a",))), RestartVerdict("a")),
    "a doubt needs the last view": (survey(DOUBTED, a=LOG, b=LOG), waits("c")),
    "a doubted watermark is a lower bound": (survey(DOUBTED, a=OLD, b=OLD, c=OLD), waits("", BEHIND)),
    "a majority vouches": (survey(Known(), a=recorded("abc"), b=LOG, c=EMPTY), RestartVerdict("a")),
    "the records add up": (survey(Known(), a=recorded("ac"), b=recorded("bc"), c=EMPTY), RestartVerdict("a")),
    "a holder is not known as one": (
        survey(Known(), a=recorded("ac"), b=recorded("ac"), c=EMPTY),
        waits("", "the latest log may be lost at c"),
    ),
    "a known holder is absent": (
        survey(Known(), a=replace(recorded("abc"), nodes=("a",)), b=EMPTY),
        waits("c", "the latest log may be lost at b"),
    ),
    "logs without records vouch together": (survey(Known(), a=LOG, b=LOG, c=LOG), RestartVerdict("a")),
    "a record comes before them": (
        survey(Known(), evolve(ABC, listed=frozenset("abcd")), a=recorded("a"), b=LOG, c=LOG, d=EMPTY),
        waits("", "the latest log may be lost at d"),
    ),
    "one of them is lost": (survey(Known(), a=LOG, b=LOG, c=EMPTY), waits("", UNRECORDED)),
    "one of them is absent": (survey(Known(), a=replace(LOG, nodes=("a", "b")), b=OLD), waits("c", UNRECORDED)),
    "the list has changed since": (survey(Known(), CHANGED, a=recorded("abc"), b=LOG, c=LOG), waits("", UNRECORDED)),
    "that change is recorded": (
        survey(Known(), CHANGED, a=recorded("abc", version=1), b=LOG, c=EMPTY),
        RestartVerdict("a"),
    ),
    "the cluster keeps no list": (survey(Known(), a=recorded("abc", version=1), b=LOG, c=EMPTY), RestartVerdict("a")),
    "a record of another era": (survey(Known(), a=LOG, b=recorded("abc", era=1), c=EMPTY), waits("", UNRECORDED)),
    "a lenient service needs the whole view": (
        survey(Known(), LENIENT, a=LOG, b=LOG, c=EMPTY),
        waits("", "the latest log may be lost at c"),
    ),
    "a lenient service waits for no other node": (
        survey(Known(), LENIENT, a=replace(LOG, nodes=("a", "b")), b=EMPTY),
        waits("", "the latest log may be lost at b"),
    ),
    "a lenient service needs no more": (survey(Known(), LENIENT, a=replace(LOG, nodes=("a",))), RestartVerdict("a")),
    "a new service": (survey(Known(), a=EMPTY, b=EMPTY, c=DAMAGED), RestartVerdict("a")),
    "most empty logs were damaged": (
        survey(Known(), a=EMPTY, b=DAMAGED, c=DAMAGED),
        waits("", "the latest log may be lost at a and b and c"),
    ),
    "a service with watermarks is not new": (
        survey(Known(starts=1, doubted=1), a=EMPTY, b=EMPTY, c=EMPTY),
        waits("", "the latest log may be lost at a and b and c"),
    ),
    "it has failed as it began": (
        survey(Known(), a=Mark(1, 1, 0, ("a",), holders=tuple("abc")), b=EMPTY),
        waits("c"),
    ),
    "half of the holders do not vouch": (
        survey(Known(), evolve(ABC, listed=frozenset("ab")), a=replace(recorded("ab"), nodes=("a", "b")), b=EMPTY),
        waits("", "the latest log may be lost at b"),
    ),
    "a log from before a restore is foreign": (
        survey(evolve(TRUSTED, era=3), a=RESTORED, b=replace(LOG, view=6), c=EMPTY),
        RestartVerdict("a"),
    ),
    "a log of this era counts": (survey(evolve(TRUSTED, era=2), a=EMPTY, b=LOG), RestartVerdict("b")),
    "a forced start prefers this history": (
        survey(evolve(TRUSTED, era=3), a=replace(LOG, view=6), b=RESTORED, forced=True),
        RestartVerdict("b"),
    ),
    "a forced start takes another history": (
        survey(evolve(TRUSTED, era=3), a=EMPTY, b=LOG, forced=True),
        RestartVerdict("b"),
    ),
}


@pytest.mark.parametrize("case", VERDICTS)
def test_who_restarts_the_group(case):
    given, expected = VERDICTS[case]
    assert verdict_on(given) == expected


@pytest.mark.parametrize(
    ("log", "given", "starts", "era", "sufficed"),
    [
        (LOG, survey(a=LOG), 3, 0, True),
        (LOG, survey(listing=evolve(ABC, era=2), a=LOG), 3, 0, True),
        (LOG, survey(listing=evolve(ABC, era=7), a=LOG), 8, 8, True),
        (LOG, survey(Known(), a=LOG), ERA, 0, False),
        (LOG, survey(a=LOG, forced=True), ERA, ERA, False),
        (EMPTY, survey(Known(), a=EMPTY), 1, 0, False),
    ],
)
def test_the_number_and_the_era_of_a_start(log, given, starts, era, sufficed):
    mark = restarts.reloaded(log, given, "y")
    assert (mark.starts, mark.era, mark.restarts[-1].sufficed) == (starts, era, sufficed)


def test_a_restart_keeps_the_holders_unless_it_is_forced():
    assert restarts.reloaded(LOG, survey(a=LOG), "y").holders == ("a", "b", "c")
    assert restarts.reloaded(LOG, survey(a=LOG, forced=True), "y").holders == ("a",)


def test_logs_that_are_added_to_a_running_service_follow_all_earlier_starts():
    assert [restarts.first_starts(known) for known in (Known(), TRUSTED, Known(era=7))] == [1, 3, 8]


def test_a_restored_log_reaches_the_watermark():
    assert restarts.restored(LOG, TRUSTED, "y") == RESTORED
    assert restarts.restored(OLD, evolve(TRUSTED, starts=7), "y").reach == (8, 4, 9)


# -- Joins


def source(starts, view, updates, *, sufficed=True, starter="x"):
    return Mark(starts, view, updates, starter=starter, sufficed=sufficed)


def group(*sources, starts=4, **fields):
    return Mark(starts, 2, 20, restarts=sources, **fields)


FATES = {
    "a log without updates": (replace(LOG, updates=0), group(source(1, 1, 0, sufficed=False)), Fate.CONTAINED),
    "an earlier view": (LOG, Mark(2, 6, 3, starter="x"), Fate.CONTAINED),
    "the same view": (LOG, Mark(2, 5, 30, starter="x"), Fate.AHEAD),
    "another start with its number": (LOG, Mark(2, 6, 30, starter="y"), Fate.AHEAD),
    "an older release has written the log": (replace(LOG, starter=""), Mark(2, 6, 30, starter="y"), Fate.CONTAINED),
    "an older release has made the start": (LOG, Mark(2, 6, 30), Fate.CONTAINED),
    "its start is forgotten": (LOG, Mark(9, 1, 9), Fate.CONTAINED),
    "its start is forgotten, and it is longer": (LOG, group(source(3, 1, 8, sufficed=False)), Fate.AHEAD),
    "the source": (LOG, group(source(1, 1, 1), source(2, 5, 9)), Fate.CONTAINED),
    "longer than the source": (LOG, group(source(2, 5, 8), source(3, 9, 20)), Fate.UNACKNOWLEDGED),
    "a later view than the source": (LOG, group(source(2, 4, 9)), Fate.UNACKNOWLEDGED),
    "the source is of another start": (LOG, group(source(2, 5, 8, starter="y")), Fate.AHEAD),
    "before a forced quorum": (LOG, group(source(2, 5, 8), era=4), Fate.GIVEN_UP),
    "overruled by a forced quorum": (LOG, group(source(1, 1, 1), source(2, 5, 9), era=4), Fate.GIVEN_UP),
    "overruled, and restarted since": (LOG, group(source(2, 5, 9), source(3, 1, 9), era=3), Fate.GIVEN_UP),
    "overruled, but empty": (replace(LOG, updates=0), group(source(2, 5, 9), era=4), Fate.CONTAINED),
    "of a start before the overruled one": (LOG, group(source(2, 5, 9), source(3, 1, 9), era=4), Fate.CONTAINED),
    "continued by a forced recovery": (LOG, group(source(2, 5, 9, sufficed=False), era=4), Fate.CONTAINED),
    "a later view was covered": (replace(LOG, covered=position(LOG)), group(source(2, 4, 9)), Fate.LOST),
}


@pytest.mark.parametrize("case", FATES)
def test_what_becomes_of_a_log(case):
    log, running, expected = FATES[case]
    assert fate_of(log, running, Known()) is expected


def test_a_log_from_before_a_restore_is_never_discarded():
    assert [fate_of(LOG, group(source(2, 5, 8)), Known(era=era)) for era in (2, 3)] == [Fate.UNACKNOWLEDGED, Fate.AHEAD]


# -- Changes of the list


def copies(states="abc", latest="abc", *, logged=True, strict=True):
    nodes = frozenset("abcd")
    return Copies(
        logged=logged, states=frozenset(states), latest=frozenset(latest), holders=nodes, listed=nodes, strict=strict
    )


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        (copies(), Risk.NONE),
        (copies("a", "abc"), Risk.ONLY_STATE),
        (copies("ab", "", logged=False), Risk.NONE),
        (copies("", ""), Risk.NONE),
        (copies("", "a"), Risk.ONLY_LOG),
        (copies("ab", "a"), Risk.NOT_LOGGED_YET),
        (copies("ab", "ab"), Risk.TOO_FEW_LOGS),
        (copies("ab", "ab", strict=False), Risk.NONE),
    ],
)
def test_why_a_node_is_not_removed(given, expected):
    assert removal_risk("a", given) is expected


def test_a_learner_waits_for_its_log_but_not_for_ever():
    assert not may_promote("a", copies("ab", "b"), waited=False)
    assert may_promote("a", copies("ab", "b"), waited=True)
    for given in (copies("ab", "ab"), copies("b", "b"), copies("ab", "b", logged=False)):
        assert may_promote("a", given, waited=False)


# -- The machine


def opened(log=LOG):
    machine = DurabilityMachine(Address.of_site(1), "kv")
    machine.open(log)
    return machine


def serving(log=LOG, **changes):
    machine = opened(log)
    machine.join(replace(LOG, **changes))
    machine.install(6, "abc", ABC)
    machine.compare(Known(), True)
    machine.admit()
    return machine


def write(machine):
    machine.begin_write()
    machine.end_write()


def cover(machine):
    machine.begin_raise(ABC, "abc")
    machine.cover(ABC)


def test_opening_a_log_forgets_the_last_membership():
    machine = opened()
    machine.restart(survey(a=LOG), "y")
    machine.claim(TRUSTED)
    machine.admit()
    write(machine)
    cover(machine)
    write(machine)
    machine.acknowledge(*machine.log.reach)
    machine.begin_raise(ABC, "abc")
    assert machine.replied == LOG.updates
    machine.open(OLD)
    assert (machine.phase, machine.log, machine.replica) == ("waiting", OLD, EMPTY)
    assert (machine.surveyed, machine.raising, machine.covered, machine.replied) == (0, 0, 0, 0)


@pytest.mark.parametrize(
    ("given", "effects"),
    [
        (survey(a=LOG), []),
        (survey(evolve(TRUSTED, view=position(OLD)), a=LOG), []),
        (survey(Known(), a=LOG, b=LOG, c=LOG), [RaiseView(position(LOG))]),
        (survey(a=LOG, forced=True), [RaiseStarts(3)]),
    ],
)
def test_what_a_restart_raises(given, effects):
    assert opened().restart(given, "y") == effects


def test_a_forced_start_can_be_claimed_however_soon_it_follows_the_last_one():
    machine, known = opened(), evolve(TRUSTED, starts=ERA - 1)
    [used_up] = machine.restart(survey(known, a=LOG, forced=True), "y")
    assert machine.may_claim(evolve(known, starts=used_up.number))


@pytest.mark.parametrize(("earlier", "nodes"), [({}, "abcd"), ({"version": 1}, "abc"), ({"era": 1}, "abc")])
def test_a_log_records_the_members_of_covered_views_under_one_list_and_era(earlier, nodes):
    machine = serving(recorded("d", **earlier))
    assert machine.next_mark().known_holders == machine.log.known_holders
    cover(machine)
    assert machine.next_mark().known_holders == KnownHolders(nodes=tuple(nodes))


def test_a_start_is_claimed_only_if_neither_watermark_has_moved():
    machine = opened()
    machine.restart(survey(a=LOG), "y")
    moved = evolve(TRUSTED, starts=3), evolve(TRUSTED, view=TRUSTED.view + 1)
    assert [machine.may_claim(known) for known in (TRUSTED, *moved)] == [True, False, False]


@pytest.mark.parametrize(
    ("log", "phase", "fate"), [(LOG, "refused", Fate.UNLOGGED), (EMPTY, "checked", Fate.CONTAINED)]
)
def test_only_an_empty_log_may_join_a_group_without_logs(log, phase, fate):
    machine = opened(log)
    machine.join(EMPTY)
    machine.compare(Known(), False)
    assert (machine.phase, machine.fate) == (phase, fate)


def test_the_state_so_far_is_the_first_update_of_a_new_log():
    machine = opened(EMPTY)
    machine.begin_logging(1, "y", 4, "ab")
    assert (machine.replica.reach, machine.replica.holders) == ((1, 4, 1), ("a", "b"))


def test_the_watermark_is_raised_only_when_every_member_has_logged_the_view():
    assert [serving().may_raise(ABC, logged) for logged in ("abc", "ab", "bc")] == [True, False, False]


def test_an_update_is_acknowledged_when_it_is_written_and_its_view_is_covered():
    machine = serving()
    write(machine)
    assert not machine.may_acknowledge(2, 6, 9)
    cover(machine)
    machine.apply(1)
    assert machine.may_acknowledge(2, 6, 9)
    assert not machine.may_acknowledge(2, 6, 10)


def test_a_reply_also_waits_until_the_log_records_that_its_view_is_covered():
    machine = serving()
    write(machine)
    cover(machine)
    assert not machine.may_reply(2, 6, 9)
    write(machine)
    assert machine.may_reply(2, 6, 9)
    assert not machine.may_reply(2, 6, 10)


@pytest.mark.parametrize("change", [lambda machine: machine.install(7, "ab", ABC), DurabilityMachine.relist])
def test_a_raise_covers_nothing_after_a_change_of_the_view_or_the_list(change):
    machine = serving()
    machine.begin_raise(ABC, "abc")
    change(machine)
    assert not machine.raising


def test_a_log_keeps_its_covered_view_only_within_its_start():
    log = replace(LOG, covered=position(LOG))
    assert serving(log).next_mark().covered == log.covered
    assert serving(log, starts=3, restarts=(source(2, 5, 9),)).next_mark().covered == 0


def test_the_era_of_a_forced_quorum_is_claimed_with_the_first_raise():
    machine, forced = serving(), evolve(ABC, era=7)
    assert machine.needs_era(forced)
    machine.begin_era(7, "y")
    assert machine.begin_raise(forced, "abc") == [RaiseStarts(7), RaiseView(position(machine.replica))]
