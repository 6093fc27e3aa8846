"""The prover and its command accept only what is proved, and explain the rest. `test_chain` has the real proofs."""

import json
import re

import attrs
import pytest
import z3

from vsync.cli import main
from vsync.cli.layout import ROWS_MAX
from vsync.modelcheck.proofs.induction import Kind, ProofVerdict, check_proof, questions, refute
from vsync.modelcheck.proofs.language import (
    Arithmetic,
    Invariant,
    Proof,
    Relation,
    Sort,
    State,
    Step,
    Term,
    action,
    forall,
    put,
)
from vsync.modelcheck.proofs.proofs import PROOFS

THING = Sort("Thing", "t")


@action("Toy!Mark", "t is marked, and counted", t=THING)
def mark(s: State, t: Term) -> Step:
    """Marks one thing."""
    return Step(guards=[z3.Not(s.marked(t))], changes=[put("marked", t), put("counted", t)])


@action("Toy!Mark", "t is marked, and not counted", t=THING)
def forget_to_count(s: State, t: Term) -> Step:
    """The same with a mistake."""
    return Step(guards=[z3.Not(s.marked(t))], changes=[put("marked", t)])


COUNTED = Invariant(
    "Counted", "what is marked is counted", lambda s: forall(THING)(lambda t: z3.Implies(s.marked(t), s.counted(t)))
)
TRIVIAL = Invariant(
    "Trivial", "what is marked is marked", lambda s: forall(THING)(lambda t: z3.Or(s.marked(t), z3.Not(s.marked(t))))
)

TOY = Proof(
    name="toy",
    title="a toy",
    module="Toy",
    proves="nothing of interest",
    abstracts="all",
    sorts=(THING,),
    relations=(Relation("marked", (THING,), "is marked"), Relation("counted", (THING,), "is counted")),
    axioms={},
    initially={},
    actions=(mark,),
    invariants=(COUNTED, TRIVIAL),
    guarantees=(COUNTED,),
    planted={"ForgetsToCount": forget_to_count},
)


def test_a_proof_holds_only_if_every_pair_does() -> None:
    """Initiation, each pair of action and invariant, the guarantee, and that each action can be taken."""
    report = check_proof(TOY)
    assert report.verdict is ProofVerdict.HOLDS
    assert [report.count(kind) for kind in Kind] == [2, 2, 1, 1, 0, 0]


def test_a_mistake_is_shown_by_the_smallest_state() -> None:
    """One thing is enough to show that a mark was not counted."""
    answer = refute(TOY, "ForgetsToCount")
    assert answer is not None
    assert answer.picture is not None
    assert answer.picture.lines() == [
        "Thing: t1",
        "then Toy!Mark with t = t1",
        "  marked: + t1",
        "breaks Counted: what is marked is counted",
    ]


def test_a_proof_with_a_mistake_is_refuted() -> None:
    """The verdict on the whole is that of its worst answer."""
    assert check_proof(TOY.with_bug("ForgetsToCount")).verdict is ProofVerdict.REFUTED


def test_an_action_that_can_never_be_taken_is_no_proof() -> None:
    """Whatever is kept by an action that no state allows says nothing."""
    never = action("Toy!Mark", "never", t=THING)(lambda s, t: Step(guards=[z3.BoolVal(False)], changes=[]))
    report = check_proof(attrs.evolve(TOY, actions=(never,)))
    assert report.verdict is ProofVerdict.REFUTED


def test_a_lemma_has_to_follow_from_the_invariants() -> None:
    """And so has what is said to follow from the guards of an action: else it could be used to prove anything."""
    wrong = Invariant("AllMarked", "all is marked", lambda s: forall(THING)(lambda t: s.marked(t)))
    assert check_proof(attrs.evolve(TOY, lemmas=(wrong,))).verdict is ProofVerdict.REFUTED
    hasty = action("Toy!Mark", "t is marked, as all is", t=THING)(
        lambda s, t: Step(guards=[], changes=[put("marked", t)], therefore=[wrong])
    )
    assert check_proof(attrs.evolve(TOY, actions=(hasty,))).verdict is ProofVerdict.REFUTED


def test_contradicting_axioms_are_no_proof() -> None:
    """From a contradiction all would follow."""
    contradicting = attrs.evolve(TOY, axioms={"nonsense": z3.BoolVal(False)})
    assert check_proof(contradicting).verdict is ProofVerdict.REFUTED


def test_a_bound_variable_is_never_taken_for_a_parameter() -> None:
    """Variables of the same name as a parameter would be captured by quantifiers in the state after a step."""
    [question] = [q for q in questions(TOY) if q.kind is Kind.CONSECUTION and q.about == "Counted"]
    assert question.action is not None
    parameter = question.action.arguments()["t"]
    assert "t" in {str(c) for c in _constants(question.claim)}, "the claim speaks of the parameter"
    assert str(parameter) == "t"


