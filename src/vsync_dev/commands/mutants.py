"""`vsync dev mutants`: plants bugs in the code and in the specification, and shows which check finds each.

For each mutant of the code, the checks in `vsync_dev.mutants.search` are tried one after the other until one finds the
bug: the trace checker with every guarantee, TLC with the actions of the specification, the assertions in the code,
whether runs settle, the Hypothesis state machines, and the fuzzer. `--all-checks` tries all of them. A mutant of the
specification is a model of kind *planted bug*; TLC must find the named property violated. The last table shows, for
each guarantee, the mutants that only this guarantee finds.

Results are written to the file `--output` as they come; with `--write`, to `vsync-mutants.json` until they are
complete. `--resume` continues after an interruption. `--write` stores which checks kill each mutant in the kill matrix
(`vsync_dev.mutants.matrix`), which the tests verify. `--hints` only renews the runs that the tests try first.

With `--by-rule`, the mutants are not these chosen ones, but one for each guard and update of the protocols
(`vsync_dev.mutants.by_rule`). Only those without a current result are tried, so the command always resumes.

JSON: `code`, a list of objects: `mutant`, `machine`, `broken`, `killed_by` (names), `judge` (the check), `run`, `runs`,
`seconds`, `sentence`, `guarantees` (in how many runs each is violated), `judged` (runs), `sightings` (one for each
check that killed it), `explained` (why no check is expected to kill it, or null); `spec`, as `models` of
`vsync models`; `only_killers`, by guarantee, an object with `code` and `traces` (names), and `reason`. With `--list`
only the names. With `--hints`, `outdated`: the mutants that are no longer killed as the matrix says.
With `--by-rule`, `code` and `spec` are lists of objects: `mutant`, `protocol`, `place`, `status`, `outcome`, `check`,
`by`, `explained`; with `--sample`, `sampled` counts the repeated kills, and `outdated` lists those that failed.

Spec: the models of kind planted bug.
"""

import argparse
import difflib
import time
from collections.abc import Iterable, Sequence
from functools import partial
from pathlib import Path
from typing import Any

import attrs
import msgspec
from rich.table import Table
from rich.text import Text

from vsync.cli.modelcheck.model_runs import check_models
from vsync.cli.modelcheck.models import add_spec_directory
from vsync.cli.modelcheck.stored_models import exit_of, select_models
from vsync.cli.options import positive, refuse_beside
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import EngineError, InputError
from vsync.files.whole_files import write_whole
from vsync.jobs.cores import usable_cores
from vsync.jobs.runner import run_seeds
from vsync.modelcheck.catalog.models import Model
from vsync.modelcheck.catalog.reports import results_json
from vsync.modelcheck.catalog.running import ModelResult
from vsync.sim.mutants.planting import Mutant
from vsync_dev.commands import mutants_by_rule
from vsync_dev.mutants import only_killers
from vsync_dev.mutants.catalogue import CODE, chosen
from vsync_dev.mutants.matrix import Row, matrix_file, read_matrix, with_new_hints, write_matrix
from vsync_dev.mutants.search import CHECKS, RUNS, STATE_MACHINE, MutantResult, search, why_no_state_machines
from vsync_dev.mutants.unseen import UNSEEN

DESCRIPTION = (
    "Plant bugs in the code and run it with seeded faults; plant bugs in the specification and check its models. Show "
    "which check finds each bug. All bugs are tried, or those that you name. With --by-rule, the bugs are not "
    "chosen one by one: each guard and update of the protocols is broken in turn."
)
EXIT_CODES = {
    0: "every mutant is killed, or survives for a known reason",
    1: "a mutant has an unexpected result, or the matrix is outdated",
    2: "TLC or a state machine gave no verdict, or invalid input",
}

UNFINISHED = "vsync-mutants.json"
"""Where `--write` keeps its results so far, in the working directory."""


