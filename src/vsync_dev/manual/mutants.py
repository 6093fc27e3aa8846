"""The tables of the mutants made by rule, from their stored results."""

from __future__ import annotations

from typing import Literal

from vsync.locate import spec_directory
from vsync_dev.manual.markdown import table
from vsync_dev.mutants.by_rule.mutant import Side
from vsync_dev.mutants.by_rule.results import Store
from vsync_dev.mutants.by_rule.survey import Survey


def mutants_by_rule(which: Literal["spec", "guards", "code"]) -> str:
    """What became of the mutants that are made by rule; with ``guards``, of those that weaken a guard."""
    survey = Survey(spec_directory(), Store())
    side: Side = "code" if which == "code" else "spec"
    heading, *rows = survey.table(side, [each for each in survey.mutants(side) if each.weakens or which != "guards"])
    return table(heading, rows)
