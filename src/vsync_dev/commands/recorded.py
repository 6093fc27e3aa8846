"""`vsync dev recorded`: regenerates the recorded traces, and compares them with the files or replaces these.

The recipes in `models.runs.recorded` make the traces in `traces/good` and `traces/forbidden` that have protocol events.
After a change of a protocol, `--write` brings all of them up to date. TLC does not take part; `vsync check --spec`
checks the files.

JSON: `traces`, a list of objects with `trace` (the path in `traces/`) and `state` ("same", "differs", "missing" or
"written"); with `--list` also `says` (the source in the header).
"""

import argparse
import difflib
from collections import Counter
from collections.abc import Sequence
from typing import Any

from rich.table import Table
from rich.text import Text

from vsync.cli.layout import counted
from vsync.cli.options import refuse_beside
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.files.locate import model_module, traces_directory

DESCRIPTION = (
    "Regenerate the recorded traces of this package, and compare them with the files. All traces are made, or those "
    "that you name."
)
EXAMPLES = ("vsync dev recorded", "vsync dev recorded site_views --write")
EXIT_CODES = {
    0: "the files are up to date, or were written",
    1: "a file is missing or outdated",
}


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument("name", nargs="*", metavar="TRACE", help="a trace, or a folder such as site_views or good")
    command.add_argument("--list", action="store_true", help="only list the traces")
    command.add_argument("--write", action="store_true", help="replace the files that differ")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    refuse_beside(arguments, "--list", ["--write"], why="it makes no trace")
    chosen = _selected(arguments.name)
    if arguments.list:
        table = Table("Trace", "Source")
        for file, recipe in chosen.items():
            table.add_row(Text(file), Text(recipe.header.source))
        terminal.show(table)
        listed = [{"trace": file, "says": recipe.header.source} for file, recipe in chosen.items()]
        return Outcome(exit=Exit.HOLDS, fields={"traces": listed})
    recipes = model_module("models.runs.recorded.recipes")
    states: dict[str, str] = {}
    with terminal.progress("traces", len(chosen)) as meter:
        for file, recipe in chosen.items():
            states[file] = (recipes.write if arguments.write else recipes.state_of)(traces_directory(), recipe)
            meter.advance(1, f"{file}: {states[file]}")
    found = Counter(states.values())
    table = Table("Trace", "State")
    for file, state in states.items():
        if state != "same":
            table.add_row(Text(file), Text(state))
    terminal.show(*([table] if table.row_count else []), Text(_summary(found)))
    fields = {"traces": [{"trace": file, "state": state} for file, state in states.items()]}
    return Outcome(exit=Exit.VIOLATED if found["differs"] + found["missing"] else Exit.HOLDS, fields=fields)


def _selected(names: Sequence[str]) -> dict[str, Any]:
    """Returns the named recipes by file, or all of them without names. Raises InputError for an unknown name."""
    every = model_module("models.runs.recorded.catalogue").recipes()
    parts = {file: {file, *file.removesuffix(".jsonl").split("/"), file.split("/", 1)[1][:-6]} for file in every}
    known = set().union(*parts.values())
    for name in names:
        if name not in known:
            near = difflib.get_close_matches(name, known, n=1)
            hint = f"Did you mean {near[0]}?" if near else "`vsync dev recorded --list` shows all."
            raise InputError(f"unknown recorded trace or folder {name!r}. {hint}")
    return {file: recipe for file, recipe in every.items() if not names or parts[file] & set(names)}


def _summary(found: Counter[str]) -> str:
    """Returns a sentence on all traces, and what to do if some differ."""
    wrong = found["differs"] + found["missing"]
    if wrong:
        return f"{counted(wrong, 'trace')} of {found.total()} must be regenerated: run vsync dev recorded --write"
    changed = f"; {found['written']} of them were written" if found["written"] else ""
    return f"{counted(found.total(), 'trace')} are up to date{changed}."