class _Results(msgspec.Struct):
    """The contents of the file `--output`."""

    mutants: list[MutantResult]


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument(
        "name", nargs="*", metavar="NAME", help="a planted bug (a mutant), a class, a model, or a module"
    )
    command.add_argument("--list", action="store_true", help="only list the mutants")
    command.add_argument("--code", action="store_true", help="mutants of the code only")
    command.add_argument("--spec", action="store_true", help="mutants of the specification only")
    command.add_argument("--full", action="store_true", help="include the slow models")
    command.add_argument(
        "--runs",
        type=positive,
        default=RUNS,
        metavar="N",
        help=f"the largest number of runs for each mutant (default: {RUNS})",
    )
    command.add_argument("--seed", type=int, default=1, metavar="N", help="the seed of the first run (default: 1)")
    command.add_argument("--all-checks", action="store_true", help="try every check, also after one has found the bug")
    command.add_argument(
        "-o", "--output", type=Path, metavar="FILE", help="write the results there as JSON, while they come"
    )
    command.add_argument("--resume", action="store_true", help="continue an interrupted run")
    command.add_argument("--write", action="store_true", help="store the results in the matrix that the tests use")
    command.add_argument("--hints", action="store_true", help="only renew the seeds that the tests try first")
    command.add_argument("--cores", type=positive, help="how many cores to use (default: all)")
    mutants_by_rule.add_arguments(command)
    add_spec_directory(command)


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    if arguments.by_rule:
        return mutants_by_rule.run(arguments, terminal)
    mutants_by_rule.refuse_options(arguments)
    refuse_beside(arguments, "--hints", ["--list", "--spec", "--write", "--output"], why="it only renews the seeds")
    mutants, models = _selected(arguments)
    if arguments.list:
        terminal.show(_list(mutants), _list_of_models(models))
        listed = {"code": list(map(_mutant_json, mutants)), "spec": [{"model": model.name} for model in models]}
        return Outcome(exit=Exit.HOLDS, fields=listed)
    if arguments.hints:
        return _renew_hints(mutants, _cores(arguments), terminal)
    began = time.monotonic()
    found = _search_all(mutants, arguments, terminal)
    results = check_models(models, terminal, cores=arguments.cores) if models else []
    rows = {each.mutant: Row.of(each) for each in found}
    killers = only_killers.found(rows)
    if mutants:
        terminal.show(_table(found), Text(_summary(found)))
    if models:
        terminal.show(_models_table(results), Text(_models_summary(results)))
    if not arguments.name and mutants:
        terminal.show(only_killers.table(killers))
    fields = {
        "code": list(map(_result_json, found)),
        "spec": results_json(results),
        "only_killers": {name: attrs.asdict(each) for name, each in killers.items()},
        "seconds": round(time.monotonic() - began, 1),
    }
    if arguments.write:
        write_matrix((read_matrix() if arguments.name else {}) | rows)
        if not arguments.output:
            Path(UNFINISHED).unlink(missing_ok=True)
        terminal.say(f"written: {matrix_file()}")
    survivors = [each.mutant for each in found if not _as_expected(each)]
    missing = why_no_state_machines()
    undecided = [name for name in survivors if CODE[name].search] if missing else []
    exits = [Exit.VIOLATED if len(survivors) > len(undecided) else Exit.HOLDS, exit_of(results)]
    if not undecided:
        return Outcome(exit=Exit.worst(exits), fields=fields)
    sentence = f"no verdict on {', '.join(undecided)}, because their state machines could not run: {missing}"
    terminal.say(sentence)
    return Outcome(exit=Exit.worst([*exits, Exit.NOT_CHECKED]), fields=fields, error=sentence)


