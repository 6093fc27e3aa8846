"""Finds the action that comes closest to a step which no action allows.

A refinement demands that each step is one of many actions. If the refinement fails, all those actions are false. All
but one are false for a dull reason: for example, a step that sends a reply is obviously not a crash.

So each action gets a cost for its mismatches with the step. An action that leaves unchanged what the step changes costs
most. An action with a false guard costs less, and one that only computes another value costs least. The mismatches of
the cheapest action are the explanation.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import islice
from typing import Any, Final

import attrs
from jpype import JException

from vsync.errors import InputError
from vsync.modelcheck.tla.values import differences, read_value
from vsync.modelcheck.tlc.embedded.expressions import AND, OR, STEP_LEVEL, Expression

WRONG_VALUE: Final = 1
NO_VALUE: Final = 2
FALSE_GUARD: Final = 5
OTHER_CHANGE: Final = 100
CHOICES_MAX: Final = 256
"""How many elements of a quantifier's set are tried at most."""


@attrs.frozen(kw_only=True)
class Miss:
    """The mismatches between a formula and a step that the formula should allow.

    Attributes:
        cost: How badly the formula fits the step. It is 0 if the formula is true.
        action: The action that the step is, or comes closest to.
        guards: The conditions that are false, and the quantifiers that have nothing to choose from.
        effects: Each variable that gets a wrong value, with the expression for the right value.
    """

    cost: int = 0
    action: Expression | None = None
    guards: tuple[Expression, ...] = ()
    effects: tuple[tuple[Expression, Expression], ...] = ()

    def __add__(self, other: "Miss") -> "Miss":
        return Miss(
            cost=self.cost + other.cost,
            action=self.action or other.action,
            guards=self.guards + other.guards,
            effects=self.effects + other.effects,
        )


def offers_actions(formula: Expression) -> bool:
    """Returns whether `formula` is a named action, or is built from such actions. A stuttering step does not count."""
    if formula.level != STEP_LEVEL:
        return False
    if formula.operator in (*AND, *OR, "$BoundedExists", "$BoundedForall"):
        return any(map(offers_actions, formula.operands))
    meaning = _meaning(formula)
    return meaning is not None and (_is_action(formula) or offers_actions(meaning))


def nearest(formula: Expression, limit: float = float("inf"), *, in_action: bool = False) -> Miss:
    """Finds the alternative of `formula` that comes closest to allowing the step, and returns its mismatches.

    The search gives up once the cost has reached `limit`. `in_action` says that `formula` is part of an action's body.
    """
    truth, operator = _truth(formula), formula.operator
    if truth:
        return Miss(action=None if in_action else _taken(formula))
    if not in_action and _is_action(formula):
        return Miss(action=formula) + nearest(formula, limit, in_action=True)
    if in_action and (pairs := list(assignments(formula))):
        return sum((_of_assignment(*each) for each in pairs), Miss())
    if formula.level == STEP_LEVEL and (in_action or offers_actions(formula)):
        if operator in AND:
            return _of_all(formula.operands, limit, in_action=in_action)
        if operator in OR:
            parts = [each for each in formula.operands if in_action or offers_actions(each)]
            return _of_cheapest(parts, limit, in_action=in_action)
        if operator == "$BoundedExists":
            return _of_choice(formula, limit, in_action=in_action)
        if operator == "$BoundedForall" and truth is False and not in_action:
            return nearest(next(part for part in formula.parts() if not part.truth), limit)
        if meaning := _meaning(formula):
            return nearest(meaning, limit, in_action=in_action)
    return Miss(cost=FALSE_GUARD, guards=() if truth is None else (formula,))


def assigned(formula: Expression) -> Iterator[Expression]:
    """Yields the variables to which the action `formula` gives a next value, including by UNCHANGED."""
    if formula.level != STEP_LEVEL:
        return
    if formula.operator in (*AND, *OR, "$BoundedExists"):
        for part in formula.operands:
            yield from assigned(part)
    elif meaning := _meaning(formula):
        yield from assigned(meaning)
    elif formula.operator == "\\in" and formula.operands[0].operator == "'":
        yield formula.operands[0].operands[0]
    else:
        yield from (variable for variable, _ in assignments(formula))


def _of_all(parts: Sequence[Expression], limit: float, *, in_action: bool) -> Miss:
    miss = Miss()
    for part in parts:
        miss += nearest(part, limit - miss.cost, in_action=in_action)
        if miss.cost >= limit or (miss.cost and miss.action):  # what a wrong action leads to is of no interest
            break
    return miss


