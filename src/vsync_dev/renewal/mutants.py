"""Examines the records of what kills each mutant, and the ranking of the models that follows from them."""

from collections.abc import Iterator
from typing import Final

from vsync.files.locate import spec_directory
from vsync.modelcheck.catalog import ranking
from vsync_dev.mutants import kills
from vsync_dev.mutants.by_rule.results import Store
from vsync_dev.mutants.by_rule.survey import KILLERS, NOT_RUN, Survey
from vsync_dev.mutants.catalogue import CODE
from vsync_dev.mutants.matrix import read_matrix, with_new_hints, write_matrix
from vsync_dev.renewal.schedule import Finding, Work, command

MUTANT_SECONDS: Final = 15
BY_RULE_SECONDS: Final = 3
"""Guesses, since these times are not recorded. A survivor takes much longer than a mutant that is killed."""


def matrix_rows() -> Iterator[Work]:
    """Find the chosen mutants that have no row in the kill matrix, and the rows of those that are gone."""
    rows = read_matrix()
    if removed := tuple(name for name in rows if name not in CODE):
        yield Work(parts=removed, seconds=0, run=lambda: write_matrix(rows))  # which leaves them out
    if added := tuple(name for name in CODE if name not in rows):
        yield Work(parts=added, seconds=len(added) * MUTANT_SECONDS, run=command("dev", "mutants", "--write", *added))


def matrix_hints() -> Iterator[Finding]:
    """Find the rows whose mutants are now killed in other runs, or no longer by the same checks."""
    rows = read_matrix()
    renewed = {}
    for name in sorted(rows.keys() & CODE.keys()):
        row = with_new_hints(name, rows[name])
        if row is None:
            checks = ", ".join(rows[name].killed_by)
            yield f"{name} is no longer killed as recorded ({checks}). To accept that: vsync dev mutants --write {name}"
        elif row != rows[name]:
            renewed[name] = row
    if renewed:
        yield Work(parts=tuple(renewed), seconds=0, run=lambda: write_matrix(rows | renewed))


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
