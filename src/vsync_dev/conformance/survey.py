"""Runs `vsync conform` with its default settings on the reference and on its mutants."""

from __future__ import annotations

import os
import sys
from typing import Final

import attrs

from vsync.conform.levels import LEVELS, Settings
from vsync.conform.search import check_program
from vsync_dev.mutants.catalogue import CODE
from vsync_dev.mutants.matrix import read_matrix

REFERENCE: Final = (sys.executable, "-m", "vsync.conform.reference")
LEVEL_OF: Final = {"Flush": "views", "CbcastLists": "views", "Abcast": "views", "Gbcast": "views"}
"""The level at which the mutants of a state machine are tested first. The last level tests all."""


@attrs.frozen(kw_only=True)
class Row:
    """The result for a level of the reference, or for a mutant. `rule` is what was broken, if anything was."""

    name: str
    level: str
    rule: str
    runs: int
    moves: int
    steps: int
    """Of the shrunk run; of all runs if none has failed."""
    steps_left_out: int
    """How many more the shrunk run has, on which its failure does not depend."""
    seconds: float
    cpu_seconds: float

    @property
    def is_expected(self) -> bool:
        """Whether the reference has passed, or the mutant was found."""
        return bool(self.rule) != (self.name in LEVELS)


def mutants() -> list[str]:
    """Return the mutants that violate a guarantee, according to the kill matrix."""
    return [name for name, row in read_matrix().items() if row.violates]


def surveyed(name: str, *, runs: int | None = None, seed: int = 0) -> Row:
    """Test the reference at the level of this name, or the mutant of this name."""
    if name in LEVELS:
        return _row(name, REFERENCE, Settings(level=name), runs, seed)
    command, machine = (sys.executable, "-m", "vsync_dev.conformance.mutant", name), CODE[name].machine
    if machine == "Cbcast":
        return _row(name, command, Settings(level="state", primitives=("cbcast",)), runs, seed)
    row = _row(name, command, Settings(level=LEVEL_OF.get(machine, "state")), runs, seed)
    return row if row.rule or row.level == "state" else _row(name, command, Settings(level="state"), runs, seed)


def _row(name: str, command: tuple[str, ...], settings: Settings, runs: int | None, seed: int) -> Row:
    used = sum(os.times()[:4])
    report = check_program(command, settings, runs=runs, seed=seed)
    failed = report.failed
    return Row(
        name=name,
        level=settings.level,
        rule=failed.failure.rule if failed and failed.failure else "",
        runs=report.runs,
        moves=len(failed.made) if failed else 0,
        steps=len(failed.steps) if failed else report.steps,
        steps_left_out=failed.steps_left_out if failed else 0,
        seconds=round(report.seconds, 1),
        cpu_seconds=round(sum(os.times()[:4]) - used, 1),
    )
