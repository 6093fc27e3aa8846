"""Numbered runs of a state machine: the number determines all choices of a run.

Hypothesis draws on the constants of all modules that happen to be loaded, so what it finds in one process it may not
find in another. Here a run is determined by its number, so any process can repeat it, such as the run that killed
a mutant. That holds for one version of Hypothesis: with another, the same number may give other choices.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from random import Random
from typing import Any, ClassVar

from hypothesis import HealthCheck, Phase, settings
from hypothesis.internal.conjecture.providers import AVAILABLE_PROVIDERS, PrimitiveProvider
from hypothesis.stateful import run_state_machine_as_test

from models.search.state_machine import Search

BACKEND = "numbered runs"


class NumberedRuns(PrimitiveProvider):
    """The source of all choices that Hypothesis makes.  ``number`` is that of the next run."""

    number: ClassVar[int] = 0

    def __init__(self, data: Any, /) -> None:
        super().__init__(data)
        self.chance = Random(0)

    def per_test_case_context_manager(self) -> AbstractContextManager[None]:
        return self._numbered()

    @contextmanager
    def _numbered(self) -> Iterator[None]:
        self.chance = Random(f"run {NumberedRuns.number}")
        NumberedRuns.number += 1
        yield

    def draw_boolean(self, p: float = 0.5) -> bool:
        return self.chance.random() < p

    def draw_integer(
        self,
        min_value: int | None = None,
        max_value: int | None = None,
        *,
        weights: dict[int, float] | None = None,
        shrink_towards: int = 0,
    ) -> int:
        least = min_value if min_value is not None else min(-(2**16), max_value or 0)
        most = max_value if max_value is not None else max(2**16, least)
        return self.chance.randint(least, most)

    def draw_bytes(self, min_size: int = 0, max_size: int = 2**16) -> bytes:
        return self.chance.randbytes(self.chance.randint(min_size, min(max_size, min_size + 2**6)))

    def draw_string(self, intervals: Any, *, min_size: int = 0, max_size: int = 2**16) -> str:
        size = self.chance.randint(min_size, min(max_size, min_size + 2**4))
        return "".join(chr(self.chance.choice(intervals)) for _ in range(size))

    def draw_float(self, **bounds: Any) -> float:
        raise NotImplementedError("no state machine draws floats")


AVAILABLE_PROVIDERS[BACKEND] = f"{__name__}.{NumberedRuns.__name__}"  # 6.140 takes no class here


def run_numbered(search: type[Search], *, first: int, runs: int, steps: int) -> None:
    """Make these runs of a state machine, and raise what the first failing one raises."""
    options = settings(
        backend=BACKEND,
        derandomize=True,
        database=None,
        deadline=None,
        max_examples=runs,
        stateful_step_count=steps,
        phases=(Phase.generate,),
        report_multiple_bugs=False,
        print_blob=False,
        suppress_health_check=list(HealthCheck),
    )
    NumberedRuns.number = first
    run_state_machine_as_test(search, settings=options)
