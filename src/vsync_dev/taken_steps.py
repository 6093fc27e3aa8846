"""Which actions of the core modules a model of the refinement takes.

A model explores only the steps that its environment offers. If none offers an enrolment, all of them hold whatever
`Enrol` does. So the actions are read from each module's own next-state relation, and compared with the steps that
models claim in `spec/checks/premises/steps.toml`. TLC confirms the claims of a model whenever it checks that model.
"""

from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Final

from vsync.files.locate import module_folders
from vsync.modelcheck.catalog.models import Model
from vsync.modelcheck.tla.actions import Actions
from vsync.modelcheck.tla.tla_source import Definition, modules_used

_PROTOCOLS: Final = ("SiteViews", "Flush", "Cbcast", "CbcastLists", "Abcast", "Gbcast", "Groups", "StateTransfer")
NEXT: Final = {name: f"{name}Next" for name in _PROTOCOLS} | {
    "System": "Next",
    "Service": "Step",
    "GroupService": "Step",
}
"""The core modules and their services, each with its next-state relation."""
REFINEMENT: Final = "ServiceProp"


def actions_of(directory: Path, module: str, relation: str = "") -> set[str]:
    """Returns the actions that the next-state relation of a core module offers, or else its choice `relation`."""
    (path,) = directory.glob(f"*/{module}.tla")
    actions = Actions(modules_used(path, module_folders(directory)), module, {})
    relation = relation or NEXT[module]
    actions.reached(relation)

    def is_choice(definition: Definition) -> bool:
        if module == "System":  # a step of a layer is one action here, since that layer has its own models
            below = filter(actions.changes, actions.used_by(definition))
            if "\\/" not in definition.body or not any(each.module.startswith(module) for each in below):
                return False
        # FlushOutside has the faults of the network written out, so it looks like an action.
        return actions.is_choice(definition) or definition.name == "FlushOutside"

    def offered(choice: Definition) -> Iterator[str]:
        for each in filter(actions.changes, actions.used_by(choice)):
            yield from offered(each) if is_choice(each) else [each.name]

    return {name for each in actions.outermost(relation) for name in offered(each)}


def taken_steps(models: Iterable[Model]) -> dict[tuple[str, str], list[Model]]:
    """Returns, by module and action, those of these models that check a refinement, and must take that step."""
    taken: dict[tuple[str, str], list[Model]] = {}
    for model in models:
        if REFINEMENT in model.configuration.listed.properties:
            for step in (each for each in model.claimed if not each.guarantees):
                module, _, action = step.name.partition("_")
                taken.setdefault((module, action), []).append(model)
    return taken
