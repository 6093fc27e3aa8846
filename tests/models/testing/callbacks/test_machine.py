"""`ApplicationMachine` passes a correct callback application, finds mistakes, and reports them readably."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from hypothesis import HealthCheck, Phase, assume, given, settings
from hypothesis import strategies as st
from hypothesis.stateful import invariant, rule, run_state_machine_as_test

from support.callback_applications import Counter
from vsync.check.checker import GuaranteeViolated, check_file
from vsync.cli import main
from vsync.errors import InputError
from vsync.protocols.flush import FlushMachine
from vsync.testing import ReplicasDiffer
from vsync.testing.callbacks import Call, SimulatedGroup, faults
from vsync.testing.callbacks.cars import AloofCars, Cars, HastyCars, rows_are_answered_once
from vsync.testing.callbacks.machine import ApplicationMachine
from vsync.traces.format import failure_of, open_trace

ROWS = st.integers(0, 1)


def calls(cars: type[Cars]) -> st.SearchStrategy[Call]:
    """Draw requests of users to the application with the cars."""
    return st.one_of(
        st.builds(cars.set_price, row=ROWS, price=st.integers(100, 900)),
        st.builds(cars.raise_price, row=ROWS, percent=st.integers(10, 90)),
        st.builds(cars.query, name=st.sampled_from("abcdef"), above=st.just(9000)),
    )


class CarsMachine(ApplicationMachine):
    """The cars, with all kinds of faults."""

    application = Cars
    calls = calls(Cars)

    def consistent(self, group: SimulatedGroup) -> None:
        rows_are_answered_once(group.replicas())


class HastyCarsMachine(CarsMachine):
    """The variant whose updates are CBCASTs."""

    application = HastyCars
    calls = calls(HastyCars)


class AloofCarsMachine(CarsMachine):
    """The variant that computes its rows from its first view."""

    application = AloofCars
    calls = calls(AloofCars)


QUICK = settings(
    max_examples=25,
    stateful_step_count=25,
    deadline=None,
    derandomize=True,
    database=None,
    suppress_health_check=list(HealthCheck),
)


SEARCH = settings(QUICK, max_examples=300, phases=(Phase.generate,), report_multiple_bugs=False)


@pytest.fixture(autouse=True)
def elsewhere(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Write the traces of failing runs into the temporary directory of the test."""
    monkeypatch.chdir(tmp_path)


def test_the_cars_are_right() -> None:
    """Whatever happens, all members have the same prices, and each row of a query is answered once."""
    run_state_machine_as_test(CarsMachine, settings=QUICK)


def test_updates_by_cbcast_are_found_out(tmp_path: Path) -> None:
    """Concurrent CBCAST updates make the replicas differ. The trace shows no other violation.

    The checker sees states only where one is handed on, to a joiner: then it may be the first to say so.
    """
    with pytest.raises((ReplicasDiffer, GuaranteeViolated), match="has the state") as found:
        run_state_machine_as_test(HastyCarsMachine, settings=SEARCH)
    assert "vsync show .hypothesis/vsync/HastyCarsMachine-" in "".join(found.value.__notes__)
    check_result = check_file(tmp_path / ".hypothesis" / "vsync" / "HastyCarsMachine.jsonl")
    assert {violation.guarantee for violation in check_result.violations} <= {"StateAtJoin"}


class UnsavableCars(Cars):
    """The variant that cannot give its state to the second member."""

    def state(self) -> bytes:
        raise ZeroDivisionError("no state")


def test_a_failure_while_the_group_is_created_leaves_a_trace(tmp_path: Path) -> None:
    """The error is the application's own, and the trace has it, with what has happened until then."""

    class Unsavable(CarsMachine):
        application = UnsavableCars

    with pytest.raises(ZeroDivisionError) as found:
        Unsavable.search(SEARCH)
    assert "1. the group is created, with a member at each of 3 sites" in "".join(found.value.__notes__)
    with open_trace(tmp_path / ".hypothesis" / "vsync" / "Unsavable.jsonl") as reader:
        assert failure_of(reader.header).error == "ZeroDivisionError: no state"
        assert any(getattr(event, "kind", "") == "install" for event in reader)


def test_shares_by_an_old_view_are_found_out() -> None:
    """A row is answered twice or by nobody after members have come or gone."""
    with pytest.raises(AssertionError, match="are answered"):
        run_state_machine_as_test(AloofCarsMachine, settings=SEARCH)


