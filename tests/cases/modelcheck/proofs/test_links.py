"""A link of a chain may assume only what an earlier one proves, and a projection or a run cannot hide a mistake."""

import attrs
import pytest
import z3

from vsync.cli import main
from vsync.modelcheck.proofs.chain import assume, link, without_ghosts
from vsync.modelcheck.proofs.induction import Kind, ProofVerdict, check_proof
from vsync.modelcheck.proofs.language import (
    Acyclic,
    Assumption,
    Invariant,
    Least,
    Proof,
    Relation,
    Sort,
    Step,
    action,
    exists,
    forall,
    given,
    grow,
    put,
)
from vsync.modelcheck.proofs.proofs import PROOFS

JOB = Sort("Job", "j")
ABOUT = {"title": "a toy", "module": "Toy", "proves": "little", "abstracts": "all", "planted": {}}


def stage(name, before, after):
    """An action that takes a job from one stage to the next."""
    return action(f"Toy!{name}", name, j=JOB)(
        lambda s, j: Step(guards=[getattr(s, before)(j)] if before else [], changes=[put(after, j)])
    )


def implies(one, other):
    return Invariant(
        f"{one}_{other}", "", lambda s: forall(JOB)(lambda j: given(getattr(s, one)(j))(getattr(s, other)(j)))
    )


SYSTEM = Proof(
    name="jobs",
    sorts=(JOB,),
    relations=[Relation(name, (JOB,), name) for name in ("queued", "started", "done")],
    axioms={},
    initially={},
    actions=(stage("Queue", None, "queued"), stage("Start", "queued", "started"), stage("Finish", "started", "done")),
    invariants=(),
    guarantees=(),
    run=("Queue", "Start", "Finish"),
    run_sizes=(1,),
    **ABOUT,
)
FIRST = link(SYSTEM, "queued started", name="first", invariants=[implies("started", "queued")], guarantees=(), **ABOUT)
SECOND = link(
    SYSTEM,
    "queued started done",
    name="second",
    assumes=assume(FIRST, "started_queued"),
    invariants=[implies("done", "queued")],
    guarantees=(),
    **ABOUT,
)


def failed(proof):
    return [
        (a.question.kind, a.question.about) for a in check_proof(proof).answers if a.verdict is not ProofVerdict.HOLDS
    ]


def test_a_link_holds_by_its_assumption_and_not_without() -> None:
    """The first link does not even see the action that concerns only the second."""
    assert [each.operator for each in FIRST.actions] == ["Queue", "Start"]
    assert failed(FIRST) == failed(SECOND) == []
    assert failed(attrs.evolve(SECOND, assumes=[])) == [(Kind.CONSECUTION, "done_queued")]


def test_an_assumption_that_the_earlier_link_does_not_prove_is_refuted() -> None:
    """The name of a proved formula is not enough. A consequence of one is."""
    forged = attrs.evolve(implies("queued", "started"), name="started_queued")
    assert (Kind.ASSUMPTION, "started_queued") in failed(attrs.evolve(SECOND, assumes=[Assumption(forged, FIRST)]))
    restated = Assumption(implies("started", "queued"), FIRST)
    assert failed(attrs.evolve(SECOND, assumes=[restated])) == []


def test_a_formula_about_another_system_cannot_be_assumed_as_it_is() -> None:
    """Nor can it be read into variables, since nothing would tie their steps to those of the other system."""
    elsewhere = attrs.evolve(FIRST, system=attrs.evolve(SYSTEM, name="others"))
    with pytest.raises(AssertionError, match="another system"):
        check_proof(attrs.evolve(SECOND, assumes=assume(elsewhere, "started_queued")))
    with pytest.raises(AssertionError, match="about the variables"):
        check_proof(attrs.evolve(SECOND, assumes=[Assumption(FIRST.invariants[0], elsewhere, lambda s: s)]))


def test_the_flush_needs_both_guarantees_of_the_site_views() -> None:
    """Without either, an assumption about the views is refuted."""
    views, flush = PROOFS["site_views"], PROOFS["flush"]
    for kept, lost in zip(views.guarantees, ("NobodyReturns", "SameViews"), strict=True):
        weaker = attrs.evolve(views, guarantees=[kept])
        assumes = [attrs.evolve(each, by=weaker) for each in flush.assumes]
        only_assumptions = attrs.evolve(flush, assumes=assumes, invariants=(), lemmas=(), guarantees=(), actions=())
        assert (Kind.ASSUMPTION, lost) in failed(only_assumptions)


def test_a_change_may_not_depend_on_what_a_projection_leaves_out() -> None:
    """A guard may be dropped, but the value of a relation may not be guessed."""
    copy = action("Toy!Copy", "", j=JOB)(lambda s, j: Step(guards=[], changes=[grow("done", lambda x: s.started(x))]))
    lacking = link(attrs.evolve(SYSTEM, actions=[copy]), "done", name="x", invariants=(), guarantees=(), **ABOUT)
    with pytest.raises(AssertionError, match="depend on"):
        check_proof(lacking)


