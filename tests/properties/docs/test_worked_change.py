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


def edited_files(steps: int) -> dict[str, str]:
    """The texts of the files after the first few diffs."""
    texts: dict[str, str] = {}
    for name, diff in DIFFS[:steps]:
        text = texts.get(name) or (ROOT / name).read_text(encoding="utf-8")
        old, new = ("".join(line[1:] for line in diff.splitlines(True) if line[0] == sign) for sign in "-+")
        assert text.count(old) == 1, f"{name} has changed: correct the page"
        texts[name] = text.replace(old, new)
    return texts


def test_the_diffs_apply() -> None:
    assert len(edited_files(3)) == 2


@pytest.mark.long
@pytest.mark.java
@pytest.mark.parametrize(
    ("steps", "command", "exit_code", "words"),
    [
        (1, "vsync verify --spec-directory spec", 1, "violates NothingWaitsInv"),
        (2, "vsync verify --spec-directory spec", 1, "No model has refuted the edit"),
        (3, "pytest -n0 tests/models/test_system.py -k test_the_system", 0, "passed"),
    ],
    ids=["refuted", "repaired", "implemented"],
)
def test_each_step_has_its_result(steps: int, command: str, exit_code: int, words: str, tmp_path: Path) -> None:
    assert f"`{command}`" in PAGE
    for folder in ("src", "spec", "tests", "traces", "docs"):
        shutil.copytree(ROOT / folder, tmp_path / folder)
    shutil.copy(ROOT / "pyproject.toml", tmp_path)
    for name, text in edited_files(steps).items():
        (tmp_path / name).write_text(text, encoding="utf-8")
    environment = os.environ | {"PYTHONPATH": str(tmp_path / "src"), "COLUMNS": "1000"}
    words_of_command = [sys.executable, "-m", *command.split()]
    done = subprocess.run(words_of_command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == exit_code, done.stdout + done.stderr
    assert words in " ".join(done.stdout.split())
    assert ("NOT VERIFIED" if exit_code else "passed") in done.stdout.splitlines()[-1]
