"""Tests of `vsync.testing`: the example application holds, and the mistakes in its variants are found.

It is what a user of the library would write, but for the hunts for planted bugs.
"""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

import pytest
from hypothesis import HealthCheck, Phase, given, settings
from hypothesis import strategies as st
from hypothesis.stateful import run_state_machine_as_test

from vsync.check.checker import GuaranteeViolated, check_file
from vsync.errors import InputError, LocalProtocolError
from vsync.protocols.flush import FlushMachine
from vsync.sim.moves import Multicast, move_as_json, move_from_json
from vsync.symbol_table import PRIMITIVE, SENDER, SESSION, TO, SymbolTable
from vsync.testing import Application, Call, ReplicasDiffer, SimulatedGroup, faults
from vsync.testing.cars import PRICES, AloofCars, Cars, HastyCars, rows_are_answered_once
from vsync.testing.machine import ApplicationMachine
from vsync.traces.format import failure_of, open_trace
from vsync.types import Address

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
HUNT = settings(QUICK, max_examples=300, phases=(Phase.generate,), report_multiple_bugs=False)


@pytest.fixture(autouse=True)
def elsewhere(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Write the traces of failing runs into the temporary directory of the test."""
    monkeypatch.chdir(tmp_path)


def test_the_cars_are_right() -> None:
    """Whatever happens, all members have the same prices, and each row of a query is answered once."""
    run_state_machine_as_test(CarsMachine, settings=QUICK)


def test_updates_by_cbcast_are_found_out(tmp_path: Path) -> None:
    """Concurrent CBCAST updates make the replicas differ. The trace shows no other violation.

    The judge sees states only where one is handed on, to a joiner: then it may be the first to say so.
    """
    with pytest.raises((ReplicasDiffer, GuaranteeViolated), match="has the state") as found:
        run_state_machine_as_test(HastyCarsMachine, settings=HUNT)
    assert "vsync show .hypothesis/vsync/HastyCarsMachine-" in "".join(found.value.__notes__)
    check_result = check_file(tmp_path / ".hypothesis" / "vsync" / "HastyCarsMachine.jsonl")
    assert {violation.guarantee for violation in check_result.violations} <= {"StateAtJoin"}


class StillbornCars(Cars):
    """The variant that cannot give its state to the second member."""

    def state(self) -> bytes:
        raise ZeroDivisionError("no state")


def test_a_failure_while_the_group_is_founded_leaves_a_trace(tmp_path: Path) -> None:
    """The error is the application's own, and the trace has it, with what has happened until then."""

    class Stillborn(CarsMachine):
        application = StillbornCars

    with pytest.raises(ZeroDivisionError) as found:
        Stillborn.search(HUNT)
    assert "1. the group is founded, with a member at each of 3 sites" in "".join(found.value.__notes__)
    with open_trace(tmp_path / ".hypothesis" / "vsync" / "Stillborn.jsonl") as reader:
        assert failure_of(reader.header).error == "ZeroDivisionError: no state"
        assert any(getattr(event, "kind", "") == "install" for event in reader)


def test_shares_by_an_old_view_are_found_out() -> None:
    """A row is answered twice or by nobody after members have come or gone."""
    with pytest.raises(AssertionError, match="are answered"):
        run_state_machine_as_test(AloofCarsMachine, settings=HUNT)


def test_a_bug_below_the_application_is_found_by_the_judge(monkeypatch: pytest.MonkeyPatch) -> None:
    """With a bug in the flush protocol, the test of the application fails: a guarantee is broken, or members part."""
    monkeypatch.setattr(FlushMachine, "may_install", lambda self: self.known > self.current)
    with pytest.raises((GuaranteeViolated, ReplicasDiffer, AssertionError)) as found:
        run_state_machine_as_test(CarsMachine, settings=HUNT)
    assert found.value.__notes__


@settings(QUICK, max_examples=15)
@given(story=faults.stories(calls(Cars), most=15))
def test_stories_can_be_drawn(story: list[faults.Step]) -> None:
    """The strategies also draw whole runs, and each of their steps is possible in any group."""
    group = SimulatedGroup(Cars)
    for step in story:
        faults.take(group, step)
    group.settle()
    rows_are_answered_once(group.replicas())


def test_the_query_of_the_paper() -> None:
    """Five members answer the query `*price >9000` with: no, sometimes, sometimes, sometimes, yes."""
    group = SimulatedGroup(Cars, sites=5)
    first = group.members()[0]
    group.call(first, Cars.query("*price >9000", above=9000))
    group.settle()
    replies = []
    for process in group.view_of(first).members:
        replica = group.replicas()[process]
        assert isinstance(replica, Cars)
        ((_, rows),) = replica.answers.values()
        dearer = [PRICES[row] > 9000 for row in rows]
        replies.append("yes" if all(dearer) else "sometimes" if any(dearer) else "no")
    assert replies == ["no", "sometimes", "sometimes", "sometimes", "yes"]


class Letters(Application):
    """An application that stores all its messages."""

    def __init__(self, process: Address) -> None:
        super().__init__(process)
        self.letters: list[SymbolTable] = []

    def delivered(self, sender: Address, message: SymbolTable) -> list[Call]:
        assert message[SENDER] == sender
        self.letters.append(message)
        return []

    def state(self) -> bytes:
        return b""

    def restore(self, state: bytes) -> None:
        pass


def test_a_message_comes_with_what_its_site_knows_of_it() -> None:
    """A message names its sender, which no process can forge, not even when it forwards a message."""
    group = SimulatedGroup(Letters)
    one, two, three = group.members()
    order = SymbolTable.of({"price": 1.5, "for": three})
    group.call(one, Call(payload="hello"))
    group.call(one, Call(payload=order, kind="abcast"))
    group.settle()
    replica = group.replicas()[two]
    assert isinstance(replica, Letters)
    hello, received = replica.letters
    assert hello["text"] == "hello"
    assert received.without_system_fields() == order
    assert {each.name: each.value for each in received if each.is_system} == {
        SENDER: one, SESSION: 2, PRIMITIVE: "abcast", TO: (group.address,)
    }  # fmt: skip
    with pytest.raises(LocalProtocolError, match=r"only sites set system fields, .* without_system_fields"):
        group.call(two, Call(payload=received))
    written = [line["payload"] for line in group.lines if line["event"] == "multicast"]
    assert written == ["hello", {"for:address": str(three), "price:float": 1.5}]


@pytest.mark.parametrize("payload", ["hello", SymbolTable.of({"price": 1.5})])
def test_a_multicast_is_replayed_with_its_message(payload: str | SymbolTable) -> None:
    """A multicast that is read from a trace equals the one that was made."""
    move = Multicast(process=Address.parse("1.1.1"), to=(Address.parse("g1.1.1"),), payload=payload)
    assert move_from_json(json.loads(json.dumps(move_as_json(move)))) == move


def test_who_is_no_member_is_refused() -> None:
    """A call for a process outside the group is refused, with a message that says so."""
    group = SimulatedGroup(Cars)
    stranger = group.sites()[0].process(9)
    with pytest.raises(InputError, match=r"expected a member of the group, came 1\.1\.9"):
        group.call(stranger, Cars.query("q", above=1))


STORY = """
import pytest
from vsync.testing.cars import {cars} as Cars

def test_story(simulated_group):
    group = simulated_group(Cars)
    one, two, three = group.members()
    group.call(one, Cars.set_price(0, 100))
    group.call(two, Cars.raise_price(0, 50))
    group.crash_site(three.at)
    group.settle()
    assert len({{replica.state() for replica in group.replicas().values()}}) == 1
"""


def test_the_fixture_keeps_the_trace_of_a_group_that_fails_while_it_is_founded(tmp_path: Path) -> None:
    """The test never gets such a group, but the fixture has it."""
    (tmp_path / "conftest.py").write_text('pytest_plugins = ["vsync.testing.fixtures"]\n')
    (tmp_path / "test_story.py").write_text(STORY.format(cars="Cars") + "\nCars.state = lambda self: 1 / 0\n")
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "--basetemp", "kept", "test_story.py"]
    done = subprocess.run(command, capture_output=True, text=True, check=False, cwd=tmp_path)
    assert "draws what happened" in done.stdout
    assert "ZeroDivisionError" in check_file(tmp_path / "kept" / "test_story0" / "group-1.jsonl").notes[0]


@pytest.mark.parametrize(("cars", "failed"), [("Cars", 0), ("HastyCars", 1)])
def test_the_fixture_makes_groups_and_keeps_the_traces_of_those_that_fail(
    cars: str, failed: int, tmp_path: Path
) -> None:
    """A project that names the plugin in its conftest can use the fixture. A failing test says where its trace is."""
    (tmp_path / "conftest.py").write_text('pytest_plugins = ["vsync.testing.fixtures"]\n')
    (tmp_path / "test_story.py").write_text(STORY.format(cars=cars))
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "--basetemp", "kept", "test_story.py"]
    done = subprocess.run(command, capture_output=True, text=True, check=False, cwd=tmp_path)
    assert done.returncode == failed, done.stdout
    assert ("ReplicasDiffer" in done.stdout) == bool(failed)
    assert len([*tmp_path.glob("kept/test_story0/*.jsonl")]) == failed
    assert ("draws what happened" in done.stdout) == bool(failed)
