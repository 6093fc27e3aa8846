"""Checks traces against the guarantees of virtual synchrony, and explains violations.

`check_file` checks a trace file, `check_events` a list of events, and `LiveChecker` the lines of a running system. All
three give a `CheckResult`. Only the names that `vsync.public` lists are public.
"""

from vsync.check import guarantees  # noqa: F401 (first, because it registers the checkers in their order)
from vsync.check.checker import GuaranteeViolated, TraceChecker, check_events, check_file
from vsync.check.guarantees.properties import Violation
from vsync.check.live import LiveChecker
from vsync.check.results import CheckResult, Counts, Finding, Status

__all__ = [
    "CheckResult",
    "Counts",
    "Finding",
    "GuaranteeViolated",
    "LiveChecker",
    "Status",
    "TraceChecker",
    "Violation",
    "check_events",
    "check_file",
]
