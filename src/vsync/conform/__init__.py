"""Conformance tests for any implementation of group communication, in any language.

The harness starts copies of a program, plays the network, the clock, the failure detector and the application for them,
and checks each run. `check_program` is what `vsync conform` does, and `assert_conforms` the same for a test suite.
"""

from importlib import import_module
from typing import TYPE_CHECKING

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

if TYPE_CHECKING:
    from vsync.conform.cost import Cost
    from vsync.conform.evidence import save
    from vsync.conform.levels import Settings
    from vsync.conform.moves import Scenario
    from vsync.conform.pytest_helper import assert_conforms
    from vsync.conform.results import Failure, RunResult
    from vsync.conform.search import Report, check_program, run_scenario
else:  # each node of the reference imports this package, and starts twice as fast without the harness
    _MODULES = ("levels", "moves", "results", "cost", "search", "evidence", "pytest_helper")

    def __getattr__(name: str) -> object:
        for module in _MODULES if name in __all__ else ():
            if found := getattr(import_module(f"{__name__}.{module}"), name, None):
                return found
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
