"""Plain `pytest` and `pytest --rest` divide the suite between them, and a choice of one's own is never cut down."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from support.paths import ROOT
from support.selection import SAMPLE, SWEEPS

SETTINGS = """
[pytest]
testpaths = tests
markers =
    slow
    java
"""
TESTS = """
import pytest
def test_quick(): pass
@pytest.mark.slow
def test_slow(): pass
@pytest.mark.java
def test_java(): pass
"""
FILES = {
    "runtime": "tests/models/node/test_runtime.py",
    "other": "tests/properties/cli/test_other.py",
    "scaling": "tests/models/tools/test_scaling.py",  # one of the sweeps
    "demo": "tests/properties/node/test_demo.py",  # this one is in the sample
}
ALL = {f"{file} {test}" for file in FILES for test in ("quick", "slow", "java")}
REST = {"runtime java", "scaling slow", "scaling java", "other slow", "other java"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "expected", "left_out"),
    [
        ("", ALL - REST, 5),
        ("-n 1", ALL - REST, 5),
        ("--rest", REST, None),
        ("--all", ALL, None),
        ("tests", ALL, None),
        ("-m java", {"runtime java", "other java", "scaling java", "demo java"}, None),
        ("-k other", {"other quick", "other slow", "other java"}, None),
    ],
)
def test_what_runs_and_what_is_said_of_the_rest(arguments, expected, left_out, tmp_path: Path, monkeypatch) -> None:
    (tmp_path / "pytest.ini").write_text(SETTINGS)
    for name in FILES.values():
        (tmp_path / name).parent.mkdir(parents=True)
        (tmp_path / name).write_text(TESTS)
    monkeypatch.setenv("PYTHONPATH", str(ROOT / "tests"))
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    monkeypatch.delenv("PYTEST_ADDOPTS", raising=False)
    command = [sys.executable, "-m", "pytest", "-p", "xdist.plugin", "-p", "support.selection", "-rp"]
    done = subprocess.run([*command, *arguments.split()], cwd=tmp_path, capture_output=True, text=True, check=True)
    assert {" ".join(each) for each in re.findall(r"PASSED .*/test_(\w+)\.py::test_(\w+)", done.stdout)} == expected
    said = re.search(r"(\d+) slower tests were left out. Run them with: pytest --rest", done.stdout)
    assert (said and int(said[1])) == left_out


@pytest.mark.parametrize("entry", SAMPLE + SWEEPS)
def test_the_lists_name_tests_that_exist(entry: str) -> None:
    """A renamed test would otherwise change sides unnoticed."""
    file, function, parameter = re.fullmatch(r"([^:]+)(?:::(\w+)(?:\[(.*\.md)?.*)?)?", entry).groups()
    assert (ROOT / file).exists()
    assert not function or f"def {function}" in (ROOT / file).read_text(encoding="utf-8")
    assert not parameter or (ROOT / parameter).is_file()


@pytest.mark.slow
@pytest.mark.parametrize(("in_ci", "outcome"), [("", "1 skipped"), ("1", "1 error")])
def test_without_go_a_test_is_skipped_but_fails_in_ci(in_ci: str, outcome: str, tmp_path: Path) -> None:
    """CI must not pass because a program is missing."""
    test = "tests/models/conform/test_designs.py::test_etcd_passes"
    command = [sys.executable, "-m", "pytest", "-n0", "-q", "-p", "no:cacheprovider", test]
    environment = os.environ | {"PATH": str(tmp_path), "VSYNC_IN_CI": in_ci}
    assert outcome in subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True).stdout
