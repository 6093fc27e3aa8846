"""All recipes, by the names of their files."""

from __future__ import annotations

import vsync_dev.recorded.cbcast
import vsync_dev.recorded.failure_detector
import vsync_dev.recorded.gbcast
import vsync_dev.recorded.groups
import vsync_dev.recorded.link
import vsync_dev.recorded.site_views
import vsync_dev.recorded.state_transfer
import vsync_dev.recorded.system  # noqa: F401 (each module registers its recipes)
from vsync_dev.recorded.recipes import FORBIDDEN, RUNS, Recipe


def recipes() -> dict[str, Recipe]:
    """Return the recipes by the paths of their traces in `traces/`."""
    every: list[Recipe] = [*RUNS.values(), *FORBIDDEN.values()]
    return {recipe.file: recipe for recipe in every}
