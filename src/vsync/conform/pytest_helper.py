"""`assert_conforms`, for test suites."""

from __future__ import annotations

import os
import shlex
import tempfile
from collections.abc import Sequence
from typing import Any

from vsync.conform.evidence import explained, save, told_moves
from vsync.conform.levels import Settings
from vsync.conform.search import Report, check_program, words_of


def assert_conforms(
    command: Sequence[str | os.PathLike[str]],
    level: str,
    *,
    runs: int | None = None,
    seed: int = 0,
    output: str | os.PathLike[str] | None = None,
    **settings: Any,
) -> Report:
    """Test a program as `vsync conform` does, and fail with the smallest run that breaks a guarantee.

    Args:
        command: The program and its arguments.
        level: The level to test.
        runs: How many runs to make.
        seed: The first seed.
        output: The folder for the files of a failing run; by default a new temporary one.
        **settings: Further fields of `Settings`, such as `faults` and `profile`.

    Returns:
        The report, if the program has passed.

    Raises:
        AssertionError: If a run has failed.
        InputError: If the program cannot be started, or a setting is invalid.
    """
    __tracebackhide__ = True  # pytest then shows the caller
    report = check_program(command, Settings(level=level, **settings), runs=runs, seed=seed)
    if (failed := report.failed) is None or failed.failure is None:
        return report
    files = save(failed, output or tempfile.mkdtemp(prefix="vsync-conform-"))
    lines = [f"{failed.failure.rule}: {failed.failure.sentence}.", *failed.failure.details]
    lines += [f"The run, with {failed.scenario.nodes} nodes:", *told_moves(failed)]
    lines += [each.short for each in explained(failed)[:1]]
    lines += [f"The program is not deterministic. {report.nondeterminism}"] if report.nondeterminism else []
    replay = shlex.join(["vsync", "replay", str(files["trace"]), "--", *words_of(command)])
    raise AssertionError("\n".join([*lines, f"The picture: {files['picture']}", f"To repeat the run: {replay}"]))
