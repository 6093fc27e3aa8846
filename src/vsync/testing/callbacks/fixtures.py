"""A pytest fixture that makes simulated groups, and keeps their traces if the test fails.

To use it, write this into the `conftest.py` at the top of your project::

    pytest_plugins = ["vsync.testing.callbacks.fixtures"]

The plugin is not a pytest entry point, because pytest would then load it in every project that has this package
installed.
"""

from __future__ import annotations

from collections.abc import Callable, Generator
from pathlib import Path
from typing import Any, Protocol

import pytest

from vsync.shell import command
from vsync.testing.callbacks.application import Application
from vsync.testing.callbacks.group import A, SimulatedGroup
from vsync.types import Address

FAILED = pytest.StashKey[bool]()


class MakesGroup(Protocol):
    """The type of the fixture: a function that makes a group for an application."""

    def __call__(self, application: Callable[[Address], A], *, sites: int = 3) -> SimulatedGroup[A]: ...


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> Generator[None, Any, Any]:
    """Stores whether the test has failed, for the fixture."""
    report = yield
    if report.when == "call":
        item.stash[FAILED] = report.failed
    return report


@pytest.fixture
def simulated_group(request: pytest.FixtureRequest, tmp_path: Path) -> Generator[MakesGroup]:
    """Makes groups: `group = simulated_group(Cars, sites=3)`. At the end of the test, each group must settle.

    If the test fails, their traces are written into its temporary directory, and the report says where.
    """
    groups: list[SimulatedGroup] = []
    started: list[SimulatedGroup] = []  # a test may expect that a group fails to start

    def make(application: Callable[[Address], Application], *, sites: int = 3) -> SimulatedGroup:
        group = SimulatedGroup(application, sites=sites, on_made=groups.append)
        started.append(group)
        return group

    yield make
    has_passed = False
    try:
        if not request.node.stash.get(FAILED, False):
            for group in started:
                group.settle()
            has_passed = True
    finally:
        if not has_passed:
            _keep_traces(groups, tmp_path, request.node)


def _keep_traces(groups: list[SimulatedGroup], folder: Path, test: pytest.Item) -> None:
    for number, group in enumerate(groups, start=1):
        path = folder / f"group-{number}.jsonl"
        group.write(path)
        test.add_report_section("teardown", "vsync", f"vsync show {command(path)} -o page.html draws what happened")
