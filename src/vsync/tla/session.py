"""Runs TLC's evaluator for one specification in a JVM, and caches its answers."""

from __future__ import annotations

import io
import pickle
import threading
import time
import warnings
import weakref
from collections import OrderedDict
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, NamedTuple, cast

from vsync.check.histories.verdict import Undecided
from vsync.errors import InputError
from vsync.modelcheck.evaluator.client import Evaluator, Proxy
from vsync.modelcheck.evaluator.messages import CannotEvaluate, ModelSource, TooSlow

if TYPE_CHECKING:
    from vsync.modelcheck.evaluator.process import Server
    from vsync.modelcheck.evaluator.stepper import Stepper
    from vsync.tla.specification import Run

GROWTH_BYTES_MAX: Final = 100_000_000
"""Whenever the answers and the JVM's heap have grown by so much, the older half of the answers is forgotten.

Together they thus stay below about twice this, beside the model and the states of the runs in progress.
"""
SESSIONS_MAX: Final = 3
"""How many JVMs are kept. There are more only while each of them has a run."""
_BYTES_OF_OBJECTS: Final = 15
"""About how much memory each byte of a pickle takes once it is loaded."""

_sessions: Final[weakref.WeakSet[Session]] = weakref.WeakSet()


class _Answer(NamedTuple):
    value: object
    size: int  # in bytes, with its question


class Session:
    """One JVM that has loaded a specification, with a cache of its answers.

    The cache pays off because most steps recur, in other runs and during shrinking. Only one thread at a time can query
    the JVM.

    Attributes:
        runs: The runs that are still in use. Their states must not be forgotten, and the JVM must not be closed.
    """

    def __init__(self, module: Path, source: ModelSource, relation: str, unrecorded: tuple[str, ...]) -> None:
        __tracebackhide__ = True
        self.name = source.name
        self.runs: weakref.WeakSet[Run] = weakref.WeakSet()
        self._asking = threading.Lock()
        self._answers: OrderedDict[bytes, _Answer] = OrderedDict()  # the one that was used longest ago comes first
        self._answer_bytes = 0
        self._last_used = time.monotonic()
        _close_idle_sessions()
        self.evaluator = Evaluator(module)
        try:
            self._server.load_stepper(source, relation, unrecorded)
        except BaseException:
            self.evaluator.close()
            raise
        self._least_bytes = self._used_bytes  # since answers were last forgotten
        _sessions.add(self)

    def stepper(self, about: str = "the module") -> Stepper:
        """Returns the evaluator's stepper, whose answers are cached here. An error says what it is `about`."""
        return cast("Stepper", Proxy(partial(self._cached, about)))

    def forget_if_full(self) -> None:
        """Frees the memory of earlier runs. Call it only between two steps."""
        with self._asking:
            self._least_bytes = min(self._least_bytes, self._used_bytes)
            if self._used_bytes - self._least_bytes < GROWTH_BYTES_MAX:
                return
            for _ in range(len(self._answers) // 2):
                self._answer_bytes -= self._answers.popitem(last=False)[1].size
            needed = {state for run in self.runs for state in run._states}
            needed.update(_integers_in([answer.value for answer in self._answers.values()]))
            self._server.keep_only(needed)
            self._least_bytes = self._used_bytes

    @property
    def _used_bytes(self) -> int:
        return self._answer_bytes + self.evaluator.heap_bytes

    @property
    def _server(self) -> Server:
        return cast("Server", Proxy(partial(self._evaluated, "the module")))

    def _cached(self, about: str, *question: Any) -> object:
        __tracebackhide__ = True
        key = _key(question)
        with self._asking:
            self._last_used = time.monotonic()
            if key in self._answers:
                self._answers.move_to_end(key)
            else:
                value = self._evaluated(about, *question)
                self._answers[key] = _Answer(value, len(key) + _BYTES_OF_OBJECTS * len(pickle.dumps(value)))
                self._answer_bytes += self._answers[key].size
            return self._answers[key].value

    def _evaluated(self, about: str, *question: Any) -> object:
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


def _key(question: tuple[Any, ...]) -> bytes:
    """Return the cache key for a query. As bytes, it takes a fifteenth of the memory, and is quick to compare.

    Equal queries may get different keys, if a set was filled in another order. That only costs an evaluation.
    """
    key = io.BytesIO()
    pickler = pickle.Pickler(key)
    pickler.fast = True  # otherwise the bytes would depend on which equal strings are one object
    pickler.dump(question)
    return key.getvalue()


def _integers_in(answer: Any) -> Iterator[int]:
    """Yields all integers in an answer, and with them each state that it names."""
    if isinstance(answer, int):
        yield answer
    elif isinstance(answer, tuple | list | set | frozenset):
        for part in answer:
            yield from _integers_in(part)


def _close_idle_sessions() -> None:
    """Makes room for one more JVM, by ending those without a run that were used longest ago."""
    running = [each for each in _sessions if each.evaluator.is_running]
    excess = len(running) + 1 - SESSIONS_MAX
    if excess > 0:
        idle = sorted((each for each in running if not each.runs), key=lambda each: each._last_used)
        for each in idle[:excess]:
            each.evaluator.close()
