"""Builds the model with which TLC checks a student's change of a TLA+ definition in one step of a lesson.

A step names a model, usually that of a planted bug, which is small. The bug is taken out. Such a model is just large
enough to show its own bug, and a student makes other mistakes. So each further line of the key `model` adds a line to
the configuration, and may define the formula that it names:

    MCFlush_ConfirmsEarly
    CONSTANT MaxCrashes = 2
    INVARIANT NoPacketTwice == \\A p, q \\in Process : Distinct(net[p][q])
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Final

import attrs

from vsync.errors import InputError
from vsync.modelcheck.catalog.models import Model, select
from vsync.modelcheck.catalog.twins import fixed
from vsync.modelcheck.tla.configurations import Configuration, refuse_ignored_in

OF_STEP: Final = "VsyncStep"
"""The module that extends that of the named model by the step's definitions."""


def named_in(description: str, models: Sequence[Model]) -> Model:
    """Return the model that the first line of a step's `model` names. Raises ``InputError`` if there is none."""
    return select(models, [description.partition("\n")[0]])[0]


def written_model(description: str, models: Sequence[Model], folder: Path) -> Model:
    """Write the module and the configuration for a step's `model` into a folder, and return the model that has them.

    Raises ``InputError`` for an unknown model, a planted bug that cannot be taken out, and a line that TLC would skip.
    """
    model = named_in(description, models)
    config = [without_its_bug(model, models)]
    module = [f"---- MODULE {OF_STEP} ----", f"EXTENDS {model.module.stem}"]
    for line in description.splitlines()[1:]:
        entry, defines, formula = line.partition("==")
        refuse_ignored_in(entry, "this step's `model`")
        config.append(entry)
        if defines:
            module.append(f"{entry.split()[-1]} =={formula}")
    (folder / f"{OF_STEP}.tla").write_text("\n".join([*module, "====", ""]), encoding="utf-8")
    # Parsing lets a later value of a constant replace an earlier one.
    (folder / f"{OF_STEP}.cfg").write_text(Configuration.parse("\n".join(config)).text(), encoding="utf-8")
    # The fix cannot be applied twice.
    return attrs.evolve(model, module=folder / f"{OF_STEP}.tla", config=folder / f"{OF_STEP}.cfg", fix=())


def without_its_bug(model: Model, models: Sequence[Model]) -> str:
    """Return the configuration with its `fix` applied, or else without the replacements that it adds to its base.

    Raises ``InputError`` for a planted bug that has no `fix`, and no base that holds and differs only in that way.
    """
    if model.kind != "planted bug":
        return model.config_text
    if model.fix:
        return fixed(model)
    if base := next((each for each in models if each.name == model.base and each.verdict == "holds"), None):
        own, right = model.configuration, base.configuration
        kept = {name: given for name, given in own.constants.items() if name in right.constants}
        twin = attrs.evolve(own, constants=kept)
        if twin != own and twin.settings == right.settings:
            return twin.text()
    raise InputError(
        f"cannot take the planted bug out of {model.name}, because it has no twin (a version without the bug): "
        "name another model"
    )
