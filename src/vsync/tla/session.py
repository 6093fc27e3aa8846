"""A model in a JVM, with the answers that it has given."""

from __future__ import annotations

import warnings
import weakref
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from vsync.check.histories.verdict import Undecided
from vsync.errors import InputError
from vsync.modelcheck.evaluator.client import Evaluator
from vsync.modelcheck.evaluator.messages import CannotEvaluate, ModelSource, TooSlow

if TYPE_CHECKING:
    from vsync.tla.specification import Run

ANSWERS_MAX: Final = 30_000
"""After so many, the answers and the states of earlier runs are forgotten."""


class Session:
    """One JVM with a model, and its answers so far. Most steps recur, in other examples and while one is shrunk.

    Attributes:
        runs: Those whose states must not be forgotten.
    """

    def __init__(self, module: Path, source: ModelSource, relation: str, unrecorded: tuple[str, ...]) -> None:
        __tracebackhide__ = True
        self.name = source.name
        self.evaluator = Evaluator(module)
        self.runs: weakref.WeakSet[Run] = weakref.WeakSet()
        self._answers: dict[tuple[Any, ...], Any] = {}
        try:
            self._evaluated(("load_actions", source, relation, unrecorded), "the module")
        except BaseException:
            self.evaluator.close()
            raise

    def ask(self, *question: Any, about: str = "the module") -> Any:
        """Returns what a method of the evaluator's `Actions` returns. An error says what it is `about`."""
        __tracebackhide__ = True
        answer = self._answers.get(question)
        if answer is None:
            answer = self._answers[question] = self._evaluated(question, about)
        return answer

    def forget_if_full(self) -> None:
        """Frees the memory of earlier runs. Call it only between two steps."""
        if len(self._answers) > ANSWERS_MAX:
            self._answers.clear()
            self._evaluated(("keep_only", {state for run in self.runs for state in run._states}), "the module")

    def _evaluated(self, question: tuple[Any, ...], about: str) -> Any:
        __tracebackhide__ = True
        try:
            return self.evaluator.ask(*question)
        except TooSlow as error:
            remedy = "use smaller constants, or let a rule of the test choose the arguments"
            raise Undecided(f"{self.name} is undecided at {about}, since {error}: {remedy}") from None
        except CannotEvaluate as error:
            raise InputError(f"{self.name}: TLC cannot evaluate {about}: {error}") from None
        except InputError as error:
            raise InputError(f"{self.name}: {error}") from None
        finally:
            while self.evaluator.warnings:
                warnings.warn(f"TLC warns: {self.evaluator.warnings.pop()}", stacklevel=1)
