"""Records which version of each model TLC has checked with the expected result.

Most models take too long for CI. So `results.toml` has a digest of each model's input, and the tests fail when that
input has changed since the last check. A second digest identifies the version in which a model reached the premises of
its guarantees.

Earlier releases stored the digests in `checked.toml`. That file is read in a directory without a `results.toml`, until
the next `--pin` converts it.

Spec: `spec/results.toml`.
"""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

import attrs
import msgspec

from vsync.errors import InputError
from vsync.files.folders import files_below
from vsync.files.text_files import read_text
from vsync.modelcheck.catalog import results
from vsync.modelcheck.catalog.digests import model_digests
from vsync.modelcheck.catalog.models import Model, load_models
from vsync.modelcheck.catalog.pins import update_pins
from vsync.modelcheck.catalog.running import ModelResult, differences_from
from vsync.modelcheck.catalog.toml_files import parse_toml
from vsync.modelcheck.catalog.twins import including_twins

FILE: Final = "checked.toml"
"""The file in which earlier releases stored the digests."""
_TABLE: Final = "digests"


class CheckedModels:
    """Compares some models with the digests in a directory's `results.toml`, and records new results there.

    The models' digests are computed when this object is created, so an edit made afterwards does not count as checked.

    Attributes:
        pinned: The names of the models for which `record` has written a new state count or depth.
        renewed: The names of the models for which `record` has written a new digest.
    """

    def __init__(self, directory: Path, models: Sequence[Model], library: Sequence[Path]) -> None:
        self._directory = directory
        self._results = results.find_results(directory)
        self._models = models
        self._library = library
        self.digests = model_digests(models, library)
        self.pinned: list[str] = []
        self.renewed: list[str] = []

    def changed(self) -> tuple[Model, ...]:
        """Returns the models that TLC has not checked in their present form.

        Raises InputError if the directory has no file of recorded results.
        """
        digests = self._recorded()
        return tuple(model for model in self._models if digests.get(model.name) != self.digests[model.name])

    def record(self, result: ModelResult) -> None:
        """Stores a model's state count, depth and digest after a successful check.

        A check is successful if its result is as expected in everything except the counts. The counts and the digest
        are stored together or not at all. New counts beside the old digest would make the model fail once the edit is
        undone.

        If the model's check was deferred, any verdict ends the deferral, so that a wrong verdict makes the tests fail.
        """
        # A distributed run cannot report which cases it reaches. It is used only for a model that is known to reach
        # them.
        reaches = () if result.distributed else result.model.reaches
        uncounted = attrs.evolve(result.model, states=None, depth=None, reaches=reaches)
        if result.tlc is None:
            return
        name = result.model.name
        if model_digests([result.model], self._library)[name] != self.digests[name]:
            return  # the model was edited while it waited, so TLC has checked a different text
        if self._results and result.has_verdict:
            results.update_results(self._results, results.DEFERRED, {name: None})
        if differences_from(uncounted, result.tlc) or result.missed:
            return
        self.pinned += update_pins([result])
        if self._results:
            digest: dict[str, dict[str, str | bool | None]] = {
                name: {"digest": self.digests[name], results.WITH_CACHE: result.tlc.cache or None}
            }
            self.renewed += results.update_results(self._results, results.MODELS, digest)
            if result.witnessed:
                results.update_results(self._results, results.PREMISES, {name: {"digest": result.witnessed}})

    def _recorded(self) -> Mapping[str, object]:
        if self._results:
            entries = results.read_results(self._results)[results.MODELS]
            return {name: entry.get("digest") for name, entry in entries.items()}
        path = self._directory / FILE
        if not path.exists():
            raise InputError(f"there is no {results.FILE} in {self._directory}: to begin a record, create it empty")
        return _digests_in(path)


def convert_checked_toml(directory: Path) -> None:
    """Converts the `checked.toml` of an earlier release into a new `results.toml`, and deletes the old file.

    This does nothing if a `results.toml` already applies to the directory. The new file also applies to the subfolders,
    so their `checked.toml` files are merged into it. Raises InputError if an old file is damaged, or if another program
    has a file named `results.toml` in the directory.
    """
    if results.find_results(directory) or not (directory / FILE).exists():
        return
    new = directory / results.FILE
    if new.exists():
        raise InputError(
            f"cannot convert {FILE} to {new}, because that is a file of another program: rename it, and pin again"
        )
    old = [path for path in files_below(directory, FILE) if not results.find_results(path.parent)]
    records = {path: _digests_in(path) for path in old}
    results.create_results(new, {name: digest for digests in records.values() for name, digest in digests.items()})
    for path, digests in records.items():
        if digests or path.parent == directory:  # an empty file in a subfolder may be another program's
            path.unlink()


def _digests_in(path: Path) -> dict[str, str]:
    """Returns the digest of each model in a `checked.toml`."""
    try:
        return msgspec.convert(parse_toml(read_text(path, strict=True)).get(_TABLE, {}), dict[str, str])
    except (OSError, ValueError) as error:
        raise InputError(f"cannot read {path} ({error}): correct it") from error


def forget_removed(directory: Path) -> None:
    """Removes the entries of models that no longer exist from the `results.toml` that applies to a directory."""
    if path := results.find_results(directory):
        present = {model.name for model in including_twins(load_models(path.parent))}
        for section in (results.MODELS, results.PREMISES, results.DEFERRED):
            removed = results.read_results(path)[section].keys() - present
            results.update_results(path, section, dict.fromkeys(removed))
