"""`vsync models --engine apalache`: checks models with Apalache, and compares the results with `apalache.toml`.

The name of a model selects that model, and the name of a proof or a module all models that check it. `--pin` records
each expected verdict at once. A model counts as violated if its result is not the expected one. It is not checked if
Apalache gives no verdict or is not installed. A violation stands, even if another model is not checked.

JSON with `--engine apalache`: a model has `model`, `checks`, `kind`, `note`, `expected`, `expected_by`, `proof`,
`planted`, `fails`, `tlc`, `recorded` (the version of Apalache that gave that result on the present modules, or null)
and `assumed` (what Apalache could not check). A run adds `verdict` (`holds`, `violated`, `deadlock reached` or null),
`as_expected`, `reasons`, `not_run`, `files` and `answers`, which are objects with `question`, `verdict`, `seconds`,
`counterexample_length`, `apalache` and `output`.

Spec: `spec/checks/apalache/apalache.toml`.
"""

import argparse
import difflib
from collections.abc import Iterable, Sequence
from importlib import import_module
from pathlib import Path
from typing import Any

import attrs
from rich.table import Table
from rich.text import Text

from vsync.cli.modelcheck import exported_models
from vsync.cli.modelcheck.model_report import files_read, models_as_expected, stopped
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.files.folders import files_below
from vsync.files.locate import spec_directory
from vsync.jobs.interrupts import deferred_signals
from vsync.modelcheck.apalache.apalache import EngineMissing, find_apalache
from vsync.modelcheck.apalache.listing import listed_models
from vsync.modelcheck.apalache.symbolic_models import (
    SymbolicModel,
    SymbolicResult,
    expected_json,
    load_symbolic_models,
    record_verdict,
    run_symbolic_models,
    summary,
    symbolic_json,
    symbolic_table,
    write_counterexample,
)
from vsync.modelcheck.catalog.results import find_results
from vsync.modelcheck.tla.sources import Sources


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command."""
    directory = arguments.spec_directory or spec_directory()
    own = directory / "apalache.toml"
    path = next(iter(sorted(files_below(directory, own.name), key=lambda each: len(each.parts))), own)
    sources = Sources.below(directory)

    def selected(models: Sequence[SymbolicModel]) -> list[SymbolicModel]:
        return [attrs.evolve(model, sources=sources) for model in _select(models, arguments.name)]

    if arguments.export:
        return _export(selected(all_models(path, sources)), arguments, terminal)
    if arguments.list:
        models = selected(_to_list(path, sources))
        terminal.show(_list(models))
        return Outcome(exit=Exit.HOLDS, fields={"models": [expected_json(model) for model in models]})
    try:
        find_apalache()
    except EngineMissing as missing:
        terminal.say(f"{missing}.", "yellow")
        models = selected(_to_list(path, sources)) if arguments.json else []
        results = [SymbolicResult(model=model, not_run=str(missing)) for model in models]
        return Outcome(exit=Exit.NOT_CHECKED, fields=_fields(results, [], arguments), error=str(missing))
    return _check(selected(all_models(path, sources)), path, arguments, terminal)


def _check(models: Sequence[SymbolicModel], path: Path, arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    pinned: list[str] = []
    finished: list[SymbolicResult] = []
    with terminal.progress("models", len(models)) as meter:

        def on_result(result: SymbolicResult) -> None:
            finished.append(result)
            meter.advance(1, f"{result.model.name}: {summary(result)}")
            if arguments.pin and record_verdict(result, path):
                pinned.append(result.model.name)

        try:
            results = run_symbolic_models(models, timeout_seconds=arguments.time_limit, on_result=on_result)
        except KeyboardInterrupt:
            if Exit.VIOLATED not in map(_exit, finished):
                raise
            results = finished
    expectation = models_as_expected([result.model.name for result in results if result.reasons], len(results))
    terminal.show(symbolic_table(results), *files_read(each.files for each in results), Text(expectation))
    if len(results) < len(models):
        terminal.show(Text(stopped(results, models)))
    fields = _fields(results, pinned, arguments)
    if arguments.pin:
        terminal.say(f"pinned in {find_results(path.parent) or path}: {', '.join(pinned) or 'nothing new'}")
    if arguments.counterexamples is not None:
        terminal.say(f"counterexamples: {', '.join(fields['counterexamples']) or 'none'}")
    return Outcome(exit=Exit.worst(map(_exit, results)), fields=fields)


def _fields(results: Sequence[SymbolicResult], pinned: list[str], arguments: argparse.Namespace) -> dict[str, Any]:
    """Write the counterexamples if they are wanted, and return the JSON."""
    fields: dict[str, Any] = {"models": symbolic_json(results)}
    if arguments.pin:
        fields["pinned"] = pinned
    if arguments.counterexamples is not None:
        paths = [write_counterexample(result, arguments.counterexamples) for result in results]
        fields["counterexamples"] = [str(path) for path in paths if path is not None]
    return fields


def all_models(path: Path, sources: Sources | None = None) -> tuple[SymbolicModel, ...]:
    """Return the models of the proofs, and the others of `apalache.toml` at `path`."""
    written = load_symbolic_models(path, sources)
    with deferred_signals():  # Ctrl-C is not safe while z3 is loaded
        proofs: tuple[SymbolicModel, ...] = import_module("vsync.modelcheck.proofs.wrappers").proof_models(path)
    return (*proofs, *written)


def _to_list(path: Path, sources: Sources) -> tuple[SymbolicModel, ...]:
    """Return the same models as `all_models`, for listing them.

    If a list of the proofs' models is stored, this reads that list, which is quicker. Those models may then lack the
    input that Apalache needs.
    """
    proofs = listed_models(path)
    return all_models(path, sources) if proofs is None else (*proofs, *load_symbolic_models(path, sources))


def _export(models: Sequence[SymbolicModel], arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    files: dict[str, str] = {}
    commands = []
    for model in models:
        given = model.input()
        for name, text in given.texts.items():
            if files.setdefault(f"{name}.tla", text) != text:
                raise InputError(f"{model.name} needs its own version of {name}.tla. Export it by itself.")
        asked = (question.arguments(constants=model.constants, step=model.next) for question in model.all_questions)
        commands += [("apalache-mc", *words, f"{given.main}.tla") for words in asked]
    return exported_models.export(files, commands, arguments, terminal)


def _select(models: Sequence[SymbolicModel], names: Sequence[str]) -> tuple[SymbolicModel, ...]:
    """Return the models that the names select, or all. Raises InputError for an unknown name."""
    known = dict.fromkeys(name for model in models for name in _names(model))
    for name in names:
        if name not in known:
            near = difflib.get_close_matches(name, known, n=3, cutoff=0.5) or list(known)
            raise InputError(f"unknown model or module {name!r} for Apalache. Did you mean {', '.join(near)}?")
    return tuple(model for model in models if not names or set(_names(model)) & set(names))


def _names(model: SymbolicModel) -> tuple[str, ...]:
    return model.name, model.checks, model.proof or model.name


def _exit(result: SymbolicResult) -> Exit:
    if result.as_expected:
        return Exit.HOLDS
    return Exit.VIOLATED if result.has_verdict else Exit.NOT_CHECKED


def _list(models: Iterable[SymbolicModel]) -> Table:
    table = Table("Model", "Checks", "Kind", "Recorded verdict", "Bounds")
    for model in models:
        table.add_row(*map(Text, (model.name, model.checks, model.kind, _recorded(model), model.note)))
    return table


def _recorded(model: SymbolicModel) -> str:
    if version := model.confirmed_by():
        assuming = f", assuming {model.recorded.assumed}" if model.recorded and model.recorded.assumed else ""
        return f"{model.verdict}{assuming} (Apalache {version})"
    return "not checked" + (": changed since the last verdict" if model.recorded else "")
