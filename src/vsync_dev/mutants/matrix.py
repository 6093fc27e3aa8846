"""The kill matrix: which checks kill each mutant of the code.

It is stored in `records/matrix.json`, a line for each mutant:

    "forwards_nothing": {"violates": ["VirtualSynchrony"], "killed_by": {"guarantees": 14, "settling": 53}},

`vsync dev mutants --write` renews it, and the tests kill each mutant again. The numbers are the runs that killed it
last time. They only save time: the tests try them first, and search on if they miss. `vsync dev mutants --hints` brings
them up to date after a change of the simulator.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path

import msgspec

from vsync.errors import InputError
from vsync.files.whole_files import write_whole
from vsync_dev.mutants import RECORDS
from vsync_dev.mutants.catalogue import CODE
from vsync_dev.mutants.search import (
    ASSERTIONS,
    CHECKS,
    GUARANTEES,
    SETTLING,
    STATE_MACHINE,
    MutantResult,
    MutantRun,
    kill_by_state_machine,
    killing_run,
)


class Row(msgspec.Struct, frozen=True, kw_only=True):
    """The guarantees that a mutant violates, and the checks that kill it, each with a run to try first."""

    violates: tuple[str, ...]
    killed_by: dict[str, int]

    @classmethod
    def of(cls, result: MutantResult) -> Row:
        """The part of a search's result that is worth storing."""
        return cls(violates=tuple(result.guarantees), killed_by={kill.check: kill.run for kill in result.kills})

    @property
    def simulated_checks(self) -> tuple[str, ...]:
        """The checks of which a seeded run must fail one: the guarantees, or else assertions and settling, or none."""
        if GUARANTEES in self.killed_by:
            return (GUARANTEES,)
        return (ASSERTIONS, SETTLING) if self.killed_by.keys() & {ASSERTIONS, SETTLING} else ()


def matrix_file() -> Path:
    """Return the file of the stored matrix."""
    return RECORDS / "matrix.json"


def read_matrix(path: Path | None = None) -> dict[str, Row]:
    """Return the rows by the names of the mutants. Raises InputError if the file is no matrix."""
    path = path or matrix_file()
    try:
        return msgspec.json.decode(path.read_bytes(), type=dict[str, Row])
    except (OSError, msgspec.DecodeError) as error:
        raise InputError(f"cannot read the kill matrix {path} ({error}): run `vsync dev mutants --write`") from error


def write_matrix(rows: Mapping[str, Row], path: Path | None = None) -> None:
    """Write the rows of the mutants that exist, sorted by name."""
    lines = (f'"{name}": {json.dumps(msgspec.to_builtins(rows[name]))}' for name in sorted(rows) if name in CODE)
    write_whole(path or matrix_file(), "{\n" + ",\n".join(lines) + "\n}\n")


def kill_again(name: str, row: Row) -> MutantRun | None:
    """Return a seeded run that kills a mutant as its row says, or None if no seed does."""
    hint = next(run for check, run in row.killed_by.items() if check in row.simulated_checks)
    return killing_run(CODE[name], row.simulated_checks, hint)


def with_new_hints(name: str, row: Row) -> Row | None:
    """Return the row with runs that kill the mutant today, or None if the row is no longer true."""
    hints = dict(row.killed_by)
    if row.simulated_checks:
        if (run := kill_again(name, row)) is None:
            return None
        hints = {check: hint for check, hint in hints.items() if check not in row.simulated_checks}
        hints |= {check: run.seed for check in row.simulated_checks if check in run.failures}
    if CODE[name].search:
        if (kill := kill_by_state_machine(CODE[name], hints.get(STATE_MACHINE))) is None:
            return None
        hints[STATE_MACHINE] = kill.run
    return Row(violates=row.violates, killed_by={check: hints[check] for check in CHECKS if check in hints})
