"""`vsync models`: checks models of the specification with TLC, and compares the results with `models.toml`.

By default the quick models are checked, with `--full` all. The name of a model selects this model, even if it is slow.
The name of a module selects the models that check it. A model is violated if its result is not the expected one, and
not judged if TLC gives no verdict. `--distributed` uses TLC's distributed mode, with a server and several workers on
this machine. That mode cannot check temporal properties, so models that have some are checked in the ordinary way.
`--engine apalache` uses another model checker and other models: see `vsync.cli.symbolic`.
A name that is a file selects a model of your own: see `vsync.cli.own_models`.

JSON: `models`, a list of objects, see `vsync.engines.models.results_json`; with `--list` only the expected results
(`model`, `checks`, `kind`, `tier`, `note`, `expected`, `by`, `states`, `depth`); with `--pin` also `pinned`, the names
of the models whose counts were rewritten. If one model is checked and violated, `found` is its counterexample: a list
of `state`, `action` and `changes`. With `--counterexamples` it is `counterexamples`, the paths of the files.

Spec: each `models.toml` below `spec/`.
"""

import argparse
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

from rich.text import Text

from vsync.cli import counterexamples, model_answers, own_models, symbolic
from vsync.cli.options import positive
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Meter, Terminal
from vsync.engines.models import (
    Model,
    ModelEvent,
    ModelFinished,
    ModelProgressed,
    ModelResult,
    ModelStarted,
    load_models,
    results_json,
    results_table,
    run_models,
    select,
)
from vsync.engines.pins import update_pins
from vsync.engines.tlc import Verdict
from vsync.errors import InputError
from vsync.locate import module_folders, spec_directory

LONG = 100
"""So many models take so long that each has a line when it is done."""

DESCRIPTION = (
    "Check models of the specification with TLC: the quick ones, the quick ones of a module, or one by its name. Each "
    "must give the verdict and the number of states in models.toml."
)


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument("name", nargs="*", help="a model; a module: its quick models; or your own .cfg file")
    command.add_argument("--full", action="store_true", help="all models, not only the quick ones")
    command.add_argument("--all", action="store_true", help="show a table of the models, with bounds and counts")
    command.add_argument("--list", action="store_true", help="only list the models")
    command.add_argument("--pin", action="store_true", help="write the counts of this run into models.toml")
    command.add_argument("--cores", type=positive, help="how many cores to use (all)")
    command.add_argument(
        "--distributed", action="store_true", help="use TLC's distributed mode, with a worker for each core"
    )
    command.add_argument("--engine", choices=("tlc", "apalache"), default="tlc", help="the model checker (tlc)")
    command.add_argument(
        "--time-limit", type=positive, metavar="SECONDS", help="with apalache: the limit for each question (600)"
    )
    command.add_argument(
        "--counterexamples",
        type=Path,
        metavar="DIR",
        help="write counterexamples into this directory, as text and as traces",
    )
    add_spec_directory(command)


def add_spec_directory(command: argparse.ArgumentParser) -> None:
    """Declares where the models are."""
    command.add_argument(
        "--spec-directory",
        type=Path,
        metavar="DIR",
        help="the directory of the models (that of this package)",
    )


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    if arguments.engine == "apalache":
        if arguments.distributed:
            raise InputError("expected --distributed with --engine tlc only; leave it out")
        return symbolic.run(arguments, terminal)
    if any(map(own_models.is_file, arguments.name)):
        return own_models.run(arguments, terminal)
    if arguments.time_limit:
        raise InputError("expected --time-limit with --engine apalache only; leave it out")
    path, models = chosen(arguments.spec_directory, arguments.name, full=arguments.full)
    more = Text(model_answers.more(load_models(path), models, arguments.name), style="dim")
    if arguments.list:
        terminal.show(*model_answers.listed(models), *([more] if more else []))
        return Outcome(exit=Exit.HOLDS, fields={"models": [_as_json(model) for model in models]})
    results = checked(
        models, terminal, cores=arguments.cores, distributed=arguments.distributed, each=len(models) > LONG
    )
    if arguments.all:
        terminal.show(results_table(results))
    else:
        many = terminal.is_screen and len(results) > model_answers.MANY
        terminal.show(*(model_answers.of_modules if many else model_answers.of_models)(results))
    terminal.show(*([model_answers.summary(results)] if len(results) != 1 else []), *([more] if more else []))
    if arguments.distributed:
        terminal.show(Text(_how_distributed(results)))
    fields: dict[str, Any] = {
        "models": results_json(results),
        **counterexamples.told(results, arguments.counterexamples, terminal),
    }
    if arguments.pin:
        fields["pinned"] = list(update_pins(results))
        terminal.say(f"pinned in {path}: {', '.join(fields['pinned']) or 'nothing new'}")
    return Outcome(exit=exit_of(results), fields=fields)