def _of_cheapest(parts: Sequence[Expression], limit: float, *, in_action: bool) -> Miss:
    best = nearest(parts[0], limit, in_action=in_action)
    for part in parts[1:]:
        miss = nearest(part, min(limit, best.cost), in_action=in_action)
        best = miss if miss.cost < best.cost else best
    return best


def _of_choice(exists: Expression, limit: float, *, in_action: bool) -> Miss:
    """Returns the mismatches between a step and an existential quantifier, for the element that fits best.

    If the set is empty, the body is still compared with the step, as far as the body does not depend on the element.
    """
    try:
        parts = list(islice(exists.parts(), CHOICES_MAX))
    except JException:
        return Miss(cost=FALSE_GUARD) + nearest(exists.operands[0], limit, in_action=in_action)
    if parts:
        return _of_cheapest(parts[::-1], limit, in_action=in_action)  # in a tie, the latest position or view
    return Miss(cost=FALSE_GUARD, guards=(exists,)) + nearest(exists.operands[0], limit, in_action=in_action)


def _of_assignment(variable: Expression, right: Expression) -> Miss:
    before, after, wanted = map(_value, (variable, variable.in_next_state, right))
    if wanted is not None and wanted == after:
        return Miss()
    changed = [path for path, _, _ in differences(before, after)]
    allowed = _excepted(right)
    if wanted is None:
        # Suppose that `With(replies, c, result)` is tried for each c. The c at which `replies` changed is nearest.
        is_named = any(path[:1] == (_value(each),) for path in changed for each in right.variables())
        allowed, miss = allowed or [()], Miss(cost=NO_VALUE + (not is_named) if changed else FALSE_GUARD)
    else:
        allowed += [path for path, _, _ in differences(before, wanted)]
        miss = Miss(cost=WRONG_VALUE, effects=((variable, right),))
    is_covered = all(any(path[: len(each)] == each[: len(path)] for each in allowed) for path in changed)
    return miss if is_covered else miss + Miss(cost=OTHER_CHANGE)


def _excepted(function: Expression) -> list[tuple[Any, ...]]:
    """Returns the paths that an EXCEPT changes, such as `(1, 2)` for `![1][2]`, or nothing for another expression.

    A path is cut off at the first key that cannot be evaluated.
    """
    if function.operator != "$Except":
        return []
    paths = (tuple(map(_value, pair.operands[0].operands)) for pair in function.operands[1:])
    return [path[: path.index(None)] if None in path else path for path in paths]


def assignments(formula: Expression) -> Iterator[tuple[Expression, Expression]]:
    """Yields the variables of `x' = e` or `UNCHANGED <<x, y>>`, each with the expression for its next value."""
    if formula.operator == "=" and formula.operands[0].operator == "'":
        yield formula.operands[0].operands[0], formula.operands[1]
    elif formula.operator == "UNCHANGED":
        for part in (waiting := list(formula.operands)):
            if part.operator == "$Tuple":
                waiting += part.operands
            elif not part.is_declared and part.meaning:
                waiting.append(part.meaning)
            else:
                yield part, part


def _is_action(formula: Expression) -> bool:
    """Returns whether `formula` applies a definition whose own body gives some variable its next value."""

    def assigns(part: Expression) -> bool:
        if part.operator in (*AND, "$BoundedExists"):
            return any(map(assigns, part.operands))
        if not part.operator:  # a LET, or the substitutions of an instance
            return part.meaning is not None and assigns(part.meaning)
        return any(assignments(part))

    return formula.level == STEP_LEVEL and formula.definition is not None and assigns(formula.meaning or formula)


def _taken(true: Expression) -> Expression | None:
    """Returns the action that makes the formula `true` hold for the step, or None if no action does."""
    if _is_action(true):
        return true
    if not offers_actions(true):
        return None
    if meaning := _meaning(true):
        return _taken(meaning)
    return next(filter(None, (_taken(part) for part in true.parts() if _truth(part))), None)


# The following functions return None if TLC cannot evaluate an expression. That is normal after a false guard, or in
# the body of a quantifier whose variable has no value.


def _truth(formula: Expression) -> bool | None:
    with suppress(JException):
        return formula.truth
    return None


def _meaning(formula: Expression) -> Expression | None:
    with suppress(JException):
        return formula.meaning
    return None


def _value(expression: Expression) -> Any:
    with suppress(JException, InputError):
        return read_value(str(expression.value))
    return None
