"""The language of the proofs: sorts, relations, actions with guards and changes, and invariants.

A proof describes a transition system whose state is a set of relations over sorts (types of elements) of any size. An
action has parameters, guards (preconditions), and changes of relations. The action can be taken for any values of its
parameters that satisfy all guards. Relations without a change stay as they are. A parameter may also be a set.

    @action("Flush!Crash", "p stops, at any point", p=PROCESS)
    def crash(s: State, p: Term) -> Step:
        return Step(guards=[Not(s.crashed(p))], changes=[put("crashed", p)])

Formulas are z3 expressions. A `State` gives the current relations by name. After a step, each changed relation is a
formula over the relations before the step, so no second copy of the relations is needed.

A proof may assume formulas that an earlier proof establishes (see `Assumption`). The proofs thus form a chain.
"""

import inspect
import itertools
import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any

import attrs
import z3
from z3 import And, Not, Or

__all__ = [
    "Action",
    "Acyclic",
    "Arithmetic",
    "Assumption",
    "Change",
    "Constant",
    "Definition",
    "Formula",
    "Function",
    "Invariant",
    "Least",
    "Proof",
    "Relation",
    "Sort",
    "State",
    "Step",
    "Term",
    "action",
    "become",
    "exists",
    "forall",
    "given",
    "grow",
    "put",
    "reset_numbering",
    "symbols",
    "total_order",
]

Formula = Any
"""A Boolean expression of z3. It is `Any` because z3 has no type annotations."""
Term = Any
"""A term of z3: a variable or a constant of some sort."""


@attrs.frozen
class Sort:
    """A type of elements, such as processes or views. A proof knows only the axioms about it, and not its size."""

    name: str
    letter: str
    """The prefix of the elements' names in counterexamples. With "p", the elements are p1, p2 and so on."""

    @property
    def z3(self) -> Any:
        """The sort in z3."""
        return z3.DeclareSort(self.name)

    def variable(self, name: str) -> Term:
        """Returns a variable or constant of this sort."""
        return z3.Const(name, self.z3)


@attrs.frozen
class Relation:
    """A relation between elements, such as "process p has installed view v". `sorts` gives the type of each argument.

    By default, a relation is a variable of the state. A `rigid` relation never changes, and a proof knows only the
    axioms about it. A `ghost` is a variable that only records history for the proof. No guard may depend on a ghost,
    and neither may the change of an ordinary variable.

    Set `sparse` if a variable holds for few of the possible tuples. The generated TLA+ then quantifies over the tuples
    in the relation. Otherwise a model checker would have to try all combinations of elements one by one.
    """

    name: str
    sorts: tuple[Sort, ...]
    meaning: str
    rigid: bool = False
    ghost: bool = False
    sparse: bool = False

    @property
    def z3(self) -> Any:
        """The relation in z3."""
        return z3.Function(self.name, *(sort.z3 for sort in self.sorts), z3.BoolSort())


@attrs.frozen
class Function:
    """A function from elements to an element. It never changes, and a proof knows only the axioms about it."""

    name: str
    sorts: tuple[Sort, ...]
    result: Sort
    meaning: str

    @property
    def z3(self) -> Any:
        """The function in z3."""
        return z3.Function(self.name, *(sort.z3 for sort in self.sorts), self.result.z3)


@attrs.frozen
class Constant:
    """A named element of a sort."""

    name: str
    sort: Sort
    meaning: str

    @property
    def z3(self) -> Any:
        """The constant in z3."""
        return self.sort.variable(self.name)


@attrs.frozen
class Change:
    """The new value that a step gives to one relation.

    `holds` takes a tuple of elements, and returns the condition under which the tuple is in the relation after the
    step. If `grows` is true, the relation also keeps all tuples that it had before.
    """

    relation: str
    holds: Callable[..., Formula]
    grows: bool


