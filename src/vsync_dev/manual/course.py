"""The generated part of the pages of the course."""

from __future__ import annotations

import tomllib
from typing import Final

from vsync_dev.checkout import checkout_tests
from vsync_dev.manual.markdown import table

MISTAKES: Final = "properties/learn/course/solutions/mistakes.toml"


def typical_mistakes() -> str:
    """The wrong solutions of the assignments that the tests grade."""
    planted = tomllib.loads((checkout_tests() / MISTAKES).read_text(encoding="utf-8"))
    rows = (
        (f"`{assignment}`", name.replace("_", " "), " and ".join(map(str, mistake["fails"])), mistake["points"])
        for assignment, mistakes in planted.items()
        for name, mistake in mistakes.items()
    )
    return table(["Assignment", "The solution", "Fails stage", "Points"], rows)
