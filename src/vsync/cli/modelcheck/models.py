"""`vsync models`: checks models of the specification with TLC, and compares the results with the expected ones.

By default the quick models are checked, with `--full` all. The name of a model selects that model, even if it is slow.
The name of a module selects the models that check it. A model counts as violated if its result is not the expected one,
and as not checked if TLC gives no verdict. `--distributed` uses TLC's distributed mode, with a server and several
workers on this host. That mode cannot check temporal properties, so models that have any are checked the ordinary way.
`--engine apalache` uses another model checker and other models: see `vsync.cli.modelcheck.apalache_models`.
A name that is a file selects a model of your own: see `vsync.cli.modelcheck.own_models`.
`--export` writes the models into a folder instead of checking them: see `vsync.cli.modelcheck.exported_models`.

JSON: `models`, an object for each model, and `unread`, a sentence for each file that should have been read.
- With `--list`, a model has only `model`, `checks`, `kind`, `tier`, `note`, `expected`, `by`, `states` and `depth`.
- A run adds `verdict`, `violated`, `as_expected`, `reasons` (if not), `pinned`, `generated`, `counterexample_length`,
  `runs` (if random), `seconds`, `workers`, `distributed`, `tlc` (its version), `formulas`, `bounds`, `files`, and the
  cases that were reached or not: `premises`, `unreached` and `never_reached`.
- If one model is checked and violated, `found` lists the states of its counterexample, with `state`, `action`,
  `changes`, `told` and `variables`. `conclusion` then has `finding`, `rule`, `argument`, `source`, `legend` and
  `formulas`. With `--counterexamples`, `counterexamples` has the paths of the files instead.
- With `--pin`, `pinned` names the models whose counts were rewritten.

Spec: each `models.toml` below `spec/`.
"""

import argparse
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import Any

from rich.text import Text

from vsync.cli.modelcheck import (
    apalache_models,
    counterexamples,
    exported_models,
    model_report,
    own_models,
    unread_files,
)
from vsync.cli.options import positive, refuse_beside
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Meter, Terminal
from vsync.errors import InputError
from vsync.locate import module_folders, spec_directory
from vsync.modelcheck.catalog.checked import CheckedModels, forget_removed
from vsync.modelcheck.catalog.models import Model, load_models, select
from vsync.modelcheck.catalog.pins import as_pinned, update_pins
from vsync.modelcheck.catalog.reports import results_json, results_table
from vsync.modelcheck.catalog.running import (
    ModelEvent,
    ModelFinished,
    ModelProgressed,
    ModelResult,
    ModelStarted,
    run_models,
)
from vsync.modelcheck.catalog.twins import including_twins
from vsync.modelcheck.tlc.tlc import TlcVerdict

LONG_RUN_MODELS = 100
"""With more models than this, a line is printed as each one finishes."""

