"""Plays a story that stands in a test."""

from __future__ import annotations

from vsync.sim.scenario import parse_scenario
from vsync.sim.stage import Performance, perform

HEAD = "A title\n\nWhat happens.\n\nSource: none.\n\n---\n"


def played(steps: str) -> Performance:
    return perform(parse_scenario(HEAD + steps.strip() + "\n", "a story"))
