"""Draws the values of a recorded run again, so that a shrunk run has only values that its strategies allow.

A strategy may depend on the state, as ``st.integers(0, self.balance)`` does. Once a deposit is left out, the recorded
amount may be one that the test could never draw, and with which correct code fails too. Hypothesis cannot be asked
whether a strategy has a value. But it makes each value from *choices*, such as an index into a list, and can be given
those. So a shrunk run draws all its values from their strategies, and looks for choices that give the recorded ones.

Hypothesis has no public interface for choices, so this module uses its internals.
"""

from __future__ import annotations

import contextlib
from collections.abc import Iterator, Sequence
from itertools import chain, islice, repeat
from random import Random
from typing import Any, Final

from hypothesis import currently_in_test_context
from hypothesis import strategies as st
from hypothesis.control import BuildContext, current_build_context
from hypothesis.errors import HypothesisException, StopTest
from hypothesis.internal.conjecture.data import ConjectureData
from hypothesis.stateful import RuleBasedStateMachine

Choices = tuple[Any, ...]

TRIES: Final = 50
"""How many similar choices are tried for one value, and then how many random ones."""


class NotAllowed(BaseException):
    """Hypothesis would not have made this call. An Exception would be reported as a failure of the run."""


class ChoiceLog:
    """Notes the choices behind each value that Hypothesis draws in the current run."""

    def __init__(self) -> None:
        self._drawn: list[tuple[object, object, slice]] = []
        self._data = current_build_context().data
        self._draw = self._data.draw
        vars(self._data).update(draw=self._noting)

    def behind(self, value: object, strategy: object) -> Choices:
        """Return the choices of the latest draw that fits best. A rule does not always get the very object drawn."""
        if not self._drawn:
            return ()
        _, _, span = max(reversed(self._drawn), key=lambda each: (each[0] is strategy, each[1] is value))
        return tuple(node.value for node in self._data.nodes[span])

    def _noting(self, strategy: st.SearchStrategy[Any], *arguments: Any, **options: Any) -> Any:
        start = len(self._data.nodes)
        value = self._draw(strategy, *arguments, **options)
        self._drawn.append((strategy, value, slice(start, len(self._data.nodes))))
        return value


class Redrawing:
    """Draws the values of one run of a machine."""

    def __init__(self, state: RuleBasedStateMachine) -> None:
        self._state = state
        self._shared: dict[Any, Any] = {}  # the values of ``st.shared``

    def draw(self, strategy: st.SearchStrategy[Any], wanted: object, choices: Choices) -> Any:
        """Return a value of the strategy: the wanted one if that is found, or else what the choices give now."""
        bundles, shared = self._state.bundles, self._shared
        candidates = chain([choices], islice(_with_a_lower_index(choices), TRIES), repeat((), TRIES))
        first = None
        for seed, prefix in enumerate(candidates):
            data = ConjectureData(random=Random(seed), prefix=prefix)
            data.hypothesis_runner = self._state
            # A draw changes both of these, which must last only if its value is taken.
            self._state.bundles = {name: [*bundle] for name, bundle in bundles.items()}
            self._shared = data._shared_strategy_draws = dict(shared)
            with contextlib.suppress(StopTest, HypothesisException):  # from a filter, or an empty bundle
                value = _drawn_from(data, strategy)
                if are_equal(value, wanted):
                    return value
                first = first or (value, self._state.bundles, self._shared)
        if first is None:
            raise NotAllowed
        value, self._state.bundles, self._shared = first
        return value

    def add_to_bundles(self, names: Sequence[str], values: Sequence[object]) -> None:
        """Let later draws find the results of a rule."""
        self._state._add_results_to_targets(names, values)  # type: ignore[no-untyped-call]


def _drawn_from(data: Any, strategy: st.SearchStrategy[Any]) -> Any:
    """Some strategies take choices from the current test, whatever they are given: a list takes its length there."""
    context = current_build_context()
    of_test, context.data = context.data, data
    try:
        return data.draw(strategy)
    finally:
        context.data = of_test


def _with_a_lower_index(choices: Choices) -> Iterator[Choices]:
    """A list from which a strategy samples is often shorter once steps are left out."""
    for distance in range(1, TRIES):
        for place, choice in enumerate(choices):
            if type(choice) is int and choice >= distance:
                yield (*choices[:place], choice - distance, *choices[place + 1 :])


def are_equal(drawn: object, wanted: object) -> bool:
    """Return whether a drawn value is the wanted one. The default of an argument has a tuple in place of a list."""
    if type(drawn) is list and type(wanted) is tuple:
        drawn = tuple(drawn)
    try:
        return drawn is wanted or bool(drawn == wanted)
    except Exception:  # as with the arrays of NumPy
        return False


def as_in_a_test() -> contextlib.AbstractContextManager[object]:
    """Return a context in which rules can call Hypothesis's ``note``, ``event`` and ``assume``."""
    if currently_in_test_context():
        return contextlib.nullcontext()
    return BuildContext(ConjectureData.for_choices([]), wrapped_test=as_in_a_test)
