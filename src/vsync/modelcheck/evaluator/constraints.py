"""Tells in which states TLC would check the invariants, under the constraints of a configuration.

TLC checks the first state beyond a constraint, and goes no further. So an invariant such as `n \\in Nat` may hold only
that far, where the configuration replaces `Nat` by a finite set. A run of a test does go further, but its invariants
are no longer checked, even if it comes back.

Some constraints have a value only in TLC's own search, such as `TLCGet("level") < 9`. We cannot tell where one of those
ends, and right code must not fail beyond it. So it counts as false, with a warning.

That depends on the way to a state, and no answer of the evaluator may depend on earlier ones. So the number by which a
state is known says it: the fingerprint, plus `_SPAN` for the first state beyond, or twice that for all later ones.
"""

from collections.abc import Iterable
from typing import Any, Final

from jpype import JException

from vsync.modelcheck.evaluator.messages import State
from vsync.modelcheck.evaluator.model import Model, fingerprint

_SPAN: Final = 2**64
"""How many fingerprints there are. Half of them are negative."""
_HAS_NO_VALUE: Final = (
    "A constraint cannot be evaluated, so the invariants are not checked in the rest of the run. One that uses TLCGet "
    "has a value only in TLC's own search. Give the test a configuration whose constraints use only the variables."
)


class Constraints:
    """The CONSTRAINTS and ACTION_CONSTRAINTS of a model."""

    def __init__(self, model: Model) -> None:
        self._tool, self._output = model.tool, model.output
        self._exist = bool(len(model.tool.getModelConstraints()) or len(model.tool.getActionConstraints()))

    def number(self, state: Any, before: Any = None, number_before: State = 0) -> State:
        """Returns the number of an initial state, or of one that follows the state `before`."""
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
    """Whether the invariants must hold in a state."""
    return _distance(state) < 2


def count_different(states: Iterable[State]) -> int:
    """Returns how many states there are, however they were reached."""
    return len({each % _SPAN for each in states})


def _distance(state: State) -> int:
    return (state + _SPAN // 2) // _SPAN
