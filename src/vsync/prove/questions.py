"""The questions that z3 has to answer for a proof.

- *initiation*: does the initial state satisfy each invariant?
- *consecution*: does each action keep each invariant? One question for each pair.
- *guarantee*: do the invariants imply each guarantee and each lemma? Do the guards of an action imply what the proof
  derives from them?
- *vacuity*: can each action be taken in some state with at least three processes? If not, the proof says nothing about
  it.

Padon and others, *Ivy: Safety Verification by Interactive Generalization*, 2016.
"""

import enum
from collections.abc import Callable, Iterator, Mapping, Sequence

import attrs
import z3

from vsync.jobs.interrupts import deliver_deferred
from vsync.prove.language import Action, Formula, Invariant, Proof, State, reset_numbering

__all__ = ["Kind", "Question", "number_of_questions", "questions", "questions_of_vacuity", "whether_taken"]


class Kind(enum.StrEnum):
    """The four kinds of questions."""

    INITIATION = "initiation"
    CONSECUTION = "consecution"
    GUARANTEE = "guarantee"
    VACUITY = "vacuity"


@attrs.frozen(kw_only=True)
class Question:
    """Whether a claim about the state `after` follows from assumptions.

    `reduced` has selections of the assumptions that may be enough, because z3 is faster with fewer.
    """

    kind: Kind
    about: str
    action: Action | None
    assumed: Sequence[Formula]
    reduced: Sequence[Sequence[Formula]] = ()
    claim: Formula
    before: State
    after: State
    invariant: Invariant | None

    @property
    def name(self) -> str:
        """The question in words."""
        return f"{self.kind} {self.action.operator} {self.about}" if self.action else f"{self.kind} {self.about}"


def questions(proof: Proof) -> Iterator[Question]:
    """Yields the questions about a proof, except those of vacuity."""
    reset_numbering()
    axioms = list(proof.axioms.values())
    s = proof.state()
    start = _Formulas(proof.initial())
    for invariant in proof.invariants:
        yield _question(Kind.INITIATION, None, axioms, invariant, start, start, {})
    now = _Formulas(s)
    holding = {each.name: each for each in proof.invariants}
    for lemma in proof.lemmas:
        yield _question(Kind.GUARANTEE, None, axioms, lemma, now, now, holding)
        holding = {**holding, lemma.name: lemma}
    for action in proof.actions:
        step = action.step(s, *action.arguments().values())
        then = _Formulas(s.changed_by(step.changes))
        given = [*axioms, *step.guards]
        for fact in step.therefore:
            yield _question(Kind.GUARANTEE, action, given, fact, now, now, holding)
            given = [*given, fact.formula(s)]
        for invariant in proof.invariants:
            yield _question(Kind.CONSECUTION, action, given, invariant, now, then, holding)
    for guarantee in proof.guarantees:
        yield _question(Kind.GUARANTEE, None, axioms, guarantee, now, now, holding)


def number_of_questions(proof: Proof) -> int:
    """Returns the number of questions about a proof, including those of vacuity."""
    s = proof.state()
    facts = sum(len(action.step(s, *action.arguments().values()).therefore) for action in proof.actions)
    once = len(proof.invariants) + len(proof.lemmas) + len(proof.guarantees) + facts
    return once + len(proof.actions) * (len(proof.invariants) + 1)


def questions_of_vacuity(proof: Proof) -> Iterator[Question]:
    """Yields the question for each action whether it can be taken in a state that satisfies the invariants."""
    s = proof.state()
    allowed = [*proof.axioms.values(), *(invariant.formula(s) for invariant in proof.invariants)]
    return (whether_taken(action, s, allowed) for action in proof.actions)


def whether_taken(action: Action, s: State, allowed: Sequence[Formula]) -> Question:
    """Returns the question whether an action can be taken in some state that satisfies the formulas `allowed`."""
    return Question(
        kind=Kind.VACUITY,
        about="can be taken",
        action=action,
        assumed=[*allowed, *action.step(s, *action.arguments().values()).guards],
        claim=z3.BoolVal(False),
        before=s,
        after=s,
        invariant=None,
    )


class _Formulas:
    """The formulas of invariants for one state, each built once."""

    def __init__(self, state: State) -> None:
        self.state = state
        self._written: dict[Callable[[State], Formula], Formula] = {}

    def of(self, invariant: Invariant) -> Formula:
        if invariant.formula not in self._written:
            self._written[invariant.formula] = invariant.formula(self.state)
        return self._written[invariant.formula]


def _question(
    kind: Kind,
    action: Action | None,
    given: Sequence[Formula],
    invariant: Invariant,
    before: _Formulas,
    after: _Formulas,
    holding: Mapping[str, Invariant],
) -> Question:
    """Returns the question whether an invariant holds in the state `after` if all of `holding` hold in `before`.

    Invariants that come earlier in the proof may also be used in the state `after`.
    """
    deliver_deferred()
    itself = [before.of(holding[name]) for name in (invariant.name,) if name in holding]
    because = [before.of(holding[name]) for name in invariant.because if name in holding]
    also = [before.of(holding[name]) for name in invariant.also if name in holding]
    names = list(holding)
    earlier = names[: names.index(invariant.name)] if action and invariant.name in holding else []
    already = [after.of(holding[name]) for name in (*invariant.because, *invariant.also) if name in earlier]
    first = [*given, *itself]
    reduced = [first]
    if because:
        reduced += [[*first, *because]] + [[*first, *because, *also]] * bool(also)
        reduced += [[*first, *because, *also, *already]] * bool(already)
    return Question(
        kind=kind,
        about=invariant.name,
        action=action,
        assumed=[*given, *(before.of(each) for each in holding.values())],
        reduced=reduced,
        claim=after.of(invariant),
        before=before.state,
        after=after.state,
        invariant=invariant,
    )
