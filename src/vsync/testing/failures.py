"""Reduces a failing run, and names its files. `failed_runs` reports it.

Paper: Zeller and Hildebrandt, Simplifying and Isolating Failure-Inducing Input, 2002.
"""

from __future__ import annotations

import contextlib
import hashlib
import inspect
import logging
import os
import sys
import time
import traceback
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from pathlib import Path
from types import TracebackType
from typing import Any, Final, TypeVar

import attrs

from vsync.check.checker import GuaranteeViolated
from vsync.check.explanations.minimise import reduced
from vsync.check.histories.verdict import Verdict
from vsync.errors import InputError
from vsync.files.own_source import is_application
from vsync.testing.states import ReplicasDiffer
from vsync.traces.format import FAILURE, Header

TRACES = Path(".hypothesis") / "vsync"
"""The folder for the traces of failing runs, in the folder in which the tests are run."""
SECONDS_MAX: Final = 30
"""The processor time that may be spent on reducing a run."""
_FOUND_BY_CHECKS: Final = (ReplicasDiffer, GuaranteeViolated)
"""The errors of which it does not matter where they are raised."""

S = TypeVar("S")


def kinds() -> tuple[type[BaseException], ...]:
    """Return the exception classes by which a test fails. That of ``pytest.fail`` is not an ``Exception``."""
    return (Exception, pytest.fail.Exception) if (pytest := sys.modules.get("pytest")) else (Exception,)


@contextlib.contextmanager
def without_warnings() -> Iterator[None]:
    """Silence the nodes, which would log each fault of each run."""
    log = logging.getLogger("vsync")
    level = log.level
    log.setLevel(logging.ERROR)
    try:
        yield
    finally:
        log.setLevel(level)


def asserted(name: str, result: object, *, remedy: str = "write a plain def") -> None:
    """Fail if a condition has returned ``False`` or a false verdict instead of asserting, or has not run at all."""
    if inspect.iscoroutine(result):
        result.close()
        raise InputError(f"{name} is async, so nothing would run it: {remedy}")
    for each in result if isinstance(result, list | tuple) else [result]:
        if isinstance(each, Verdict):
            each.require()
    if result is False:
        raise AssertionError(f"{name}() returned False: use assert for a better message")


def cause_of(error: BaseException) -> tuple[object, ...]:
    """A key that is equal for two failures with one cause: the type of the error, and the line that raised it."""
    while isinstance(error, BaseExceptionGroup):  # all groups are raised by the same few lines
        error = error.exceptions[0]
    frames = [] if isinstance(error, _FOUND_BY_CHECKS) else traceback.extract_tb(error.__traceback__)
    return type(error).__name__, *((Path(frames[-1].filename).name, frames[-1].lineno) if frames else ())


class OwnFrames:
    """An error that leaves this block loses the frames of the simulator that lead up to the user's own."""

    def __enter__(self) -> None:
        pass

    def __exit__(self, kind: object, error: BaseException | None, frames: object) -> None:
        if error and isinstance(error, kinds()):
            with_own_frames(error)


def with_own_frames(error: BaseException) -> BaseException:
    """Leave only the user's frames in a traceback, and those that the last of them has called."""
    entries, entry = [], error.__traceback__
    while entry:
        entries.append(entry)
        entry = entry.tb_next
    kept = None
    is_below_user = not isinstance(error, _FOUND_BY_CHECKS)
    for entry in reversed(entries):
        frame = entry.tb_frame
        is_hypothesis = frame.f_globals.get("__name__", "").startswith("hypothesis.")
        is_own = is_application(frame.f_code.co_filename) and not is_hypothesis
        is_below_user &= not is_own
        if is_own or is_below_user:
            kept = TracebackType(kept, frame, entry.tb_lasti, entry.tb_lineno)
    for each in error.exceptions if isinstance(error, BaseExceptionGroup) else ():
        with_own_frames(each)
    return error.with_traceback(kept)


def smallest(steps: Sequence[S], fails: Callable[[Sequence[S]], bool], simpler: Callable[[S], Iterable[S]]) -> list[S]:
    """Return fewer and simpler steps that still fail. None can be left out, unless the time ran out first."""
    ends, left = time.process_time() + SECONDS_MAX, list(steps)

    def some_fail(places: Collection[int]) -> bool:
        return time.process_time() < ends and fails([left[place] for place in places])

    if fails([]):
        return []
    while True:
        left = [left[place] for place in reduced(range(len(left)), some_fail)]
        before = list(left)
        for place, step in enumerate(before):
            for other in (*simpler(step), step):
                left[place] = other
                if other == step or some_fail(range(len(left))):
                    break
        if left == before:
            return left


def summary_of(error: BaseException) -> str:
    """Return the type of an error, and the first line of its text."""
    return f"{type(error).__name__}: {error}".splitlines()[0].removesuffix(": ")


def with_failure(header: Header, error: BaseException | None, steps: Sequence[str]) -> Header:
    """Return the header of a trace with a description of the failure."""
    if error is None:
        return header
    summary, table = summary_of(error), error.table if isinstance(error, ReplicasDiffer) else ()
    return attrs.evolve(
        header, configuration={**header.configuration, FAILURE: {"error": summary, "steps": steps, "table": table}}
    )


def numbered(steps: Sequence[str]) -> str:
    """Return the steps of a run as a note for its error."""
    return "\n".join(["The run:", *(f"  {number}. {step}" for number, step in enumerate(steps, start=1))])


def file_names(test: Any, error: BaseException) -> tuple[str, str]:
    """Return two names for the files of a failing run, without a suffix: for this cause, and for any of this test."""
    name = getattr(test, "__name__", "run").strip("<>")
    # Two tests of one application often fail at the same line. The second must not replace the run of the first.
    identity = getattr(test, "__module__", ""), os.environ.get("PYTEST_CURRENT_TEST"), cause_of(error)
    digest = hashlib.sha256(repr(identity).encode()).hexdigest()[:6]
    return f"{name}-{digest}", name
