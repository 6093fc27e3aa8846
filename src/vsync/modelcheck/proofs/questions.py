"""Lists the questions (proof obligations) that a solver has to answer for a proof.

- *assumption*: does an earlier proof establish each formula that this proof assumes?
- *arithmetic*: does each lemma about integers hold for all their values?
- *initiation*: does the initial state satisfy each invariant?
- *consecution*: does each action preserve each invariant? There is one question for each pair.
- *guarantee*: do the invariants imply each guarantee and each lemma? Do the guards of an action imply the facts that
  the proof derives from them?
- *vacuity*: is there a run that takes every action, and satisfies the axioms and the assumptions? If not, the proof
  might hold only because nothing can happen. For a proof without an example run, the question is whether each action
  can be taken in some state with at least three processes.

Padon and others, *Ivy: Safety Verification by Interactive Generalization*, 2016.
"""

import enum
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence

import attrs
import z3

from vsync.jobs.interrupts import deliver_deferred
from vsync.modelcheck.proofs.language import (
    Action,
    Acyclic,
    Arithmetic,
    Assumption,
    Definition,
    Formula,
    Invariant,
    Proof,
    Sort,
    State,
    Term,
    reset_numbering,
    symbols,
)

__all__ = ["Kind", "Question", "number_of_questions", "questions", "questions_of_vacuity"]


class Kind(enum.StrEnum):
    """The kinds of questions."""

    INITIATION = "initiation"
    CONSECUTION = "consecution"
    GUARANTEE = "guarantee"
    VACUITY = "vacuity"
    ASSUMPTION = "assumption"
    ARITHMETIC = "arithmetic"


