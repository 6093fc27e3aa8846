"""The worker of a stage knows its deadline, and loses nothing that a store prints."""

import sys
from pathlib import Path

import attrs
import pytest

from support.solutions import mistakes, write_solution
from vsync.cli.conformance import stage_worker
from vsync.conform.batches import Batch
from vsync.conform.search import ProgramTest
from vsync.learn.course import fixed_runs
from vsync.learn.course.assignments import ASSIGNMENTS
from vsync.learn.course.grading import Task


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize("is_fixed", [False, True])
def test_a_failing_run_is_not_shrunk_when_the_time_is_over(is_fixed, tmp_path, monkeypatch):
    """That holds for a run of the search, and for a fixed one after a search that has found nothing."""
    monkeypatch.setattr(Batch, "_count_try", lambda *_: pytest.fail("a smaller run was tried"))
    monkeypatch.setattr(fixed_runs, "FEW_MOVES", 0)
    mistake = mistakes()["causal", "looks_at_held_messages_once"]
    write_solution("causal", tmp_path, mistake["replace"])
    stage = mistake["fails"][0]
    test = attrs.evolve(ASSIGNMENTS["causal"].stages[stage - 1].test, runs=1 if is_fixed else 100)
    task = Task("causal", stage, (sys.executable.encode(), b"node.py"), 0, 0.0, 1024, b"evidence")
    assert stage_worker._search(task, test).status == "failed"
    assert Path("evidence/run.html").is_file()


def test_the_limit_for_shrinking_ends_no_search(tmp_path):
    """Half a search would give points that were not earned."""
    write_solution("causal", tmp_path)
    settings = ASSIGNMENTS["causal"].stages[0].test.settings
    test = ProgramTest([sys.executable, "node.py"], settings, 5, None, is_shown=False, folder=Path, shrink_limit=0)
    report = test.run(0)
    assert (report.passed, report.runs, report.stopped_by) == (True, 5, "")


PRINTING = "import logging, sys\nlogging.basicConfig()\ndef say():\n"
PRINTING += "    print('out'); print('err', file=sys.stderr); logging.error('logged')\n"


@pytest.mark.long
def test_the_output_of_a_run_has_both_streams(vsync):
    """The handler of `logging` was made before the run, and in an earlier stage."""
    Path("store.py").write_text(PRINTING + "async def serve(*_):\n    say(); raise KeyError\n")
    assert vsync("grade", "store", "--stage", 1, "--stage", 2, "--unconfined") == 1
    for stage in (1, 2):
        assert Path(f"grade-report/stage-{stage}/output.txt").read_text().startswith("out\nerr\nERROR:root:logged\n")


@pytest.mark.parametrize("end", ["raise KeyError", "async def serve(*_):\n    say(); __import__('os')._exit(3)"])
def test_a_failure_without_a_run_shows_both_streams(end, vsync):
    Path("store.py").write_text(PRINTING + ("say()\n" if end.startswith("raise") else "") + end)
    assert vsync("grade", "store", "--stage", 1, "--unconfined") == 1
    assert "Its last output:\n  out\n  err\n  ERROR:root:logged" in vsync.out