def put(relation: str, *elements: Term) -> Change:
    """Return the change that adds one tuple, made of `elements`, to a relation."""
    variables = [f"x{i}" for i in range(len(elements))]

    def holds(*others: Term) -> Formula:
        return And(*(a == b for a, b in zip(others, elements, strict=True)))

    holds.__signature__ = inspect.Signature(  # type: ignore[attr-defined]
        [inspect.Parameter(name, inspect.Parameter.POSITIONAL_ONLY) for name in variables]
    )
    return Change(relation, holds, grows=True)


def grow(relation: str, holds: Callable[..., Formula]) -> Change:
    """Return the change that adds to a relation every tuple for which the condition `holds` is true."""
    return Change(relation, holds, grows=True)


def become(relation: str, holds: Callable[..., Formula]) -> Change:
    """Return the change that replaces a relation with the set of tuples for which the condition `holds` is true."""
    return Change(relation, holds, grows=False)


@attrs.frozen
class Definition:
    """A named auxiliary predicate, which the changes of a step can use in place of its formula.

    The changes then contain only the name, and not the quantifiers of the formula.
    """

    name: str
    sorts: tuple[Sort, ...]
    holds: Callable[..., Formula]

    def __call__(self, *elements: Term) -> Formula:
        """Apply the predicate to `elements`, using only its name and without expanding its formula."""
        return z3.Function(self.name, *(sort.z3 for sort in self.sorts), z3.BoolSort())(*elements)

    @property
    def formula(self) -> Formula:
        """The formula that defines the predicate: for all elements, the name is equivalent to `holds`."""
        elements = [sort.variable(f"{sort.letter}!{next(_fresh[-1])}") for sort in self.sorts]
        return z3.ForAll(elements, self(*elements) == self.holds(*elements))


@attrs.frozen
class Step:
    """The guards (preconditions) and the changes of an action, for given values of its parameters.

    `therefore` lists facts that follow from the guards and the invariants. Each fact is proved once, and then helps to
    prove that the step preserves the invariants. `definitions` lists the auxiliary predicates that the changes use. A
    definition may refer to earlier ones.
    """

    guards: Sequence[Formula]
    changes: Sequence[Change]
    therefore: "Sequence[Invariant]" = ()
    definitions: Sequence[Definition] = ()

    def __attrs_post_init__(self) -> None:
        names = [change.relation for change in self.changes]
        assert len(set(names)) == len(names), f"a step changes a relation twice: {names}"


class State:
    """One state of a transition system, with each relation as an attribute: `s.crashed(p)` is a formula."""

    def __init__(self, holding: Mapping[str, Callable[..., Formula]]) -> None:
        self._holding = holding

    def __getattr__(self, name: str) -> Callable[..., Formula]:
        try:
            return self._holding[name]
        except KeyError:
            raise AttributeError(f"unknown relation {name!r}: choose from {sorted(self._holding)}") from None

    def changed_by(self, changes: Sequence[Change]) -> "State":
        """Returns the state after these changes."""
        return State({**self._holding, **{change.relation: self._changed(change) for change in changes}})

    def _changed(self, change: Change) -> Callable[..., Formula]:
        before = self._holding[change.relation]
        if not change.grows:
            return change.holds
        return lambda *elements: Or(before(*elements), change.holds(*elements))


@attrs.frozen
class Action:
    """An action of a transition system.

    `name` is its name in the specification, such as "Flush!Crash", and `sentence` describes it. `step` takes a state
    and the values of the parameters, and returns a `Step`.

    `parameters` gives the sort of each parameter. A tuple of sorts declares a set: `(P,)` is a set of processes, and
    `(P, V)` is a set of pairs.
    """

    name: str
    sentence: str
    parameters: Mapping[str, Sort | tuple[Sort, ...]]
    step: Callable[..., Step]

    @property
    def operator(self) -> str:
        """The name of the action without its TLA+ module, such as "Crash" for "Flush!Crash"."""
        return self.name.rpartition("!")[2]

    def arguments(self) -> dict[str, Any]:
        """Return an arbitrary z3 value for each parameter, by name.

        An element is represented by a constant, and a set by a relation.
        """
        return {
            name: sort.variable(name)
            if isinstance(sort, Sort)
            else z3.Function(name, *(part.z3 for part in sort), z3.BoolSort())
            for name, sort in self.parameters.items()
        }


