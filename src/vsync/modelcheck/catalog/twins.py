"""Finds the twin of a planted bug: the same model without the bug, which must hold.

A planted bug that is found shows that a property can fail at some bounds. Only the twin shows that the specification
itself is right at these bounds, and that a real mistake of that kind would be noticed.

Most twins are stored: a model that holds, checks the violated property, and has the same configuration but for
replacements of definitions. Otherwise the table of the bug says how to get the twin from its own configuration:

    fix = { "Later <- TheEarlier" = "" }                               # leave this out
    fix = { "SPECIFICATION UnfairSpec" = "SPECIFICATION LiveSpec" }    # or write this instead

`vsync models --full` checks each such twin after its bug, under the name of the bug with `_Twin`.

Spec: the `models.toml` below `spec/bugs/`.
"""

import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Final

import attrs

from vsync.errors import InputError
from vsync.modelcheck.catalog.models import DEADLOCK, TWIN, Model
from vsync.modelcheck.tla.configurations import read_config, settings_of
from vsync.modelcheck.tlc.engine_process import scratch_directory

SUFFIX: Final = "_Twin"


def fixed(bug: Model) -> str:
    """Returns the configuration of a planted bug with its `fix` applied. Raises InputError if that does not apply."""
    text = bug.config.read_text(encoding="utf-8")
    for wrong, right in bug.fix:
        words = r"\s+".join(map(re.escape, wrong.split()))
        text, found = re.subn(rf"(?<!\w){words}(?!\w)", right.replace("\\", r"\\"), text)
        if not found:
            raise InputError(f"{bug.name}: `fix` names {wrong!r}, which is not in {bug.config.name}: correct it")
    return text


@contextmanager
def with_twins(models: Sequence[Model]) -> Iterator[tuple[Model, ...]]:
    """Yields the models, each with a `fix` followed by its twin. The twins' configurations exist until the exit."""
    with scratch_directory("vsync-twins-") as scratch:
        yield tuple(each for model in models for each in (model, *_derived(model, scratch)))


def _derived(bug: Model, folder: Path) -> Iterator[Model]:
    if bug.fix:
        config = folder / f"{bug.name}{SUFFIX}.cfg"
        config.write_text(fixed(bug), encoding="utf-8")
        yield attrs.evolve(
            bug,
            name=config.stem,
            config=config,
            kind=TWIN,
            verdict="holds",
            by=None,
            fix=(),
            note=f"{bug.name} without its bug",
        )


class StoredTwins:
    """Looks for the twins of planted bugs among the models that hold."""

    def __init__(self, models: Sequence[Model]) -> None:
        holding = [model for model in models if model.verdict == "holds" and not model.random]
        self._settings = {model: settings_of(model.config) for model in holding}
        self._right = {setting for settings in self._settings.values() for setting in settings.items()}

    def of(self, bug: Model) -> Model | None:
        """Returns the stored twin of a planted bug, if it has one."""
        own = settings_of(bug.config)
        for model, settings in self._settings.items():
            added = own.items() - settings.items()
            if (
                model.checks == bug.checks
                and bug.by in _checked_by(model)
                and settings.items() < own.items()
                # what a holding model has too is no bug, but another environment
                and all(value.startswith("<-") and (name, value) not in self._right for name, value in added)
            ):
                return model
        return None


def _checked_by(model: Model) -> tuple[str, ...]:
    listed = read_config(model.config)
    return (*listed.invariants, *listed.properties, *([DEADLOCK] if model.deadlock else []))
