r"""Checks whether the next-state relation allows a step from one state to another.

If TLC evaluated the whole relation, it would fail at the first action that it cannot evaluate, although a later action
may allow the step. So we split the relation into its alternatives. Steps of one kind mostly match the same few
alternatives, so we try those first, and then the others, the quickest first. The order changes no result.

The order matters within an alternative too. In `\E m \in msgs : Receive(m)`, TLC tries one message after another, and
most are old. With `\E i \in 1..N : Buy(i)`, each try may even build a function of N values. So we first try the values
that the log's line names, and then the newest elements that no step has used yet.
"""

import time
from collections.abc import Hashable, Iterator, Sequence
from contextlib import suppress
from functools import cached_property
from itertools import islice
from typing import Any, Final

from jpype import JClass, JException

from vsync.modelcheck.evaluator.java_values import elements_of
from vsync.modelcheck.evaluator.model import Model, is_definition
from vsync.modelcheck.tlc.embedded.expressions import OR, STEP_LEVEL, Expression, is_a

ELEMENTS_MAX: Final = 64
r"""The most elements for which an `\E` over a constant set is split into one alternative per element."""
KINDS_MAX: Final = 10_000
UNUSED_MAX: Final = 1_000
TRIED_MAX: Final = 64
"""How many unused elements of a set are remembered, and how many of those are tried before TLC goes through all."""


class Relation:
    """A next-state relation, against which single steps can be checked.

    `definition` is TLC's object for the relation. That is normally a formula, but TLC replaces a constant definition
    such as `TRUE` by its value.
    """

    def __init__(self, model: Model, definition: Any) -> None:
        self._model = model
        self.formula = model.applied(definition) if is_definition(definition) else None
        self.allows_all = self.formula is None and is_a(definition, "BoolValue") and bool(definition.val)
        # For each kind of step, the indexes of the alternatives that have matched it, the most recent first.
        self._fitted: dict[Hashable, list[int]] = {}
        self._seconds: dict[int, float] = {}  # how long each alternative took when it last failed to match

    def allows(self, before: Any, after: Any, kind: Hashable, named: Sequence[Any]) -> bool:
        r"""Returns whether the relation allows the step from the state `before` to the state `after`.

        `kind` and `named` only speed up the check. Steps with the same `kind` are expected to match the same actions.
        `named` has the values in the log's line, which are tried first for the variable of an `\E`.

        Raises CannotEvaluate if no alternative of the relation allows the step, and TLC fails to evaluate one of them.
        """
        if len(self._fitted) > KINDS_MAX:
            self._fitted.clear()
        fitted, failing = self._fitted.setdefault(kind, []), None
        for index in self._candidates(fitted):
            began = time.perf_counter()
            try:
                if self._alternatives[index].allows(before, after, named):
                    self._fitted[kind] = [index, *(each for each in fitted if each != index)]
                    return True
            except JException:
                failing = index if failing is None else min(failing, index)
            self._seconds[index] = time.perf_counter() - began
        if failing is None:
            return False
        return bool(self._model.call("isValid", self._alternatives[failing].action, before, after))

    def _candidates(self, fitted: list[int]) -> Iterator[int]:
        """Yields the indexes of all alternatives: first those in `fitted`, and then the others, the quickest first."""
        yield from fitted
        others = set(range(len(self._alternatives))).difference(fitted)
        yield from sorted(others, key=lambda index: self._seconds.get(index, 0))

    @cached_property
    def _alternatives(self) -> list["_Alternative"]:
        if self.formula is None:
            return []
        whole = self._model.expression(self.formula, JClass("tlc2.tool.TLCState").Empty.createEmpty())
        return [_Choice(each) if _chooses_one(each) else _Alternative(each) for each in _split(whole)]


class _Alternative:
    """One disjunct of the next-state relation. `action` is TLC's object for the disjunct."""

    def __init__(self, formula: Expression) -> None:
        self._tool = formula.run.tool
        self.action = JClass("tlc2.tool.Action")(formula.node, formula.context)

    def allows(self, before: Any, after: Any, named: Sequence[Any]) -> bool:
        """Returns whether this disjunct is true of a step between two states.

        Raises JException if TLC cannot evaluate it.
        """
        return bool(self._tool.isValid(self.action, before, after))


