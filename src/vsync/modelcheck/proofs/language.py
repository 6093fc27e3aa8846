"""The language of the proofs: sorts, relations, actions with guards and changes, and invariants.

A proof describes a transition system whose state is a set of relations over sorts of any size. An action has
parameters, guards that must all hold, and changes of relations; other relations stay as they are. It can be taken for
any values of its parameters that satisfy the guards. A parameter may also be a set.

    @action("Flush!Crash", "p stops, at any point", p=PROCESS)
    def crash(s: State, p: Term) -> Step:
        return Step(guards=[Not(s.crashed(p))], changes=[put("crashed", p)])

Formulas are those of z3. A `State` has the current relations by name. After a step, changed relations are formulas over
the relations before it, so no second copy of the relations is needed.

A proof may assume formulas that an earlier proof establishes (`Assumption`), which makes it a link of a chain.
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
"""A formula of z3, which has no type annotations."""
Term = Any
"""A term of z3: a variable or a constant of some sort."""


@attrs.frozen
class Sort:
    """A set of elements of any size, about which only the axioms are known."""

    name: str
    letter: str
    """The first letter of the names of its elements in counterexamples."""

    @property
    def z3(self) -> Any:
        """The sort in z3."""
        return z3.DeclareSort(self.name)

    def variable(self, name: str) -> Term:
        """Returns a variable or constant of this sort."""
        return z3.Const(name, self.z3)


@attrs.frozen
class Relation:
    """A relation between elements of sorts.

    It is a variable of the state, or `rigid`: it never changes, and only the axioms about it are known. A `ghost` is a
    variable that only the proof uses: no guard, and no change of another kind of variable, depends on it.

    A `sparse` variable holds for few of the possible tuples. Its TLA+ text quantifies over those that it has, and not
    over all elements of its sorts, which model checkers would have to try one by one.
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
    """A function that never changes, and about which only the axioms are known."""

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
    """The change of a relation: after the step, it holds for the elements for which `holds` is true.

    With `grows`, it also keeps the elements for which it held before.
    """

    relation: str
    holds: Callable[..., Formula]
    grows: bool


def put(relation: str, *elements: Term) -> Change:
    """Returns the change that adds these elements to the relation."""
    variables = [f"x{i}" for i in range(len(elements))]

    def holds(*others: Term) -> Formula:
        return And(*(a == b for a, b in zip(others, elements, strict=True)))

    holds.__signature__ = inspect.Signature(  # type: ignore[attr-defined]
        [inspect.Parameter(name, inspect.Parameter.POSITIONAL_ONLY) for name in variables]
    )
    return Change(relation, holds, grows=True)


def grow(relation: str, holds: Callable[..., Formula]) -> Change:
    """Returns the change that adds all elements for which `holds` is true to the relation."""
    return Change(relation, holds, grows=True)


def become(relation: str, holds: Callable[..., Formula]) -> Change:
    """Returns the change after which the relation holds exactly for the elements for which `holds` is true."""
    return Change(relation, holds, grows=False)


@attrs.frozen
class Definition:
    """A name for a formula that the changes of a step use. It keeps the quantifiers of the formula out of them."""

    name: str
    sorts: tuple[Sort, ...]
    holds: Callable[..., Formula]

    def __call__(self, *elements: Term) -> Formula:
        """Returns the formula for these elements, by its name."""
        return z3.Function(self.name, *(sort.z3 for sort in self.sorts), z3.BoolSort())(*elements)

    @property
    def formula(self) -> Formula:
        """The formula that gives the name its meaning."""
        elements = [sort.variable(f"{sort.letter}!{next(_fresh[-1])}") for sort in self.sorts]
        return z3.ForAll(elements, self(*elements) == self.holds(*elements))


@attrs.frozen
class Step:
    """One step, for given values of the parameters of its action.

    `therefore` has facts that follow from the guards and the invariants. They are proved once, and then used. Each of
    the `definitions` may use those before it.
    """

    guards: Sequence[Formula]
    changes: Sequence[Change]
    therefore: "Sequence[Invariant]" = ()
    definitions: Sequence[Definition] = ()

    def __attrs_post_init__(self) -> None:
        names = [change.relation for change in self.changes]
        assert len(set(names)) == len(names), f"a step changes a relation twice: {names}"


class State:
    """The relations of a system, in one state."""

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
    """An action: its name in the specification, a description, its parameters, and its step.

    A parameter with a tuple of sorts is a set of tuples of such elements, or of single elements for one sort.
    """

    name: str
    sentence: str
    parameters: Mapping[str, Sort | tuple[Sort, ...]]
    step: Callable[..., Step]

    @property
    def operator(self) -> str:
        """The name without that of the module."""
        return self.name.rpartition("!")[2]

    def arguments(self) -> dict[str, Any]:
        """Returns a z3 constant (of a set: a relation) for each parameter."""
        return {
            name: sort.variable(name)
            if isinstance(sort, Sort)
            else z3.Function(name, *(part.z3 for part in sort), z3.BoolSort())
            for name, sort in self.parameters.items()
        }


