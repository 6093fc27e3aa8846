"""Conformance tests for any implementation of group communication, in any language.

The harness starts copies of a program, plays the network, the clock, the failure detector and the application for them,
and checks each run. `check_program` is what `vsync conform` does, and `assert_conforms` the same for a test suite.
"""

from vsync.conform.cost import Cost
from vsync.conform.evidence import save
from vsync.conform.levels import Settings
from vsync.conform.moves import Scenario
from vsync.conform.pytest_helper import assert_conforms
from vsync.conform.results import Failure, RunResult
from vsync.conform.search import Report, check_program, run_scenario

__all__ = [
    "Cost",
    "Failure",
    "Report",
    "RunResult",
    "Scenario",
    "Settings",
    "assert_conforms",
    "check_program",
    "run_scenario",
    "save",
]
