"""Checks proofs: are the invariants inductive, do they imply the guarantees, and can each action be taken?

`vsync.modelcheck.proofs.questions` lists the questions for z3. A question *holds* if z3 proves that there is no
counterexample. Otherwise small states are searched for one, and elements are removed from it as long as it remains a
counterexample. If none is found, the question is *unknown*. Seeds are fixed, and bounds are counts of z3's steps: so
the verdict is the same on every host. On request, cvc5 is asked again about each question that holds.

Padon and others, *Ivy: Safety Verification by Interactive Generalization*, 2016.
"""

import enum
import time
from collections.abc import Callable, Iterator, Sequence

import attrs
import z3
from z3 import Not

from vsync.jobs.interrupts import deferred_signals, deliver_deferred
from vsync.modelcheck.proofs.effort import EASY, HARD, QUICK, Effort
from vsync.modelcheck.proofs.language import Formula, Proof
from vsync.modelcheck.proofs.picture import Picture, draw, draw_numbers
from vsync.modelcheck.proofs.questions import Kind, Question, questions, questions_of_vacuity
from vsync.modelcheck.proofs.second_solver import Opinion, second_opinion
from vsync.modelcheck.proofs.small import constants_of, small_sorts

__all__ = ["Answer", "Kind", "ProofVerdict", "Question", "Report", "check_proof", "questions", "refute"]

SIZES = (2, 3)
"""The numbers of elements of each sort in the small states that are searched for a counterexample."""
AT_LEAST = 3
"""The number of processes in the example states which show that an action can be taken."""


class ProofVerdict(enum.StrEnum):
    """The result of a question or a proof."""

    HOLDS = "holds"
    REFUTED = "refuted"
    UNKNOWN = "unknown"


@attrs.frozen(kw_only=True)
class Answer:
    """z3's answer to a question, with the time and the number of z3's steps that it took.

    `picture` shows the counterexample, if one was found. `timed_out` means that the time limit left the question
    undecided. `cvc5` is the opinion of the second solver, if it was asked. If cvc5 contradicts z3, the verdict is
    unknown.
    """

    question: Question
    verdict: ProofVerdict
    seconds: float
    steps: int = 0
    picture: Picture | None = None
    timed_out: bool = False
    cvc5: Opinion | None = None


@attrs.frozen(kw_only=True)
class Report:
    """All answers about one proof; `missing` is the number of questions not answered, if the run was stopped."""

    proof: Proof
    answers: Sequence[Answer]
    missing: int = 0

    @property
    def verdict(self) -> ProofVerdict:
        """The verdict on the whole proof.

        It is "refuted" if any answer is refuted, "unknown" if any answer is unknown or missing, and otherwise "holds".
        """
        found = {answer.verdict for answer in self.answers} | ({ProofVerdict.UNKNOWN} if self.missing else set())
        return next((v for v in (ProofVerdict.REFUTED, ProofVerdict.UNKNOWN) if v in found), ProofVerdict.HOLDS)

    @property
    def seconds(self) -> float:
        """The time that all answers took."""
        return sum(answer.seconds for answer in self.answers)

    def count(self, kind: Kind) -> int:
        """The number of answered questions of a kind."""
        return sum(answer.question.kind is kind for answer in self.answers)


# ---------------------------------------------------------------------------------------------- entry points


@deferred_signals()
def check_proof(
    proof: Proof,
    *,
    effort: int = 1,
    timeout_seconds: float | None = None,
    confirm: bool = False,
    on_answer: Callable[[Answer], None] = lambda _: None,
    earlier: Sequence[Report] = (),
) -> Report:
    """Ask z3 every question about the proof, one after the other, and return the answers.

    `effort` multiplies the limit on z3's steps for each question. `timeout_seconds` also limits the time for each
    question, which makes the verdict depend on the load of the host. `confirm` asks cvc5 too, which must be installed.

    `earlier` may have the reports of proofs that were checked before. Proofs about the same system share one example
    run, so an earlier answer about that run is reused.
    """
    runs = {a.question.within: a for report in earlier for a in report.answers if a.question.kind is Kind.VACUITY}
    answers = []
    for question in (*questions(proof), *questions_of_vacuity(proof)):
        if question.kind is Kind.VACUITY and question.within and question.within in runs:
            answers.append(attrs.evolve(runs[question.within], seconds=0))
        else:
            bound = Effort(times=effort, timeout_seconds=timeout_seconds)
            answers.append(_answer(proof, question, bound, confirm=confirm))
        on_answer(answers[-1])
        deliver_deferred()
    return Report(proof=proof, answers=answers)


