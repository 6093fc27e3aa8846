"""Decides what the checker leaves open about a simulated run, whose logs the simulator knows to be whole."""

from pathlib import Path

import attrs

from vsync.check.checker import check_file
from vsync.check.results import CheckResult, with_conflicts


def check_simulated(trace: Path) -> CheckResult:
    """Returns the result for the joined logs of nodes, in which what only cut logs would explain is a violation.

    So is a conflict at the end of the logs, unless a node was killed: that logs no crash, which may be all they lack.
    """
    result = check_file(trace)
    if not result.conflicts:
        return result
    complete = check_file(trace, complete=True)
    return result if result.ends_early and not complete.first_events else complete


def as_complete(result: CheckResult) -> CheckResult:
    """Returns the result of a `LiveChecker` for a run that has settled, so that a conflict is a violation."""
    conflicts = [each.conflict for each in result.findings if each.conflict]
    return attrs.evolve(result, findings=tuple(with_conflicts(result.findings, conflicts, complete=True)))
