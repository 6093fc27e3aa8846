"""Checks the joined logs of simulated nodes. The simulator knows that they are whole, which a reader cannot."""

from pathlib import Path

from vsync.check.checker import check_file
from vsync.check.results import CheckResult


def check_simulated(trace: Path) -> CheckResult:
    """Returns the result for a simulated run, in which what only cut logs would explain is a violation.

    So is a conflict at the end of the logs, unless a node was killed: that logs no crash, which may be all they lack.
    """
    result = check_file(trace)
    if not result.conflicts:
        return result
    complete = check_file(trace, complete=True)
    return result if result.ends_early and not complete.first_events else complete
