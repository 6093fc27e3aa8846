"""Checks simulated runs, whose logs are known to be whole, so that missing events cannot excuse a violation."""

from pathlib import Path

import attrs

from vsync.check.checker import check_file
from vsync.check.results import CheckResult, with_conflicts


def check_simulated(trace: Path) -> CheckResult:
    """Checks the merged logs of simulated nodes, and does not accept truncated logs as an excuse for a violation.

    This is sound because a simulated node logs the crash of its processes even if it is killed.

    The simulator kills all nodes at the end. So guarantees that bind only survivors, such as the order of ABCASTs, are
    not checked in the last view.
    """
    result = check_file(trace)
    return check_file(trace, complete=True) if result.conflicts else result


def as_complete(result: CheckResult) -> CheckResult:
    """Returns `result` with each conflict turned into a violation.

    A conflict is an apparent violation that missing events could explain. Use this for the result of a `LiveChecker`
    once the run has become quiet, so that no events are missing.
    """
    conflicts = [each.conflict for each in result.findings if each.conflict]
    return attrs.evolve(result, findings=tuple(with_conflicts(result.findings, conflicts, complete=True)))