def action(name: str, sentence: str, **parameters: Sort | tuple[Sort, ...]) -> Callable[[Callable[..., Step]], Action]:
    """Makes an action from a function that returns its step, given the state and the parameters."""
    return lambda step: Action(name, sentence, parameters, step)


@attrs.frozen
class Least:
    """An instance of the theorem that a finite, nonempty, partially ordered set has a minimal element.

    First-order logic cannot say that a sort is finite, so a lemma names the set and the order that it needs. A finite
    run uses only finitely many elements of each sort, so this excludes no run. `among` gets the state, the
    `parameters` and an element; `less` gets the state and two elements.
    """

    sort: Sort
    parameters: tuple[Sort, ...]
    among: Callable[..., Formula]
    less: Callable[..., Formula]

    def formula(self, s: State) -> Formula:
        """Returns the instance. That `less` is a strict order is its premise, so it holds whatever `less` is."""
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
    """The formula that a set, unless it is empty, has an element to which none of its elements has an edge.

    That holds if a strict order contains the edges, by the same theorem as `Least`. `among` gets the state and an
    element; `edge` gets the state and two elements.
    """

    sort: Sort
    among: Callable[..., Formula]
    edge: Callable[..., Formula]

    def __call__(self, s: State) -> Formula:
        """Returns the formula."""
        return given(exists(self.sort)(lambda x: self.among(s, x)))(
            exists(self.sort)(
                lambda b: And(
                    self.among(s, b), forall(self.sort)(lambda a: given(self.among(s, a))(Not(self.edge(s, a, b))))
                )
            )
        )

    def contained_in(self, s: State, less: Callable[..., Formula]) -> Formula:
        """Returns a conjunction of three: on the set, `less` is irreflexive, transitive and has the edges."""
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

    `because` names the invariants from which it follows, and `also` those that only some actions need. z3 tries
    `because` first, then `also`, and then all invariants. A lemma or a guarantee may use `least`. If its formula
    is `Acyclic`, it may name an `order`; the solver is then asked whether that is a strict order with all the edges.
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
    """A formula that a proof takes for granted in every state, and the earlier proof `by` which it holds.

    If that proof is about another system, the formula may only be about rigid relations, and `reading` defines these
    in terms of a state of the other system. What it does not define has the same name there. `sorts` has the sorts
    that have another name there.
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

    `lemmas` follow from the invariants and earlier lemmas, so they need not be checked for each action.

    `axioms` are facts about rigid relations, named by a sentence. `initially` has the initial value of each relation
    that is not empty at first. `planted` has variants that must fail, by name: each replaces an action, or leaves out
    the axiom or assumption that it names. `small` has the sizes of the sorts in small states, if two and three of each
    are unsuitable.

    `run` lists the actions of a run from the initial state, which shows that all of them are reachable; `run_sizes` has
    the sizes of the sorts for it. If the proof is about a projection of a larger system
    (`vsync.modelcheck.proofs.chain`), that is `system`, and has the run.
    """

    name: str
    title: str
    proves: str
    abstracts: str
    conditions: Sequence[str] = ()
    """What its actions take for granted of the layers below and of the environment. No proof establishes that."""
    module: str
    """The name of its TLA+ module, without the prefix PR."""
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
    """What must be true when the run ends. It may not be about ghosts."""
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
        """Returns the variant with this planted bug."""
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
    """Returns a quantifier for a function of elements of these sorts: its formula holds for all of them."""
    return lambda of: _quantified(z3.ForAll, sorts, of)


def exists(*sorts: Sort) -> Callable[[Callable[..., Formula]], Formula]:
    """Returns a quantifier for a function of elements of these sorts: its formula holds for some of them."""
    return lambda of: _quantified(z3.Exists, sorts, of)


def given(*premises: Formula) -> Callable[..., Formula]:
    """Returns a function of conclusions: its formula says that all of them hold if all premises do."""
    return lambda *conclusions: z3.Implies(_all(premises), _all(conclusions))


def _all(formulas: Sequence[Formula]) -> Formula:
    return formulas[0] if len(formulas) == 1 else And(*formulas)


def symbols(formula: Formula) -> frozenset[str]:
    """Returns the words of a formula, among them the names of all its relations, functions and constants."""
    return frozenset(re.findall(r"[^\s()]+", formula.sexpr()))


def _quantified(quantifier: Callable[..., Formula], sorts: Sequence[Sort], of: Callable[..., Formula]) -> Formula:
    names = list(inspect.signature(of).parameters)
    variables = [sort.variable(f"{name}!{next(_fresh[-1])}") for sort, name in zip(sorts, names, strict=True)]
    return quantifier(variables, of(*variables))


_fresh = [itertools.count()]
"""Numbers that make variables unique, as z3 would confuse equal names in nested formulas."""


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