@deferred_signals()
def refute(proof: Proof, bug: str, *, effort: int = 1, timeout_seconds: float | None = None) -> Answer | None:
    """Plant a bug in the proof, and return an answer with a minimal counterexample, or None if none was found.

    `bug` is a key of `proof.planted`. If the bug is in an action, only that action is checked. The counterexample is
    for the first invariant that fails in a state with few elements. `effort` and `timeout_seconds` are as in
    `check_proof`, and apply to each question and each size of states.
    """
    mistake = proof.planted[bug]
    proof = proof.with_bug(bug)
    where = None if isinstance(mistake, str) else mistake.name
    started = time.monotonic()
    bound = Effort(times=effort, timeout_seconds=timeout_seconds)
    if where is not None:
        proof = attrs.evolve(proof, actions=[action for action in proof.actions if action.name == where])
    about_states = [q for q in questions(proof) if q.kind not in (Kind.ASSUMPTION, Kind.ARITHMETIC)]
    asked = [q for q in about_states if where is None or q.action is not None]
    doubtful = [q for q in asked if not q.trivial and _decide(q, bound.renewed(), QUICK)[0] != z3.unsat]
    for sizes in _sizes(proof):
        for question in doubtful:
            if picture := _small_counterexample(proof, question, sizes, bound.renewed()):
                return Answer(
                    question=question,
                    verdict=ProofVerdict.REFUTED,
                    picture=_shrunk(proof, question, sizes, picture, bound.renewed()),
                    seconds=time.monotonic() - started,
                    steps=bound.spent,
                )
    return None


# --------------------------------------------------------------------------------------------- one question


@attrs.frozen
class _Result:
    """The verdict on one question, with its evidence.

    If the question is refuted, `picture` may show a counterexample. If the question holds, `formulas` has the query
    that decided it, so that cvc5 can repeat the query.
    """

    verdict: ProofVerdict
    picture: Picture | None = None
    formulas: Sequence[Formula] = ()


def _answer(proof: Proof, question: Question, bound: Effort, *, confirm: bool = False) -> Answer:
    started = time.monotonic()
    satisfiable = question.kind is Kind.VACUITY
    if not satisfiable and question.trivial:
        result = _Result(ProofVerdict.HOLDS)
    elif question.kind is Kind.ARITHMETIC:
        result = _check_arithmetic(question, bound)
    else:
        result = (_check_vacuity if satisfiable else _check_claim)(question.within or proof, question, bound)
    opinion = None
    if confirm and result.formulas:
        has_integers = question.kind is Kind.ARITHMETIC
        opinions = {
            second_opinion(case, satisfiable=satisfiable, has_integers=has_integers, effort=bound.times)
            for case in _cases(question, result.formulas)
        }
        opinion = next(
            each for each in (Opinion.CONTRADICTED, Opinion.UNDECIDED, Opinion.CONFIRMED) if each in opinions
        )
    return Answer(
        question=question,
        verdict=ProofVerdict.UNKNOWN if opinion is Opinion.CONTRADICTED else result.verdict,
        picture=result.picture,
        seconds=time.monotonic() - started,
        steps=bound.spent,
        timed_out=result.verdict is ProofVerdict.UNKNOWN and bound.timed_out,
        cvc5=opinion,
    )


def _cases(question: Question, formulas: Sequence[Formula]) -> list[Sequence[Formula]]:
    """Return the queries with which cvc5 confirms z3's answer. Normally there is only one, `formulas`.

    A claim that a relation is a strict order is split into its conjuncts, because cvc5 proves these far faster one by
    one.
    """
    if not (question.invariant and question.invariant.order and z3.is_and(question.claim)):
        return [formulas]
    *assumed, _negated_claim = formulas
    return [[*assumed, Not(part)] for part in question.claim.children()]


def _check_claim(proof: Proof, question: Question, bound: Effort) -> _Result:
    """Try to prove a question's claim, and return the verdict, with a small counterexample if one is found.

    After z3's first attempt, we search the smallest states for a counterexample, and only then make the expensive
    attempts. Those would be useless if there is a counterexample.
    """
    smallest, *larger = _sizes(proof)
    for attempts, states in ((EASY, [smallest]), (HARD, larger)):
        found, formulas = _decide(question, bound, attempts)
        if found == z3.unsat:
            return _Result(ProofVerdict.HOLDS, formulas=formulas)
        for sizes in states:
            if picture := _small_counterexample(proof, question, sizes, bound):
                return _Result(ProofVerdict.REFUTED, _shrunk(proof, question, sizes, picture, bound))
    return _Result(ProofVerdict.REFUTED if found == z3.sat else ProofVerdict.UNKNOWN)


