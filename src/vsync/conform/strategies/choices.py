"""The random choices of an adversary."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from random import Random
from typing import TypeVar

T = TypeVar("T")


class Choices:
    """Helper methods for an adversary's random choices.

    Their generator is seeded with bytes that Hypothesis has drawn.
    """

    _chance: Random

    def _pick(self, options: Sequence[T]) -> T:
        return self._chance.choice(options)

    def _weighted(self, weights: Mapping[T, float]) -> T:
        return self._chance.choices([*weights], [*weights.values()])[0]

    def _some(self, options: Sequence[T], count: int) -> list[T]:
        return self._chance.sample(options, min(count, len(options)))

    def _odds(self, probability: float) -> bool:
        return self._chance.random() < probability
