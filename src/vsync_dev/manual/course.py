"""The generated parts of the pages of the course."""

from __future__ import annotations

import tomllib
from typing import Final

from vsync.learn.course.assignments import ASSIGNMENTS
from vsync.learn.course.stage_table import stage_table
from vsync_dev.checkout import checkout_tests
from vsync_dev.manual.markdown import table

MISTAKES: Final = "properties/learn/course/solutions/mistakes.toml"


def stages(name: str) -> str:
    """The stages of an assignment."""
    return stage_table(ASSIGNMENTS[name])


def typical_mistakes() -> str:
    """The wrong solutions of the assignments that the tests grade."""
    planted = tomllib.loads((checkout_tests() / MISTAKES).read_text(encoding="utf-8"))
    rows = (
        (f"`{assignment}`", name.replace("_", " "), " and ".join(map(str, mistake["fails"])), mistake["points"])
        for assignment, mistakes in planted.items()
        for name, mistake in mistakes.items()
    )
    return table(["Assignment", "The solution", "Fails stage", "Points"], rows)
