"""Examines the records of what kills each mutant, and the ranking of the models that follows from them."""

from collections.abc import Iterator
from typing import Final

from vsync.files.locate import spec_directory
from vsync.modelcheck.catalog import ranking
from vsync_dev.mutants import kills
from vsync_dev.mutants.by_rule.results import Store
from vsync_dev.mutants.by_rule.survey import KILLERS, NOT_RUN, Survey
from vsync_dev.renewal.schedule import Finding, Work, command

BY_RULE_SECONDS: Final = 3
"""A guess, since these times are not recorded. A survivor takes much longer than a mutant that is killed."""


def results_by_rule() -> Iterator[Finding]:
    """Find the mutants without a current result, and the explanations that are missing or needless."""
    survey = Survey(spec_directory(), Store())
    for side in KILLERS:
        mutants = survey.mutants(side)
        if due := [each for each in mutants if survey.status(each) == NOT_RUN]:
            protocols = sorted({each.protocol for each in due})
            yield Work(
                parts=tuple(f"{protocol} ({side})" for protocol in protocols),
                seconds=len(due) * BY_RULE_SECONDS,
                run=command("dev", "mutants", "--by-rule", f"--{side}", *protocols),
            )
        for each in filter(survey.is_unexplained, mutants):
            yield f"Kill this mutant of the {side}, or explain it in explained/{each.protocol}.json: {each.key}"
        for protocol, key in survey.outdated_explanations(side):
            yield f"This mutant of the {side} is killed or gone, so delete it from explained/{protocol}.json: {key}"


def ranked_kills() -> Iterator[Work]:
    """Find out whether the ranking has the recorded kills."""
    if ranking.read_record(spec_directory() / ranking.FILE).kills != kills.recorded_kills():
        yield Work(parts=(ranking.FILE,), seconds=0, run=kills.main)
