"""The pytest plugin of the callback interface, under the names that releases documented."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from vsync.check.checker import check_file

TEST = """
import pytest
from vsync.testing.cars import {cars} as Cars

def test_cars(simulated_group):
    group = simulated_group(Cars)
    one, two, three = group.members()
    group.call(one, Cars.set_price(0, 100))
    group.call(two, Cars.raise_price(0, 50))
    group.crash_site(three.at)
    group.settle()
    assert len({{replica.state() for replica in group.replicas().values()}}) == 1
"""


def test_the_fixture_keeps_the_trace_of_a_group_that_fails_to_start(tmp_path: Path) -> None:
    """The test never gets such a group, but the fixture has it. The plugin is named on the command line."""
    (tmp_path / "test_cars.py").write_text(TEST.format(cars="Cars") + "\nCars.state = lambda self: 1 / 0\n")
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "--basetemp", "kept", "test_cars.py"]
    command += ["-p", "vsync.testing.fixtures"]
    done = subprocess.run(command, capture_output=True, text=True, check=False, cwd=tmp_path)
    assert "draws what happened" in done.stdout
    assert "ZeroDivisionError" in check_file(tmp_path / "kept" / "test_cars0" / "group-1.jsonl").notes[0]


@pytest.mark.parametrize(("cars", "failed"), [("Cars", 0), ("HastyCars", 1)])
def test_the_fixture_makes_groups_and_keeps_the_traces_of_those_that_fail(
    cars: str, failed: int, tmp_path: Path
) -> None:
    """A project that names the plugin in its conftest can use the fixture. A failing test says where its trace is."""
    (tmp_path / "conftest.py").write_text('pytest_plugins = ["vsync.testing.fixtures"]\n')
    (tmp_path / "test_cars.py").write_text(TEST.format(cars=cars))
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "--basetemp", "kept", "test_cars.py"]
    done = subprocess.run(command, capture_output=True, text=True, check=False, cwd=tmp_path)
    assert done.returncode == failed, done.stdout
    assert ("ReplicasDiffer" in done.stdout) == bool(failed)
    assert len([*tmp_path.glob("kept/test_cars0/*.jsonl")]) == failed
    assert ("draws what happened" in done.stdout) == bool(failed)


def test_the_fixture_keeps_the_trace_of_a_group_that_fails_after_the_test(tmp_path: Path) -> None:
    """The test leaves it to the fixture to let the group settle."""
    (tmp_path / "test_cars.py").write_text(TEST.format(cars="HastyCars").partition("    group.settle()")[0])
    command = [sys.executable, "-m", "pytest", "-q", "-p", "vsync.testing.fixtures", "--basetemp", "kept"]
    done = subprocess.run(command, capture_output=True, text=True, check=False, cwd=tmp_path)
    assert "ReplicasDiffer" in check_file(tmp_path / "kept" / "test_cars0" / "group-1.jsonl").notes[0]
    assert "group-1.jsonl -o page.html" in done.stdout