DESCRIPTION = (
    "Model-check the TLA+ specification with TLC: all quick models, the quick models of a module, or one model by "
    "name. Each must give its expected verdict and any recorded number of states; a model with a planted bug "
    "must be violated. Given a .cfg file, check a model of your own. If you check one model and it is violated, its "
    "counterexample is told step by step, with the reason why it is one. Needs Java."
)
EXAMPLES = ("vsync models --list", "vsync models Flush", "vsync models MCFlush_ForwardsNothing")
EXIT_CODES = {
    0: "every model gave its expected result, or your own model holds",
    1: "a model gave another result, or your own model is violated",
    2: "something was not checked: invalid input, an edited file that no model read, no Java, or Ctrl-C",
}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the command."""
    parser.add_argument("name", nargs="*", metavar="NAME", help="a model, a module, or a .cfg file of your own")
    parser.add_argument("--full", action="store_true", help="include slow models, and the twins of planted bugs")
    parser.add_argument(
        "--changed", action="store_true", help="like --full, but only those that have changed since their last --pin"
    )
    parser.add_argument("--all", action="store_true", help="show a table of the models, with bounds and counts")
    parser.add_argument("--list", action="store_true", help="list the models without checking them")
    parser.add_argument(
        "--pin", action="store_true", help="record the results in results.toml; if there is none, in the models' tables"
    )
    parser.add_argument("--cores", type=positive, metavar="N", help="cores for TLC (default: all)")
    parser.add_argument(
        "--distributed", action="store_true", help="use TLC's distributed mode for models that allow it"
    )
    parser.add_argument("--engine", choices=("tlc", "apalache"), default="tlc", help="the model checker (default: tlc)")
    parser.add_argument(
        "--time-limit", type=positive, metavar="SECONDS", help="with apalache: the limit per query (default: none)"
    )
    parser.add_argument(
        "--variables", action="store_true", help="show each step's TLA+ action and variables, and the formulas"
    )
    parser.add_argument(
        "--counterexamples",
        type=Path,
        metavar="DIR",
        help="write counterexamples into this directory",
    )
    parser.add_argument(
        "--export",
        type=Path,
        metavar="DIR",
        help="only write the models and their modules into this directory, for plain TLC, the Toolbox or Apalache",
    )
    add_spec_directory(parser)


def add_spec_directory(parser: argparse.ArgumentParser) -> None:
    """Add the option `--spec-directory`."""
    parser.add_argument(
        "--spec-directory",
        type=Path,
        metavar="DIR",
        help="the directory of the models and modules (default: the bundled specification)",
    )


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command."""
    refuse_beside(
        arguments, "--list", ["--pin", "--distributed", "--counterexamples", "--variables"], why="it checks nothing"
    )
    if arguments.engine == "apalache":
        for option in ("changed", "distributed", "variables"):
            if getattr(arguments, option):
                raise InputError(f"--{option} requires --engine tlc")
        return apalache_models.run(arguments, terminal)
    if any(map(own_models.is_file, arguments.name)):
        return own_models.run(arguments, terminal)
    if arguments.time_limit:
        raise InputError("--time-limit requires --engine apalache")
    full = arguments.full or arguments.changed
    path, selected = select_models(arguments.spec_directory, arguments.name, full=full)
    known = load_models(path)
    more = Text(model_report.skipped(known, selected, arguments.name, arguments.spec_directory), style="dim")
    if not selected and not arguments.list:
        raise InputError(f"{path} has no {'quick ' if known else ''}model. {more.plain or 'Add one to models.toml.'}")
    has_twins = arguments.changed or (full and not arguments.export and not arguments.list)
    models = including_twins(selected) if has_twins else selected
    if arguments.pin and not arguments.export and not arguments.list:
        forget_removed(path)
    if arguments.changed and not (models := CheckedModels(path, models, module_folders()).changed()):
        terminal.show(Text("No model has changed since TLC checked it."))
        return _with_unread(Outcome(exit=Exit.HOLDS, fields={"models": []}), known, (), arguments, terminal)
    if arguments.export:
        return exported_models.for_tlc(models, arguments, terminal)
    if arguments.list:
        terminal.show(*model_report.listed(models), *([more] if more else []))
        return Outcome(exit=Exit.HOLDS, fields={"models": [_as_json(model) for model in models]})
    return _check(models, known, path, more, arguments, terminal)


def _check(
    models: Sequence[Model],
    known: Sequence[Model],
    path: Path,
    more: Text,
    arguments: argparse.Namespace,
    terminal: Terminal,
) -> Outcome:
    """Check the models and show the results, followed by the sentence `more` about skipped models."""
    record = CheckedModels(path, models, module_folders()) if arguments.pin else None
    pinned: list[str] = []

    def pin(result: ModelResult) -> None:
        if record:
            pinned.extend(update_pins([result]))
            record.record(result)

    results = check_models(
        models,
        terminal,
        cores=arguments.cores,
        distributed=arguments.distributed,
        watches=True,
        for_stories=bool(arguments.counterexamples),
        verbose=len(models) > LONG_RUN_MODELS,
        on_result=pin,
    )
    if len(results) != 1:
        terminal.show(*model_report.summary(results))
    # A model that this very run has pinned is not reported as "not pinned".
    shown = [as_pinned(result) if arguments.pin and result.as_expected else result for result in results]
    if arguments.all:
        terminal.show(results_table(shown))
    elif len(results) == 1:
        terminal.show(*model_report.of_single(shown[0]))
    else:
        many = terminal.is_screen and len(results) > model_report.MODEL_LINES_MAX
        terminal.show(*(model_report.of_modules if many else model_report.of_models)(shown))
    if more:
        terminal.show(more)
    if arguments.distributed:
        terminal.show(Text(_how_distributed(results)))
    fields: dict[str, Any] = {
        "models": results_json(results),
        **counterexamples.report(results, arguments, terminal),
    }
    terminal.show(*model_report.files_read(each.files for each in results))
    if arguments.pin:
        fields["pinned"] = [model.name for model in models if model.name in pinned]
        terminal.say(f"pinned in {path}: {', '.join(fields['pinned']) or 'nothing new'}")
    return _with_unread(Outcome(exit=exit_of(results), fields=fields), known, results, arguments, terminal)


