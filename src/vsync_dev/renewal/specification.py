"""Examines the modules that are generated from the proofs, and Apalache's models and verdicts."""

from collections.abc import Iterator
from typing import Final

from vsync.cli.modelcheck.apalache_models import all_models
from vsync.files.locate import spec_directory, spec_file
from vsync.jobs.interrupts import deferred_signals
from vsync.modelcheck.apalache import listing
from vsync.modelcheck.proofs.proofs import PROOFS, stored_system
from vsync.modelcheck.proofs.tla import module_name, write
from vsync_dev.renewal.schedule import Work, command, rewriting, store

# Guesses, since these times are not recorded.
APALACHE_SECONDS: Final = 300
LISTING_SECONDS: Final = 25


def proof_modules() -> Iterator[Work]:
    """Find the modules `PR*.tla` that are not what the solvers get."""
    folder = spec_directory() / "checks" / "proofs"
    with deferred_signals():  # Ctrl-C is not safe within z3
        systems = dict.fromkeys(map(stored_system, PROOFS.values()))
        texts = {folder / f"{module_name(proof)}.tla": write(proof) for proof in systems}
    return rewriting(texts)


def apalache_listing() -> Iterator[Work]:
    """Find out whether the stored list of the proofs' models is of the present proofs."""
    path = spec_file("apalache.toml")

    def run() -> None:
        store(path.with_name(listing.FILE), listing.listing_of(path, [each for each in all_models(path) if each.proof]))

    if listing.listed_models(path) is None:
        yield Work(parts=(listing.FILE,), seconds=LISTING_SECONDS, run=run)


def apalache_verdicts() -> Iterator[Work]:
    """Find the models on whose present text Apalache has not given the expected verdict."""
    if names := tuple(model.name for model in all_models(spec_file("apalache.toml")) if not model.confirmed_by()):
        run = command("models", "--engine", "apalache", "--pin", *names)
        yield Work(parts=names, seconds=len(names) * APALACHE_SECONDS, run=run)
