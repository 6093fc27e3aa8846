"""Finds the twin of a planted bug: the same model without the bug, which must hold.

A planted bug that is found shows that a property can fail at some bounds. Only the twin shows that the specification
itself is right at these bounds, and that a real mistake of that kind would be noticed.

Sometimes the bug's `base` serves as its twin. The base must then hold, check the violated property, and differ from the
bug's configuration only in replacements of definitions. Otherwise the table of the bug says how to get the twin
from its own configuration:

    fix = { "Later <- TheEarlier" = "" }                               # leave this out
    fix = { "SPECIFICATION UnfairSpec" = "SPECIFICATION LiveSpec" }    # or write this instead

`vsync models --full` checks each such twin after its bug, under the name of the bug with `_Twin`.

Spec: the `models.toml` in each folder `bugs/`.
"""

import re
from collections.abc import Sequence
from pathlib import Path
from typing import Final

import attrs

from vsync.errors import InputError
from vsync.modelcheck.catalog.bases import GeneratedConfig
from vsync.modelcheck.catalog.models import TWIN, Model

SUFFIX: Final = "_Twin"


def fixed(bug: Model) -> str:
    """Returns the text of a planted bug's configuration with the bug removed, by the replacements in its key `fix`.

    Raises InputError if a text to be replaced does not occur in the configuration.
    """
    text = bug.config_text
    for wrong, right in bug.fix:
        words = r"\s+".join(map(re.escape, wrong.split()))
        text, found = re.subn(rf"(?<!\w){words}(?!\w)", right.replace("\\", r"\\"), text)
        if not found:
            raise InputError(f"{bug.name}: `fix` names {wrong!r}, which is not in its configuration: correct it")
    return text


def without_bug(model: Model) -> Path | None:
    """Returns a temporary `.cfg` file with the configuration of a planted bug's model, but without the bug.

    Returns None if the model is not a planted bug, or if it is not known how to remove the bug.
    """
    if model.kind != "planted bug" or not (model.fix or model.planted):
        return None
    own = model.configuration
    constants = {name: given for name, given in own.constants.items() if name not in model.planted}
    text = fixed(model) if model.fix else attrs.evolve(own, constants=constants).text()
    return GeneratedConfig(name=f"{model.name}{SUFFIX}", text=text).path()


def including_twins(models: Sequence[Model]) -> tuple[Model, ...]:
    """Returns the models, and inserts a twin (the same model without the bug) after each planted bug that has a `fix`.

    Raises InputError if a stored model already has the name of a twin.
    """
    stored = {model.name for model in models if model.kind != TWIN}
    for bug in models:
        if bug.fix and f"{bug.name}{SUFFIX}" in stored:  # results are kept by name, so one would replace the other
            raise InputError(f"{bug.name}{SUFFIX} is also the name of the twin of {bug.name}: rename the model")
    return tuple(each for model in models for each in ((model, _twin(model)) if model.fix else (model,)))


def _twin(bug: Model) -> Model:
    name = f"{bug.name}{SUFFIX}"
    return attrs.evolve(
        bug,
        name=name,
        config=GeneratedConfig(name=name, text=fixed(bug)),
        kind=TWIN,
        verdict="holds",
        by=None,
        fix=(),
        note=f"{bug.name} without its bug",
    )
