"""`vsync dev mutants`: plants bugs in the code and in the specification, and shows which check finds each.

For each mutant of the code, the checks in `vsync.dev.mutants.hunt` are tried one after the other until one finds the
bug: the streaming judge with every guarantee, TLC with the actions of the specification, the assertions in the code,
whether runs settle, the state machines of the tests, and the fuzzer. `--all-judges` tries all of them. A mutant of the
specification is a model of kind *planted bug*; TLC must find the named property violated. The last table shows, for
each guarantee, the mutants that only this guarantee finds.

The verdict is "violated" if a mutant survives without a known reason, or if TLC does not find a planted bug. It is "not
judged" if TLC gives no verdict, or if a mutant survives whose state machine could not run.

Results are written to the file `--output` as they come; with `--write`, to `vsync-mutants.json` until they are
complete. `--resume` continues after an interruption. `--write` stores the results as the matrix from which the tests
repeat the runs, and renews the table in `src/vsync/dev/mutants/README.md`.

JSON: `code`, a list of objects: `mutant`, `machine`, `broken`, `killed_by` (names), `judge`, `run`, `runs`, `seconds`,
`sentence`, `guarantees` (in how many runs each is violated), `judged` (runs), `sightings` (one for each judge that saw
it), `explained` (why no judge is expected to see it, or null); `spec`, as `models` of `vsync models`; `only_killers`,
by guarantee, an object with `code` and `traces` (names), and `reason`. With `--list` only what there is.

Spec: the models of kind planted bug.
"""

import argparse
import difflib
import os
import time
from collections.abc import Iterable, Sequence
from functools import partial
from pathlib import Path
from typing import Any

import attrs
from rich.table import Table
from rich.text import Text

from vsync.cli.models import add_spec_directory, checked, exit_of
from vsync.cli.models import chosen as chosen_models
from vsync.cli.options import positive
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.dev.mutants import only_killers
from vsync.dev.mutants.catalogue import CODE, chosen
from vsync.dev.mutants.hunt import JUDGES, RUNS, STATE_MACHINE, Row, hunt
from vsync.dev.mutants.matrix import MATRIX, read_matrix, row_as_json, write_matrix
from vsync.dev.mutants.planting import Mutant
from vsync.dev.mutants.state_machines import missing
from vsync.dev.mutants.summary import renew_summary
from vsync.dev.mutants.unseen import UNSEEN
from vsync.engines.models import Model, ModelResult, results_json
from vsync.errors import InputError
from vsync.jobs.workers import results_of

DESCRIPTION = (
    "Plant bugs in the code and run it with seeded faults; plant bugs in the specification and check its models. Show "
    "which check finds each bug. All bugs are tried, or those that you name."
)

