"""Provides `assert_conforms`, which runs a conformance test from a test suite such as pytest's."""

from __future__ import annotations

import functools
import os
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from vsync.conform.evidence import explained, save, told_moves
from vsync.conform.given_runs import words_of
from vsync.conform.levels import Settings
from vsync.conform.repeatability import RUNS_VARY
from vsync.conform.search import OUT_OF_BUDGET, ProgramTest, Report
from vsync.errors import InputError
from vsync.files.shell import command as shell_command


def assert_conforms(
    command: Sequence[str | os.PathLike[str]],
    level: str,
    *,
    runs: int | None = None,
    seed: int = 0,
    output: str | os.PathLike[str] | None = None,
    time_limit: float | None = None,
    progress: bool = True,
    **settings: Any,
) -> Report:
    """Test a program as `vsync conform` does, and fail with the smallest run that breaks a guarantee.

    A failing run is saved as soon as it is found. On Ctrl-C or SIGTERM, the smallest so far is printed before the
    signal takes effect.

    Args:
        command: The program and its arguments.
        level: The level to test.
        runs: How many runs to make.
        seed: The first seed.
        output: The folder for the files of a failing run; by default a new temporary one.
        time_limit: The seconds for the search, the shrinking and the repeats. The fixed runs are always made.
        progress: Whether to show the progress on standard error, also while pytest captures it.
        **settings: Further fields of `Settings`, such as `faults` and `profile`.

    Returns:
        The report, if the program has passed.

    Raises:
        AssertionError: If a run has failed.
        InputError: If the program cannot be started, or a setting is invalid.
    """
    __tracebackhide__ = True  # pytest then shows the caller

    @functools.cache
    def folder() -> Path:
        return Path(output or tempfile.mkdtemp(prefix="vsync-conform-"))

    test = ProgramTest(command, Settings(level=level, **settings), runs, time_limit, is_shown=progress, folder=folder)
    report = test.run(seed)
    if report.failed is None:
        test.progress.finish()
        return report
    message = _message(report, folder(), words_of(command))
    if report.stopped_by:
        message += f"\n{test.progress.how_far()}"
    test.progress.finish(message)
    raise AssertionError(message)


def _message(report: Report, folder: Path, program: Sequence[str]) -> str:
    """Save the files of the failing run, and return what is wrong with it and how to repeat it."""
    failed = report.failed
    assert failed is not None
    assert failed.failure is not None
    lines = [f"{failed.failure.rule}: {failed.failure.sentence}.", *failed.failure.details]
    lines += [f"The run, with {failed.scenario.nodes} nodes:", *told_moves(failed)]
    lines += [each.short for each in explained(failed)[:1]]
    lines += [f"It fails again in {report.recurrences} of {report.repeats} repeats."] if report.repeats else []
    lines += [OUT_OF_BUDGET] if report.is_out_of_budget else []
    lines += [RUNS_VARY] if report.nondeterminism else []
    try:
        files = save(failed, folder)
    except InputError as error:
        return "\n".join([*lines, f"The run cannot be saved: {error}"])
    lines.append(f"The picture: {files['picture']}")
    if not failed.failure.needs_earlier_runs:
        lines.append(f"To repeat the run: {shell_command('vsync', 'replay', files['trace'], '--', *program)}")
    return "\n".join(lines)