def test_a_ghost_may_not_restrict_the_system() -> None:
    """TLC compares the specification with the system without its ghosts."""
    haunted = [attrs.evolve(relation, ghost=relation.name == "started") for relation in SYSTEM.relations]
    with pytest.raises(AssertionError, match="reads a ghost"):
        without_ghosts(attrs.evolve(SYSTEM, relations=haunted))


def test_an_action_that_no_run_reaches_makes_the_proof_vacuous() -> None:
    """Finish is possible in a state that satisfies the invariants, but no job is ever started."""
    stuck = attrs.evolve(SYSTEM, actions=[SYSTEM.actions[0], SYSTEM.actions[2]], run=("Queue", "Finish"))
    assert failed(stuck) == [(Kind.VACUITY, "a run takes every action")]
    with pytest.raises(AssertionError, match="does not take"):
        check_proof(attrs.evolve(SYSTEM, run=("Queue", "Start")))


def test_the_least_element_principle_gives_nothing_for_a_relation_that_is_no_order() -> None:
    """With a relation that always holds, a minimal element would be a contradiction, from which all follows."""
    least = Least(JOB, (), lambda s, j: s.queued(j), lambda s, i, j: z3.BoolVal(True))
    wrong = Invariant("Idle", "", lambda s: z3.Not(exists(JOB)(lambda j: s.queued(j))), least=least)
    assert failed(attrs.evolve(FIRST, lemmas=[wrong])) == [(Kind.GUARANTEE, "Idle")]


def _ahead(s, i, j):
    return z3.And(s.started(i), z3.Not(s.started(j)))


@pytest.mark.parametrize(
    ("edge", "order", "holds"),
    [
        (_ahead, _ahead, True),
        (lambda s, i, j: i != j, _ahead, False),
        (lambda s, i, j: i != j, lambda s, i, j: i != j, False),
        (lambda s, i, j: i != j, lambda s, i, j: z3.BoolVal(True), False),
    ],
)
def test_a_relation_is_acyclic_only_by_a_strict_order_that_contains_it(edge, order, holds) -> None:
    """The wrong orders lack an edge, are not transitive, or are reflexive."""
    lemma = Invariant("NoCycle", "", Acyclic(JOB, lambda s, j: s.queued(j), edge), order=order)
    assert failed(attrs.evolve(FIRST, lemmas=[lemma])) == ([] if holds else [(Kind.GUARANTEE, "NoCycle")])


def test_cvc5_contradicts_a_wrong_answer(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    """If z3 accepted a wrong proof, the command would call it undecided."""
    monkeypatch.setitem(PROOFS, "second", attrs.evolve(SECOND, assumes=[]))
    monkeypatch.setattr("vsync.modelcheck.proofs.effort.Effort.decide", lambda *_: z3.unsat)
    assert main(["dev", "prove", "second"]) == 2
    assert "z3 and cvc5 disagree on whether Toy!Finish keeps done_queued" in " ".join(capsys.readouterr().out.split())


def test_the_command_says_what_a_single_link_rests_on_and_who_checked_it(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """With cvc5, with a cvc5 that gives up, and without it."""
    monkeypatch.setitem(PROOFS, "first", FIRST)
    monkeypatch.setitem(PROOFS, "second", SECOND)

    def said(*names):
        assert main(["dev", "prove", *names]) == 0
        return " ".join(capsys.readouterr().out.split())

    assert "has not established: first. cvc5 confirms 4 of the 4 obligations" in said("second")
    assert "has not established" not in said("first", "second")
    monkeypatch.setitem(PROOFS, "first", attrs.evolve(FIRST, conditions=["no job is cancelled"]))
    assert "first assumes that: - no job is cancelled" in said("first")
    assert "takes for granted: no job is cancelled" in said("--list", "first")
    monkeypatch.setattr("vsync.modelcheck.proofs.second_solver.ATTEMPTS", ())
    assert "confirms 0 of the 4 obligations that z3 has proved. It did not decide second: initiation" in said("second")
    monkeypatch.setattr("vsync_dev.commands.proof_reports.is_installed", lambda: False)
    assert "No second solver" in said("second")


def test_the_answer_about_a_run_is_reused_only_for_links_of_its_system() -> None:
    """Another system has another run, which here is impossible."""
    earlier = [check_proof(FIRST)]
    assert check_proof(SECOND, earlier=earlier).answers[-1].question is earlier[0].answers[-1].question
    backwards = attrs.evolve(SYSTEM, run=SYSTEM.run[::-1])
    assert check_proof(backwards, earlier=earlier).verdict is ProofVerdict.REFUTED