def _selected(arguments: argparse.Namespace) -> tuple[list[Mutant], list[Model]]:
    """Returns the mutants of the code and the models that the arguments name. Raises InputError for an unknown name."""
    both = arguments.code == arguments.spec
    known = {*CODE, *(mutant.machine for mutant in CODE.values())}
    of_code = [name for name in arguments.name if name in known]
    mutants = chosen(of_code) if of_code or not arguments.name else []
    full = arguments.full or bool(arguments.name)
    _, every = select_models(arguments.spec_directory, (), full=full)
    of_spec = {name for model in every for name in (model.name, model.checks)}
    for name in arguments.name:
        if name not in known | of_spec:
            near = difflib.get_close_matches(name, known | of_spec, n=1)
            hint = f"Did you mean {near[0]}?" if near else "`vsync dev mutants --list` shows all."
            raise InputError(f"unknown mutant, state machine, model or module {name!r}. {hint}")
    models = [
        model
        for model in every
        if model.kind == "planted bug" and (not arguments.name or {model.name, model.checks} & set(arguments.name))
    ]
    if arguments.write and not (mutants and (both or arguments.code)):
        raise InputError("--write stores only mutants of the code, and none is selected: name one, without --spec")
    return (mutants if both or arguments.code else []), (models if both or arguments.spec else [])


def _cores(arguments: argparse.Namespace) -> int:
    return arguments.cores or usable_cores()


def _search_all(mutants: Sequence[Mutant], arguments: argparse.Namespace, terminal: Terminal) -> list[MutantResult]:
    """Searches for each mutant, writes the results as they come, and returns them in the order of the mutants."""
    missing = why_no_state_machines()
    checks = tuple(check for check in CHECKS if check != STATE_MACHINE or not missing)
    if len(checks) < len(CHECKS) and mutants:
        terminal.say(f"The state machines cannot run: {missing}")
    output: Path | None = arguments.output or (Path(UNFINISHED) if arguments.write or arguments.resume else None)
    found = _read_results(output) if arguments.resume and output and output.is_file() else {}

    def add(result: MutantResult) -> None:
        found[result.mutant] = result
        if output:
            write_whole(output, msgspec.json.format(msgspec.json.encode(_Results([*found.values()]))).decode() + "\n")
        meter.advance(1, f"{result.mutant}: {_in_words(result)}")

    work = partial(_search, runs=arguments.runs, first=arguments.seed, checks=checks, all_checks=arguments.all_checks)
    remaining = [mutant.name for mutant in mutants if mutant.name not in found]
    with terminal.progress("mutants", len(mutants)) as meter:
        meter.advance(len(mutants) - len(remaining))
        if error := run_seeds(work, remaining, on_result=add, cores=_cores(arguments)).error:
            raise EngineError(error)
    return [found[mutant.name] for mutant in mutants]


def _read_results(path: Path) -> dict[str, MutantResult]:
    try:
        return {each.mutant: each for each in msgspec.json.decode(path.read_bytes(), type=_Results).mutants}
    except msgspec.DecodeError as error:
        raise InputError(f"{path} does not contain results of mutants ({error}): start without --resume") from error


def _search(name: str, **options: Any) -> MutantResult:
    row = read_matrix().get(name) if matrix_file().is_file() else None
    return search(CODE[name], hint=row.killed_by.get(STATE_MACHINE) if row else None, **options)


def _renew_hints(mutants: Sequence[Mutant], cores: int, terminal: Terminal) -> Outcome:
    """Kills each mutant again as the matrix says, and stores the runs that did it."""
    rows = read_matrix()
    outdated: list[str] = []

    def add(result: tuple[str, Row | None]) -> None:
        name, row = result
        if row is None:
            outdated.append(name)
        elif row != rows[name]:
            rows[name] = row
            write_matrix(rows)
        meter.advance(1)

    with terminal.progress("mutants", len(mutants)) as meter:
        if error := run_seeds(_new_hints, [mutant.name for mutant in mutants], on_result=add, cores=cores).error:
            raise EngineError(error)
    if outdated:
        terminal.show(Text(f"Some rows are outdated. Run: vsync dev mutants --code --write {' '.join(outdated)}"))
    else:
        terminal.show(Text(f"The hints in {matrix_file()} are up to date."))
    return Outcome(exit=Exit.VIOLATED if outdated else Exit.HOLDS, fields={"outdated": outdated})