UNFINISHED = "vsync-mutants.json"
"""Where `--write` keeps what it has found so far, in the working directory."""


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
        "--runs", type=positive, default=RUNS, metavar="N", help=f"the largest number of runs for each mutant ({RUNS})"
    )
    command.add_argument("--seed", type=int, default=1, metavar="N", help="the seed of the first run (1)")
    command.add_argument("--all-judges", action="store_true", help="ask every judge, also after one has found the bug")
    command.add_argument(
        "-o", "--output", type=Path, metavar="FILE", help="write the results there as JSON, while they come"
    )
    command.add_argument("--resume", action="store_true", help="continue an interrupted run")
    command.add_argument("--write", action="store_true", help="store the results in the matrix that the tests use")
    command.add_argument("--cores", type=positive, help="how many cores to use (all)")
    add_spec_directory(command)


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    mutants, models = meant(arguments)
    if arguments.list:
        terminal.show(_list(mutants), _list_of_models(models))
        listed = {"code": list(map(_mutant_json, mutants)), "spec": [{"model": model.name} for model in models]}
        return Outcome(exit=Exit.HOLDS, fields=listed)
    began = time.monotonic()
    rows = hunted(mutants, arguments, terminal)
    results = checked(models, terminal, cores=arguments.cores) if models else []
    killers = only_killers.found({row.mutant: row for row in rows})
    if mutants:
        terminal.show(_table(rows), Text(_summary(rows)))
    if models:
        terminal.show(_models_table(results), Text(_models_summary(results)))
    if not arguments.name and mutants:
        terminal.show(only_killers.table(killers))
    fields = {
        "code": [as_json(row) for row in rows],
        "spec": results_json(results),
        "only_killers": {name: attrs.asdict(each) for name, each in killers.items()},
        "seconds": round(time.monotonic() - began, 1),
    }
    _keep(arguments, rows, terminal)
    survivors = [row.mutant for row in rows if not as_known(row)]
    open_questions = [name for name in survivors if CODE[name].search] if missing() else []
    ends = [Exit.VIOLATED if len(survivors) > len(open_questions) else Exit.HOLDS, exit_of(results)]
    if not open_questions:
        return Outcome(exit=Exit.worst(ends), fields=fields)
    sentence = f"not known of {', '.join(open_questions)}: their state machines were not asked: {missing()}"
    terminal.say(sentence)
    return Outcome(exit=Exit.NOT_JUDGED, fields=fields, error=sentence)


def meant(arguments: argparse.Namespace) -> tuple[list[Mutant], list[Model]]:
    """Returns the mutants of the code and the models that are meant. Raises InputError for an unknown name."""
    both = arguments.code == arguments.spec
    known = {*CODE, *(mutant.machine for mutant in CODE.values())}
    of_code = [name for name in arguments.name if name in known]
    mutants = chosen(of_code) if of_code or not arguments.name else []
    full = arguments.full or bool(arguments.name)
    _, every = chosen_models(arguments.spec_directory, (), full=full)
    of_spec = {name for model in every for name in (model.name, model.checks)}
    for name in arguments.name:
        if name not in known | of_spec:
            near = difflib.get_close_matches(name, known | of_spec, n=1)
            hint = f"did you mean {near[0]}?" if near else "`vsync mutants --list` shows all"
            raise InputError(f"expected a mutant, a machine, a model or a module, came {name!r}: {hint}")
    models = [
        model
        for model in every
        if model.kind == "planted bug" and (not arguments.name or {model.name, model.checks} & set(arguments.name))
    ]
    if arguments.write and not (mutants and (both or arguments.code)):
        raise InputError("expected --write with mutants of the code, came none; leave out --spec and what is no mutant")
    return (mutants if both or arguments.code else []), (models if both or arguments.spec else [])


def hunted(mutants: Sequence[Mutant], arguments: argparse.Namespace, terminal: Terminal) -> list[Row]:
    """Returns what became of the mutants, in their order, with progress on the way."""
    judges = [judge for judge in JUDGES if judge != STATE_MACHINE or not missing()]
    if len(judges) < len(JUDGES) and mutants:
        terminal.say(f"The state machines of the tests are not asked: {missing()}")
    work = partial(
        _hunt, runs=arguments.runs, first=arguments.seed, judges=tuple(judges), everyone=arguments.all_judges
    )
    cores = min(arguments.cores or os.cpu_count() or 1, max(1, len(mutants)))
    growing = _growing(arguments)
    rows = read_matrix(growing) if arguments.resume and growing and growing.is_file() else {}
    left = [mutant.name for mutant in mutants if mutant.name not in rows]
    with terminal.progress("mutants", len(mutants)) as meter:
        meter.advance(len(mutants) - len(left))
        for row in results_of(work, left, cores=cores):
            rows[row.mutant] = row
            if growing:
                write_matrix(rows.values(), growing)
            meter.advance(1, f"{row.mutant}: {told(row)}")
    return [rows[mutant.name] for mutant in mutants]


def _growing(arguments: argparse.Namespace) -> Path | None:
    """Returns where to write what is found as it comes."""
    output: Path | None = arguments.output
    return output or (Path(UNFINISHED) if arguments.write or arguments.resume else None)


