"""A test must take each action, and each alternative at the top of the relation, however that is written."""

import pytest

from support.one_jvm import one_jvm
from vsync.errors import InputError
from vsync.tla import Specification
from vsync.tla.coverage import Coverage

pytestmark = pytest.mark.java

COUNTER = r"""---- MODULE Counter ----
EXTENDS Naturals
VARIABLES n, other
Up == n' = n + 1 /\ UNCHANGED other
Reset == n' = 0 /\ UNCHANGED other
Next == Up \/ Reset
====
"""
TILL = r"""---- MODULE Till ----
EXTENDS Naturals
VARIABLES x, y
Init == x = 0 /\ y = 0
Left == INSTANCE Counter WITH n <- x, other <- y
Right == INSTANCE Counter WITH n <- y, other <- x
A == x' = 1
B == x' = 2
C == x' = 3
Day == y' = 1
Night == y' = 2
Keep == UNCHANGED y
Post(m) == x' = m
Warn(m) == x' = m
Guarded(action) == x < 9 /\ action
Noted(action) == action /\ y' = x
Both == Noted(Guarded(A)) \/ Noted(B)
Either == (A \/ B) /\ y' = x
Plead == Post(1)
Judge == (x = 0 /\ Post(2)) \/ (x # 0 /\ Post(3))
Alarm == Warn(1)
Handle == (x = 0 /\ Post(2)) \/ (x # 0 /\ Warn(3))
Branching == y' = 0 /\ IF x = 0 THEN A ELSE B
Inline == (x' = 1 \/ x' = 2) /\ Keep
Pick(i) == x' = i \/ x' = 0
Case(i) == CASE x = i -> A [] OTHER -> B
Node(i) == (Day /\ x = i) \/ (Night /\ x' = x)
Early == y' = 1 /\ IF x = 0 THEN Post(1) ELSE Warn(1)
Late == y' = 2 /\ IF x = 1 THEN Post(2) ELSE Warn(2)
Timed == (A /\ y' = 1) \/ (B /\ y' = 2)
Nested == ((x = 0 /\ A) \/ B) /\ UNCHANGED y
%s
====
"""
REQUIRED = {
    r"(A \/ B) /\ y' = x": ["A", "B"],
    r"x < 9 /\ Either": ["A", "B"],
    r"[Either]_x": ["A", "B"],
    r"<<Either>>_x": ["A", "B"],
    r"x < 9 => Either": ["A", "B"],
    r"Guarded(Either)": ["A", "B"],
    r"Guarded(A) \/ Guarded(B)": ["A", "B"],
    r"Either \/ (C /\ Keep)": ["A", "B", "C"],
    r"Both \/ C": ["A", "B", "C"],
    r"C \/ (A /\ y' = [<<x'>> EXCEPT ![1] = @ + 1][1])": ["C", "A"],
    r"Early \/ Late": ["Early", "Late"],
    r"Timed \/ C": ["A", "B", "C"],
    r"Nested \/ C": ["A", "B", "C"],
    r"(A \/ B) /\ (Day \/ Night)": ["A", "B", "Day", "Night"],
    r"(A /\ Day) \/ (A /\ Night)": ["Day", "Night"],
    r"(A \/ B) /\ IF x = 0 THEN y' = 1 ELSE y' = 2": ["A", "B"],
    r"C \/ (y' = 1 /\ IF x = 0 THEN A ELSE B)": ["C", "A", "B"],
    r"C \/ (y' = 1 /\ Inline)": ["C", "Inline"],
    r"Left!Next \/ Right!Next": ["Left!Up", "Left!Reset", "Right!Up", "Right!Reset"],
    r"Left!Next": ["Up", "Reset"],
    r"Plead": ["Plead"],
    r"\E i \in 1..2 : Pick(i)": ["Pick"],
    r"x < 9 /\ Inline": ["x' = 1", "x' = 2"],
    r"Plead \/ Judge": ["Plead", "Judge"],
    r"Judge \/ C": ["Judge", "C"],
    r"Plead \/ Alarm \/ Handle": ["Plead", "Alarm", "Handle"],
    r"Branching \/ Inline": ["A", "B", "Inline"],
    r"(A /\ Keep) \/ (Day /\ x' = x) \/ (B /\ Day)": ["A", "x' = x", "B"],
    r"(Day /\ UNCHANGED x) \/ (B /\ Day)": ["Day", "B"],
    r"(\E i \in 1..2 : Case(i)) /\ y' = x": ["A", "B"],
    r"(\E i \in 1..2 : Node(i)) /\ x' = x": ["Day", "Night"],
    r"(Node(1) \/ Node(2)) /\ UNCHANGED x": ["Day", "Night"],
    r"A \/ \A i \in {1} : Post(i)": ["A", "Post"],
    r"A \/ (y = 0 /\ x = 0 /\ x' = 4) \/ (y = 0 /\ x = 1 /\ x' = 4)": ["A", "x = 0", "x = 1"],
    r"(A /\ y' = 1) \/ (A /\ y' = 2)": ["y' = 1", "y' = 2"],
    r"Either \/ UNCHANGED <<x, y>>": ["A", "B", "UNCHANGED <<x, y>>"],
    r"IF x = 0 THEN x' = 1 ELSE IF x = 1 THEN x' = 1 ELSE FALSE": ["x' = 1", "x' = 1 (2)"],
}


