"""Examines the record that the model of each smaller module takes only steps of that module.

Otherwise what TLC finds out about the model would say nothing about the module's theorem. `checked_ties.json` has, for
each such module, a digest of the text on which TLC has last found that.
"""

import json
import tempfile
from collections.abc import Iterator, Mapping
from functools import partial
from pathlib import Path
from typing import Final

import attrs

from vsync.errors import InputError
from vsync.files.locate import module_folders, spec_directory
from vsync.modelcheck.catalog.digests import text_digests
from vsync.modelcheck.catalog.models import Model, load_models
from vsync.modelcheck.tlc.tlc import RandomRuns, TlcVerdict, run_tlc
from vsync_dev.checkout import checkout_tests
from vsync_dev.renewal.schedule import Work, store

RECORD: Final = checkout_tests() / "cases" / "modelcheck" / "checked_ties.json"
SECONDS: Final = 4
SERVICES: Final = {"Service", "GroupService", "Store"}
TIED_ELSEWHERE: Final = {
    "Flush", "Cbcast", "CbcastLists", "Abcast", "Gbcast", "Groups", "SiteViews", "Lifecycle", "System",
}  # fmt: skip
ARGUMENTS: Final = {
    "Link": "(Message)",
    "Migration": "(Process)",
    "Replicas": "(Update)",
    "ReplicasRecall": "(Update)",
    "Transactions": r"({Asked(t, m) : t \in Askers, m \in Modes})",
}
"""The arguments of a module's next-state relation, in the terms of its model."""


def checked_ties() -> Iterator[Work]:
    """Find the modules whose tie has changed since TLC checked it, and those that are gone."""
    models = models_to_tie({model.name: model for model in load_models(spec_directory())})
    with tempfile.TemporaryDirectory() as folder:
        digests = text_digests([_tied(model, Path(folder)) for model in models.values()], module_folders())
    recorded = json.loads(RECORD.read_bytes())

    def renew(module: str) -> None:
        if module in models:
            check_tie(models[module])
            recorded[module] = digests[module]
        else:
            del recorded[module]
        store(RECORD, f"{json.dumps(recorded, indent=0, sort_keys=True)}\n".encode())

    for module in sorted(digests.keys() | recorded.keys()):
        if digests.get(module) != recorded.get(module):
            yield Work(parts=(module,), seconds=SECONDS, run=partial(renew, module))


def models_to_tie(models: Mapping[str, Model]) -> dict[str, Model]:
    """Return the main model of each module that no other check ties, by the name of the module."""
    protocols = {model.checks for model in models.values() if not model.checks.startswith("PR")} - SERVICES
    modules = sorted(protocols - TIED_ELSEWHERE)
    if missing := [module for module in modules if f"MC{module}" not in models]:
        raise InputError(f"{missing[0]} has no main model: name one of its models MC{missing[0]}")
    return {module: models[f"MC{module}"] for module in modules}


def check_tie(model: Model) -> None:
    """Raise InputError unless a model holds in some of its runs, and takes only steps of its module."""
    with tempfile.TemporaryDirectory() as folder:
        tied = _tied(model, Path(folder))
        result = run_tlc(tied.module, tied.config, library=module_folders(), random=tied.random, brief=True)
    if result.verdict is not TlcVerdict.HOLDS:
        raise InputError(
            f"{model.name} is violated, or takes a step that {model.checks}Next does not allow (StepsProp). "
            f"`vsync models {model.name}` shows whether it is violated. TLC reports: {result.message}"
        )


def _tied(model: Model, folder: Path) -> Model:
    """Return the model with the further property that each step is one of its module."""
    name = model.checks
    module, config = folder / f"Tied{name}.tla", folder / f"Tied{name}.cfg"
    steps = f"StepsProp == [][{name}Next{ARGUMENTS.get(name, '')}]_vars"
    module.write_text(f"---- MODULE {module.stem} ----\nEXTENDS {model.module.stem}\n{steps}\n====\n", encoding="utf-8")
    config.write_text(f"{model.config_text}\nPROPERTY StepsProp\n", encoding="utf-8")
    # Random runs give no verdict on liveness, so such a model is searched in full.
    runs = None if model.kind == "liveness" else RandomRuns(runs=10, steps=40, seed=1)
    return attrs.evolve(model, name=name, module=module, config=config, random=runs, reaches=())
