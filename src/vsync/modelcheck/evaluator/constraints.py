r"""Decides in which states TLC would check the invariants, given the constraints of a configuration.

TLC checks the first state that violates a constraint, and explores no further. An invariant may hold only up to that
state. An example is `n \in Nat`, if the configuration replaces `Nat` by a finite set. A test's run does continue, but
we no longer check its invariants, even if it returns within the constraints.

Some constraints, such as `TLCGet("level") < 9`, have a value only in TLC's own search. We cannot determine when such a
constraint becomes false, and correct code must not fail beyond that point. So the constraint counts as false, with a
warning.

Whether a state is checked thus depends on the path to it. But no reply of the evaluator may depend on earlier requests.
So we encode the answer in the number that identifies the state. Within the constraints, that number is the state's
fingerprint. We add `_SPAN` for the first state beyond the constraints, and twice `_SPAN` for all later states.
"""

from collections.abc import Iterable
from typing import Any, Final

from jpype import JException

from vsync.modelcheck.evaluator.messages import State
from vsync.modelcheck.evaluator.model import Model, fingerprint

_SPAN: Final = 2**64
"""The number of possible fingerprints. They are signed 64-bit integers, so half of them are negative."""
_HAS_NO_VALUE: Final = (
    "A constraint cannot be evaluated, so the invariants are not checked in the rest of the run. One that uses TLCGet "
    "has a value only in TLC's own search. Give the test a configuration whose constraints use only the variables."
)


class Constraints:
    """Tracks whether a run has violated the CONSTRAINTS or ACTION_CONSTRAINTS of a model's configuration."""

    def __init__(self, model: Model) -> None:
        self._tool, self._output = model.tool, model.output
        self._exist = bool(len(model.tool.getModelConstraints()) or len(model.tool.getActionConstraints()))

    def number(self, state: Any, before: Any = None, number_before: State = 0) -> State:
        """Returns the number that identifies a state, and that also encodes whether the run has left the constraints.

        For any state but an initial one, pass the previous state as `before`, and its number as `number_before`.
        """
        known_as = fingerprint(state)
        if _distance(number_before):
            return known_as + 2 * _SPAN
        return known_as + _SPAN if self._exist and self._exclude(before, state) else known_as

    def _exclude(self, before: Any, state: Any) -> bool:
        try:
            return not (self._tool.isInModel(state) and (before is None or self._tool.isInActions(before, state)))
        except JException:
            self._output.warn(_HAS_NO_VALUE)
            return True


def is_checked(state: State) -> bool:
    """Returns whether TLC would check the invariants in a state.

    TLC would do so unless the run had already violated a constraint before it reached this state.
    """
    return _distance(state) < 2


def count_different(states: Iterable[State]) -> int:
    """Returns the number of distinct states.

    A state counts once, even if one run has reached it within the constraints, and another beyond them.
    """
    return len({each % _SPAN for each in states})


def _distance(state: State) -> int:
    return (state + _SPAN // 2) // _SPAN