def chosen(directory: Path | None, names: Iterable[str], *, full: bool) -> tuple[Path, tuple[Model, ...]]:
    """Returns the directory of the models, and those of them that are meant. Raises InputError for unknown names."""
    path = directory or spec_directory()
    return path, select(load_models(path), names, None if full else "quick")


def checked(
    models: Sequence[Model], terminal: Terminal, *, cores: int | None, distributed: bool = False, each: bool = False
) -> list[ModelResult]:
    """Returns the results of the models, with progress on the way: with `each` a line for every one that is done."""
    with terminal.progress("models", len(models)) as meter:
        return run_models(
            models,
            cores=cores,
            on_event=_Told(meter, each=each).tell,
            library=module_folders() if models else (),
            distributed=distributed,
        )


def exit_of(results: Iterable[ModelResult]) -> Exit:
    """Returns the exit code for results."""
    return Exit.worst(map(_exit, results))


def _how_distributed(results: Sequence[ModelResult]) -> str:
    """Returns in a sentence which of the models the distributed mode has checked."""
    ordinary = [result.model.name for result in results if not result.distributed]
    some = f"TLC's distributed mode has checked {len(results) - len(ordinary)} of them"
    if not ordinary:
        return f"{some}."
    return f"{some}; the ordinary one those with properties, which the other does not check: {', '.join(ordinary)}."


def _exit(result: ModelResult) -> Exit:
    if result.as_expected:
        return Exit.HOLDS
    judged = result.tlc is not None and (result.tlc.verdict is Verdict.HOLDS or result.tlc.verdict.violated)
    return Exit.VIOLATED if judged else Exit.NOT_CHECKED


class _Told:
    """Tells a meter what happens to the models."""

    def __init__(self, meter: Meter, *, each: bool) -> None:
        self._meter = meter
        self._each = each
        self._running: dict[str, str] = {}

    def tell(self, event: ModelEvent) -> None:
        match event:
            case ModelStarted(model=model):
                self._running[model.name] = model.name
            case ModelProgressed(model=model, progress=progress):
                self._running[model.name] = f"{model.name} ({progress.distinct} states)"
            case ModelFinished(result=result):
                self._running.pop(result.model.name, None)
                worth_a_line = self._each or not result.as_expected
                self._meter.advance(1, f"{result.model.name}: {_told(result)}" if worth_a_line else "")
        self._meter.note(", ".join(self._running.values()))


def _told(result: ModelResult) -> str:
    if not result.as_expected:
        return "; ".join(result.reasons)
    assert result.tlc is not None, "what is as expected has been judged"
    said = f"violates {result.tlc.violated}, as it must" if result.tlc.violated else "holds"
    return f"{said}, {result.tlc.distinct} states, {result.tlc.seconds:.1f} s"


def _as_json(model: Model) -> dict[str, Any]:
    return {
        "model": model.name,
        "checks": model.checks,
        "kind": model.kind,
        "tier": model.tier,
        "note": model.note,
        "expected": model.verdict,
        "by": model.by,
        "states": model.states,
        "depth": model.depth,
    }