def _new_hints(name: str) -> tuple[str, Row | None]:
    row = read_matrix().get(name)
    return name, None if row is None else with_new_hints(name, row)


def _as_expected(result: MutantResult) -> bool:
    """Whether a mutant is killed, or survives for a known reason."""
    return (result.first_kill is None) == (result.mutant in UNSEEN)


def _in_words(result: MutantResult) -> str:
    if (kill := result.first_kill) is None:
        return UNSEEN.get(result.mutant, "it survives")
    return f"killed by {', '.join(kill.by)} ({kill.check}) in run {kill.run}"


def _result_json(result: MutantResult) -> dict[str, Any]:
    kill = result.first_kill
    return _mutant_json(CODE[result.mutant]) | {
        "killed_by": list(kill.by) if kill else [],
        "judge": kill.check if kill else None,
        "run": kill.run if kill else None,
        "runs": kill.runs if kill else result.runs,
        "seconds": kill.seconds if kill else None,
        "sentence": kill.sentence if kill else "",
        "guarantees": result.guarantees,
        "judged": result.runs,
        "sightings": msgspec.to_builtins(result.kills),
        "explained": UNSEEN.get(result.mutant),
    }


def _mutant_json(mutant: Mutant) -> dict[str, Any]:
    return {"mutant": mutant.name, "machine": mutant.machine, "broken": mutant.broken}


def _table(results: Iterable[MutantResult]) -> Table:
    table = Table("Mutant", "Module", "What is broken", "Killed by", "Check", "Run")
    for heading in ("Runs", "Seconds"):
        table.add_column(heading, justify="right")
    table.add_column("Also killed by")
    for result in results:
        mutant, kill = CODE[result.mutant], result.first_kill
        if kill is None:
            cells = (UNSEEN.get(mutant.name, "nothing: it survives"), "", "", str(result.runs), "", "")
        else:
            others = ", ".join(each.check for each in result.kills[1:])
            cells = (", ".join(kill.by), kill.check, str(kill.run), str(kill.runs), f"{kill.seconds:.1f}", others)
        table.add_row(*map(Text, (mutant.name, mutant.machine, mutant.broken, *cells)))
    return table


def _summary(results: Sequence[MutantResult]) -> str:
    killed = sum(each.first_kill is not None for each in results)
    text = f"{killed} of {len(results)} mutants of the code are killed."
    unexpected = [each.mutant for each in results if not _as_expected(each)]
    return f"{text} Unexpected results: {', '.join(unexpected)}." if unexpected else text


def _models_table(results: Iterable[ModelResult]) -> Table:
    table = Table("Model", "Of", "What is broken", "Killed by")
    for heading in ("States", "Seconds"):
        table.add_column(heading, justify="right")
    for result in results:
        model, tlc = result.model, result.tlc
        killed = (tlc.violated if tlc else None) or "; ".join(result.reasons)
        numbers = (str(tlc.distinct), f"{tlc.seconds:.1f}") if tlc else ("", "")
        table.add_row(*map(Text, (model.name, model.checks, model.note, killed, *numbers)))
    return table


def _models_summary(results: Sequence[ModelResult]) -> str:
    dead = sum(result.as_expected for result in results)
    return f"{dead} of {len(results)} mutants of the specification are killed, by the property that is named."


def _list(mutants: Iterable[Mutant]) -> Table:
    table = Table("Mutant of the code", "Module", "What is broken", "State machine", "Its rule")
    for mutant in mutants:
        rule = mutant.killer if mutant.search else ""
        table.add_row(*map(Text, (mutant.name, mutant.machine, mutant.broken, mutant.search, rule)))
    return table


def _list_of_models(models: Iterable[Model]) -> Table:
    table = Table("Mutant of the specification", "Of", "What is broken", "Killed by", "Tier")
    for model in models:
        table.add_row(*map(Text, (model.name, model.checks, model.note, model.by or "", model.tier)))
    return table
