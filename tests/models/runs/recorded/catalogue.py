"""All recipes, by the names of their files."""

from __future__ import annotations

import models.runs.recorded.cbcast
import models.runs.recorded.failure_detector
import models.runs.recorded.gbcast
import models.runs.recorded.groups
import models.runs.recorded.link
import models.runs.recorded.site_views
import models.runs.recorded.state_transfer
import models.runs.recorded.system  # noqa: F401 (each module registers its recipes)
from models.runs.recorded.recipes import FORBIDDEN, RUNS, Recipe


def recipes() -> dict[str, Recipe]:
    """Return the recipes by the paths of their traces in `traces/`."""
    every: list[Recipe] = [*RUNS.values(), *FORBIDDEN.values()]
    return {recipe.file: recipe for recipe in every}
