"""Saves the user's own results, so that a long check can continue after it was interrupted.

Each result is one JSON file in the user's state directory, written as soon as its model has finished. The file's name
is a digest of the model's text and of all that is expected of it. So after an edit, the affected models simply have no
result, and after undoing the edit they have one again. The digests in `results.toml` play no part: they say what
somebody else has checked.
"""

import hashlib
import os
from collections.abc import Sequence
from pathlib import Path
from typing import Final, Literal

import attrs
import msgspec

from vsync.errors import EngineError, InputError
from vsync.modelcheck.catalog.digests import model_digests, premise_digests
from vsync.modelcheck.catalog.models import Model
from vsync.modelcheck.catalog.running import ModelResult, modules_of, with_warnings_on
from vsync.modelcheck.catalog.toml_files import replace_file
from vsync.modelcheck.tlc.reached import Premise
from vsync.modelcheck.tlc.tlc import TlcResult

_FORMAT: Final = "vsync-own-result"


class _Saved(msgspec.Struct, kw_only=True):
    format: Literal["vsync-own-result"]
    version: Literal[3]  # the results of earlier ones are from TLC without its repairs
    tlc: TlcResult
    reasons: tuple[str, ...]
    distributed: bool
    missed: tuple[Premise, ...]
    witnessed: str | None
    never_reached: tuple[str, ...] | None


class OwnResults:
    """Saves and loads the results of the user's own checks, for some models in their present form."""

    def __init__(self, models: Sequence[Model], library: Sequence[Path]) -> None:
        state = os.environ.get("XDG_STATE_HOME") or os.path.expanduser("~/.local/state")
        self.directory = Path(state, "vsync", "models")
        self._library = library
        self._digests = self._digests_of(models)

    def earlier(self, model: Model) -> ModelResult | None:
        """Returns the saved result of a model, or None if there is none or its file cannot be read."""
        try:
            saved = msgspec.json.decode(self._file(model).read_bytes(), type=_Saved)
        except (OSError, msgspec.MsgspecError):
            return None
        modules = modules_of(model, self._library)
        tlc = with_warnings_on(modules, model, saved.tlc)  # comments may have changed, despite the same digest
        files = tuple(module.path.resolve() for module in modules)
        return ModelResult(
            model=model.with_snapshot(),
            tlc=attrs.evolve(tlc, files=files),
            reasons=saved.reasons,
            distributed=saved.distributed,
            missed=saved.missed,
            witnessed=saved.witnessed,
            never_reached=saved.never_reached,
            resumed=True,
        )

    def save(self, result: ModelResult) -> None:
        """Saves a result for later commands. Raises EngineError if the file cannot be written.

        Nothing is saved if TLC gave no verdict, or if the model has been edited since this object was created.
        """
        if result.tlc is None or not result.has_verdict or self._was_edited(result.model):
            return
        saved = _Saved(
            format=_FORMAT,
            version=3,
            tlc=attrs.evolve(result.tlc, files=(), output=""),
            reasons=result.reasons,
            distributed=result.distributed,
            missed=result.missed,
            witnessed=result.witnessed,
            never_reached=result.never_reached,
        )
        path = self._file(result.model)
        try:
            self.directory.mkdir(parents=True, exist_ok=True)
            path.touch()
        except OSError as error:
            raise EngineError(f"cannot write {path} ({error.strerror}): point XDG_STATE_HOME elsewhere") from error
        replace_file(path, msgspec.json.encode(saved).decode())

    def _was_edited(self, model: Model) -> bool:
        """Whether a model has changed while it waited for its turn, so that TLC may have seen another text."""
        try:
            return self._digests_of([model])[model.name] != self._digests[model.name]
        except InputError:
            return True

    def _digests_of(self, models: Sequence[Model]) -> dict[str, tuple[str, str | None]]:
        texts, premises = model_digests(models, self._library), premise_digests(models, self._library)
        return {model.name: (texts[model.name], premises.get(model.name)) for model in models}

    def _file(self, model: Model) -> Path:
        asked = repr((model.name, *self._digests[model.name], model.states, model.depth))
        return self.directory / f"{hashlib.blake2b(asked.encode(), digest_size=16).hexdigest()}.json"
