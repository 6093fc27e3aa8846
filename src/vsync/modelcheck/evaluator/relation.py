"""Checks whether a step from one state to another is one of the next-state relation.

Evaluating the whole relation would try action after action, and end at the first that TLC cannot evaluate, though a
later one may fit. So it is split into its alternatives. Steps of one kind mostly fit the same few alternatives, so
those are tried first, and then the others, the quickest first. The order changes no result.
"""

import time
from collections.abc import Hashable, Iterator
from functools import cached_property
from itertools import islice
from typing import Any, Final

from jpype import JClass, JException

from vsync.modelcheck.evaluator.model import Formula, Model, is_definition
from vsync.modelcheck.tlc.expressions import OR, STEP_LEVEL, Expression, is_a

ELEMENTS_MAX: Final = 64
"""A quantifier with more choices stays in one piece."""
KINDS_MAX: Final = 10_000


class Relation:
    """The relation that `definition` stands for: a formula, or the value of one such as `TRUE`."""

    def __init__(self, model: Model, definition: Any) -> None:
        self._model = model
        self.formula = model.applied(definition) if is_definition(definition) else None
        self.allows_all = self.formula is None and is_a(definition, "BoolValue") and bool(definition.val)
        self._fitted: dict[Hashable, list[int]] = {}  # the alternatives for each kind of step, the latest first
        self._seconds: dict[int, float] = {}  # how long each has taken when it last did not fit

    def allows(self, before: Any, after: Any, kind: Hashable) -> bool:
        """Whether it is true of a step. Raises CannotEvaluate if no alternative is, and one has no value."""
        if len(self._fitted) > KINDS_MAX:
            self._fitted.clear()
        fitted, failing = self._fitted.setdefault(kind, []), None
        for index in self._candidates(fitted):
            began = time.perf_counter()
            try:
                if self._model.tool.isValid(self._alternatives[index], before, after):
                    self._fitted[kind] = [index, *(each for each in fitted if each != index)]
                    return True
            except JException:
                failing = index if failing is None else min(failing, index)
            self._seconds[index] = time.perf_counter() - began
        return failing is not None and bool(self._model.call("isValid", self._alternatives[failing], before, after))

    def _candidates(self, fitted: list[int]) -> Iterator[int]:
        """Yields the indexes of all alternatives, in the order in which to try them."""
        yield from fitted
        others = set(range(len(self._alternatives))).difference(fitted)
        yield from sorted(others, key=lambda index: self._seconds.get(index, 0))

    @cached_property
    def _alternatives(self) -> list[Any]:
        if self.formula is None:
            return []
        whole = self._model.expression(self.formula, JClass("tlc2.tool.TLCState").Empty.createEmpty())
        return [JClass("tlc2.tool.Action")(*each) for each in _split(whole)]


def _split(formula: Expression) -> Iterator[Formula]:
    """Yields formulas whose disjunction is this one, which is in a state where no variable has a value."""
    try:
        parts = _parts(formula)
    except JException:  # it depends on the state
        parts = None
    if parts is None:
        yield Formula(formula.node, formula.context)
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
