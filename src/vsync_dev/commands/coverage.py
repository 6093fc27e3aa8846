"""`vsync dev coverage`: finds the parts of specification and code that no run uses.

It runs the scenarios and the recipes of the recorded traces, and then seeded runs: until no gap is left, or `--runs N`.
It counts the actions that they take, and the statements of `vsync.protocols` and `vsync.site` that they reach. TLC
checks the traces of the scenarios, with `--sample N` also those of the first N runs, and counts the expressions of the
specification that it evaluates. Each gap needs an explanation in `spec/checks/traces/coverage.toml`. Outdated
explanations are reported, too. The Python package `coverage`, which is in the extra `test`, counts the statements.

JSON: `modules` and `machines`, lists of objects (`name`, `exercised` or `reached`, `of`); `actions`, how often each
was taken; `explained`, a list of sentences and reasons; `gaps`, a list of sentences; `runs`, the number of seeded
runs.

Spec: the Trace modules.
"""

import argparse
import itertools
import tempfile
from collections.abc import Sequence
from pathlib import Path

from rich.table import Table
from rich.text import Text

from vsync.cli.options import positive
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import EngineError
from vsync.files.locate import model_module
from vsync.modelcheck.validation.agreement import check_by_spec
from vsync.sim.campaign import configuration_for, written_run
from vsync_dev.coverage import RunCoverage, all_actions, gaps_of_traces, write_traces_for_tlc

DESCRIPTION = (
    "Run the scenarios and make seeded runs. List the actions that no run takes, the statements of the protocols that "
    "no run reaches, and the expressions of the specification that TLC never evaluates for their traces. "
    "coverage.toml must explain each of them."
)
EXIT_CODES = {
    0: "everything is covered or explained",
    1: "there is a gap or an outdated explanation",
    2: "TLC rejected a trace, or invalid input",
}


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument(
        "--runs", type=positive, metavar="N", help="how many seeded runs (default: until no gap is left)"
    )
    command.add_argument("--seed", type=int, default=0, metavar="N", help="the first seed (default: 0)")
    command.add_argument(
        "--sample", type=int, default=0, metavar="N", help="how many of the runs TLC checks, too (default: 0)"
    )
    command.add_argument("--explained", action="store_true", help="also list the gaps that coverage.toml explains")
    command.add_argument("--cores", type=positive, help="how many cores TLC may use (default: all)")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    explained = model_module("models.runs.explanations").load_explained()
    covered = RunCoverage(explained)
    exercised = covered.exercised
    with terminal.progress("runs", arguments.runs) as meter:
        covered.run_scripted()
        runs = covered.search(arguments.seed, arguments.runs, meter.advance)
    _check_with_tlc(covered, range(arguments.seed, arguments.seed + arguments.sample), arguments.cores, terminal)
    gaps = [*covered.gaps().sentences(), *gaps_of_traces(exercised, explained).sentences()]
    reasons = [f"{each}: {each.reason}" for each in explained.explanations]
    terminal.show(_table(covered), *map(Text, reasons if arguments.explained else ()))
    terminal.show(*(Text(gap, style="bold red") for gap in gaps))
    if not gaps:
        terminal.show(Text(f"No gaps after {runs} seeded runs; {len(reasons)} explanations cover the rest."))
    fields = {
        "modules": [_amount(name, "exercised", exercised.amounts(name)) for name in explained.modules],
        "machines": [_amount(name, "reached", amounts) for name, amounts in _statements(covered).items()],
        "actions": dict(sorted(exercised.actions.items())),
        "explained": reasons,
        "gaps": gaps,
        "runs": runs,
    }
    return Outcome(exit=Exit.VIOLATED if gaps else Exit.HOLDS, fields=fields)


def _check_with_tlc(covered: RunCoverage, seeds: Sequence[int], cores: int | None, terminal: Terminal) -> None:
    """Has TLC check the traces. Raises EngineError if it rejects one, as its counts would mean nothing then."""
    with tempfile.TemporaryDirectory(prefix="vsync-coverage-") as scratch:
        paths = write_traces_for_tlc(covered.explained, Path(scratch))
        for seed in seeds:
            paths.append(Path(scratch) / f"{seed}.jsonl")
            written_run(configuration_for(seed), seed, paths[-1])
        with terminal.progress("traces checked by TLC, twice each", 2 * len(paths)) as meter:
            results = check_by_spec(paths, cores=cores, on_done=meter.advance, on_evaluated=covered.exercised.evaluated)
    for path, each in zip(paths, results, strict=True):
        if not each.accepted or each.unusable:
            raise EngineError(f"TLC rejects {path.name} ({each.rejection or each.unusable}): see vsync check --spec")


def _statements(covered: RunCoverage) -> dict[str, tuple[int, int]]:
    """Returns the numbers of reached and of all statements: for each protocol, and for each module of the site."""
    sums: dict[str, tuple[int, int]] = {}
    for module in covered.code.modules:
        name = module.split(".")[1] if module.startswith("protocols.") else module
        (reached, total), before = covered.code.amounts(module), sums.get(name, (0, 0))
        sums[name] = before[0] + reached, before[1] + total
    return sums


def _table(covered: RunCoverage) -> Table:
    exercised, statements = covered.exercised, _statements(covered)
    table = Table("Specification", "Code")
    for column in ("Actions taken", "Expressions evaluated", "Statements reached"):
        table.add_column(column, justify="right")
    machines = {name.replace("_", ""): name for name in statements}
    modules = {name.lower(): name for name in covered.explained.modules}
    for key in dict.fromkeys(itertools.chain(modules, machines)):
        module, machine = modules.get(key, ""), machines.get(key, "")
        known = [name for name in all_actions() if name.partition("!")[0].lower() == key]
        taken = f"{sum(exercised.actions[name] > 0 for name in known)} of {len(known)}" if known else ""
        cells = (module, machine, taken, _of(exercised.amounts(module)) if module else "")
        table.add_row(*map(Text, (*cells, _of(statements[machine]) if machine else "")))
    return table


def _of(amounts: tuple[int, int]) -> str:
    return f"{amounts[0]} of {amounts[1]}"


def _amount(name: str, what: str, amounts: tuple[int, int]) -> dict[str, str | int]:
    return {"name": name, what: amounts[0], "of": amounts[1]}
