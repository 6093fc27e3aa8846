"""`vsync dev negatives`: makes one change in an accepted trace, and compares the verdicts of checker and TLC.

Both must find the same guarantees violated by the same events, or none. If they disagree, one of them is wrong,
and the changed trace is kept. The command changes the good traces of the project, or those that you name. `--each` is
the number of changes of each kind in a trace; they are spread evenly over it.

JSON: `traces` (how many), `operators`, a list of objects: `operator`, `changed` (how many traces it changed),
`rejected`, `legal`, `guarantees` (how many of them break which); and `disagreements`, a list of objects: `of`,
`operator`, `change`, `sentence`, `trace`.

Spec: VSProperties. Paper: Birman and Joseph 1987, section 2.4.
"""

import argparse
import tempfile
from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from rich.table import Table
from rich.text import Text

from vsync.check.checker import check_file
from vsync.cli.options import positive
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.outputs import is_any_trace, write_unnamed
from vsync.sim.generated_traces import update_generated_traces
from vsync.traces.record import record_of
from vsync_dev.negatives import OPERATORS, UNCHANGED, CheckedNegative, Negative, check_negatives, negatives_of

DESCRIPTION = (
    "Make one change in an accepted trace: swap two events, drop or repeat one, move it to another view, or change its "
    "process or ranks. The checker and TLC must give the same verdict on it."
)
EXIT_CODES = {
    0: "TLC and the checker agree on every trace",
    1: "they disagree on a trace",
}
EACH = 4
KEEP = Path("vsync-negatives")
NAMED_MAX = 4
"""How many of the guarantees that an operator breaks are named, those that it breaks most often."""


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument(
        "file", nargs="*", type=Path, metavar="FILE", help="an accepted trace (default: all in traces/good)"
    )
    command.add_argument(
        "--each",
        type=positive,
        default=EACH,
        metavar="N",
        help=f"how many changes of each kind in a trace (default: {EACH})",
    )
    command.add_argument(
        "--keep",
        type=Path,
        default=KEEP,
        metavar="DIR",
        help=f"the directory for traces on which they disagree (default: {KEEP})",
    )
    command.add_argument("--cores", type=positive, help="how many cores TLC may use (default: all)")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    paths = arguments.file or sorted((update_generated_traces() / "good").rglob("*.jsonl"))
    with tempfile.TemporaryDirectory(prefix="vsync-negatives-") as scratch:
        changed = [each for path in paths for each in _changed(path, arguments.each, Path(scratch))]
        with terminal.progress("changed traces checked by TLC, twice each", 2 * len(changed)) as meter:
            results = check_negatives(changed, cores=arguments.cores, on_done=meter.advance)
        differing = [(each, _keep(each, arguments.keep)) for each in results if each.disagreement]
    terminal.show(_table(results))
    for each, kept in differing:
        text = f"{each.negative.of}: {each.negative.sentence or 'unchanged'}: {each.disagreement}; see {kept}"
        terminal.show(Text(text, style="bold red"))
    if not differing:
        terminal.show(
            Text(f"Of {len(results)} traces, {len(paths)} of them unchanged, the checker and TLC agree on all.")
        )
    fields = {
        "traces": len(paths),
        "operators": [_as_json(name, results) for name in (UNCHANGED, *OPERATORS)],
        "disagreements": [_difference_as_json(each, kept) for each, kept in differing],
    }
    return Outcome(exit=Exit.VIOLATED if differing else Exit.HOLDS, fields=fields)


def _changed(path: Path, each: int, directory: Path) -> list[Negative]:
    """Returns the changed traces of a file. Raises InputError if the trace itself is not accepted."""
    broken = {violation.guarantee for violation in check_file(path).violations}
    if broken:
        raise InputError(f"{path} already violates {', '.join(sorted(broken))}: give only accepted traces")
    header, run = record_of(path)
    return negatives_of(str(path), header, run, each, directory)


def _keep(each: CheckedNegative, keep: Path) -> Path:
    kept = keep / each.negative.path.name
    write_unnamed({kept: each.negative.path.read_bytes()}, is_any_trace, "name another folder with --keep")
    return kept


def _table(results: Sequence[CheckedNegative]) -> Table:
    table = Table()
    table.add_column("Changed", no_wrap=True)
    for column in ("Traces", "Rejected", "Legal"):
        table.add_column(column, justify="right")
    table.add_column("Guarantees broken most often")
    for name in (UNCHANGED, *OPERATORS):
        own = [each for each in results if each.negative.operator == name]
        rejected = sum(each.rejected for each in own)
        most = ", ".join(f"{name} {count}" for name, count in _guarantees(own).most_common(NAMED_MAX))
        table.add_row(*map(Text, (name, str(len(own)), str(rejected), str(len(own) - rejected), most)))
    return table


def _guarantees(results: Sequence[CheckedNegative]) -> Counter[str]:
    return Counter(name for each in results for name in {broken.guarantee for broken in each.check_result.violations})


def _as_json(name: str, results: Sequence[CheckedNegative]) -> dict[str, Any]:
    own = [each for each in results if each.negative.operator == name]
    rejected = sum(each.rejected for each in own)
    return {
        "operator": name,
        "changed": len(own),
        "rejected": rejected,
        "legal": len(own) - rejected,
        "guarantees": dict(_guarantees(own).most_common()),
    }


def _difference_as_json(each: CheckedNegative, kept: Path) -> dict[str, Any]:
    return {
        "of": each.negative.of,
        "operator": each.negative.operator,
        "change": each.negative.sentence,
        "sentence": each.disagreement,
        "trace": str(kept),
    }
