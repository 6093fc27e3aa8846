"""A failing run: made small, told step by step, and written down for `vsync show`.

Zeller and Hildebrandt, Simplifying and Isolating Failure-Inducing Input, 2002.
"""

from __future__ import annotations

import hashlib
import shutil
import sys
import time
import traceback
from collections.abc import Callable, Collection, Iterable, Sequence
from pathlib import Path
from typing import Any, Final, TypeVar

import attrs

from vsync.check.minimise import reduced
from vsync.testing.states import ReplicasDiffer
from vsync.traces.format import FAILURE, Header

TRACES = Path(".hypothesis") / "vsync"
"""The folder for the traces of failing runs, in the folder in which the tests are run."""
SECONDS_MAX: Final = 30
"""So much processor time is spent on making a run smaller."""

S = TypeVar("S")


def kinds() -> tuple[type[BaseException], ...]:
    """The errors by which a test fails. That of ``pytest.fail`` is no ``Exception``."""
    return (Exception, pytest.fail.Exception) if (pytest := sys.modules.get("pytest")) else (Exception,)


def asserted(name: str, result: object) -> None:
    """Fail if a condition has returned ``False`` instead of asserting."""
    if result is False:
        raise AssertionError(f"{name}() has returned False; with assert, it would tell more")


def cause_of(error: BaseException) -> tuple[object, ...]:
    """What is equal for two failures with one cause: the kind of error, and the line that raises it."""
    last = traceback.extract_tb(error.__traceback__)[-1]
    return type(error).__name__, Path(last.filename).name, last.lineno


def smallest(steps: Sequence[S], fails: Callable[[Sequence[S]], bool], simpler: Callable[[S], Iterable[S]]) -> list[S]:
    """Fewer and simpler steps that fail, too. None of them can be left out, unless the time is over first."""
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


def with_failure(header: Header, error: BaseException | None, story: Sequence[str]) -> Header:
    """The header of a trace, with what has failed in the run."""
    if error is None:
        return header
    said = f"{type(error).__name__}: {error}".splitlines()[0]
    table = error.table if isinstance(error, ReplicasDiffer) else ()
    return attrs.evolve(
        header, configuration={**header.configuration, FAILURE: {"error": said, "steps": story, "table": table}}
    )


def report(error: BaseException, story: Sequence[str], test: Any, write: Callable[[Path], object]) -> None:
    """Add the steps to an error, and the name of its trace. The last trace of a test is also kept under its name."""
    name = getattr(test, "__name__", "run").strip("<>")
    digest = hashlib.sha256(repr((getattr(test, "__module__", ""), cause_of(error))).encode()).hexdigest()[:6]
    error.add_note("\n".join(["The run:", *(f"  {number}. {step}" for number, step in enumerate(story, start=1))]))
    try:
        TRACES.mkdir(parents=True, exist_ok=True)
        write(path := TRACES / f"{name}-{digest}.jsonl")
        shutil.copy(path, TRACES / f"{name}.jsonl")
    except OSError as problem:
        error.add_note(f"The run cannot be written down in {TRACES}: {problem.strerror}.")
    else:
        error.add_note(f"The run is written down in {path}: see vsync show {path} -o page.html")
