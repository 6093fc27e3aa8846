"""`vsync models`: checks models of the specification with TLC, and compares the results with the expected ones.

By default the quick models are checked, with `--full` all. The name of a model selects that model, even if it is slow.
The name of a module selects the models that check it; `vsync.modelcheck.catalog.selection` chooses the quick ones, also
after an edit. A model counts as violated if its result is not the expected one,
and as not checked if TLC gives no verdict. `--distributed` uses TLC's distributed mode, with a server and several
workers on this host. That mode cannot check temporal properties, so models that have any are checked the ordinary way.
`--engine apalache` uses another model checker and other models: see `vsync.cli.modelcheck.apalache_models`.
A name that is a file selects a model of your own: see `vsync.cli.modelcheck.own_models`.
`--constant`, `--runs`, `--steps` and `--seed` check one model with changes: see `vsync.cli.modelcheck.changed_models`.
`--export` writes the models into a folder instead of checking them: see `vsync.cli.modelcheck.exported_models`.

JSON: `models`, an object for each model, and `unread`, a sentence for each file that should have been read.
`affected_not_run` names the models that an edit affects, and that this command has not checked.
- With `--list`, a model has only `model`, `checks`, `kind`, `tier`, `note`, `expected`, `by`, `states`, `depth`
  and `pinned_with_tlc_cache`.
- A run adds `verdict`, `violated`, `as_expected`, `reasons` (if not), `pinned`, `generated`, `counterexample_length`,
  `runs` (if random), `seconds`, `workers`, `distributed`, `tlc` (its version), `formulas`, `bounds`, `files`, and the
  cases that were reached or not: `premises`, `unreached` and `never_reached`. `resumed` marks an earlier result.
  `warnings` has a text for each likely mistake in the model, and `printed` the values that the model has printed.
  `undecided` names the properties of liveness that have no verdict; `verdict` is then `liveness undecided`.
  `tlc_cache` says that the result rests on the cache of a TLC other than the bundled one.
- If one model is checked and violated, `found` lists the states of its counterexample, with `state`, `action`,
  `changes`, `told`, `variables` and `forbidden`. `conclusion` then has `finding`, `rule`, `argument`, `source`,
  `legend` and `formulas`. With `--counterexamples`, `counterexamples` has the paths of the files instead.
- With `--pin`, `pinned` names the models whose counts were rewritten.
- For a changed model, as with `--constant`, `notes` has the remarks on its pinned counts, premises and cases.

Spec: each `models.toml` below `spec/`.
"""

import argparse
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

from rich.text import Text

from vsync.cli.layout import counted
from vsync.cli.modelcheck import (
    apalache_models,
    changed_models,
    counterexamples,
    edit_verdict,
    exported_models,
    model_changes,
    model_report,
    model_runs,
    own_models,
    tlc_cache,
    unread_files,
)
from vsync.cli.modelcheck.model_runs import check_models as check_models
from vsync.cli.options import positive, refuse_beside
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.files.locate import module_folders, spec_directory
from vsync.modelcheck.catalog.checked import CheckedModels, convert_checked_toml, forget_removed
from vsync.modelcheck.catalog.models import TWIN, Model, load_models, select
from vsync.modelcheck.catalog.pins import as_pinned
from vsync.modelcheck.catalog.ranking import record_seconds
from vsync.modelcheck.catalog.reports import results_json, results_table
from vsync.modelcheck.catalog.running import (
    ModelResult,
)
from vsync.modelcheck.catalog.selection import Selection
from vsync.modelcheck.catalog.twins import including_twins
from vsync.modelcheck.catalog.unread import look_at_unchanged

LONG_RUN_MODELS = 100
"""With more models than this, a line is printed as each one finishes."""