def _with_unread(
    outcome: Outcome,
    known: Sequence[Model],
    results: Sequence[ModelResult],
    arguments: argparse.Namespace,
    terminal: Terminal,
) -> Outcome:
    """Name the author's files that were not read. A check of the whole directory then does not count as holding."""
    directory = arguments.spec_directory
    sentences = [] if arguments.name else [*unread_files.unlisted(directory, known)]
    if not arguments.changed and all(each.tlc for each in results):
        sentences += unread_files.unread(directory, known, {path for each in results for path in each.files})
    terminal.show(*(Text(each, style="yellow") for each in sentences))
    is_incomplete = sentences and not arguments.name and outcome.exit is Exit.HOLDS
    return Outcome(
        exit=Exit.NOT_CHECKED if is_incomplete else outcome.exit, fields={**outcome.fields, "unread": sentences}
    )


def select_models(directory: Path | None, names: Iterable[str], *, full: bool) -> tuple[Path, tuple[Model, ...]]:
    """Return the directory of the models, and the models that the names select. Raises InputError for unknown names."""
    path = directory or spec_directory()
    return path, select(load_models(path), names, None if full else "quick")


def check_models(
    models: Sequence[Model],
    terminal: Terminal,
    *,
    cores: int | None,
    distributed: bool = False,
    watches: bool = False,
    for_stories: bool = False,
    verbose: bool = False,
    on_result: Callable[[ModelResult], None] = lambda _: None,
) -> list[ModelResult]:
    """Check the models while showing progress; with `verbose`, print a line as each one finishes."""
    with terminal.progress("models", len(models)) as meter:
        return run_models(
            models,
            cores=cores,
            on_event=_ProgressReporter(meter, on_result, verbose=verbose).on_event,
            library=module_folders() if models else (),
            distributed=distributed,
            watches=watches,
            for_stories=for_stories,
        )


def exit_of(results: Iterable[ModelResult]) -> Exit:
    """Return the exit code for results."""
    return Exit.worst(map(_exit, results))


def _how_distributed(results: Sequence[ModelResult]) -> str:
    """Return a sentence that says which models ran in distributed mode."""
    ordinary = [result.model.name for result in results if not result.distributed]
    some = f"TLC's distributed mode checked {len(results) - len(ordinary)} of them"
    if not ordinary:
        return f"{some}."
    return f"{some}. Temporal properties or cases to reach needed the ordinary mode: {', '.join(ordinary)}."


def _exit(result: ModelResult) -> Exit:
    if result.as_expected:
        return Exit.HOLDS
    has_verdict = result.tlc is not None and (result.tlc.verdict is TlcVerdict.HOLDS or result.tlc.verdict.violated)
    return Exit.VIOLATED if has_verdict else Exit.NOT_CHECKED


class _ProgressReporter:
    """Shows the progress of the models on a meter, and passes on each result."""

    def __init__(self, meter: Meter, on_result: Callable[[ModelResult], None], *, verbose: bool) -> None:
        self._on_result = on_result
        self._meter = meter
        self._verbose = verbose
        self._running: dict[str, str] = {}

    def on_event(self, event: ModelEvent) -> None:
        match event:
            case ModelStarted(model=model):
                self._running[model.name] = model.name
            case ModelProgressed(model=model, progress=progress):
                self._running[model.name] = f"{model.name} ({progress.distinct} states)"
            case ModelFinished(result=result):
                self._running.pop(result.model.name, None)
                self._on_result(result)
                worth_a_line = self._verbose or not result.as_expected
                self._meter.advance(1, f"{result.model.name}: {_describe(result)}" if worth_a_line else "")
        self._meter.note(", ".join(self._running.values()))


def _describe(result: ModelResult) -> str:
    return model_report.in_a_line(result) + (f" ({result.tlc.seconds:.1f} s)" if result.tlc else "")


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
