"""Examines the modules that are generated from the proofs, and the results of TLC and Apalache in `results.toml`."""

from collections.abc import Iterator
from pathlib import Path
from typing import Final

from vsync.cli.modelcheck.apalache_models import all_models
from vsync.jobs.interrupts import deferred_signals
from vsync.locate import module_folders, spec_directory, spec_file
from vsync.modelcheck.catalog import results
from vsync.modelcheck.catalog.checked import CheckedModels, forget_removed
from vsync.modelcheck.catalog.digests import premise_digests
from vsync.modelcheck.catalog.models import load_models
from vsync.modelcheck.catalog.selection import Selection
from vsync.modelcheck.catalog.twins import including_twins
from vsync.modelcheck.proofs.proofs import PROOFS, stored_system
from vsync.modelcheck.proofs.tla import module_name, write
from vsync_dev.renewal.schedule import Work, command, rewriting

# Guesses for one model, since these times are not recorded.
PREMISES_SECONDS: Final = 5
APALACHE_SECONDS: Final = 300


def proof_modules() -> Iterator[Work]:
    """Find the modules `PR*.tla` that are not what the solvers get."""
    folder = spec_directory() / "checks" / "proofs"
    with deferred_signals():  # Ctrl-C is not safe within z3
        systems = dict.fromkeys(map(stored_system, PROOFS.values()))
        texts = {folder / f"{module_name(proof)}.tla": write(proof) for proof in systems}
    return rewriting(texts)


def model_results(directory: Path | None = None) -> Iterator[Work]:
    """Find the models that are gone, that have new premises, or that TLC has not checked in their present form."""
    directory = directory or spec_directory()
    where = () if directory == spec_directory() else ("--spec-directory", str(directory))
    known = load_models(directory)
    models = including_twins(known)
    recorded = results.read_results(directory / results.FILE)[results.MODELS]
    if removed := recorded.keys() - {model.name for model in models}:
        yield Work(parts=tuple(sorted(removed)), seconds=0, run=lambda: forget_removed(directory))

    changed = {model.name: model for model in CheckedModels(directory, models, module_folders()).changed()}
    # The run of a changed model finds its premises too.
    claiming = [model for model in known if model.claimed and model.name not in changed]
    digests = premise_digests(claiming, module_folders())
    if names := tuple(model.name for model in claiming if model.witnessed != digests[model.name]):
        yield Work(parts=names, seconds=len(names) * PREMISES_SECONDS, run=command("dev", "premises", *names, *where))

    def check() -> None:
        print('A model that is "not as expected" only in its states or depth gets the new counts.')
        command("models", "--changed", "--pin", "--resume", *where)()

    if changed:
        # A planted bug that is found in another way says less than a guarantee that is refuted.
        first = min(changed.values(), key=lambda model: model.verdict != "holds").name
        advice = (
            f"`vsync models {first}` shows how that model's result differs from the expected one.\n"
            "To accept another verdict, change `verdict` and `by` in the model's table in its models.toml."
        )
        if any(model.ties_a_proof for model in changed.values()):
            advice += "\nFor a model MCProve..., change the action in the proof: see Proofs in spec/checks/README.md."
        yield Work(
            parts=tuple(changed),
            seconds=sum(map(Selection(directory, known).ranking.seconds, changed.values())),
            run=check,
            advice=advice,
        )


def apalache_verdicts() -> Iterator[Work]:
    """Find the models on whose present text Apalache has not given the expected verdict."""
    if names := tuple(model.name for model in all_models(spec_file("apalache.toml")) if not model.confirmed_by()):
        run = command("models", "--engine", "apalache", "--pin", *names)
        yield Work(parts=names, seconds=len(names) * APALACHE_SECONDS, run=run)
