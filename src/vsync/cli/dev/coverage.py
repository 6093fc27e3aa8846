"""`vsync dev coverage`: finds the parts of specification and code that no run uses.

It plays the scenarios, and makes seeded runs: those that `spec/traces/coverage.toml` names, or `--runs N`. It counts
the actions that they take and the statements of the protocols that they reach. TLC judges the traces of the scenarios,
with `--sample N` also those of the first N runs, and counts the expressions of the specification that it evaluates.
Each gap needs an explanation in `spec/traces/coverage.toml`. Outdated explanations are reported, too. The Python
package `coverage`, which is in the extra `test`, counts the statements.

JSON: `modules` and `machines`, lists of objects (`name`, `exercised` or `reached`, `of`); `actions`, how often each
was taken; `explained`, a list of sentences and reasons; `gaps`, a list of sentences.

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
from vsync.dev.coverage import (
    Explained,
    all_actions,
    checked_traces,
    gaps_of_runs,
    gaps_of_traces,
    golden_traces,
    load_explained,
    run_again,
    run_large,
    run_nodes,
    run_seeds,
    take_recorded,
)
from vsync.dev.reached import Reached
from vsync.engines.agreement import check_by_spec
from vsync.engines.exercised import Exercised
from vsync.errors import EngineError
from vsync.sim.campaign import configuration_for, written_run

DESCRIPTION = (
    "Play the scenarios and make seeded runs. List the actions that no run takes, the statements of the protocols that "
    "no run reaches, and the expressions of the specification that TLC never evaluates for their traces. "
    "coverage.toml must explain each of them."
)


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument("--runs", type=positive, metavar="N", help="how many seeded runs (the seeds in coverage.toml)")
    command.add_argument("--seed", type=int, default=0, metavar="N", help="with --runs, the first seed (0)")
    command.add_argument("--sample", type=int, default=0, metavar="N", help="how many of the runs TLC judges, too (0)")
    command.add_argument("--explained", action="store_true", help="also list the gaps that coverage.toml explains")
    command.add_argument("--cores", type=positive, help="how many cores TLC may use (all)")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    explained = load_explained()
    first = arguments.seed
    seeds = range(first, first + arguments.runs) if arguments.runs else explained.seeds
    exercised, reached = Exercised(), Reached(explained.machines)
    with terminal.progress("runs", len(seeds) + len(explained.large) + len(explained.nodes)) as meter:
        run_again(golden_traces(), exercised, reached)
        take_recorded(explained, exercised, reached)
        others = run_large(explained.large, reached), run_nodes(explained.nodes, reached)
        for _ in itertools.chain(run_seeds(seeds, exercised, reached), *others):
            meter.advance()
    _judge(explained, seeds[: max(0, arguments.sample)], arguments.cores, exercised, terminal)
    gaps = [*gaps_of_runs(exercised, reached, explained).sentences()]
    gaps += gaps_of_traces(exercised, explained).sentences()
    terminal.show(_table(explained, exercised, reached))
    if arguments.explained:
        for each in explained.explanations:
            terminal.show(Text(f"{each}: {each.reason}"))
    for gap in gaps:
        terminal.show(Text(gap, style="bold red"))
    if not gaps:
        terminal.show(Text(f"What is missing is explained, by {len(explained.explanations)} reasons."))
    fields = {
        "modules": [_amount(name, "exercised", exercised.amounts(name)) for name in explained.modules],
        "machines": [_amount(name, "reached", reached.amounts(name)) for name in explained.machines],
        "actions": dict(sorted(exercised.actions.items())),
        "explained": [f"{each}: {each.reason}" for each in explained.explanations],
        "gaps": gaps,
    }
    return Outcome(exit=Exit.VIOLATED if gaps else Exit.HOLDS, fields=fields)


def _judge(
    explained: Explained, seeds: Sequence[int], cores: int | None, exercised: Exercised, terminal: Terminal
) -> None:
    """Has TLC judge the traces. Raises EngineError if it does not accept one: then nothing is exercised."""
    with tempfile.TemporaryDirectory(prefix="vsync-coverage-") as scratch:
        paths = checked_traces(explained)
        for seed in seeds:
            path = Path(scratch) / f"{seed}.jsonl"
            written_run(configuration_for(seed), seed, path)
            paths.append(path)
        with terminal.progress("traces judged by TLC, twice each", 2 * len(paths)) as meter:
            said = check_by_spec(paths, cores=cores, on_done=meter.advance, on_evaluated=exercised.evaluated)
    for path, each in zip(paths, said, strict=True):
        if not each.accepted or each.unusable:
            raise EngineError(
                f"expected TLC to accept {path.name}, but: {each.rejection or each.unusable}: see vsync check --spec"
            )


def _table(explained: Explained, exercised: Exercised, reached: Reached) -> Table:
    table = Table("Specification", "Code")
    for column in ("Actions taken", "Expressions evaluated", "Statements reached"):
        table.add_column(column, justify="right")
    machines = {name.replace("_", ""): name for name in explained.machines}
    modules = {name.lower(): name for name in explained.modules}
    for key in dict.fromkeys(itertools.chain(modules, machines)):
        module, machine = modules.get(key, ""), machines.get(key, "")
        known = [name for name in all_actions() if name.partition("!")[0].lower() == key]
        taken = f"{sum(exercised.actions[name] > 0 for name in known)} of {len(known)}" if known else ""
        cells = (module, machine, taken, _of(exercised.amounts(module)) if module else "")
        table.add_row(*map(Text, (*cells, _of(reached.amounts(machine)) if machine else "")))
    return table


def _of(amounts: tuple[int, int]) -> str:
    return f"{amounts[0]} of {amounts[1]}"


def _amount(name: str, what: str, amounts: tuple[int, int]) -> dict[str, str | int]:
    return {"name": name, what: amounts[0], "of": amounts[1]}
