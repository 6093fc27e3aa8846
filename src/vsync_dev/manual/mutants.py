"""The tables of the mutants made by rule, from their stored results."""

from __future__ import annotations

from typing import Literal

from vsync.locate import spec_directory
from vsync_dev.manual.markdown import table
from vsync_dev.mutants.by_rule.results import Store
from vsync_dev.mutants.by_rule.survey import Survey


def mutants_by_rule(side: Literal["spec", "code"]) -> str:
    """What became of the mutants that are made by rule."""
    survey = Survey(spec_directory(), Store())
    heading, *rows = survey.table(side, survey.mutants(side))
    return table(heading, rows)