DESCRIPTION = (
    "Model-check the TLA+ specification with TLC: all quick models, the quick models of a module, or one model by "
    "name. After an edit, the quick models are those most likely to refute it, whatever their module. "
    "Each must give its expected verdict and any recorded number of states; a model with a planted bug "
    "must be violated. Given a .cfg file, check a model of your own. If you check one model and it is violated, its "
    "counterexample is told step by step, with the reason why it is one. Needs Java."
)
EXAMPLES = (
    "vsync models --list",
    "vsync models Flush",
    "vsync models MCFlush_ForwardsNothing",
    "vsync models MCFlushAnySize --constant N=7",
)
EXIT_CODES = {
    0: "every model gave its expected result, or your own model holds",
    1: "a model gave another result, or your own model is violated",
    2: "something was not checked: invalid input, undecided liveness, an unread edited file, no Java, or Ctrl-C",
}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the command."""
    parser.add_argument("name", nargs="*", metavar="NAME", help="a model, a module, or a .cfg file of your own")
    model_changes.add_arguments(parser)
    parser.add_argument("--full", action="store_true", help="include slow models, and the twins of planted bugs")
    parser.add_argument(
        "--changed", action="store_true", help="like --full, but only those that have changed since their last --pin"
    )
    parser.add_argument("--all", action="store_true", help="after the check, show each model's bounds and counts")
    parser.add_argument("--list", action="store_true", help="list the models without checking them")
    parser.add_argument(
        "--pin", action="store_true", help="record the results in results.toml; if there is none, in the models' tables"
    )
    parser.add_argument("--cores", type=positive, metavar="N", help="cores for TLC (default: all)")
    parser.add_argument(
        "--distributed", action="store_true", help="use TLC's distributed mode where possible, on this host only"
    )
    parser.add_argument(
        "--tlc-cache",
        action="store_true",
        help="with VSYNC_TLA2TOOLS or --export: turn on that TLC's own cache for your own models",
    )
    model_runs.add_arguments(parser)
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
    if ignored := unread_files.ignored_checkout(arguments.spec_directory):
        terminal.say(ignored, "yellow")
    for skipped in unread_files.skipped_environments(arguments.spec_directory):
        terminal.say(skipped, "yellow")
    of_checks = ["--pin", "--distributed", "--counterexamples", "--variables", "--resume", "--dask"]
    refuse_beside(arguments, "--list", of_checks, why="it checks nothing")
    refuse_beside(arguments, "--export", ["--resume", "--dask"], why="it checks nothing")
    refuse_beside(arguments, "--dask", ["--cores", "--distributed"], why="each model runs on one worker of the cluster")
    model_changes.refuse_misplaced_constants(arguments)
    change = model_changes.first_option(arguments)
    if arguments.engine == "apalache":
        if change:
            raise InputError(f"{change} requires --engine tlc")
        for option in ("changed", "distributed", "variables", "resume", "dask", "tlc_cache"):
            if getattr(arguments, option):
                raise InputError(f"--{option.replace('_', '-')} requires --engine tlc")
        return apalache_models.run(arguments, terminal)
    if any(map(own_models.is_file, arguments.name)):
        return own_models.run(arguments, terminal)
    if change:
        return changed_models.run(arguments, terminal)
    if arguments.time_limit:
        raise InputError("--time-limit requires --engine apalache")
    full = arguments.full or arguments.changed
    path = arguments.spec_directory or spec_directory()
    known = tlc_cache.turned_on(load_models(path)) if arguments.tlc_cache else load_models(path)
    selection = Selection(path, known)
    selected = _selected(known, selection, arguments)
    more = Text(model_report.skipped(known, selected, arguments.name, arguments.spec_directory), style="dim")
    if not selected and not arguments.list:
        raise InputError(f"{path} has no {'quick ' if known else ''}model. {more.plain or 'Add one to models.toml.'}")
    has_twins = arguments.changed or (full and not arguments.export and not arguments.list)
    models = including_twins(selected) if has_twins else selected
    if arguments.pin and not arguments.export and not arguments.list:
        forget_removed(path)
    if arguments.changed:
        models = _changed(path, models, arguments, terminal)
    if arguments.changed and not models:
        which = f"No model of {' or '.join(arguments.name)}" if arguments.name and selection.affected else "No model"
        terminal.show(Text(f"{which} has changed since TLC checked it."))
        outcome = _with_unread(Outcome(exit=Exit.HOLDS, fields={"models": []}), known, (), arguments, terminal)
        return _with_affected(outcome, selection.affected, selection.deferred, (), arguments, terminal)
    if arguments.export:
        return exported_models.for_tlc(models, arguments, terminal)
    if arguments.list:
        terminal.show(*model_report.listed(models), *([more] if more else []))
        return Outcome(exit=Exit.HOLDS, fields={"models": [_as_json(model) for model in models]})
    return _check(models, known, selection, more, arguments, terminal)


def _selected(known: Sequence[Model], selection: Selection, arguments: argparse.Namespace) -> Sequence[Model]:
    """Return the models that the arguments select. A twin can be named too, to see its counterexample."""
    twins = {each.name: each for each in including_twins(known) if each.kind == TWIN and each.name in arguments.name}
    names = [name for name in arguments.name if name not in twins]
    others: Sequence[Model]
    if twins and not names:
        others = ()
    elif arguments.full or arguments.changed:
        others = select(known, names)
    elif arguments.export or (arguments.list and not names):
        others = select(known, names, "quick")
    else:
        others = selection.quick(names)
    return [*(model for model in others if model.name not in twins), *twins.values()]


def _changed(path: Path, models: Sequence[Model], arguments: argparse.Namespace, terminal: Terminal) -> Sequence[Model]:
    """Return the models that have changed. A check also looks at what the digests of the others do not cover."""
    changed = CheckedModels(path, models, module_folders()).changed()
    if not arguments.list and not arguments.export:
        names = {model.name for model in changed}
        for warning in look_at_unchanged([model for model in models if model.name not in names]):
            terminal.say(warning, "yellow")
    return changed


def _check(
    models: Sequence[Model],
    known: Sequence[Model],
    selection: Selection,
    more: Text,
    arguments: argparse.Namespace,
    terminal: Terminal,
) -> Outcome:
    """Check the models and show the results, followed by the sentence `more` about skipped models."""
    path = arguments.spec_directory or spec_directory()
    # Looking at all models takes seconds, which one model of an unedited specification should not wait for.
    affected = selection.affected if len(models) > 1 or selection.edits or selection.among(models) else []
    check = model_runs.Resumable(models, selection, arguments, terminal, is_long=arguments.full or arguments.changed)
    if arguments.pin:
        convert_checked_toml(path)
    record = CheckedModels(path, models, module_folders()) if arguments.pin else None

    def pin(result: ModelResult) -> None:
        if record:
            record.record(result)
            record_seconds(path, result)
            if result.model.name in record.pinned:  # a later --resume looks for a result with the new counts
                check.save(as_pinned(result))

    def keep(result: ModelResult) -> None:
        check.save(result)
        pin(result)

    for result in check.earlier:
        pin(result)
    results = check_models(
        check.due,
        terminal,
        cores=arguments.cores,
        distributed=arguments.distributed,
        watches=True,
        for_stories=bool(arguments.counterexamples),
        verbose=len(models) > LONG_RUN_MODELS,
        on_result=keep,
        scheduler=arguments.dask,
    )
    results = check.with_earlier(results)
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
    if arguments.all or len(results) != 1:
        terminal.show(*model_report.held_beside_undecided(results))
    terminal.show(*model_report.messages(results), *model_report.on_deadlocks(results))
    if more:
        terminal.show(more)
    if arguments.distributed:
        terminal.show(Text(_how_distributed(results)))
    fields: dict[str, Any] = {
        "models": results_json(results),
        **counterexamples.report(results, arguments, terminal),
    }
    terminal.show(*model_report.files_read(each.files for each in results))
    if record:
        fields["pinned"] = [model.name for model in models if model.name in record.pinned]
        terminal.say(f"pinned in {path}: {', '.join(fields['pinned']) or 'no new counts'}")
        if record.renewed:
            renewed = counted(len(record.renewed), "model")
            terminal.say(f"TLC's result is now recorded for the present text of {renewed}.")
    outcome = _with_unread(Outcome(exit=exit_of(results), fields=fields), known, results, arguments, terminal)
    # A model without any record is new, and says nothing of an edit.
    is_edited = bool(selection.edits) or any(model.recorded for model in affected)
    answer = [edit_verdict.sentence(results) if is_edited else "", "" if record else model_report.new_counts(results)]
    if any(answer):
        style = "bold red" if any(result.is_wrong for result in results) else "bold"
        terminal.show(Text(" ".join(filter(None, answer)), style=style))
    return _with_affected(outcome, affected, selection.deferred, results, arguments, terminal)


def _with_affected(
    outcome: Outcome,
    affected: Sequence[Model],
    deferred: Sequence[Model],
    results: Sequence[ModelResult],
    arguments: argparse.Namespace,
    terminal: Terminal,
) -> Outcome:
    """End with what an edit still needs. The exit code is only about the models that were asked for."""
    left = model_runs.what_is_left(affected, results, arguments)
    left = left or model_runs.what_is_deferred(deferred, results, arguments)
    if left:
        terminal.show(Text(left, style="yellow"))
    fields = {**outcome.fields, "affected_not_run": model_runs.not_run([*affected, *deferred], results)}
    return Outcome(exit=outcome.exit, fields=fields)


def _with_unread(
    outcome: Outcome,
    known: Sequence[Model],
    results: Sequence[ModelResult],
    arguments: argparse.Namespace,
    terminal: Terminal,
) -> Outcome:
    """Name the author's files that were not read. A whole directory does not hold if one was meant for TLC."""
    directory = arguments.spec_directory
    sentences = [] if arguments.name else [*unread_files.unlisted(directory, known)]
    if arguments.changed:
        sentences += unread_files.without_reader(directory, known)
    elif all(each.tlc for each in results):
        sentences += unread_files.unread(directory, known, {path for each in results for path in each.files})
    is_incomplete = bool(sentences) and not arguments.name and outcome.exit is Exit.HOLDS
    if not arguments.name:
        sentences += unread_files.unused(directory, known)
    terminal.show(*(Text(each, style="yellow") for each in sentences))
    return Outcome(
        exit=Exit.NOT_CHECKED if is_incomplete else outcome.exit, fields={**outcome.fields, "unread": sentences}
    )


def select_models(directory: Path | None, names: Iterable[str], *, full: bool) -> tuple[Path, tuple[Model, ...]]:
    """Return the directory of the models, and the models that the names select. Raises InputError for unknown names."""
    path = directory or spec_directory()
    return path, select(load_models(path), names, None if full else "quick")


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
    return Exit.VIOLATED if result.has_verdict else Exit.NOT_CHECKED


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
        "pinned_with_tlc_cache": model.pinned_with_cache,
    }
