"""The change of a protocol that the contributors' page works through has the results that the page tells."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from support.paths import ROOT

PAGE = (ROOT / "docs" / "contributing" / "index.md").read_text(encoding="utf-8")
DIFFS = re.findall(r"^```diff\n--- (\S+)\n(.*?)^```", PAGE, re.DOTALL | re.MULTILINE)
MODEL = "vsync models MCAbcastAnySize"
SMALL_MODEL = "vsync models MCAbcastServiceExcluded"
TRACES = "pytest -n0 tests/models/system/test_system.py::test_the_system_follows_the_specification"
MACHINE = "pytest -n0 tests/models/protocols/abcast/test_abcast.py"
RECORDINGS = "tests/cases/package/test_released_behavior.py::test_its_recordings_and_its_simulated_run_replay"
SHOWN = PAGE.partition("```text\n")[2].partition("```")[0]
FAILURE = [line.strip(" .0123456789") for line in SHOWN.splitlines() if line != "..."]


def edited_files(steps: list[int]) -> dict[str, str]:
    """The texts of the files after these diffs."""
    texts: dict[str, str] = {}
    for name, diff in (DIFFS[step] for step in steps):
        text = texts.get(name) or (ROOT / name).read_text(encoding="utf-8")
        old, new = ("".join(line[1:] for line in diff.splitlines(True) if line[0] == sign) for sign in "-+")
        assert text.count(old) == 1, f"{name} has changed: correct the page"
        texts[name] = text.replace(old, new)
    return texts


def test_the_diffs_apply() -> None:
    assert len(edited_files([0, 1, 2])) == 2


@pytest.mark.long
@pytest.mark.java
@pytest.mark.parametrize(
    ("steps", "command", "exit_code", "phrases"),
    [
        ([0], SMALL_MODEL, 1, ["the edit is refuted", "THE EDIT"]),
        ([0], MODEL, 1, ["the edit is refuted", "THE EDIT"]),
        ([0, 1], SMALL_MODEL, 1, ["No model has refuted the edit"]),
        ([0, 1], MODEL, 0, ["No model has refuted the edit"]),
        ([0, 1], TRACES, 1, FAILURE),
        ([2], TRACES, 1, [FAILURE[0], FAILURE[-1]]),
        ([0, 1, 2], TRACES, 0, ["passed"]),
        ([0, 1, 2], MACHINE, 0, ["passed"]),
    ],
    ids=["short", "refuted", "pinned", "repaired", "without_python", "without_specification", "implemented", "machine"],
)
def test_each_step_has_its_result(steps, command, exit_code, phrases, tmp_path: Path) -> None:
    assert f"`{command}`" in PAGE
    assert_result(steps, command, exit_code, phrases, tmp_path)


@pytest.mark.long
def test_the_old_recordings_ask_for_a_new_wire_version(tmp_path: Path) -> None:
    phrases = ["only for landing", "a site has other effects for the same inputs", "Raise WIRE_VERSION"]
    assert_result([0, 1, 2], f"pytest -n0 {RECORDINGS}", 1, phrases, tmp_path)


def assert_result(steps, command, exit_code, phrases, tmp_path: Path) -> None:
    """Run a command in a copy of the checkout with these diffs."""
    for folder in ("src", "spec", "tests", "traces", "docs"):
        shutil.copytree(ROOT / folder, tmp_path / folder)
    shutil.copy(ROOT / "pyproject.toml", tmp_path)
    git = ("git", "-C", tmp_path, "-c", "user.name=A", "-c", "user.email=a@example.org")
    for words in (["init"], ["add", "spec"], ["commit", "-m", "Before the change"]):
        subprocess.run([*git, *words], check=True, capture_output=True)
    for name, text in edited_files(steps).items():
        (tmp_path / name).write_text(text, encoding="utf-8")
    environment = os.environ | {"PYTHONPATH": str(tmp_path / "src"), "COLUMNS": "1000"}
    words_of_command = [sys.executable, "-m", *command.split()]
    done = subprocess.run(words_of_command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == exit_code, done.stdout + done.stderr
    assert [phrase for phrase in phrases if phrase not in " ".join(done.stdout.split())] == [], done.stdout