def action(name: str, sentence: str, **parameters: Sort | tuple[Sort, ...]) -> Callable[[Callable[..., Step]], Action]:
    """Return a decorator that makes an `Action` from a function, which maps a state and the parameters to a `Step`."""
    return lambda step: Action(name, sentence, parameters, step)


@attrs.frozen
class Least:
    """Lets a lemma use the theorem that a finite, nonempty, partially ordered set has a minimal element.

    First-order logic cannot say that a sort is finite, so the solver cannot derive this theorem. The lemma therefore
    names the set and the order that it needs. Assuming the theorem excludes no run, because a finite run uses only
    finitely many elements of each sort.

    `among(state, *parameters, x)` says that x is in the set. `less(state, x, y)` says that x comes before y.
    """

    sort: Sort
    parameters: tuple[Sort, ...]
    among: Callable[..., Formula]
    less: Callable[..., Formula]

    def formula(self, s: State) -> Formula:
        """Return the formula "if `less` is a strict order and the set is not empty, the set has a minimal element".

        Because of its first premise, the formula is true whatever `less` is.
        """
        sort, less = self.sort, self.less
        values = [each.variable(f"{each.letter}!{next(_fresh[-1])}") for each in self.parameters]

        def minimal(x: Term) -> Formula:
            return And(
                self.among(s, *values, x), forall(sort)(lambda y: given(self.among(s, *values, y))(Not(less(s, y, x))))
            )

        is_order = And(
            forall(sort)(lambda x: Not(less(s, x, x))),
            forall(sort, sort, sort)(lambda x, y, z: given(less(s, x, y), less(s, y, z))(less(s, x, z))),
        )
        instance = given(exists(sort)(lambda x: self.among(s, *values, x)))(exists(sort)(minimal))
        return given(is_order)(z3.ForAll(values, instance) if values else instance)


@attrs.frozen
class Acyclic:
    """A formula with which a proof states that a finite directed graph has no cycle.

    The formula says that a set of vertices is empty, or has a vertex without an incoming edge from the set. If this
    holds for an arbitrary set, the graph has no cycle. By the theorem in `Least`, the formula is true if some strict
    order contains all edges.

    `among(state, x)` says that x is in the set. `edge(state, a, b)` says that there is an edge from a to b.
    """

    sort: Sort
    among: Callable[..., Formula]
    edge: Callable[..., Formula]

    def __call__(self, s: State) -> Formula:
        """Return the formula that the graph in state `s` is empty, or has a vertex without an incoming edge."""
        return given(exists(self.sort)(lambda x: self.among(s, x)))(
            exists(self.sort)(
                lambda b: And(
                    self.among(s, b), forall(self.sort)(lambda a: given(self.among(s, a))(Not(self.edge(s, a, b))))
                )
            )
        )

    def contained_in(self, s: State, less: Callable[..., Formula]) -> Formula:
        """Return the formula that `less` is a strict order on the vertices, and contains all edges.

        It is a conjunction of three parts: irreflexivity, transitivity, and the claim about the edges.
        """
        sort = self.sort

        def among(*elements: Term) -> Formula:
            return _all([self.among(s, each) for each in elements])

        return And(
            forall(sort)(lambda a: given(among(a))(Not(less(s, a, a)))),
            forall(sort, sort, sort)(
                lambda a, b, c: given(among(a, b, c), less(s, a, b), less(s, b, c))(less(s, a, c))
            ),
            forall(sort, sort)(lambda a, b: given(among(a, b), self.edge(s, a, b))(less(s, a, b))),
        )


