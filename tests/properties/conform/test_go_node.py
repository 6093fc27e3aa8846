"""A program in Go, written from the manual and the specification alone, passes, and its planted bugs are found.

`pytest -n0 -s` prints a row for each bug.
"""

import os
import shutil
import subprocess
import tomllib
from pathlib import Path

import pytest

from support import effort
from support.programs import require_program
from vsync.conform import Settings, assert_conforms, check_program, run_scenario
from vsync.conform.slicing import sliced

pytestmark = pytest.mark.go

SOURCE = Path(__file__).with_name("go")
BUGS = tomllib.loads((SOURCE / "bugs.toml").read_text())


def copy_source(folder, bug=None):
    folder.mkdir()
    for file in SOURCE.glob("*.go"):
        shutil.copy(file, folder)
    if bug:
        text = (folder / bug["file"]).read_text()
        assert text.count(bug["old"]) == 1, f"bugs.toml: {bug['old']!r} must occur once in {bug['file']}"
        (folder / bug["file"]).write_text(text.replace(bug["old"], bug["new"]))


@pytest.fixture(scope="module")
def programs(tmp_path_factory):
    """A folder with the program `correct` and one for each bug, from one call of the compiler."""
    require_program("go")
    module = tmp_path_factory.mktemp("go")
    shutil.copy(SOURCE / "go.mod", module)
    for name, bug in {"correct": None, **BUGS}.items():
        copy_source(module / name, bug)
    subprocess.run(["go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", "bin/", "./..."], cwd=module, check=True)
    return module / "bin"


@pytest.mark.parametrize(
    ("level", "runs", "rules"),
    effort.one_in(
        3,
        [
            ("fifo", 10, ["FIFO"]),
            ("causal", 10, ["Causal"]),
            ("total", 20, ["WeakTotalOrder"]),
            ("views", 60, ["VirtualSynchrony", "ReliableCausal", "WeakTotalOrder", "MembershipPrecision"]),
        ],
    ),
)
def test_the_program_passes(programs, level, runs, rules):
    """The program is deterministic and passes each level, in runs that exercise what the level adds."""
    report = assert_conforms([programs / "correct"], level, runs=effort.runs(runs, 3 * runs), seed=effort.seed())
    assert not report.nondeterminism
    assert [rule for rule in [*rules, "MulticastLiveness"] if not report.exercised[rule]] == []


@pytest.mark.parametrize("name", effort.sample(BUGS, "cause_off_by_one", "forwards_only_own"))
def test_a_planted_bug_is_found(programs, name):
    """The default settings find the bug and shrink its run to a few moves, which the correct program passes."""
    bug, settings, before = BUGS[name], Settings(level=BUGS[name]["level"]), os.times()
    report = check_program([programs / name], settings)
    seconds = sum(os.times()[:4]) - sum(before[:4])
    assert not report.passed, f"{report.runs} runs have not found a program that {bug['mistake']}"
    run = report.failed
    row = [bug["mistake"], f"`{bug['level']}`", run.failure.rule, report.runs, len(run.made), len(run.steps)]
    print("\n|", " | ".join(map(str, row)), f"| {run.steps_left_out} | {seconds:.1f} |")
    assert run.failure.rule in bug["breaks"]
    assert len(run.made) <= 10
    assert sliced(run_scenario([programs / name], settings, run.scenario)).failure == run.failure
    assert run_scenario([programs / "correct"], settings, run.scenario).failure is None


@pytest.mark.long
def test_a_sequencer_is_not_uniform(programs):
    """The profile same-view binds the order of a node that crashes, but a sequencer delivers before it is heard."""
    report = check_program([programs / "correct"], Settings(level="views", profile="same-view"))
    assert report.failed.failure.rule == "StrongTotalOrder"
    assert run_scenario([programs / "correct"], Settings(level="views"), report.failed.scenario).failure is None
