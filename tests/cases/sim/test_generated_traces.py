"""The generated sample traces of a checkout are made when they are missing or out of date, and only then."""

from __future__ import annotations

from pathlib import Path

import pytest

from vsync.errors import EngineError
from vsync.sim import generated_traces
from vsync.sim.generated_traces import update_generated_traces

GENERATOR = """
import json, pathlib
root = pathlib.Path(__file__).parents[2]
(root / "traces" / {name!r}).write_text("generated")
with open(root / "runs", "a") as runs:
    runs.write("x")
print(json.dumps({{"traces": [{{"trace": {name!r}}}]}}))
"""


@pytest.fixture
def checkout(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A checkout whose `python -m vsync` writes one trace, and counts its runs."""
    package = tmp_path / "src" / "vsync"
    package.mkdir(parents=True)
    (tmp_path / "traces").mkdir()
    (tmp_path / "tests/models/runs").mkdir(parents=True)
    (tmp_path / "pyproject.toml").touch()
    (package / "__init__.py").write_text("")
    (package / "__main__.py").write_text(GENERATOR.format(name="first.jsonl"))
    monkeypatch.setattr(generated_traces, "PACKAGE", package)
    monkeypatch.setattr("vsync.files.locate.PACKAGE", package)
    monkeypatch.setattr(generated_traces, "traces_directory", lambda: tmp_path / "traces")
    return tmp_path


def test_traces_are_generated_once_and_again_if_one_is_missing(checkout: Path) -> None:
    """An up-to-date checkout does not run the generator."""
    update_generated_traces()
    update_generated_traces()
    assert (checkout / "runs").read_text() == "x"
    (checkout / "traces" / "first.jsonl").unlink()
    assert (update_generated_traces() / "first.jsonl").read_text() == "generated"


def test_a_change_of_the_code_replaces_the_generated_traces_and_no_others(checkout: Path) -> None:
    """The trace of a recipe that no longer exists is removed."""
    (checkout / "traces" / "mine.jsonl").write_text("written by hand")
    update_generated_traces()
    (checkout / "src" / "vsync" / "__main__.py").write_text(GENERATOR.format(name="renamed.jsonl"))
    assert sorted(path.name for path in update_generated_traces().glob("*.jsonl")) == ["mine.jsonl", "renamed.jsonl"]


def test_a_failure_of_the_generator_is_reported(checkout: Path) -> None:
    """The error has the generator's message."""
    (checkout / "src" / "vsync" / "__main__.py").write_text("raise SystemExit('a recipe is broken')")
    with pytest.raises(EngineError, match="a recipe is broken"):
        update_generated_traces()


def test_an_installed_wheel_is_left_alone(checkout: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """It has the finished traces, and may be read-only."""
    installed = checkout / "src" / "vsync" / "_data" / "traces"
    monkeypatch.setattr(generated_traces, "traces_directory", lambda: installed)
    assert update_generated_traces() == installed
    assert not (checkout / "runs").exists()


@pytest.mark.parametrize(("changed", "runs"), [("protocols/groups/machine.py", "xx"), ("cli/main.py", "x")])
def test_only_code_that_can_change_the_traces_counts(checkout: Path, changed: str, runs: str) -> None:
    """That includes the modules of nested packages."""
    update_generated_traces()
    path = checkout / "src" / "vsync" / changed
    path.parent.mkdir(parents=True)
    path.write_text("CHANGED = True")
    update_generated_traces()
    assert (checkout / "runs").read_text() == runs


def test_a_change_of_a_recipe_counts_as_a_change_of_the_code(checkout: Path) -> None:
    """The recipes are in `tests/models`, outside the package `vsync`."""
    update_generated_traces()
    (checkout / "tests/models/runs/recipe.py").write_text("SITES = 4")
    update_generated_traces()
    assert (checkout / "runs").read_text() == "xx"
