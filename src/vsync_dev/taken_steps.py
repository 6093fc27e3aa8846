"""Which actions of the core modules a model of the refinement takes.

A model explores only the steps that its environment offers. If none offers an enrolment, all of them hold whatever
`Enrol` does. So a test reads the actions from each module's own next-state relation, and compares them with the steps
that models claim in `spec/checks/premises/steps.toml`. TLC confirms a model's claims whenever it checks that model.
"""

from collections.abc import Iterable
from typing import Final

from vsync.modelcheck.catalog.models import Model

_PROTOCOLS: Final = ("SiteViews", "Flush", "Cbcast", "CbcastLists", "Abcast", "Gbcast", "Groups", "StateTransfer")
NEXT: Final = {name: f"{name}Next" for name in _PROTOCOLS} | {
    "System": "Next",
    "Service": "Step",
    "GroupService": "Step",
}
"""The core modules and their services, each with its next-state relation."""
REFINEMENT: Final = "ServiceProp"


def taken_steps(models: Iterable[Model]) -> dict[tuple[str, str], list[Model]]:
    """Returns, by module and action, those of these models that check a refinement, and must take that step."""
    taken: dict[tuple[str, str], list[Model]] = {}
    for model in models:
        if REFINEMENT in model.configuration.listed.properties:
            for step in (each for each in model.claimed if not each.guarantees):
                module, _, action = step.name.partition("_")
                taken.setdefault((module, action), []).append(model)
    return taken
