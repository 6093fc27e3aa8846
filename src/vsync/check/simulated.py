"""Decides what the checker leaves open about a simulated run, whose logs the simulator knows to be whole."""

from pathlib import Path

import attrs

from vsync.check.checker import check_file
from vsync.check.results import CheckResult, with_conflicts


def check_simulated(trace: Path) -> CheckResult:
    """Returns the result for the joined logs of nodes, in which what only cut logs would explain is a violation.

    A simulated node logs the crash of its processes even if it is killed. The simulator kills all nodes at the end, so
    what binds only survivors, such as the order of ABCASTs, is not checked in the last view.
    """
    result = check_file(trace)
    return check_file(trace, complete=True) if result.conflicts else result


def as_complete(result: CheckResult) -> CheckResult:
    """Returns the result of a `LiveChecker` for a run that has settled, so that a conflict is a violation."""
    conflicts = [each.conflict for each in result.findings if each.conflict]
    return attrs.evolve(result, findings=tuple(with_conflicts(result.findings, conflicts, complete=True)))
