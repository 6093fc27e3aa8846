"""Runs a scenario whose steps are written in a test."""

from __future__ import annotations

from vsync.sim.scenario import parse_scenario
from vsync.sim.scenario_runner import ScenarioResult, run_scenario

HEAD = "A title\n\nWhat happens.\n\nSource: none.\n\n---\n"


def run_steps(steps: str) -> ScenarioResult:
    """Run a scenario with these steps; the first one is in line 8."""
    return run_scenario(parse_scenario(HEAD + steps.strip() + "\n", "a scenario"))