def test_a_bug_below_the_application_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    """With a bug in the flush protocol, the search fails: a guarantee is violated, or replicas diverge."""
    monkeypatch.setattr(FlushMachine, "may_install", lambda self: self.known > self.current)
    with pytest.raises((GuaranteeViolated, ReplicasDiffer, AssertionError)) as found:
        run_state_machine_as_test(CarsMachine, settings=SEARCH)
    assert found.value.__notes__


@settings(QUICK, max_examples=15)
@given(steps=faults.scenarios(calls(Cars), most=15))
def test_whole_scenarios_can_be_drawn(steps: list[faults.Step]) -> None:
    """The strategies also draw whole runs, and each of their steps is possible in any group."""
    group = SimulatedGroup(Cars)
    for step in steps:
        faults.take(group, step)
    group.settle()
    rows_are_answered_once(group.replicas())


class CounterMachine(ApplicationMachine):
    application = Counter
    calls = st.builds(Call, st.sampled_from(["double", "add"]))


def test_a_failure_is_small_and_is_drawn_with_both_states(tmp_path, capsys) -> None:
    """The steps name the processes."""
    with pytest.raises(ReplicasDiffer, match=r"delivers '\w+' of \d.1.1 -> b'\d' +\| delivers") as caught:
        CounterMachine.search(settings(max_examples=500))
    steps, where = caught.value.__notes__
    assert len(steps.splitlines()[1:]) <= 8
    assert re.search(r"\d\.1\.\d multicasts 'double' by cbcast", steps)
    assert main(["show", where.split()[-3], "-o", "page.html"]) == 1
    assert "The application fails. ReplicasDiffer" in capsys.readouterr().out
    assert caught.value.table[2][1].replace(">", "&gt;") in (tmp_path / "page.html").read_text(encoding="utf-8")


def test_a_run_that_is_discarded_leaves_no_trace_and_own_invariants_count(tmp_path) -> None:
    """Both are Hypothesis's own means."""

    class Choosy(CounterMachine):
        calls = st.just(Call("add"))

        def consistent(self, group):
            assume(len(group.members()) == 3)

    class Strict(Choosy):
        @invariant()
        def nothing_is_added(self):
            assert not any(each.value for each in self.group.replicas().values()), "it has counted"

    Choosy.search(settings(max_examples=15, stateful_step_count=5))
    assert not [*tmp_path.rglob("*.jsonl")]
    with pytest.raises(AssertionError, match="it has counted"):
        Strict.search(settings(stateful_step_count=3))


@pytest.mark.parametrize("condition", [lambda *_: False, lambda *_: pytest.fail("no")])
def test_a_condition_may_fail_without_assert(condition) -> None:
    with pytest.raises((AssertionError, pytest.fail.Exception), match="The run:"):
        type("Never", (ApplicationMachine,), {"application": Counter, "consistent": condition}).search()


def test_a_misspelt_attribute_is_reported() -> None:
    """Without calls, the search could find nothing."""
    with pytest.raises(InputError, match="rename call to calls"):
        type("Typo", (ApplicationMachine,), {"application": Counter, "call": st.just(Call("add"))}).search()


@pytest.mark.parametrize("place", ["mixin", "later", "instance"])
def test_the_calls_are_made_wherever_they_are_defined(place: str) -> None:
    """A search in which nobody multicasts would pass any application."""
    adding = st.just(Call("add"))

    class Requests:
        if place == "mixin":
            calls = adding

    class Machine(Requests, ApplicationMachine):
        application = Counter

        def __init__(self):
            super().__init__()
            if place == "instance":
                self.calls = adding

        def consistent(self, group):
            assert not any(each.value for each in group.replicas().values()), "it has counted"

    if place == "later":
        Machine.calls = adding
    with pytest.raises(AssertionError, match="it has counted"):
        Machine.search(settings(QUICK, stateful_step_count=5))


def test_a_rule_of_the_subclass_is_not_replaced() -> None:
    """That holds also if it has the name of the rule for calls."""

    class Asking(CounterMachine):
        calls = st.just(Call("add"))

        @rule()
        def ask(self):
            raise KeyError("own rule")

    with pytest.raises(KeyError, match="own rule"):
        Asking.search(settings(SEARCH, max_examples=40, stateful_step_count=5))