@attrs.frozen(kw_only=True)
class Question:
    """One proof obligation: does `claim` follow from the formulas in `assumed`?

    The claim is about the state `after`. `reduced` lists subsets of the assumptions to try first, because z3 is faster
    with fewer. `within` is set if the question is about the system of another proof, such as an earlier one.

    A question of vacuity asks instead whether `assumed` can be satisfied. If it is about an example run, `constants`
    has the parameters of the run's steps.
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
    within: Proof | None = None
    constants: Sequence[Term] = ()

    @property
    def name(self) -> str:
        """The question in words."""
        return f"{self.kind} {self.action.operator} {self.about}" if self.action else f"{self.kind} {self.about}"

    @property
    def trivial(self) -> bool:
        """Whether the claim is one of the assumptions, so that it needs no solver."""
        return any(self.claim.eq(formula) for formula in self.assumed)


def questions(proof: Proof) -> Iterator[Question]:
    """Yield the proof obligations of a proof, except the checks of vacuity, which `questions_of_vacuity` yields."""
    _require_distinct_names(proof)
    reset_numbering()
    yield from (_whether_provided(proof, assumption) for assumption in proof.assumes)
    yield from (_whether_true_of_integers(proof, lemma) for lemma in proof.arithmetic)
    now, start = _Formulas(proof.state()), _Formulas(proof.initial())
    axioms = [*proof.axioms.values(), *(now.of(each.invariant) for each in proof.assumes if each.reading)]
    for invariant in proof.invariants:
        yield _question(Kind.INITIATION, None, axioms, invariant, start, start, {})
    assumed = {each.name: each.invariant for each in proof.assumes if not each.reading}
    holding = {**assumed, **{each.name: each for each in proof.invariants}}
    for lemma in proof.lemmas:
        yield _question(Kind.GUARANTEE, None, axioms, lemma, now, now, holding)
        holding = {**holding, lemma.name: lemma}
    for action in proof.actions:
        step = action.step(now.state, *action.arguments().values())
        then = _Formulas(now.state.changed_by(step.changes), now, {change.relation for change in step.changes})
        premises = [*axioms, *step.guards]
        for fact in step.therefore:
            yield _question(Kind.GUARANTEE, action, premises, fact, now, now, holding)
            premises = [*premises, fact.formula(now.state)]
        definitions = {each.name: each.formula for each in step.definitions}
        # Formulas that are known to hold after the step: the assumptions, and each invariant once it has its question.
        established = list(assumed)
        for invariant in proof.invariants:
            yield _question(Kind.CONSECUTION, action, premises, invariant, now, then, holding, established, definitions)
            established = [*established, invariant.name]
    for guarantee in proof.guarantees:
        yield _question(Kind.GUARANTEE, None, axioms, guarantee, now, now, holding)
        holding = {**holding, guarantee.name: guarantee}


def number_of_questions(proof: Proof) -> int:
    """Returns the number of questions about a proof, including those of vacuity."""
    s = proof.state()
    facts = sum(len(action.step(s, *action.arguments().values()).therefore) for action in proof.actions)
    once = len(proof.assumes) + len(proof.invariants) + len(proof.lemmas) + len(proof.guarantees) + facts
    vacuity = 1 if (proof.system or proof).run else len(proof.actions)
    return once + len(proof.arithmetic) + len(proof.actions) * len(proof.invariants) + vacuity


def questions_of_vacuity(proof: Proof) -> Iterator[Question]:
    """Yield the questions which show that a proof does not hold merely because its actions are impossible.

    If the system has an example run, the only question is whether that run is possible. Otherwise there is one question
    for each action: whether the action can be taken in some state that satisfies the invariants.
    """
    system = proof.system or proof
    if system.run:
        yield _whether_run(system)
        return
    s = proof.state()
    holding = (*proof.invariants, *(each.invariant for each in proof.assumes))
    allowed = [*proof.axioms.values(), *(invariant.formula(s) for invariant in holding)]
    yield from (_whether_taken(action, s, allowed) for action in proof.actions)


def _whether_taken(action: Action, s: State, allowed: Sequence[Formula]) -> Question:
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


def _whether_true_of_integers(proof: Proof, lemma: Arithmetic) -> Question:
    """Returns the question whether a lemma of arithmetic holds. It assumes nothing, and is about no state."""
    return Question(
        kind=Kind.ARITHMETIC,
        about=lemma.name,
        action=None,
        assumed=[],
        claim=lemma.formula,
        before=proof.state(),
        after=proof.state(),
        invariant=Invariant(lemma.name, lemma.sentence, lambda _: lemma.formula),
    )


def _require_distinct_names(proof: Proof) -> None:
    """Raise AssertionError if a proof uses one name for two things, because a false proof could then be accepted.

    Of two invariants with the same name, the second would count as proved once the first is. And z3 would confuse a
    parameter with a constant or relation of the same name, and so check the action for that one value only.
    """
    formulas = [each.name for each in proof.assumes]
    formulas += [each.name for each in (*proof.invariants, *proof.lemmas)]
    formulas += [each.name for each in proof.guarantees if each not in (*proof.invariants, *proof.lemmas)]
    system = proof.system or proof
    declared = [each.name for each in system.relations]
    declared += [each.name for each in system.functions]
    declared += [each.name for each in system.constants]
    for names in (formulas, *([*declared, *action.parameters] for action in proof.actions)):
        for name, count in Counter(names).items():
            assert count == 1, f"{proof.name} uses the name {name!r} for {count} things: rename one"


def _whether_run(system: Proof) -> Question:
    """Build the solver query that checks that the actions of a proof can really happen.

    A proof would be vacuous if its actions were never enabled. So `system.run` lists a sequence of actions, which
    includes each action at least once. The query asks whether this sequence is possible from the initial state.
    """
    actions = {action.operator: action for action in system.actions}
    missing = actions.keys() - set(system.run)
    assert not missing, f"the run of {system.name} does not take {sorted(missing)}"
    variables = {relation.name: relation for relation in system.variables if not relation.ghost}
    s = system.initial()
    formulas = [*system.axioms.values(), *(each.invariant.formula(s) for each in system.assumes)]
    constants = []
    for i, name in enumerate(system.run):
        action = actions[name]
        renamed = attrs.evolve(action, parameters={f"{key}!step{i}": sort for key, sort in action.parameters.items()})
        arguments = renamed.arguments()
        constants += [arguments[key] for key, sort in renamed.parameters.items() if isinstance(sort, Sort)]
        step = action.step(s, *arguments.values())
        changed = s.changed_by(step.changes)
        named = {
            c.relation: Definition(f"{c.relation}!after{i}", variables[c.relation].sorts, getattr(changed, c.relation))
            for c in step.changes
            if c.relation in variables
        }
        formulas += [*step.guards, *(each.formula for each in named.values())]
        s = State({r.name: named.get(r.name, getattr(s, r.name)) for r in system.relations})
    if system.run_reaches:
        formulas.append(system.run_reaches(s))
    return Question(
        kind=Kind.VACUITY,
        about="a run takes every action",
        action=None,
        assumed=formulas,
        claim=z3.BoolVal(False),
        before=system.initial(),
        after=s,
        invariant=None,
        within=system,
        constants=constants,
    )


def _whether_provided(proof: Proof, assumption: Assumption) -> Question:
    """Returns the question whether an assumption follows from what the earlier proof establishes."""
    earlier, invariant = assumption.by, assumption.invariant
    there = _Formulas(earlier.state())
    if assumption.reading:
        changing = symbols(invariant.formula(proof.state())) & {each.name for each in proof.variables}
        assert not changing, f"{invariant.name} is about another system, and about the variables {sorted(changing)}"
        claim = _translated(invariant.formula(proof.state()), assumption.reading(there.state), assumption.sorts)
        proved = list(earlier.guarantees)
    else:
        assert proof.system is not None, f"{proof.name} is no projection, so {invariant.name} needs a reading"
        assert proof.system is earlier.system, f"{earlier.name} is about another system than {proof.name}"
        claim = there.of(invariant)
        proved = [*earlier.invariants, *earlier.lemmas, *earlier.guarantees]
        proved = [each for each in proved if each is invariant] or proved
    return Question(
        kind=Kind.ASSUMPTION,
        about=invariant.name,
        action=None,
        assumed=[*earlier.axioms.values(), *map(there.of, proved)],
        claim=claim,
        before=there.state,
        after=there.state,
        invariant=invariant,
        within=earlier,
    )


def _translated(formula: Formula, reading: State, sorts: Mapping[Sort, Sort]) -> Formula:
    """Rewrite a formula in terms of the relations and sorts of another transition system.

    `reading` defines relations of the formula in terms of the other system, and `sorts` maps our sorts to its sorts.
    Anything that these two do not mention keeps its name.
    """
    renamed = {ours.name: theirs.z3 for ours, theirs in sorts.items()}

    def translate(f: Formula, bound: Sequence[Term]) -> Formula:
        if z3.is_var(f):
            return bound[-1 - z3.get_var_index(f)]
        if z3.is_quantifier(f):
            ours = [(f.var_name(i), f.var_sort(i)) for i in range(f.num_vars())]
            theirs = [z3.Const(name, renamed.get(sort.name(), sort)) for name, sort in ours]
            return (z3.ForAll if f.is_forall() else z3.Exists)(theirs, translate(f.body(), [*bound, *theirs]))
        children = [translate(child, bound) for child in f.children()]
        if z3.is_eq(f):
            return children[0] == children[1]
        if f.decl().kind() != z3.Z3_OP_UNINTERPRETED:
            return f.decl()(*children)
        name, result = f.decl().name(), renamed.get(f.sort().name(), f.sort())
        return getattr(reading, name, z3.Function(name, *(child.sort() for child in children), result))(*children)

    return translate(formula, [])


class _Formulas:
    """A cache of the formulas of invariants in one state.

    For the state after a step, `before` is the cache of the previous state, and `changed` names the relations that the
    step changes. An invariant that mentions none of them reuses its formula from `before`.
    """

    def __init__(self, state: State, before: "_Formulas | None" = None, changed: set[str] | None = None) -> None:
        self.state = state
        self._before, self._changed = before, changed or set()
        self._written: dict[Callable[[State], Formula], Formula] = {}
        self._symbols: dict[int, frozenset[str]] = {}

    def of(self, invariant: Invariant) -> Formula:
        if invariant.formula not in self._written:
            old = self._before
            if old is not None and not old.symbols(old.of(invariant)) & self._changed:
                self._written[invariant.formula] = old.of(invariant)
            else:
                self._written[invariant.formula] = invariant.formula(self.state)
        return self._written[invariant.formula]

    def symbols(self, formula: Formula) -> frozenset[str]:
        """Return the set of names that occur in a formula, and cache it. The formula must come from the method `of`."""
        if formula.get_id() not in self._symbols:
            self._symbols[formula.get_id()] = symbols(formula)
        return self._symbols[formula.get_id()]


def _question(
    kind: Kind,
    action: Action | None,
    premises: Sequence[Formula],
    invariant: Invariant,
    before: _Formulas,
    after: _Formulas,
    holding: Mapping[str, Invariant],
    established: Sequence[str] = (),
    definitions: Mapping[str, Formula] | None = None,
) -> Question:
    """Return the question whether `invariant` holds in the state `after`.

    The solver may assume `premises`, and that the invariants in `holding` are true in the state `before`. `established`
    names the invariants that are already known to be true in `after`. The solver may assume those too, if `invariant`
    lists them in `because` or `also`.
    """
    deliver_deferred()
    claim = after.of(invariant)
    if invariant.order:
        assert isinstance(invariant.formula, Acyclic), f"{invariant.name} has an order, but is not Acyclic"
        claim = invariant.formula.contained_in(after.state, invariant.order)
    itself = [before.of(holding[name]) for name in (invariant.name,) if name in holding]
    because = [before.of(holding[name]) for name in invariant.because if name in holding]
    also = [before.of(holding[name]) for name in invariant.also if name in holding]
    already = []
    if not any(claim.eq(formula) for formula in itself):
        already = [after.of(holding[name]) for name in (*invariant.because, *invariant.also) if name in established]
    premises = [*premises, *([invariant.least.formula(before.state)] if invariant.least else [])]

    def defined(formulas: Sequence[Formula]) -> list[Formula]:
        """Return the premises and `formulas`, together with the definitions that `formulas` or the claim need."""
        chosen = [*premises, *formulas]
        words = set().union(*(after.symbols(each) for each in (claim, *formulas))) if definitions else set()
        for name, definition in reversed(list((definitions or {}).items())):
            if name in words:
                chosen.append(definition)
                words |= symbols(definition)
        return chosen

    selections = [[*itself, *because], *[[*itself, *because, *also]] * bool(also)]
    selections += [[*itself, *because, *also, *already]] * bool(already)
    return Question(
        kind=kind,
        about=invariant.name,
        action=action,
        assumed=defined([*(before.of(each) for each in holding.values()), *already]),
        reduced=[defined(selection) for selection in selections],
        claim=claim,
        before=before.state,
        after=after.state,
        invariant=invariant,
    )