def _constants(formula: z3.ExprRef) -> list[z3.ExprRef]:
    if z3.is_quantifier(formula):
        return _constants(formula.body())
    return ([formula] if z3.is_const(formula) else []) + [c for child in formula.children() for c in _constants(child)]


# --------------------------------------------------------------------------------------------------- the command


def test_the_command_says_what_is_proved_and_what_is_left_out(capsys: pytest.CaptureFixture[str]) -> None:
    """`--list` asks z3 nothing."""
    assert main(["dev", "prove", "--list"]) == 0
    said = capsys.readouterr().out
    assert said.count("leaves out:") == len(PROOFS)
    for omission in ("a forced quorum", "GBCAST", "liveness", "assumes, as site_views proves: SameViews"):
        assert omission in " ".join(said.split())


@pytest.mark.usefixtures("toy")
def test_the_command_proves_and_writes_json(capsys: pytest.CaptureFixture[str]) -> None:
    """Exit code 0, and a verdict for each question."""
    assert main(["dev", "prove", "toy", "--json"]) == 0
    told = json.loads(capsys.readouterr().out)
    [proof] = told["proofs"]
    assert proof["verdict"] == "holds"
    assert proof["pairs"] == len(proof["actions"]) * len(proof["invariants"])


def test_the_command_does_not_know_other_proofs(capsys: pytest.CaptureFixture[str]) -> None:
    """Exit code 2, and what there is to choose from."""
    assert main(["dev", "prove", "liveness"]) == 2
    assert "choose from site_views, flush" in capsys.readouterr().err


@pytest.fixture
def toy(monkeypatch: pytest.MonkeyPatch) -> pytest.MonkeyPatch:
    """A screen of 80 columns, and two more proofs, of which one has a mistake."""
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setitem(PROOFS, "toy", TOY)
    monkeypatch.setitem(PROOFS, "wrong", attrs.evolve(TOY.with_bug("ForgetsToCount"), name="wrong"))
    return monkeypatch


@pytest.mark.usefixtures("toy")
def test_a_failed_proof_is_explained(capsys: pytest.CaptureFixture[str]) -> None:
    """The verdicts come first, then what is wrong and in which state; counts only with `--all`."""
    assert main(["dev", "prove", "toy", "wrong"]) == 1
    told = capsys.readouterr().out
    assert told.startswith("1 of 2 proofs hold.\n")
    assert re.search(r"^  toy +holds ", told, re.MULTILINE)
    assert re.search(r"^  wrong +violated ", told, re.MULTILINE)
    assert "wrong: Toy!Mark breaks Counted: what is marked is counted.\nThing: t1\nthen Toy!Mark with t = t1\n" in told
    assert len(told.splitlines()) <= ROWS_MAX
    assert "Invariants" not in told
    assert main(["dev", "prove", "toy", "wrong", "--all"]) == 1
    assert "Invariants" in capsys.readouterr().out


def test_a_false_lemma_of_arithmetic_is_shown_by_numbers(
    toy: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """The proof fails although all its invariants are inductive. The lemma is false for one number only."""
    lemma = Arithmetic("NoCube", "no cube is 27", z3.Int("x") * z3.Int("x") * z3.Int("x") != 27)
    toy.setitem(PROOFS, "toy", attrs.evolve(TOY, arithmetic=[lemma]))
    assert main(["dev", "prove", "toy"]) == 1
    assert "toy: NoCube is false for some integers: no cube is 27.\nx: 3\n" in capsys.readouterr().out


def test_an_undecided_question_is_reported(toy: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    """Exit code 2, which questions, as many as fit a screen, and what to type next."""
    toy.setattr("vsync.modelcheck.proofs.effort.check", lambda solver: z3.unknown)
    assert main(["dev", "prove", "toy"]) == 2
    told = capsys.readouterr().out
    assert "toy: z3 did not decide whether Counted is true at the start." in told
    assert "vsync dev prove --effort 4 toy" in told
    assert len(told.splitlines()) <= ROWS_MAX
    assert main(["dev", "prove", "--planted", "toy"]) == 2
    assert "not refuted" in capsys.readouterr().out


def test_the_clock_bounds_a_question_only_if_asked_to() -> None:
    """The answer tells that it was the clock: with more time it may be another."""
    report = check_proof(TOY, timeout_seconds=1e-9)
    assert report.verdict is ProofVerdict.UNKNOWN
    assert all(answer.timed_out for answer in report.answers if answer.verdict is ProofVerdict.UNKNOWN)


def test_z3_takes_as_many_steps_each_time() -> None:
    """So it reaches its bound on every host, or on none."""
    counts = [[answer.steps for answer in check_proof(TOY).answers] for _ in range(2)]
    assert counts[0] == counts[1]
    assert counts[0].count(0) == sum(question.trivial for question in questions(TOY)) == 1