class _Choice(_Alternative):
    r"""A disjunct `\E x \in S : A` whose set is large or depends on the state.

    It tries the likely elements of S first.
    """

    def __init__(self, formula: Expression) -> None:
        super().__init__(formula)
        self._context, self._set, self._body = formula.context, formula.sets[0].node, formula.operands[0].node
        self._symbol = formula.node.getBdedQuantSymbolLists()[0][0]
        self._elements = JClass("tlc2.value.impl.SetEnumValue").EmptySet  # S, when it was last evaluated
        self._unused: list[Any] = []  # new elements of S that have matched no step yet, the newest first

    def allows(self, before: Any, after: Any, named: Sequence[Any]) -> bool:
        elements = self._tool.eval(self._set, self._context, before, after, 0)
        if is_a(elements, "IntervalValue"):
            return self._named_fits(named, elements, before, after) or super().allows(before, after, named)
        if not is_a(elements, "SetEnumValue"):  # TLC has not listed it, as with SUBSET S, which may be huge
            return super().allows(before, after, named)
        earlier, self._elements = self._elements, elements
        with suppress(JException):  # elements that TLC cannot compare
            elements.normalize()  # so that it finds one quickly
            new = islice(elements_of(elements.diff(earlier)), UNUSED_MAX)
            self._unused = [*new, *self._unused][:UNUSED_MAX]
        if self._named_fits(named, elements, before, after):
            return True
        for index, element in enumerate(self._unused[:TRIED_MAX]):
            if self._fits(element, elements, before, after):
                del self._unused[index]
                return True
        try:
            return super().allows(before, after, named)
        # An element for which TLC fails must not hide an element that matches. Otherwise the result would depend on the
        # order in which they are tried.
        except JException:
            if any(self._fits(each, elements, before, after) for each in elements_of(elements)):
                return True
            raise

    def _named_fits(self, named: Sequence[Any], elements: Any, before: Any, after: Any) -> bool:
        """Returns whether a value from the log's line satisfies this quantifier.

        Such a value must be in the set `elements`, and make the quantifier's body true. Values of another type than the
        set's elements are skipped, because TLC is slow to reject them.
        """
        with suppress(JException):
            kind = type(next(elements_of(elements), None))
            return any(self._fits(each, elements, before, after) for each in named if type(each) is kind)
        return False

    def _fits(self, element: Any, elements: Any, before: Any, after: Any) -> bool:
        """Returns whether `element` is in the set `elements`, and makes the quantifier's body true of the step.

        An error of TLC counts as false.
        """
        try:
            if not elements.member(element):
                return False
            truth = self._tool.eval(self._body, self._context.cons(self._symbol, element), before, after, 0)
        except JException:
            return False
        return is_a(truth, "BoolValue") and bool(truth.val)


def _chooses_one(formula: Expression) -> bool:
    r"""Returns whether a formula has the form `\E x \in S : A`, with exactly one variable."""
    if formula.operator != "$BoundedExists" or any(formula.node.isBdedQuantATuple()):
        return False
    return [len(symbols) for symbols in formula.node.getBdedQuantSymbolLists()] == [1]


def _split(formula: Expression) -> Iterator[Expression]:
    """Splits a formula into disjuncts, as far as that is possible without knowing the state.

    `formula` must be bound to a state in which no variable has a value.
    """
    try:
        parts = _parts(formula)
    except JException:  # it depends on the state
        parts = None
    if parts is None:
        yield formula
    for part in parts or ():
        yield from _split(part)


def _parts(formula: Expression) -> list[Expression] | None:
    if formula.level != STEP_LEVEL or (formula.definition is not None and formula.definition.getInRecursive()):
        return None
    if formula.operator in OR:
        return formula.operands
    if formula.operator == "$BoundedExists":
        parts = list(islice(formula.parts(), ELEMENTS_MAX + 1))
        return parts if len(parts) <= ELEMENTS_MAX else None
    if formula.operator in ("$IfThenElse", "$Case") or formula.meaning is None:
        return None
    return [formula.meaning]
