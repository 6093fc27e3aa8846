"""All recipes, by the names of their files."""

from __future__ import annotations

import vsync.dev.recorded.cbcast
import vsync.dev.recorded.failure_detector
import vsync.dev.recorded.gbcast
import vsync.dev.recorded.groups
import vsync.dev.recorded.link
import vsync.dev.recorded.site_views
import vsync.dev.recorded.state_transfer
import vsync.dev.recorded.system  # noqa: F401 (each module registers its recipes)
from vsync.dev.recorded.recipes import FORBIDDEN, RUNS, Recipe


def recipes() -> dict[str, Recipe]:
    """Return the recipes by the paths of their traces in `traces/`."""
    every: list[Recipe] = [*RUNS.values(), *FORBIDDEN.values()]
    return {recipe.file: recipe for recipe in every}
