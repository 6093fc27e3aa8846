"""`vsync models` for the models that a `models.toml` lists: selects them, checks them, and records the results."""

import argparse
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

from rich.text import Text

from vsync.cli.layout import counted
from vsync.cli.modelcheck import (
    counterexamples,
    edit_verdict,
    exported_models,
    model_report,
    model_runs,
    tlc_cache,
    unread_files,
)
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


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command for listed models."""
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
    """Return the models that have changed since their results were recorded.

    Changes are detected by digests, which do not cover everything. So unless the models are only listed or exported,
    this also inspects the unchanged models, and prints any warnings.
    """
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
    # A model without any record is new, and says nothing of an edit.
    is_edited = bool(selection.edits) or any(model.recorded for model in affected)
    until_refuted = is_edited and not (arguments.full or arguments.changed or arguments.pin)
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
        check.keep(result)
        if result.has_verdict and result.is_wrong:
            terminal.note_failure(f"model {result.model.name}: {model_report.in_a_line(result)}")
        pin(result)

    for result in check.earlier:
        pin(result)
    try:
        model_runs.check_models(
            check.due,
            terminal,
            cores=arguments.cores,
            distributed=arguments.distributed,
            watches=True,
            for_stories=bool(arguments.counterexamples),
            verbose=len(models) > LONG_RUN_MODELS,
            on_result=keep,
            scheduler=arguments.dask,
            until_refuted=until_refuted,
        )
    except KeyboardInterrupt:
        if not check.has_found:
            raise
    results = check.results
    has_stopped = len(results) < len(models)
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
        **counterexamples.report(results, arguments, terminal, tells_first=until_refuted or has_stopped),
    }
    terminal.show(*model_report.files_read(each.files for each in results))
    if record:
        fields["pinned"] = [model.name for model in models if model.name in record.pinned]
        terminal.say(f"pinned in {path}: {', '.join(fields['pinned']) or 'no new counts'}")
        if record.renewed:
            renewed = counted(len(record.renewed), "model")
            terminal.say(f"TLC's result is now recorded for the present text of {renewed}.")
    outcome = Outcome(exit=exit_of(results), fields=fields)
    outcome = _with_unread(outcome, known, results, arguments, terminal, has_stopped=has_stopped)
    # The models that have not run may still refute the edit.
    has_answer = is_edited and (not has_stopped or any(result.refutes for result in results))
    answer = [edit_verdict.sentence(results) if has_answer else "", "" if record else model_report.new_counts(results)]
    if has_stopped:
        answer.append(model_report.stopped(results, models))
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
    """Print which models an edit affects but this command has not run, and add them to the outcome's JSON fields.

    The exit code does not change, since it concerns only the models that were asked for.
    """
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
    *,
    has_stopped: bool = False,
) -> Outcome:
    """Print which of the author's files no model has read, and add them to the outcome's JSON fields.

    If a whole directory was checked and such a file was meant for TLC, a success becomes "not checked".
    """
    directory = arguments.spec_directory
    sentences = [] if arguments.name else [*unread_files.unlisted(directory, known)]
    if arguments.changed:
        sentences += unread_files.without_reader(directory, known)
    elif not has_stopped and all(each.tlc for each in results):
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
