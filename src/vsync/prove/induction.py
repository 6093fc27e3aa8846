"""Checks proofs: are the invariants inductive, do they imply the guarantees, and can each action be taken?

`vsync.prove.questions` lists the questions for z3. A question *holds* if z3 proves that there is no counterexample.
Otherwise small states are searched for one, and elements are removed from it as long as it remains a counterexample. If
none is found, the question is *unknown*. Seeds are fixed, and bounds are counts of z3's steps: so the verdict is the
same on every host.

Padon and others, *Ivy: Safety Verification by Interactive Generalization*, 2016.
"""

import enum
import time
from collections.abc import Callable, Iterator, Sequence

import attrs
import z3
from z3 import Not

from vsync.compat import keep_old_names
from vsync.jobs.interrupts import deferred_signals, deliver_deferred
from vsync.prove.effort import EASY, HARD, Effort
from vsync.prove.language import Action, Formula, Proof, State
from vsync.prove.picture import Picture, draw
from vsync.prove.questions import Kind, Question, questions, questions_of_vacuity, whether_taken
from vsync.prove.small import Small, constants_of, small_sorts

__all__ = [
    "Answer", "Kind", "Question", "Report", "Verdict", "check_proof", "questions", "refute", "unneeded", "vacuity",
]  # fmt: skip

SIZES = (2, 3)
"""The numbers of elements of each sort in the small states that are searched for a counterexample."""
AT_LEAST = 3
"""The number of processes in the states that show that an action can be taken."""


class Verdict(enum.StrEnum):
    """The result of a question or a proof."""

    HOLDS = "holds"
    REFUTED = "refuted"
    UNKNOWN = "unknown"


@attrs.frozen(kw_only=True)
class Answer:
    """z3's answer to a question, and the time and the number of z3's steps that it took.

    `picture` shows the counterexample, if one was found. `timed_out` means that the time limit left it undecided.
    """

    question: Question
    verdict: Verdict
    seconds: float
    steps: int = 0
    picture: Picture | None = None
    timed_out: bool = False


@attrs.frozen(kw_only=True)
class Report:
    """All answers about one proof; `missing` is the number of questions not answered, if the run was stopped."""

    proof: Proof
    answers: Sequence[Answer]
    missing: int = 0

    @property
    def verdict(self) -> Verdict:
        """Refuted if any answer is; otherwise unknown if any answer is unknown or missing; otherwise holds."""
        found = {answer.verdict for answer in self.answers} | ({Verdict.UNKNOWN} if self.missing else set())
        return next((v for v in (Verdict.REFUTED, Verdict.UNKNOWN) if v in found), Verdict.HOLDS)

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
    on_answer: Callable[[Answer], None] = lambda _: None,
) -> Report:
    """Asks z3 every question about the proof, one after the other, and returns the answers.

    `effort` multiplies the bound on z3's work for each question. `timeout_seconds` also bounds the time for each; the
    verdict then depends on the load of the host.
    """
    answers = []
    for question in (*questions(proof), *questions_of_vacuity(proof)):
        answers.append(_answer(proof, question, Effort(times=effort, timeout_seconds=timeout_seconds)))
        on_answer(answers[-1])
        deliver_deferred()
    return Report(proof=proof, answers=answers)


@deferred_signals()
def refute(proof: Proof, bug: str, *, effort: int = 1, timeout_seconds: float | None = None) -> Answer | None:
    """Returns a smallest counterexample to induction that the planted bug causes, or None if none was found.

    Only the action with the bug is checked. The counterexample is for the first invariant that a small state breaks.
    The bounds are those of `check_proof`, for each question and each size of states.
    """
    mistake = proof.planted[bug]
    proof = proof.with_bug(bug)
    where = None if isinstance(mistake, str) else mistake.name
    started = time.monotonic()
    bound = Effort(times=effort, timeout_seconds=timeout_seconds)
    asked = [q for q in questions(proof) if where is None or (q.action is not None and q.action.name == where)]
    doubtful = [q for q in asked if bound.renewed().decide([*q.reduced[0], Not(q.claim)], *EASY[0]) != z3.unsat]
    for sizes in _sizes(proof):
        for question in doubtful:
            if picture := _within(proof, question, sizes, bound.renewed()):
                return Answer(
                    question=question,
                    verdict=Verdict.REFUTED,
                    picture=_shrunk(proof, question, sizes, picture, bound.renewed()),
                    seconds=time.monotonic() - started,
                    steps=bound.spent,
                )
    return None


@deferred_signals()
def unneeded(proof: Proof, *, effort: int = 1, timeout_seconds: float | None = None) -> list[str]:
    """Returns the invariants that can be left out, one at a time, without breaking the proof."""

    def holds(question: Question) -> bool:
        bound = Effort(times=effort, timeout_seconds=timeout_seconds)
        return bool(_decide(question, bound, (*EASY, *HARD)) == z3.unsat)

    return [i.name for i in proof.invariants if all(map(holds, questions(proof.without(i.name))))]


