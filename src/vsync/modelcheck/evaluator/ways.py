r"""Follows a branch in a state.

Each combination of alternatives and of values for the `\E` on the branch is a *way*. A way that passes its guards ends
with a list of conjuncts, from which TLC computes the next states. Like TLC, it goes from left to right, and evaluates
nothing that an earlier conjunct protects.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from itertools import product
from typing import Any, NamedTuple

from jpype import JException

from vsync.errors import InputError
from vsync.modelcheck.evaluator.branches import Branch, Branches
from vsync.modelcheck.evaluator.explanations import Explanation
from vsync.modelcheck.evaluator.java_values import are_equal, elements_of
from vsync.modelcheck.evaluator.messages import CannotEvaluate, Lineage
from vsync.modelcheck.evaluator.model import Formula, Model
from vsync.modelcheck.evaluator.outline import Binder, Part, Variable
from vsync.modelcheck.evaluator.values import Packed, sequence


class Way(NamedTuple):
    """A way through a branch, or its beginning.

    Attributes:
        named: The values of the named arguments.
        conjuncts: What is left for TLC.
        lineages: What its steps count as.
        entered: The calls that it has opened.
        passed: How many conditions and choices it has passed.
        failure: Why a named argument has no value. That matters only if the way has a step.
    """

    named: Mapping[str, Any]
    conjuncts: tuple[Formula, ...] = ()
    lineages: tuple[Lineage, ...] = ()
    entered: tuple[Formula, ...] = ()
    passed: int = 0
    failure: CannotEvaluate | None = None


class Walk:
    """Finds the ways in a state, with some arguments `given`. It tells an `explanation` where each way ends."""

    def __init__(
        self,
        model: Model,
        branches: Branches,
        state: Any,
        given: Mapping[str, Packed],
        explanation: Explanation | None = None,
    ) -> None:
        self._model, self._root, self._state, self._given = model, branches.root, state, given
        self._explanation = explanation
        self._contexts: dict[Part | None, Any] = {None: branches.context}  # by the part that has made each
        self._ways: list[Way] = []

    def ways(self, branches: Sequence[Branch]) -> list[Way]:
        """Returns the ways through some branches that pass all guards."""
        for branch in branches:
            self._branch = branch
            self._follow((self._root,), Way({}))
        return self._ways

    def _follow(self, parts: tuple[Part, ...], way: Way) -> None:
        """Continues a way through the conjunction of some parts."""
        branch = self._branch
        while parts:
            part, parts = parts[0], parts[1:]
            context = self._contexts[part.scope]
            if part in branch.lineages:
                way = way._replace(lineages=_with_lineage(way.lineages, branch.lineages[part]))
            if part is branch.action and branch.computed:
                computed = self._with_computed(way, context)
                if computed is None:
                    return None
                way = computed
            if part not in branch.opened:
                # After a conjunct for TLC, a guard may need that as its own guard.
                if part.has_primes or way.conjuncts:
                    way = way._replace(conjuncts=(*way.conjuncts, self._formula(part, context)))
                elif self._value(part.node, context).val:
                    way = way._replace(passed=way.passed + 1)
                else:
                    return self._ends(way, [Formula(part.node, context)])
            elif part.kind in ("one", "choose"):
                if way.conjuncts and not self._model.is_enabled(way.conjuncts, self._state):
                    return self._ends(way, way.conjuncts)
                through = self._through_choices if part.kind == "choose" else self._through_alternatives
                return through(part, parts, way)
            else:
                if part.kind == "call":
                    way = way._replace(entered=(*way.entered, Formula(part.node, context)))
                if part.kind != "all":
                    self._contexts[part] = self._inside(part, context)
                parts = (*part.parts, *parts)
        self._ends(way, way.conjuncts)
        if way.failure and self._model.is_enabled(way.conjuncts, self._state):
            raise way.failure
        if way.conjuncts and not way.failure:
            self._ways.append(way)

    def _through_alternatives(self, part: Part, rest: tuple[Part, ...], way: Way) -> None:
        wanted, context = self._branch.opened[part], self._contexts[part.scope]
        if not part.conditions:
            for alternative in wanted:
                self._follow((alternative, *rest), way)
            return
        for condition, arm in zip(part.conditions, part.parts, strict=True):
            if condition is None or self._value(condition, context).val:  # TLC takes the first arm that applies
                if arm is not wanted[-1] and self._explanation:
                    self._explanation.note_true(Formula(condition, context), self._state, way.entered, way.passed)
                if arm in wanted:
                    self._follow((arm, *rest), way._replace(passed=way.passed + 1))
                return
            if arm in wanted:
                self._ends(way, [Formula(condition, context)])
            if arm is wanted[-1]:
                return
            way = way._replace(passed=way.passed + 1)

    def _through_choices(self, part: Part, rest: tuple[Part, ...], way: Way) -> None:
        outer, choices = self._contexts[part.scope], []
        for binder in part.binders:
            names = [self._branch.chosen.get(Variable(part, name), "") for name in binder.names]
            candidates = self._candidates(binder, names, self._value(binder.elements, outer))
            if not candidates:
                return self._ends_outside(way, binder, names, outer)
            choices.append([list(zip(binder.symbols, names, each, strict=True)) for each in candidates])
            way = way._replace(passed=way.passed + 1)
        for combination in product(*choices):
            context, named = outer, dict(way.named)
            for bindings in combination:
                for symbol, name, value in bindings:
                    context = context.cons(symbol, value)
                    named[name] = value
            self._contexts[part] = context
            self._follow((*part.parts, *rest), way._replace(named=named))

    def _candidates(self, binder: Binder, names: Sequence[str], elements: Any) -> list[Sequence[Any]]:
        """Returns the values to try. A given element need only be in the set, which may be infinite."""
        element = self._given_element(binder, names)
        if element is not None:
            with suppress(JException):  # it has met an element of another kind, but a later one may be equal
                return [_components(binder, element)] if elements.member(element) else []
        try:
            candidates = [_components(binder, each) for each in elements_of(elements)]
        except (JException, AttributeError):
            if element is not None:
                raise InputError(
                    f"TLC cannot tell whether {_pattern(binder, names)} = {element} is in its set, which has values of "
                    "another kind or cannot be computed: correct the argument, or the set"
                ) from None
            raise InputError(
                f"TLC cannot try each {_pattern(binder, binder.names)} in {elements}: let a rule of the test choose "
                "it, and tell it with `step`, or replace the set through `constants`"
            ) from None
        for index, name in enumerate(names):
            if name in self._given:
                given = self._model.values.of(self._given[name])
                candidates = [each for each in candidates if are_equal(each[index], given)]
        return candidates

    def _given_element(self, binder: Binder, names: Sequence[str]) -> Any:
        """Returns the element that the caller has given; None unless all the variables are given."""
        if not all(name in self._given for name in names):
            return None
        given = [self._given[name] for name in names]
        return self._model.values.of(sequence(given) if binder.is_tuple else given[0])

    def _with_computed(self, way: Way, context: Any) -> Way | None:
        """Returns a way with the arguments that the action is given; None if the caller has given others."""
        for name, node in self._branch.computed.items():
            try:
                value = self._value(node, context)
            except CannotEvaluate as failure:  # TLC computes it only when it is used, after the action's guards
                way = way._replace(failure=failure)
                continue
            given = self._model.values.of(self._given[name]) if name in self._given else None
            if given is not None and not are_equal(value, given):
                self._note_argument(way, name, given, "=", Formula(node, context))
                return None
            way = way._replace(named={**way.named, name: value})
        return way

    def _inside(self, part: Part, context: Any) -> Any:
        """Returns the context of the body of a call, a LET or a substitution."""
        if part.kind == "call":  # with TLC's cache, so that a random argument is drawn once
            return self._model.tool.getOpContext(part.definition, part.node.getArgs(), context, True)
        bind = self._model.with_draws if part.kind == "let" else self._model.substituted
        return bind(part.node, context)

    def _formula(self, part: Part, context: Any) -> Formula:
        formula = Formula(part.node, context)
        if part.kind in ("unchanged", "changed"):
            return self._model.subscript(formula, changes=part.kind == "changed")
        return formula

    def _value(self, node: Any, context: Any) -> Any:
        return self._model.call("eval", node, context, self._state)

    # -- Explanations

    def _ends(self, way: Way, conjuncts: Sequence[Formula]) -> None:
        if self._explanation:
            self._explanation.follow(conjuncts, self._state, way.entered, way.passed)

    def _ends_outside(self, way: Way, binder: Binder, names: Sequence[str], context: Any) -> None:
        if self._explanation:
            called = _pattern(binder, [name or own for name, own in zip(names, binder.names, strict=True)])
            given = self._given_element(binder, names)
            self._note_argument(way, called, given, "\\in", Formula(binder.elements, context))

    def _note_argument(self, way: Way, name: str, given: Any, sign: str, allowed: Formula) -> None:
        if self._explanation:
            self._explanation.note_argument(name, given, sign, allowed, self._state, way.entered, way.passed)


def _with_lineage(lineages: tuple[Lineage, ...], lineage: Lineage) -> tuple[Lineage, ...]:
    """Returns some lineages with another, which replaces the last if it continues that."""
    continues = bool(lineages) and lineage[: len(lineages[-1])] == lineages[-1]
    return (*(lineages[:-1] if continues else lineages), lineage)


def _components(binder: Binder, element: Any) -> Sequence[Any]:
    """Returns the value of each variable for an element of the set."""
    if not binder.is_tuple:
        return (element,)
    items = element.toTuple()
    if items is None or len(items.elems) != len(binder.names):
        raise CannotEvaluate(f"{_pattern(binder, binder.names)} cannot stand for the element {element} of its set")
    return list(items.elems)


def _pattern(binder: Binder, names: Sequence[str]) -> str:
    return f"<<{', '.join(names)}>>" if binder.is_tuple else names[0]
