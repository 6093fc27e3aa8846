"""Describes a counterexample to induction: a state, an action, and the invariant that it breaks."""

import itertools
from collections.abc import Mapping, Sequence
from typing import Any

import attrs
import z3

from vsync.modelcheck.proofs.language import Action, Formula, Function, Invariant, Proof, Sort, State, Term
from vsync.modelcheck.proofs.small import Small

__all__ = ["Picture", "draw", "draw_numbers"]


@attrs.frozen(kw_only=True)
class Picture:
    """A readable counterexample: a state, an action taken in it, and the invariant that is false afterwards.

    Elements are named p1, p2 and so on. A relation is shown as the tuples for which it holds, and a function as its
    arguments with their values.
    """

    elements: Mapping[str, Sequence[str]]
    holds: Mapping[str, Sequence[tuple[str, ...]]]
    action: str | None
    arguments: Mapping[str, str]
    changes: Mapping[str, Sequence[str]]
    broken: str
    sentence: str

    def lines(self) -> list[str]:
        """Returns the picture as lines of text."""
        lines = ["; ".join(f"{sort}: {', '.join(names)}" for sort, names in self.elements.items())]
        lines += [f"  {name}: {_tuples(tuples)}" for name, tuples in self.holds.items() if tuples]
        if self.action is not None:
            given = ", ".join(f"{name} = {value}" for name, value in self.arguments.items())
            lines.append(f"then {self.action} with {given}")
            lines += [f"  {name}: {', '.join(changed)}" for name, changed in self.changes.items()]
        return [*lines, f"breaks {self.broken}: {self.sentence}"]


def draw(
    proof: Proof,
    model: z3.ModelRef,
    small: Small,
    before: State,
    after: State,
    action: Action | None,
    invariant: Invariant | None,
) -> Picture:
    """Return a readable description of the counterexample that z3 has found in `model`, whose sorts are finite."""
    assert invariant is not None, "a counterexample breaks something"
    looked = _ModelReader(proof, model, small)
    holds = {r.name: looked.tuples(r.sorts, getattr(before, r.name)) for r in proof.relations}
    holds |= {function.name: looked.graph(function) for function in proof.functions}
    afterwards = {r.name: looked.tuples(r.sorts, getattr(after, r.name)) for r in proof.variables}
    return Picture(
        elements={sort.name: looked.names(sort) for sort in proof.sorts},
        holds=holds,
        action=action.name if action else None,
        arguments=looked.arguments(action) if action else {},
        changes={n: c for n, now in afterwards.items() if (c := _changes(holds[n], now))},
        broken=invariant.name,
        sentence=invariant.sentence,
    )


def draw_numbers(model: z3.ModelRef, lemma: Invariant | None) -> Picture:
    """Returns the picture of a counterexample to a lemma of arithmetic, which shows the value of each integer."""
    assert lemma is not None, "a counterexample breaks something"
    values = {constant.name(): [str(model[constant])] for constant in model.decls()}
    return Picture(
        elements=dict(sorted(values.items())),
        holds={},
        action=None,
        arguments={},
        changes={},
        broken=lemma.name,
        sentence=lemma.sentence,
    )


def _changes(before: Sequence[tuple[str, ...]], now: Sequence[tuple[str, ...]]) -> list[str]:
    added = [f"+ {_tuple(t)}" for t in now if t not in before]
    return added + [f"- {_tuple(t)}" for t in before if t not in now]


def _tuple(names: tuple[str, ...]) -> str:
    return names[0] if len(names) == 1 else f"({', '.join(names)})"


def _tuples(tuples: Sequence[tuple[str, ...]]) -> str:
    return ", ".join(map(_tuple, tuples))


class _ModelReader:
    """Reads relations and elements from a model, and names the elements."""

    def __init__(self, proof: Proof, model: z3.ModelRef, small: Small) -> None:
        self._model = model
        self._small = small
        self._names: dict[str, dict[str, str]] = {}
        self._elements: dict[str, list[Term]] = {}
        for sort in proof.sorts:
            universe = self._in_order(proof, sort, small.elements[sort.name])
            self._elements[sort.name] = universe
            self._names[sort.name] = {self._value(e): f"{sort.letter}{i + 1}" for i, e in enumerate(universe)}

    def _in_order(self, proof: Proof, sort: Sort, universe: list[Term]) -> list[Term]:
        """Return the elements of a sort, sorted by its "before" relation if it has one."""
        order = next(
            (r.z3 for r in proof.relations if r.rigid and r.name.endswith("before") and r.sorts == (sort, sort)), None
        )
        if order is None:
            return universe
        return sorted(universe, key=lambda e: sum(self._true(order(x, e)) for x in universe))

    def names(self, sort: Sort) -> list[str]:
        return list(self._names[sort.name].values())

    def tuples(self, sorts: Sequence[Sort], holds: Any) -> list[tuple[str, ...]]:
        """Return the tuples for which the relation `holds` is true. Each element is given by its name, such as "p1"."""
        return [
            tuple(self._names[sort.name][self._value(e)] for sort, e in zip(sorts, elements, strict=True))
            for elements in itertools.product(*(self._elements[sort.name] for sort in sorts))
            if self._true(holds(*elements))
        ]

    def graph(self, function: Function) -> list[tuple[str, ...]]:
        """Return the table of a function.

        Each row has the names of the arguments, followed by the name of the result.
        """
        return self.tuples((*function.sorts, function.result), lambda *each: function.z3(*each[:-1]) == each[-1])

    def arguments(self, action: Action) -> dict[str, str]:
        return {
            name: self._argument(parameter, action.parameters[name]) for name, parameter in action.arguments().items()
        }

    def _argument(self, parameter: Any, sort: Sort | tuple[Sort, ...]) -> str:
        if not isinstance(sort, Sort):
            return f"{{{_tuples(self.tuples(sort, parameter))}}}"
        return self._names[sort.name][self._value(parameter)]

    def _value(self, term: Term) -> str:
        return str(self._model.eval(term, model_completion=True))

    def _true(self, formula: Formula) -> bool:
        value = self._model.eval(self._small.spelled_out(formula), model_completion=True)
        return bool(z3.is_true(value))