def _hunt(name: str, *, runs: int, first: int, judges: tuple[str, ...], everyone: bool) -> Row:
    known = read_matrix().get(name) if MATRIX.is_file() else None
    return hunt(CODE[name], runs=runs, first=first, judges=judges, everyone=everyone, known=known)


def as_known(row: Row) -> bool:
    """A mutant is killed, unless it is known to be out of reach."""
    return (row.killed is None) == (row.mutant in UNSEEN)


def told(row: Row) -> str:
    """What became of a mutant, in a few words."""
    if row.killed is None:
        return UNSEEN.get(row.mutant, "it survives")
    return f"killed by {', '.join(row.killed.by)} ({row.killed.judge}) in run {row.killed.run}"


def as_json(row: Row) -> dict[str, Any]:
    """A row as the result has it."""
    killed, fields = row.killed, row_as_json(row)
    return _mutant_json(CODE[row.mutant]) | {
        "killed_by": list(killed.by) if killed else [],
        "judge": killed.judge if killed else None,
        "run": killed.run if killed else None,
        "runs": killed.runs if killed else row.runs,
        "seconds": killed.seconds if killed else None,
        "sentence": killed.sentence if killed else "",
        "guarantees": fields["guarantees"],
        "judged": row.runs,
        "sightings": fields["sightings"],
        "explained": UNSEEN.get(row.mutant),
    }


def _mutant_json(mutant: Mutant) -> dict[str, Any]:
    return {"mutant": mutant.name, "machine": mutant.machine, "broken": mutant.broken}


def _keep(arguments: argparse.Namespace, rows: Sequence[Row], terminal: Terminal) -> None:
    """Writes the matrix where it is wanted."""
    if arguments.write:
        if not arguments.output:
            Path(UNFINISHED).unlink(missing_ok=True)
        write_matrix([*(read_matrix().values() if arguments.name else ()), *rows])
        where = renew_summary(read_matrix())
        terminal.say(f"written: {MATRIX}, {where}")


def _table(rows: Iterable[Row]) -> Table:
    table = Table("Mutant", "Machine", "What is broken", "Killed by", "TraceChecker", "Run")
    for heading in ("Runs", "Seconds"):
        table.add_column(heading, justify="right")
    table.add_column("Seen too by")
    for row in rows:
        mutant, killed = CODE[row.mutant], row.killed
        if killed is None:
            reason = UNSEEN.get(row.mutant, "nothing: it survives")
            cells = (row.mutant, mutant.machine, mutant.broken, reason, "", "", str(row.runs), "", "")
        else:
            others = ", ".join(each.judge for each in row.sightings[1:])
            numbers = (str(killed.run), str(killed.runs), f"{killed.seconds:.1f}")
            cells = (row.mutant, mutant.machine, mutant.broken, ", ".join(killed.by), killed.judge, *numbers, others)
        table.add_row(*map(Text, cells))
    return table


def _summary(rows: Sequence[Row]) -> str:
    dead = sum(row.killed is not None for row in rows)
    text = f"{dead} of {len(rows)} mutants of the code are killed."
    wrong = [row.mutant for row in rows if not as_known(row)]
    return f"{text} Not as known: {', '.join(wrong)}." if wrong else text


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
    table = Table("Mutant of the code", "Machine", "What is broken", "State machine", "Its rule")
    for mutant in mutants:
        rule = mutant.killer if mutant.search else ""
        table.add_row(*map(Text, (mutant.name, mutant.machine, mutant.broken, mutant.search, rule)))
    return table


def _list_of_models(models: Iterable[Model]) -> Table:
    table = Table("Mutant of the specification", "Of", "What is broken", "Killed by", "Tier")
    for model in models:
        table.add_row(*map(Text, (model.name, model.checks, model.note, model.by or "", model.tier)))
    return table