@attrs.frozen
class Invariant:
    """A property of every reachable state, as a sentence and as a formula.

    `because` and `also` are hints that speed up the solver. `because` names the invariants from which this one follows,
    and `also` names further invariants that only some actions need. z3 first assumes only `because`, then adds `also`,
    and finally assumes all invariants.

    A lemma or a guarantee may set `least`, to assume that a certain set has a minimal element. If the formula is an
    `Acyclic`, `order` may give a relation as a witness. The solver then proves that this relation is a strict order
    that contains all edges of the graph.
    """

    name: str
    sentence: str
    formula: Callable[[State], Formula]
    because: tuple[str, ...] = ()
    also: tuple[str, ...] = ()
    least: Least | None = None
    order: Callable[..., Formula] | None = None


@attrs.frozen(eq=False)
class Arithmetic:
    """A lemma about integers, which must hold for all values of the constants in its formula.

    The relations of a proof have no numbers. If a relation stands for an inequality of the specification, such lemmas
    show that the actions change the relation correctly, however large the numbers are. The formula has no quantifiers.
    """

    name: str
    sentence: str
    formula: Formula


@attrs.frozen(eq=False)
class Assumption:
    """A formula that one proof assumes in every state, because an earlier proof has established it.

    `by` is the earlier proof.

    If the earlier proof is about another transition system, the formula may mention only rigid (unchanging) relations.
    `reading` then takes a state of the other system, and defines these relations in its terms. A relation that
    `reading` does not define has the same name in both systems. `sorts` maps each sort that is named differently to its
    counterpart in the other system.
    """

    invariant: Invariant
    by: "Proof"
    reading: Callable[[State], State] | None = None
    sorts: Mapping[Sort, Sort] = attrs.field(factory=dict)

    @property
    def name(self) -> str:
        """The name of the formula."""
        return self.invariant.name


@attrs.frozen(kw_only=True, eq=False)
class Proof:
    """A transition system, its inductive invariants, and the guarantees that they imply.

    `axioms` are facts about the rigid (unchanging) relations, each named by a sentence. `initially` gives the initial
    value of each relation that does not begin empty. `lemmas` follow from the invariants and from earlier lemmas, so
    they need not be checked for each action.

    `planted` has the planted bugs, by name, each of which must make the proof fail. A bug is either a wrong version of
    an action, or the name of an axiom or assumption to leave out.

    `small` lists the sizes of the sorts with which to search for counterexamples. By default, each sort gets two
    elements, and then three.

    `run` lists the actions of an example run from the initial state, which shows that all actions are reachable.
    `run_sizes` gives the sizes of the sorts for that run.

    If the proof uses only a part of a larger system (see `vsync.modelcheck.proofs.chain`), `system` is that larger
    system, and the example run is defined there.
    """

    name: str
    title: str
    proves: str
    abstracts: str
    conditions: Sequence[str] = ()
    """What the actions assume about the layers below and about the environment.

    No proof establishes these conditions.
    """
    module: str
    """The name of the generated TLA+ module, without the prefix PR."""
    sorts: Sequence[Sort]
    relations: Sequence[Relation]
    functions: Sequence[Function] = ()
    constants: Sequence[Constant] = ()
    assumes: Sequence[Assumption] = ()
    axioms: Mapping[str, Formula]
    initially: Mapping[str, Callable[..., Formula]]
    actions: Sequence[Action]
    invariants: Sequence[Invariant]
    lemmas: Sequence[Invariant] = ()
    arithmetic: Sequence[Arithmetic] = ()
    guarantees: Sequence[Invariant]
    planted: Mapping[str, "Action | str"]
    small: Sequence[tuple[int, ...]] = ()
    run: Sequence[str] = ()
    run_sizes: tuple[int, ...] = ()
    run_reaches: Callable[[State], Formula] | None = None
    """A condition that must be true at the end of the example run. It may not mention ghost relations."""
    system: "Proof | None" = None

    @property
    def variables(self) -> list[Relation]:
        """The relations that steps may change."""
        return [relation for relation in self.relations if not relation.rigid]

    def state(self) -> State:
        """Returns an arbitrary state."""
        return State({relation.name: relation.z3 for relation in self.relations})

    def initial(self) -> State:
        """Returns the initial state."""
        at_first: dict[str, Callable[..., Formula]] = {r.name: _nothing for r in self.variables}
        rigid = {r.name: r.z3 for r in self.relations if r.rigid}
        return State({**rigid, **at_first, **self.initially})

    def with_bug(self, bug: str) -> "Proof":
        """Return a copy of this proof that contains the planted bug with the given name."""
        mistake = self.planted[bug]
        if isinstance(mistake, str):
            kept = {name: axiom for name, axiom in self.axioms.items() if name != mistake}
            assumes = [each for each in self.assumes if each.name != mistake]
            assert len(kept) + len(assumes) < len(self.axioms) + len(self.assumes), f"{mistake!r} is not assumed"
            return attrs.evolve(self, axioms=kept, assumes=assumes)
        assert any(a.name == mistake.name for a in self.actions), f"{mistake.name} replaces no action"
        return attrs.evolve(self, actions=[mistake if a.name == mistake.name else a for a in self.actions])


