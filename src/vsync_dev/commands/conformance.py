"""`vsync dev conformance`: tests the conformance harness on the reference, and on its mutants.

JSON: `rows`, a list of objects with the fields of `vsync_dev.conformance.survey.Row`.
"""

import argparse
from statistics import median

import attrs
from rich.table import Table
from rich.text import Text

from vsync.cli.options import at_least, positive
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.conform.levels import LEVELS
from vsync.conform.search import RUNS
from vsync.errors import InputError
from vsync_dev.conformance.survey import Row, mutants, surveyed
from vsync_dev.mutants.catalogue import MUTANTS

DESCRIPTION = (
    "Run vsync conform on this project's own site, which must pass every level, and on each mutant that violates a "
    "guarantee, which it must find. The table has the runs until a mutant is found, and the size of the shrunk run."
)
EXAMPLES = ("vsync dev conformance levels --runs 1000", "vsync dev conformance mutants")
EXIT_CODES = {0: "the site has passed, and every mutant was found", 1: "the site has failed, or a mutant was missed"}


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument(
        "names", nargs="*", metavar="NAME", help="a level or a mutant; or all levels, or all mutants (default: both)"
    )
    command.add_argument("--runs", type=positive, metavar="N", help=f"how many runs for each (default: {RUNS})")
    command.add_argument("--seed", type=at_least(0), default=0, metavar="N", help="the first seed (default: 0)")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    groups = {"levels": list(LEVELS), "mutants": mutants()}
    names = [name for word in arguments.names or groups for name in groups.get(word, [word])]
    if unknown := [name for name in names if name not in LEVELS and name not in MUTANTS]:
        raise InputError(f"unknown name {unknown[0]!r}: give a level, a mutant of a state machine, levels or mutants")
    rows: list[Row] = []
    with terminal.progress("tested", len(names)) as meter:
        for name in names:
            rows.append(row := surveyed(name, runs=arguments.runs, seed=arguments.seed))
            meter.advance(done=" ".join(_cells(row)))
    table = Table("name", "level", "result", "runs", "moves", "steps", "left out", "seconds", "CPU seconds")
    for row in rows:
        table.add_row(*_cells(row), style="" if row.is_expected else "bold red")
    terminal.show(table)
    if found := [row for row in rows if row.rule]:
        runs, moves, steps, cpu = (
            median(getattr(r, key) for r in found) for key in ("runs", "moves", "steps", "cpu_seconds")
        )
        terminal.show(
            Text(f"Medians of those found: {runs} runs, {moves} moves, {steps} steps, {cpu:.1f} CPU seconds.")
        )
    is_right = all(row.is_expected for row in rows)
    return Outcome(exit=Exit.HOLDS if is_right else Exit.VIOLATED, fields={"rows": [*map(attrs.asdict, rows)]})


def _cells(row: Row) -> list[str]:
    figures = (row.runs, row.moves, row.steps, row.steps_left_out, row.seconds, row.cpu_seconds)
    return [row.name, row.level, row.rule or "passes", *(f"{figure:,}" for figure in figures)]
