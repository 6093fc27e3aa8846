"""`vsync models MCFlushAnySize --constant N=7`: checks a stored model with other constants, or other random runs.

The expected result in `models.toml` is true only of the unchanged model. So the changed model is treated like a user's
own `.cfg` file: it simply holds or is violated, even if it has a planted bug. Its recorded counts, its premises and the
cases under `reaches` give only notes, and no result is recorded. Any setting that no option changes is taken from
`models.toml`.
"""

import argparse
from collections.abc import Iterator
from pathlib import Path

import attrs

from vsync.cli.layout import command
from vsync.cli.modelcheck import exported_models, model_changes, own_models
from vsync.cli.outcome import Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.files.locate import module_folders, spec_directory
from vsync.modelcheck.catalog.models import Model, load_models, select
from vsync.modelcheck.catalog.running import ModelEvent, ModelProgressed, ModelResult, run_models
from vsync.modelcheck.catalog.twins import fixed, including_twins
from vsync.modelcheck.tlc.reached import reached_in, runs_reaching
from vsync.modelcheck.tlc.tlc import TlcResult, TlcVerdict


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command for a model that is named, and not given as a file."""
    option = model_changes.first_option(arguments)
    if unsupported := own_models.unsupported_option(arguments):
        raise InputError(
            f"{option} cannot be combined with {unsupported}: it checks a single changed model, which has no "
            "expected result"
        )
    model_changes.refuse_several(arguments.name, arguments)
    stored = _named(arguments.name[0], arguments.spec_directory, option)
    model = _as_own(model_changes.applied(stored, arguments), tlc_cache=arguments.tlc_cache)
    if arguments.export:
        return exported_models.for_tlc([model], arguments, terminal)
    result = _check(model, arguments.cores, terminal)
    if result.tlc is None:
        raise InputError(" ".join(result.reasons))
    own_models.refuse_failure(model, result.tlc, arguments, terminal)
    if result.tlc.verdict is not TlcVerdict.HOLDS:
        return own_models.report([result], arguments, terminal)
    notes = [*_on_counts(stored, result.tlc), *_notes_on_missed_cases(result, result.tlc)]
    return own_models.report([attrs.evolve(result, reasons=())], arguments, terminal, notes)


def _named(name: str, directory: Path | None, option: str) -> Model:
    """Return the model of this name. Raises InputError if there is none, or if it is the name of a module."""
    known = including_twins(load_models(directory or spec_directory()))
    selected = select(known, [name])
    if model := next((model for model in selected if model.name == name), None):
        return model
    listing = command(
        "vsync", "models", name, "--list", "--full", *(("--spec-directory", directory) if directory else ())
    )
    raise InputError(f"{name} is a module, and {option} changes one model. Name one of its models: {listing}")


def _as_own(model: Model, *, tlc_cache: bool) -> Model:
    """Return the model without its expected result, and with the memory and the cores of a user's own."""
    try:
        fixed(model)
    except InputError:  # a constant has replaced what the fix names, so it is not known which steps are the bug's
        model = attrs.evolve(model, fix=(), planted=())
    return attrs.evolve(
        model,
        verdict="holds",
        by=None,
        states=None,
        depth=None,
        length="long",
        heap_mb=max(model.heap_mb, own_models.HEAP_MB),
        tlc_cache=model.tlc_cache or tlc_cache,
    )


def _check(model: Model, cores: int | None, terminal: Terminal) -> ModelResult:
    """Run TLC, and show its progress."""
    with terminal.progress(model.name, None) as meter:

        def show(event: ModelEvent) -> None:
            if isinstance(event, ModelProgressed):
                meter.report(str(event.progress))

        return run_models([model], cores=cores, on_event=show, library=module_folders(), watches=True)[0]


def _on_counts(stored: Model, tlc: TlcResult) -> Iterator[str]:
    if stored.states is None or tlc.is_random:
        return
    if stored.states == tlc.distinct:
        yield (
            f"{stored.name} has {stored.states} states without the change too, so the change may have had no effect. "
            "Another of its bounds may name the sites or processes one by one."
        )
    else:
        yield f"Without the change, {stored.name} has {stored.states} states."


def _notes_on_missed_cases(result: ModelResult, tlc: TlcResult) -> Iterator[str]:
    """Yield a note for each premise or case that `models.toml` expects the model to reach, and that it missed.

    A last note names the premises that were not looked for.
    """
    model = result.model
    for premise in result.missed:
        if premise.guarantees:
            yield f"No run reaches {premise.name}, so {', '.join(premise.guarantees)} may hold only trivially."
        else:
            yield f"No run takes the step {premise.name}."
    for name in model.reaches:
        runs = runs_reaching(name, tlc.printed)
        if name not in reached_in(tlc.printed):
            yield f"No run reaches the case {name}."
        elif model.reaching_runs > 1 and runs < model.reaching_runs:
            yield f"The case {name} is reached in {runs} of the runs, and its table asks for {model.reaching_runs}."
    if model.unclaimed:
        yield f"These premises were not looked for, since its table does not claim them: {', '.join(model.unclaimed)}."