def _nothing(*elements: Term) -> Formula:
    return z3.BoolVal(False)


def forall(*sorts: Sort) -> Callable[[Callable[..., Formula]], Formula]:
    """Return a universal quantifier over the given sorts.

    For example, `forall(P)(lambda p: s.crashed(p))` is the formula that all processes have crashed.
    """
    return lambda of: _quantified(z3.ForAll, sorts, of)


def exists(*sorts: Sort) -> Callable[[Callable[..., Formula]], Formula]:
    """Return an existential quantifier over the given sorts.

    For example, `exists(P)(lambda p: s.crashed(p))` is the formula that some process has crashed.
    """
    return lambda of: _quantified(z3.Exists, sorts, of)


def given(*premises: Formula) -> Callable[..., Formula]:
    """Build an implication in two calls: `given(a, b)(c, d)` is the formula "if a and b, then c and d"."""
    return lambda *conclusions: z3.Implies(_all(premises), _all(conclusions))


def _all(formulas: Sequence[Formula]) -> Formula:
    return formulas[0] if len(formulas) == 1 else And(*formulas)


def symbols(formula: Formula) -> frozenset[str]:
    """Return the tokens in the text of a formula, which include the names of its relations, functions and constants."""
    return frozenset(re.findall(r"[^\s()]+", formula.sexpr()))


def _quantified(quantifier: Callable[..., Formula], sorts: Sequence[Sort], of: Callable[..., Formula]) -> Formula:
    names = list(inspect.signature(of).parameters)
    variables = [sort.variable(f"{name}!{next(_fresh[-1])}") for sort, name in zip(sorts, names, strict=True)]
    return quantifier(variables, of(*variables))


_fresh = [itertools.count()]
"""The counter that makes the names of bound variables unique. z3 would confuse equal names in nested formulas."""


def total_order(sort: Sort, before: Relation) -> Formula:
    """Returns the formula that `before` is a strict total order on the sort."""
    less = before.z3
    return And(
        forall(sort)(lambda i: Not(less(i, i))),
        forall(sort, sort, sort)(lambda i, j, k: z3.Implies(And(less(i, j), less(j, k)), less(i, k))),
        forall(sort, sort)(lambda i, j: Or(less(i, j), less(j, i), i == j)),
    )


def reset_numbering() -> None:
    """Restarts the numbering of variables, so that formulas do not depend on those made before."""
    _fresh[-1] = itertools.count()