@pytest.fixture(scope="module")
def till(tmp_path_factory):
    """Returns the specification with one of the relations. They share a JVM."""
    path = tmp_path_factory.mktemp("till") / "Till.tla"
    path.with_name("Counter.tla").write_text(COUNTER)

    def with_relation(relation):
        path.write_text(TILL % f"Next == {relation}")
        return Specification(path)

    with one_jvm(path):
        yield with_relation


def result(specification, *steps, untested=(), methods=()):
    run, coverage = specification.start(), Coverage()
    for step in steps:
        run.step(*step)
    coverage.add(run, methods, [step[0] for step in steps])
    return coverage.result(specification, untested)


@pytest.mark.parametrize("relation", REQUIRED)
def test_what_was_never_taken_is_named_so_that_untested_accepts_it(till, relation):
    specification = till(relation)
    assert result(specification)[1] == REQUIRED[relation]
    for name in REQUIRED[relation]:
        assert result(specification, untested=[name])[1] == [each for each in REQUIRED[relation] if each != name]


def test_the_actions_of_two_instances_are_counted_apart(till):
    specification = till(r"Left!Next \/ Right!Next")
    summary, missing = result(specification, ("Up", {}, {"x": 1}), untested=["Reset"])
    assert summary == "Till accepts 1 steps: Left!Up 1."
    assert missing == ["Right!Up"]
    assert result(specification, ("Right!Up",), untested=["Left!Next"])[1] == ["Right!Reset"]


def test_a_step_counts_as_the_action_that_it_takes_in_each_conjunct(till):
    summary, missing = result(till(r"(A \/ B) /\ (Day \/ Night)"), ("A", {}, {"y": 2}))
    assert summary == "Till accepts 1 steps: A 1, Night 1."
    assert missing == ["B", "Day"]


def test_an_action_is_marked_until_some_step_has_fitted_it_alone(till):
    specification = till(r"(A \/ B) /\ (Day \/ Night)")
    summary, _ = result(specification, ("A",))
    assert summary.startswith("Till accepts 1 steps: A 1, Day 1*, Night 1*.\n* Each of these steps also fits another")
    summary, _ = result(specification, ("A", {}, {"y": 2}), ("A",))
    assert summary.startswith("Till accepts 2 steps: A 2, Night 2, Day 1*.")


def test_an_alternative_without_a_name_is_taken_by_its_label_or_as_the_relation(till):
    specification = till(r"(A /\ y' = 1) \/ (A /\ y' = 2)")
    assert result(specification, ("y' = 1",))[1] == ["y' = 2"]
    assert result(specification, ("A", {}, {"y": 2}))[1] == ["y' = 1"]


def test_an_action_may_also_stand_in_a_condition_beside_itself(till):
    specification = till(r"(A \/ B) /\ y' = IF A THEN y + 1 ELSE y")
    assert result(specification, ("A", {}, {"y": 1}), ("B", {}, {"y": 1}))[1] == []


def test_a_name_means_the_choice_of_a_guard_in_a_branch_that_has_no_other(till):
    specification = till(r"y' = y /\ ((\E m \in {1} : x' = m) \/ ((\E m \in {3} : m > x) /\ x' = 9))")
    specification.start().step("Next", {"m": 3}, {"x": 9})


def test_no_method_is_taken_for_an_alternative_without_a_name(till):
    specification = till(r"(A /\ Keep) \/ (TRUE /\ x' = 1 /\ y' = 1)")
    assert result(specification)[1] == ["A", "TRUE"]
    assert specification._running().stepper().actions_among(("A", "TRUE")) == ["A"]


def test_a_helper_with_a_method_must_be_called_unless_its_actions_are_untested(till):
    specification = till(r"Plead \/ Alarm \/ Handle")
    assert result(specification, untested=["Plead", "Alarm"], methods=["Warn"])[1] == ["Handle", "Warn"]
    assert result(specification, untested=["Alarm", "Handle"], methods=["Warn"])[1] == ["Plead"]
    with pytest.raises(InputError, match="has no action Alarn"):
        result(specification, untested=["Alarn"])
