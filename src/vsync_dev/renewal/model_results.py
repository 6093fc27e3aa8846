"""Examines TLC's results in `results.toml`.

An edit of a core protocol affects hundreds of models, which take hours. For the gate, TLC checks the quick ones and
those most likely to refute the edit. The others are *deferred*: the record notes their present text, and their old
counts no longer apply. A release has no deferred model.

The others are deferred before any is checked. So a model that refutes the edit stays outdated, however often this runs.
"""

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final

from vsync.files.locate import module_folders, spec_directory
from vsync.modelcheck.catalog import results
from vsync.modelcheck.catalog.checked import CheckedModels, forget_removed
from vsync.modelcheck.catalog.digests import differing_parts, premise_digests
from vsync.modelcheck.catalog.models import Model, load_models
from vsync.modelcheck.catalog.ranking import Edits
from vsync.modelcheck.catalog.selection import Selection
from vsync.modelcheck.catalog.twins import including_twins
from vsync.modelcheck.tla.tla_source import outline, read_module
from vsync_dev.renewal.schedule import Work, command

PREMISES_SECONDS: Final = 5
"""A guess for one model, since this time is not recorded."""
BATCH_SECONDS: Final = 150
"""The models are checked in batches of about this processor time, so that a wrong edit does not wait for all."""
ADVICE: Final = """\
The report above names the models whose result is not as expected, and `vsync models NAME` tells why.
To accept another verdict, change `verdict` and `by` in the model's table in its models.toml.
For a model MCProve..., change the action in the proof: see Proofs in spec/checks/README.md."""


def for_the_gate(directory: Path | None = None) -> Iterator[Work]:
    """Find the models that are gone, that have new premises, or that are neither checked nor deferred as they are."""
    directory = directory or spec_directory()
    known = load_models(directory)
    models = including_twins(known)
    record = CheckedModels(directory, models, module_folders())
    path = directory / results.FILE
    stored = results.read_results(path)
    outdated = {model.name for model in record.changed()}
    if removed := stored[results.MODELS].keys() - {model.name for model in models}:
        yield Work(parts=tuple(sorted(removed)), seconds=0, run=lambda: forget_removed(directory))
    # An edit that is undone makes the old results current again.
    if needless := dict.fromkeys(sorted(stored[results.DEFERRED].keys() - outdated)):
        yield Work(parts=tuple(needless), seconds=0, run=lambda: _update_deferred(path, needless))

    # The run of an outdated model finds its premises too.
    claiming = [model for model in known if model.claimed and model.name not in outdated]
    digests = premise_digests(claiming, module_folders())
    if names := tuple(model.name for model in claiming if model.witnessed != digests[model.name]):
        run = command("dev", "premises", *names, *_where(directory))
        yield Work(parts=names, seconds=len(names) * PREMISES_SECONDS, run=run)

    deferred = {name for name, entry in stored[results.DEFERRED].items() if entry["digest"] == record.digests.get(name)}
    if not outdated - deferred:
        return
    selection = Selection(directory, known)
    selection.affected = [model for model in models if model.name in outdated - deferred]
    selection.edits = _edits(directory)
    due = selection.before_deferring()
    later = {model.name for model in selection.affected} - {model.name for model in due}

    def check() -> None:
        if later:
            print(f"{len(later)} slower models are left to `bash .ci/renew --release`.")
            _update_deferred(path, {name: {"digest": record.digests[name]} for name in later})
        print("If a batch of models advises `vsync models --changed`, ignore that: this script goes on by itself.")
        for batch in _batches(due, selection):
            command("models", "--pin", *(model.name for model in batch), *_where(directory))()
            if {model.name for model in record.changed()} & {model.name for model in batch}:
                return

    seconds = sum(map(selection.ranking.seconds, due))
    yield Work(parts=tuple(model.name for model in due), seconds=seconds, run=check, advice=ADVICE)


def for_a_release(directory: Path | None = None) -> Iterator[Work]:
    """Find all models without a result: the deferred ones, and those whose verdict was not the expected one."""
    directory = directory or spec_directory()
    selection = Selection(directory, load_models(directory))

    def check() -> None:
        if Selection(directory, load_models(directory)).affected:
            print("These wait until the models of the gate pass.")
        else:
            command("models", "--changed", "--pin", "--resume", *_where(directory))()

    if models := [*selection.affected, *selection.deferred]:
        seconds = sum(map(selection.ranking.seconds, models))
        yield Work(parts=tuple(model.name for model in models), seconds=seconds, run=check, advice=ADVICE)


def _update_deferred(path: Path, entries: dict[str, dict[str, str]] | dict[str, None]) -> None:
    results.update_results(path, results.DEFERRED, entries)


def _where(directory: Path) -> tuple[str, ...]:
    return () if directory == spec_directory() else ("--spec-directory", str(directory))


def _batches(models: Sequence[Model], selection: Selection) -> Iterator[list[Model]]:
    batch: list[Model] = []
    for model in models:
        batch.append(model)
        if sum(map(selection.ranking.seconds, batch)) >= BATCH_SECONDS:
            yield batch
            batch = []
    if batch:
        yield batch


def _edits(directory: Path) -> Edits:
    """Return the definitions that have changed since the record was last committed. They only rank the models."""
    before = results.texts_before_edits(directory)  # without git, all mistakes that a model has ever found count alike
    edits = {path.stem: differing_parts(read_module(path), outline(path, text)) for path, text in before.items()}
    return {module: names for module, names in edits.items() if names}
