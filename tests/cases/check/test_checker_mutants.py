"""Bugs planted in the checker, each of which must be found.

A checker that agrees with its formula on some histories is only as good as these histories. So each mistake here
makes a checker, or the sorting of events into groups, differ from the formulas, and one of the traces in the tree,
or else a random history, must show the difference.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
from pathlib import Path
from typing import Any

import attrs
import pytest
from hypothesis import HealthCheck, Phase, find, settings
from hypothesis import strategies as st

from support import effort
from support.formulas import OPTIONAL, first_false
from support.random_histories import bent, disordered, failing, legal_of_groups
from support.sample_traces import read
from vsync.check.guarantees import (
    clean_failure,
    failure_order,
    membership,
    multicasts,
    no_loss,
    order,
    properties,
    total_order,
)
from vsync.check.guarantees.past import Delivery, Multicast
from vsync.check.trace_checker import checker_for
from vsync.files.locate import traces_directory
from vsync.traces import groups
from vsync.traces.format import Multicasted, ServiceEvent
from vsync.traces.merge import merge

TRACES = sorted(path for kind in ("bad", "good/just_legal") for path in (traces_directory() / kind).rglob("*.jsonl"))
HISTORIES = st.one_of(disordered(), bent(legal_of_groups()), legal_of_groups(), failing())
SEARCH = settings(
    max_examples=1000,
    deadline=None,
    database=None,
    derandomize=True,
    phases=(Phase.generate,),
    suppress_health_check=list(HealthCheck),
)
Plant = Callable[[pytest.MonkeyPatch], None]
FirstEvents = dict[tuple[str, str], int]
BUGS: dict[str, tuple[str, Plant]] = {}


def bug(guarantee: str) -> Callable[[Plant], Plant]:
    """Registers a planted bug with its name and the guarantee that is checked wrongly."""

    def register(plant: Plant) -> Plant:
        BUGS[plant.__name__] = (guarantee, plant)
        return plant

    return register


@bug("WeakTotalOrder")
def only_abcasts_of_the_group_itself(patch: pytest.MonkeyPatch) -> None:
    right = total_order.WeakTotalOrder.check

    def check(self: Any, now: Any, histories: Any) -> Any:
        if now.move is not None:
            own = [each for each in now.move.abcasts if each.message.key in now.move.delivered]
            now = attrs.evolve(now, move=attrs.evolve(now.move, abcasts=own))
        return right(self, now, histories)

    patch.setattr(total_order.WeakTotalOrder, "check", check)


@bug("WeakTotalOrder")
def neighbours_only(patch: pytest.MonkeyPatch) -> None:
    right = total_order._crossed

    def crossed(one: list[Delivery], two: list[Delivery]) -> Any:
        return right(one[-2:], two[-2:])

    patch.setattr(total_order, "_crossed", crossed)
    two_only(patch)


@bug("WeakTotalOrder")
def two_only(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(total_order._Order, "all_follow", lambda self, deliveries: None)


@bug("StrongTotalOrder")
def first_seen_is_the_order(patch: pytest.MonkeyPatch) -> None:
    def follows(self: Any, earlier: Delivery, later: Delivery) -> Any:
        in_order = self._place[earlier.message.key] < self._place[later.message.key]
        return None if in_order else [(earlier, later)]

    patch.setattr(total_order._Order, "follows", follows)


@bug("StrongTotalOrder")
def never_rearranged(patch: pytest.MonkeyPatch) -> None:
    right = total_order._Order.follows

    def follows(self: Any, earlier: Delivery, later: Delivery) -> Any:
        places = dict(self._place)
        cycle = right(self, earlier, later)
        self._place.update(places)
        return cycle

    patch.setattr(total_order._Order, "follows", follows)


@bug("ReliableTotalOrder")
def as_many_is_the_same(patch: pytest.MonkeyPatch) -> None:
    right = total_order._Seen.add
    patch.setattr(total_order._Seen, "add", lambda self, delivery: right(self, delivery).bit_count())
    patch.setattr(total_order, "_differing_predecessors", lambda now, *others: ("", now.event))


@bug("GBCASTOrder")
def any_view_will_do(patch: pytest.MonkeyPatch) -> None:
    right = total_order.GBCASTOrder.check

    def check(self: Any, now: Any, histories: Any) -> Any:
        violation = right(self, now, histories)
        return None if violation and "but only" not in violation.sentence else violation

    patch.setattr(total_order.GBCASTOrder, "check", check)


@bug("CleanFailure")
def the_view_of_the_sender_counts(patch: pytest.MonkeyPatch) -> None:
    def too_late(multicast: Multicast, delivery: Delivery) -> bool:
        return 0 < multicast.view.id < delivery.view.id and multicast.sender not in multicast.view.members

    patch.setattr(multicasts, "_heard_too_late", too_late)


@bug("SafeIndication")
def who_leaves_is_excused(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(no_loss, "_left_view", lambda now: now.move.source if now.move else None)


@bug("SafeIndication")
def told_too_late_to_matter(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(no_loss.SafeIndication, "_becomes_due", lambda self, now, due: None)


@bug("SafeIndication")
def strangers_may_be_told(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(no_loss, "_has_seen", lambda process, message, histories: True)


@bug("UniformAgreement")
def who_moved_earlier_is_excused(patch: pytest.MonkeyPatch) -> None:
    right = no_loss.UniformAgreement._becomes_due

    def becomes_due(self: Any, now: Any, due: Any) -> None:
        right(self, now, due)

    patch.setattr(no_loss.UniformAgreement, "_becomes_due", becomes_due)


@bug("Atomicity")
def only_the_first_is_kept(patch: pytest.MonkeyPatch) -> None:
    right = no_loss.Atomicity.check

    def check(self: Any, now: Any, histories: Any) -> Any:
        violation = right(self, now, histories)
        sent = histories.sent[now.move.source.view.id].get(now.process.name) if now.move else None
        return None if sent and now.process.name in sent[0].message.deliveries else violation

    patch.setattr(no_loss.Atomicity, "check", check)


@bug("RankByAge")
def new_members_stand_anywhere(patch: pytest.MonkeyPatch) -> None:
    right = membership.ordered_by_age
    patch.setattr(
        membership, "ordered_by_age", lambda before, after: right(before, [name for name in after if name in before])
    )


@bug("PrimaryComponentMembership")
def nobody_looks_back(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(membership.PrimaryComponentMembership, "_goes_past", lambda self, now, new: None)


@bug("AgreementOnSuccessors")
def any_member_may_rejoin(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(membership.AgreementOnSuccessors, "_rejoins", lambda self, now, event: None)


@bug("ABCASTOrder")
def what_came_before_the_last_view_is_over(patch: pytest.MonkeyPatch) -> None:
    right = total_order.ABCASTOrder.check

    def check(self: Any, now: Any, histories: Any) -> Any:
        self._order = total_order._Order()
        return right(self, now, histories)

    patch.setattr(total_order.ABCASTOrder, "check", check)


@bug("StateAtJoin")
def only_the_last_state_counts(patch: pytest.MonkeyPatch) -> None:
    right = membership.StateAtJoin.check

    def check(self: Any, now: Any, histories: Any) -> Any:
        if now.event.kind == "state":
            self._stated = {
                view: stated for view, stated in self._stated.items() if stated.process == now.event.process
            }
        return right(self, now, histories)

    patch.setattr(membership.StateAtJoin, "check", check)


@bug("SenderIntegrity")
def any_sender_is_believed(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(multicasts.SenderIntegrity, "_forged", lambda self, multicast, delivery: False)


@bug("InitialViewEvent")
def what_goes_astray_is_forgotten(patch: pytest.MonkeyPatch) -> None:
    right = groups.Groups._addressed

    def addressed(self: Any, event: Any, multicast: Any) -> Any:
        placed = right(self, event, multicast)
        if placed.listed:
            own = tuple(group for group in placed.groups if group in self._within[event.process])
            placed = attrs.evolve(placed, groups=own)
        return placed

    patch.setattr(groups.Groups, "_addressed", addressed)


@bug("InitialViewEvent")
def clients_must_be_members(patch: pytest.MonkeyPatch) -> None:
    right = groups.Groups._addressed

    def addressed(self: Any, event: Any, multicast: Any) -> Any:
        placed = right(self, event, multicast)
        if isinstance(event, Multicasted) and placed.listed:
            placed = attrs.evolve(placed, groups=tuple(group for group in placed.to if group in self.known))
        return placed

    patch.setattr(groups.Groups, "_addressed", addressed)


@bug("Causal")
def causes_of_causes_are_forgotten(patch: pytest.MonkeyPatch) -> None:
    from vsync.check.guarantees import past

    right = past._include

    def include(process: Any, multicast: Multicast) -> None:
        own = {component: count for component, count in multicast.past.items() if component[0] == multicast.sender}
        right(process, attrs.evolve(multicast, news=own, previous=None))

    patch.setattr(past, "_include", include)


@bug("CausalAcrossPrimitives")
def an_abcast_causes_no_cbcast(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(order.CausalAcrossPrimitives, "_ordered_with", order.Causal._ordered_with)


@bug("FailureOrder")
def who_has_left_has_failed(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(failure_order.Failures, "_has_failed", lambda self, name, group, before: group in self._crashed[name])


@bug("FailureOrder")
def two_views_are_always_two_failures(patch: pytest.MonkeyPatch) -> None:
    right = failure_order.Failures.installed
    patch.setattr(failure_order.Failures, "installed", lambda self, event, done: right(self, event, event.line))


@bug("CleanFailureAcrossGroups")
def who_was_leaving_has_failed(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(clean_failure.Sightings, "_is_failure", lambda *_: True)


@bug("SafeIndication")
def a_crash_excuses_everybody(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(no_loss.SafeIndication, "_missed", lambda *_: None)


def wrong(merged: list[ServiceEvent], by_formulas: FirstEvents) -> set[str]:
    """The guarantees for which the checker and the formulas name different events."""
    checker = checker_for(merged, promised=OPTIONAL)
    found = {((each.group, each.guarantee), each.line) for event in merged for each in checker.observe(event)}
    return {name for (_, name), _ in found ^ set(by_formulas.items())}


@cache
def first_false_in(path: Path) -> FirstEvents:
    """The verdict of the formulas on a trace. They use no code of the checker, so no planted bug changes it."""
    return first_false(read(path))


def wrong_in_trace(path: Path) -> set[str]:
    return wrong(read(path), first_false_in(path))


def wrong_in_history(events: list[ServiceEvent]) -> set[str]:
    merged = list(merge(events))
    return wrong(merged, first_false(merged))


@pytest.mark.parametrize("path", TRACES, ids=lambda path: f"{path.parent.name}/{path.stem}")
def test_without_a_bug_the_checker_is_right(path: Path) -> None:
    """Without a planted bug, the checker agrees with the formulas on each bad trace."""
    assert wrong_in_trace(path) == set(), "these checkers differ from their functions in tests/support/formulas.py"


@pytest.mark.parametrize("name", effort.sample(BUGS, *[*BUGS][::9]))
def test_a_bug_in_the_checker_is_found(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Each planted bug makes the checker differ from the formula on some trace or history."""
    guarantee, plant = BUGS[name]
    plant(monkeypatch)
    if not any(guarantee in wrong_in_trace(path) for path in TRACES):
        find(HISTORIES, lambda events: guarantee in wrong_in_history(events), settings=SEARCH)


def test_each_new_guarantee_has_a_bug() -> None:
    """Each guarantee on total order, states, failures and stability has a planted bug."""
    planted = {guarantee for guarantee, _ in BUGS.values()}
    own = {"StateAtJoin", "SenderIntegrity", "CleanFailure", "SafeIndication", "UniformAgreement", "Atomicity"}
    own |= {"RankByAge", "PrimaryComponentMembership", "AgreementOnSuccessors"}
    of_total_order = {
        name for name, checker in properties.GUARANTEES.items() if checker.__module__ == total_order.__name__
    }
    assert own | of_total_order <= planted