def _check_arithmetic(question: Question, bound: Effort) -> _Result:
    """Try to prove a lemma of arithmetic, and return the verdict. A refutation shows numbers that violate the lemma."""
    found, formulas = _decide(question, bound, (*EASY, *HARD))
    if found == z3.unsat:
        return _Result(ProofVerdict.HOLDS, formulas=formulas)
    if found == z3.unknown:
        return _Result(ProofVerdict.UNKNOWN)
    model = bound.model(formulas)
    picture = draw_numbers(model, question.invariant) if isinstance(model, z3.ModelRef) else None
    return _Result(ProofVerdict.REFUTED, picture)


def _check_vacuity(proof: Proof, question: Question, bound: Effort) -> _Result:
    """Check that a proof does not hold merely because nothing can happen, by searching for a small example.

    The question is either whether the proof's example run is possible, or whether one action can be taken in a state
    with at least three processes. The verdict is "holds" if z3 finds an example.
    """
    found: list[z3.ModelRef | z3.CheckSatResult] = []
    others = len(proof.sorts) - 1
    for sizes in [proof.run_sizes] if question.action is None else [(AT_LEAST, *[size] * others) for size in SIZES]:
        formulas = _spelled_out(proof, question.assumed, question, sizes)
        found.append(bound.model(formulas))
        if isinstance(found[-1], z3.ModelRef):
            return _Result(ProofVerdict.HOLDS, formulas=formulas)
    return _Result(ProofVerdict.UNKNOWN if z3.unknown in found else ProofVerdict.REFUTED)


def _decide(
    question: Question, bound: Effort, attempts: Sequence[tuple[int, int]]
) -> tuple[z3.CheckSatResult, Sequence[Formula]]:
    """Ask z3 for a counterexample of any size, and return its answer with the formulas that it was given.

    The answer unsat means that the claim is proved. Each attempt, a pair of a seed and a step limit, begins with few
    assumptions because that is faster. More assumptions are added if those do not prove the claim.
    """
    selections = [*question.reduced, question.assumed]
    for seed, limit in attempts:
        for assumed in list(selections):
            formulas = [*assumed, Not(question.claim)]
            found = bound.decide(formulas, seed, limit)
            if found == z3.unsat or (found == z3.sat and assumed is question.assumed):
                return found, formulas
            if found == z3.sat:
                selections = [each for each in selections if each is not assumed]
    return z3.unknown, ()


# ------------------------------------------------------------------------------------------------ small states


def _shrunk(proof: Proof, question: Question, sizes: Sequence[int], picture: Picture, bound: Effort) -> Picture:
    """Shrink the counterexample `picture` by making each sort smaller for as long as a counterexample exists.

    `sizes` gives the number of elements of each sort in `picture`.
    """
    sizes = list(sizes)
    for i in range(len(sizes)):
        while sizes[i] > 1:
            fewer = [*sizes[:i], sizes[i] - 1, *sizes[i + 1 :]]
            smaller = _small_counterexample(proof, question, fewer, bound)
            if smaller is None:
                break
            sizes, picture = fewer, smaller
    return picture


def _small_counterexample(proof: Proof, question: Question, sizes: Sequence[int], bound: Effort) -> Picture | None:
    """Return a counterexample in which the sorts have the given sizes, or None if z3 finds none within its limits."""
    if bound.timed_out:
        return None
    model = bound.model(_spelled_out(proof, [*question.assumed, Not(question.claim)], question, sizes))
    if not isinstance(model, z3.ModelRef):
        return None
    small = small_sorts(tuple(proof.sorts), tuple(sizes))
    return draw(proof, model, small, question.before, question.after, question.action, question.invariant)


def _spelled_out(proof: Proof, formulas: Sequence[Formula], question: Question, sizes: Sequence[int]) -> list[Formula]:
    """Rewrite the formulas for sorts of the given sizes, by expanding each quantifier over all elements."""
    small = small_sorts(tuple(proof.sorts), tuple(sizes))
    parameters = list(question.action.arguments().values()) if question.action else question.constants
    values = [value for function in proof.functions for value in small.values(function)]
    constants = [*constants_of(proof), *values, *(c for c in parameters if isinstance(c, z3.ExprRef))]
    return [*small.only_these(constants), *map(small.spelled_out, formulas)]


def _sizes(proof: Proof) -> Iterator[Sequence[int]]:
    """Yield the sizes with which to search for a counterexample, smallest first.

    Each item has one size for each sort.
    """
    yield from proof.small or ([size] * len(proof.sorts) for size in SIZES)
