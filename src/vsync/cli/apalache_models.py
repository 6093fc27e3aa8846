"""`vsync models --engine apalache`: checks models with Apalache, and compares the results with `apalache.toml`.

The name of a model selects that model, and the name of a module all models that check it. Without names, the inductive
models are checked. A model counts as violated if its result is not the expected one. It is not checked if Apalache
gives no verdict or is not installed; then the table says "not run", and a sentence below it says what to do. If any
model is not checked, the exit code is 2, even if another one is violated.

JSON: `models`, a list of objects, see `vsync.engines.symbolic_models.symbolic_json`; with `--list` only the expected
results; with `--counterexamples` also `counterexamples`, the paths of the written traces.

Spec: `spec/apalache/apalache.toml`.
"""

import argparse
import difflib
from collections.abc import Iterable, Sequence
from typing import Any

from rich.table import Table
from rich.text import Text

from vsync.cli.layout import counted
from vsync.cli.model_report import models_as_expected
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.engines.symbolic_models import (
    SymbolicModel,
    SymbolicResult,
    expected_json,
    load_symbolic_models,
    run_symbolic_models,
    summary,
    symbolic_json,
    symbolic_table,
    write_counterexample,
)
from vsync.errors import InputError
from vsync.locate import spec_directory

TIME_LIMIT_SECONDS = 600


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command."""
    if arguments.pin:
        raise InputError("--pin requires --engine tlc, because Apalache does not count states")
    directory = arguments.spec_directory or spec_directory()
    own = directory / "apalache.toml"
    models = _select(load_symbolic_models(own if own.is_file() else directory / "apalache" / own.name), arguments.name)
    if arguments.list:
        terminal.show(_list(models))
        if any(model.kind == "bounded" for model in models):
            terminal.show(Text("Bounded models are beyond Apalache's reach. Their recorded verdicts are those of TLC."))
        return Outcome(exit=Exit.HOLDS, fields={"models": [expected_json(model) for model in models]})
    inductive = tuple(model for model in models if model.kind == "inductive")
    if not arguments.name and 0 < len(inductive) < len(models):
        models = inductive
        terminal.say("Bounded models are checked only if they are named: they are mostly beyond Apalache's reach.")
    with terminal.progress("models", len(models)) as meter:
        results = run_symbolic_models(
            models,
            timeout_seconds=arguments.time_limit or TIME_LIMIT_SECONDS,
            on_result=lambda result: meter.advance(1, f"{result.model.name}: {summary(result)}"),
        )
    terminal.show(symbolic_table(results), Text(_summary(results)))
    fields: dict[str, Any] = {"models": symbolic_json(results)}
    if arguments.counterexamples is not None:
        paths = [write_counterexample(result, arguments.counterexamples) for result in results]
        fields["counterexamples"] = [str(path) for path in paths if path is not None]
        terminal.say(f"counterexamples: {', '.join(fields['counterexamples']) or 'none'}")
    error = next((result.not_run for result in results if result.not_run is not None), None)
    return Outcome(exit=Exit.worst(map(_exit, results)), fields=fields, error=error)


def _select(models: Sequence[SymbolicModel], names: Sequence[str]) -> tuple[SymbolicModel, ...]:
    """Return the models that the names select, or all. Raises InputError for an unknown name."""
    known = dict.fromkeys(name for model in models for name in (model.name, model.checks))
    for name in names:
        if name not in known:
            near = difflib.get_close_matches(name, known, n=3, cutoff=0.5) or list(known)
            raise InputError(f"unknown model or module {name!r} for Apalache. Did you mean {', '.join(near)}?")
    return tuple(model for model in models if not names or {model.name, model.checks} & set(names))


def _exit(result: SymbolicResult) -> Exit:
    if result.as_expected:
        return Exit.HOLDS
    return Exit.VIOLATED if result.has_verdict else Exit.NOT_CHECKED


def _summary(results: Sequence[SymbolicResult]) -> str:
    """Sum up the results in a sentence or two."""
    missing = [result for result in results if result.not_run is not None]
    wrong = [result.model.name for result in results if result.reasons]
    sentences = []
    if missing:
        sentences.append(f"Not run: {len(missing)} of {counted(len(results), 'model')}. {missing[0].not_run}.")
    if wrong or not missing:
        sentences.append(models_as_expected(wrong, len(results)))
    return " ".join(sentences)


def _list(models: Iterable[SymbolicModel]) -> Table:
    table = Table("Model", "Checks", "Kind", "Expected", "Bounds", "The same by TLC")
    for model in models:
        expected = "holds" if model.fails is None else f"violated ({model.fails})"
        if model.kind == "bounded":
            expected = f"no verdict (TLC: {model.verdict})"
        table.add_row(*map(Text, (model.name, model.checks, model.kind, expected, model.note, model.tlc)))
    return table
