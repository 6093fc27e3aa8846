"""The search reaches rare states, wastes few steps, and leaves all its choices with Hypothesis."""

import ast
import re
from collections import Counter
from pathlib import Path

import pytest
from hypothesis import Phase, assume, reproduce_failure, seed, target
from hypothesis import strategies as st
from hypothesis.database import InMemoryExampleDatabase
from hypothesis.stateful import initialize, rule

import vsync
from cases.tla.machines import failure_of, run_plainly, run_test_case
from vsync.tla import SpecificationMachine, chooser

# A wrong key leads back to the start, so a random run is hardly ever far from there.
SAFE = r"""VARIABLE depth
Init == depth = 0
Right(key) == key = (depth * 2) % 3 /\ depth' = depth + 1
Wrong(key) == key # (depth * 2) % 3 /\ depth' = 0
Press(key) == Right(key) \/ Wrong(key)
Look(n) == UNCHANGED depth
Next == (\E key \in 0..2 : Press(key)) \/ \E n \in 1..2 : Look(n)
"""
DEEP = {"max_examples": 300, "stateful_step_count": 50}


@pytest.fixture(scope="module")
def specification(keep):
    return keep("Safe", SAFE)


@pytest.fixture
def safe(specification):
    class Safe(SpecificationMachine):
        depth, breaks_at = 0, None
        runs = []  # noqa: RUF012 (all runs of one test add to it)

        def __init__(self):
            super().__init__()
            self.calls = []
            self.runs.append(self.calls)

        def variables(self):
            return {"depth": self.depth}

        def Press(self, key):
            self.calls.append(key)
            self.depth = self.depth + 1 if key == self.depth * 2 % 3 else 0
            assert self.depth != self.breaks_at

        def Look(self, n):
            self.calls.append("look")

    Safe.specification = specification
    return Safe


@pytest.fixture
def deep(safe):
    """Its rules' arguments must be repeated too."""

    class Deep(safe):
        breaks_at = 10

        @initialize(salt=st.integers())
        def season(self, salt):
            self.calls.append(salt)

        @rule(data=st.data())
        def knock(self, data):
            self.calls.append(data.draw(st.text(max_size=2)))

    return Deep


@pytest.mark.java
def test_few_steps_are_spent_on_those_that_change_nothing_but_some_are_repeated(safe):
    run_test_case(safe, max_examples=40, stateful_step_count=50)
    calls = Counter(call for run in safe.runs for call in run)
    assert calls["look"] < calls.total() / 5
    assert max(run.count("look") for run in safe.runs) > 2


@pytest.mark.java
def test_both_ways_to_run_a_machine_make_the_same_runs_and_no_others(safe):
    seed(1)(safe)
    run_test_case(safe, derandomize=False)
    run_plainly(safe, derandomize=False)
    assert safe.runs[:15] == safe.runs[15:]
    assert max(map(len, safe.runs)) == 20


@pytest.mark.java
def test_a_long_run_does_not_exceed_what_hypothesis_may_draw(safe):
    run_plainly(safe, max_examples=2, stateful_step_count=3000, suppress_health_check=())
    assert max(map(len, safe.runs)) == 3000


@pytest.mark.java
@pytest.mark.parametrize("stored_in", ["database", "decorator"])
def test_a_run_that_has_continued_another_is_repeated_without_that(deep, stored_in):
    seed(1)(deep)
    database = InMemoryExampleDatabase()
    unshrunk = {"derandomize": False, "database": database, "phases": [Phase.reuse, Phase.generate], **DEEP}
    with pytest.raises(AssertionError) as caught:
        run_test_case(deep, print_blob=True, **unshrunk)
    *earlier, failing, _, _ = deep.runs  # the last two are Hypothesis's repetition and ours
    assert any(len(run) > 5 and run[:5] == failing[:5] for run in earlier)

    deep.runs.clear()
    if stored_in == "decorator":
        arguments = re.search(r"@reproduce_failure(\(.*\))", "\n".join(caught.value.__notes__))[1]
        reproduce_failure(*ast.literal_eval(arguments))(deep)
        database.data.clear()
    with pytest.raises(AssertionError):
        run_test_case(deep, **unshrunk)
    assert deep.runs[0] == failing


@pytest.mark.java
def test_a_rule_gets_the_arguments_of_earlier_calls_and_most_turns_in_some_runs(safe):
    class Named(safe):
        @rule(name=st.binary(min_size=8, max_size=8), key=st.integers(0, 2))
        def press(self, name, key):
            self.Press(key)
            self.step("Press", key=key)
            self.calls[-1] = name

    run_test_case(Named, max_examples=80)
    names = [[call for call in run if not isinstance(call, int | str)] for run in safe.runs[10:]]
    assert any(len(set(run)) < len(run) / 2 for run in names)
    assert min(map(len, names)) < 5
    assert max(map(len, names)) > 10  # of 20


@pytest.mark.java
def test_a_rule_that_needs_new_arguments_gets_them_and_may_have_a_target(safe):
    class Registers(safe):
        @rule(name=st.binary(min_size=8, max_size=8))
        def register(self, name):
            assume(name not in self.calls)
            if b"aimed" not in self.calls:
                target(name[0])
            self.calls += [name, b"aimed"]

    run_plainly(Registers, max_examples=40, suppress_health_check=())
    assert len(safe.runs) < 60


@pytest.mark.java
def test_a_failure_of_a_rule_that_draws_its_own_values_is_shrunk_and_confirmed(safe):
    class Guesses(safe):
        @rule(data=st.data())
        def guess(self, data):
            assert data.draw(st.integers(0, 100)) < 50

    _, calls = failure_of(Guesses)
    assert calls == ["guess(data=Draws(50))"]


def test_the_search_remembers_only_so_many_marks(monkeypatch):
    monkeypatch.setattr(chooser, "MILESTONES_MAX", 10)
    explorer = chooser.Explorer(50)
    for number in range(100):
        chooser.Chooser(explorer, b"", 1, 0).note(chooser.Move(0, (number,)), (), number, [("Send", number)])
    assert len(explorer._prefixes) == 10


def test_one_module_has_all_imports_of_the_internals_of_hypothesis():
    documented = "Bundle RuleBasedStateMachine initialize precondition rule run_state_machine_as_test"
    public = {"hypothesis", "hypothesis.errors", *(f"hypothesis.stateful.{name}" for name in documented.split())}
    users = set()
    for package in ("tla", "testing"):
        for path in Path(vsync.__file__).with_name(package).rglob("*.py"):
            for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
                is_import = isinstance(node, ast.ImportFrom) and node.module.startswith("hypothesis")
                if is_import and any(
                    {node.module, f"{node.module}.{each.name}"}.isdisjoint(public) for each in node.names
                ):
                    users.add(path.name)
    assert users == {"hypothesis_internals.py"}