@deferred_signals()
def vacuity(
    proof: Proof,
    action: Action,
    s: State,
    allowed: Sequence[Formula],
    *,
    effort: int = 1,
    timeout_seconds: float | None = None,
) -> Answer:
    """Returns whether the action can be taken in some allowed state with at least three processes.

    It holds if such a state was found, and is refuted if there is none among the small ones.
    """
    bound = Effort(times=effort, timeout_seconds=timeout_seconds)
    return _answer(proof, whether_taken(action, s, allowed), bound)


# --------------------------------------------------------------------------------------------- one question


def _answer(proof: Proof, question: Question, bound: Effort) -> Answer:
    started = time.monotonic()
    verdict, picture = (_taken if question.kind is Kind.VACUITY else _proved)(proof, question, bound)
    return Answer(
        question=question,
        verdict=verdict,
        picture=picture,
        seconds=time.monotonic() - started,
        steps=bound.spent,
        timed_out=verdict is Verdict.UNKNOWN and bound.timed_out,
    )


def _proved(proof: Proof, question: Question, bound: Effort) -> tuple[Verdict, Picture | None]:
    """Returns whether the claim follows from the assumptions, and a small counterexample if there is one.

    The smallest states are searched before the hard attempts, which would be useless if there is a counterexample.
    """
    smallest, *larger = _sizes(proof)
    for attempts, states in ((EASY, [smallest]), (HARD, larger)):
        found = _decide(question, bound, attempts)
        if found == z3.unsat:
            return Verdict.HOLDS, None
        for sizes in states:
            if picture := _within(proof, question, sizes, bound):
                return Verdict.REFUTED, _shrunk(proof, question, sizes, picture, bound)
    return (Verdict.REFUTED if found == z3.sat else Verdict.UNKNOWN), None


def _taken(proof: Proof, question: Question, bound: Effort) -> tuple[Verdict, Picture | None]:
    """Returns whether an action can be taken in some small state, with at least three processes."""
    found: list[z3.ModelRef | z3.CheckSatResult] = []
    for size in SIZES:
        sizes = [AT_LEAST, *[size] * (len(proof.sorts) - 1)]
        found.append(_model(proof, question.assumed, question.action, sizes, bound)[1])
        if isinstance(found[-1], z3.ModelRef):
            return Verdict.HOLDS, None
    return (Verdict.UNKNOWN if z3.unknown in found else Verdict.REFUTED), None


def _decide(question: Question, bound: Effort, attempts: Sequence[tuple[int, int]]) -> z3.CheckSatResult:
    """Returns whether there is a counterexample of any size.

    Each attempt begins with few assumptions. If they admit a counterexample, more are tried.
    """
    selections = [*question.reduced, question.assumed]
    for seed, limit in attempts:
        for assumed in list(selections):
            found = bound.decide([*assumed, Not(question.claim)], seed, limit)
            if found == z3.unsat or (found == z3.sat and assumed is question.assumed):
                return found
            if found == z3.sat:
                selections.remove(assumed)
    return z3.unknown


# ------------------------------------------------------------------------------------------------ small states


def _shrunk(proof: Proof, question: Question, sizes: Sequence[int], picture: Picture, bound: Effort) -> Picture:
    """Returns a counterexample from which no element can be removed, given one and the sizes of its sorts."""
    sizes = list(sizes)
    for i in range(len(sizes)):
        while sizes[i] > 1:
            fewer = [*sizes[:i], sizes[i] - 1, *sizes[i + 1 :]]
            smaller = _within(proof, question, fewer, bound)
            if smaller is None:
                break
            sizes, picture = fewer, smaller
    return picture


def _within(proof: Proof, question: Question, sizes: Sequence[int], bound: Effort) -> Picture | None:
    """Returns a counterexample in which the sorts have these sizes, if there is one."""
    small, model = _model(proof, [*question.assumed, Not(question.claim)], question.action, sizes, bound)
    if not isinstance(model, z3.ModelRef):
        return None
    return draw(proof, model, small, question.before, question.after, question.action, question.invariant)


def _model(
    proof: Proof, formulas: Sequence[Formula], action: Action | None, sizes: Sequence[int], bound: Effort
) -> tuple[Small, z3.ModelRef | z3.CheckSatResult]:
    """Returns a model of the formulas with sorts of these sizes, or z3's answer if it finds none."""
    small = small_sorts(tuple(proof.sorts), tuple(sizes))
    if bound.timed_out:
        return small, z3.unknown
    parameters = list(action.arguments().values()) if action else []
    constants = [*constants_of(proof), *(c for c in parameters if isinstance(c, z3.ExprRef))]
    spelled_out = [small.spelled_out(formula) for formula in formulas]
    return small, bound.model([*small.only_these(constants), *spelled_out])


def _sizes(proof: Proof) -> Iterator[Sequence[int]]:
    """Yields the sizes of the sorts in small states, the smallest first."""
    yield from proof.small or ([size] * len(proof.sorts) for size in SIZES)


keep_old_names(__name__)
