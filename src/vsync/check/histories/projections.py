"""Merges the states of a built-in model that no result can tell apart, which shortens a search.

Ten concurrent appends have millions of orders, each with a state of its own. But if no ``get`` returns a value that
begins with a state, then it no longer matters which state that is, until the next ``put``.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Sequence
from typing import Any, Final, Self

from vsync.check.histories.history import Operation
from vsync.check.histories.models import KEY_VALUE, REGISTER, Model
from vsync.check.histories.values import hashable


class _Unobserved:
    """A placeholder for all states of a model that no recorded result reveals. Appending to it leaves it unchanged."""

    def __add__(self, other: object) -> Self:
        return self


_UNOBSERVED: Final = _Unobserved()


def projected(model: Model, operations: Sequence[Operation], checked: Sequence[Operation]) -> Model:
    """Return a simplified model with fewer states, which makes the search for a linearization faster.

    The simplified model merges all states that no result in ``checked`` could reveal. It accepts the same orders of
    ``operations``, provided that only the results of ``checked`` are compared. Only a register and a key-value store
    are simplified; any other model is returned unchanged.
    """
    if model.step is REGISTER.step:
        pairs = [each.argument for each in operations if each.action == "cas"]
        if not all(isinstance(pair, list) and pair for pair in pairs):
            return model
        values = {hashable(each.result) for each in checked} | {hashable(pair[0]) for pair in pairs}
        return _merging_unobserved(model, lambda state: hashable(state) in values)
    if model.step is KEY_VALUE.step:
        texts = sorted(each.result for each in checked if type(each.result) is str)
        others = [each.result for each in checked if type(each.result) is not str]
        lists = [tuple(map(hashable, each)) for each in others if type(each) is list]
        numbers = {each for each in others if type(each) is int}

        def is_observed(state: Any) -> bool:
            if type(state) is str:
                # If any of the sorted texts begins with the state, the first that is not less than it does.
                place = bisect_left(texts, state)
                return place < len(texts) and texts[place].startswith(state)
            if type(state) is list:
                start = hashable(state)
                return any(each[: len(state)] == start for each in lists)
            return type(state) is not int or is_added_to or state in numbers

        is_added_to = any(each.action == "append" for each in operations)
        return _merging_unobserved(model, is_observed)
    return model


def _merging_unobserved(model: Model, is_observed: Callable[[Any], bool]) -> Model:
    """Wrap ``model`` so that all states for which ``is_observed`` is false are merged into one placeholder state."""

    def step(state: Any, action: str, argument: Any) -> tuple[Any, Any]:
        after, result = model.step(state, action, argument)
        if after is not state and not is_observed(after):
            after = _UNOBSERVED
        return after, result

    return Model(model.initial, step)
