"""A signal or the time limit ends a test of a program early, and nothing that it has found is lost."""

import json
import os
import re
import signal
import subprocess
import time
from pathlib import Path

import attrs
import pytest

from support.command_line import as_process, unwrapped
from support.effort import one_in
from support.programs import SIGKILL
from vsync.cli.parser import load_command
from vsync.cli.terminal import Terminal
from vsync.conform import Settings, assert_conforms, check_program
from vsync.conform.search import ProgramTest

TRACE = "conform-failure/run.jsonl"
DELIVERY = 'self.tell("deliver", message=payload["message"], sender=sender)'
DELIVERS_TWICE = (DELIVERY, f"{DELIVERY}; {DELIVERY}")
AT_ONCE = 1e-9
"""A time limit that is over before the first run ends."""


def moves_in(trace: str) -> int:
    header = json.loads(Path(trace).read_text().splitlines()[0])
    return len(header["configuration"]["conform"]["scenario"]["moves"])


@pytest.mark.parametrize("number", one_in(3, [signal.SIGINT, signal.SIGTERM, SIGKILL]))
def test_a_signal_after_the_first_failure_loses_nothing(vsync, program, number):
    """The signal comes in the first run after the trace is saved, in which the program hangs."""
    assert vsync("conform", "--level", "fifo", "--", *program(DELIVERS_TWICE)) == 1
    assert Path("conform-failure/run.html").exists()  # the picture of an earlier run
    Path(TRACE).unlink()
    hangs = f"    if os.path.exists({TRACE!r}): open('hangs', 'w'); time.sleep(60)\n    node = None\n"
    command = program(DELIVERS_TWICE, ("    node = None\n", hangs))
    words = as_process("conform", "--level", "fifo", "--step-timeout", "60", "--json", "--", *command)
    harness = subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    while not Path("hangs").exists():
        assert harness.poll() is None
        time.sleep(0.05)
    harness.send_signal(number)
    output, errors = harness.communicate(timeout=60)
    if number == SIGKILL:
        assert not Path("conform-failure/run.html").exists()
    else:
        report = json.loads(output)
        assert (harness.returncode, report["failure"]["rule"]) == (1, "NoDuplication")
        assert report["stopped_by"] == {signal.SIGINT: "Ctrl-C", signal.SIGTERM: "SIGTERM"}[number]
    assert f"found a failure in run 1, saved at {TRACE}; shrinking" in errors
    assert vsync("replay", TRACE, "--", *program(DELIVERS_TWICE)) == 1
    assert "the run fails, as recorded" in vsync.out


def test_each_smaller_run_replaces_the_saved_one(program):
    sizes = []

    def look(runs: int) -> None:
        if not runs:
            sizes.append(moves_in("out/run.jsonl"))

    report = check_program(program(DELIVERS_TWICE), Settings(level="fifo"), output="out", on_progress=look)
    assert sizes[0] > sizes[-1] >= len(report.failed.made) == moves_in("out/run.jsonl")
    assert not report.stopped_by


@pytest.mark.long
def test_the_time_limit_ends_the_search_and_the_report_says_how_much_was_tried(vsync, program):
    assert vsync("conform", "--level", "fifo", "--runs", "1000000", "--time-limit", "1", "--", *program()) == 0
    runs = vsync.out.split("passed ")[1].split()[0]
    tried = rf"{runs} of 1,000,000 runs and \d+ of [1-9]\d* aimed runs"
    assert re.search(rf"The search was ended by the time limit, after {tried}\.", unwrapped(vsync.out))
    assert not Path("conform-failure").exists()


def test_the_time_limit_ends_the_shrinking(program, capsys):
    with pytest.raises(AssertionError, match=r"(?s)NoDuplication.*time limit of 1e-09 s ended the shrinking"):
        assert_conforms(program(DELIVERS_TWICE), "fifo", output="out", time_limit=AT_ONCE)
    assert moves_in("out/run.jsonl") > 5
    assert not assert_conforms(program(), "fifo", time_limit=AT_ONCE).failed
    assert "of 500 runs and 0 of 12 aimed runs. None of them has failed." in capsys.readouterr().err


def test_the_time_limit_leaves_out_the_repeats(program):
    report = check_program(program(DELIVERS_TWICE), Settings(level="fifo"), time_limit=AT_ONCE)
    assert (report.failed.failure.rule, report.repeats) == ("NoDuplication", 0)


def test_the_start_up_of_the_command_counts_towards_the_time_limit(program):
    command, terminal = load_command("conform"), Terminal(json=True)
    terminal.began -= 1_000
    arguments = command.parser.parse(["--level", "fifo", "--runs", "20", "--time-limit", "1000", "--", *program()])
    assert command.run(arguments, terminal).fields["stopped_by"] == "the time limit"


@pytest.mark.parametrize(("seconds", "ended"), [(1, (False, False)), (400, (True, False)), (1_000, (True, True))])
def test_a_long_failing_run_ends_the_shrinking_and_then_the_repeats_earlier(program, seconds, ended):
    command, settings = program(DELIVERS_TWICE), Settings(level="fifo")
    failed = check_program(command, settings, time_limit=AT_ONCE).failed
    assert failed.seconds > 0
    test = ProgramTest(command, settings, None, 1_000, is_shown=False, folder=lambda: None)
    test._keep(attrs.evolve(failed, seconds=seconds))
    assert (test._must_stop(), test._is_late()) == ended


def test_the_status_says_why_its_count_stands_still(program, monkeypatch, capsys):
    monkeypatch.setattr("vsync.jobs.progress.LOG_SECONDS", (0, 0))
    monkeypatch.setattr("vsync.conform.search.LONG_RUN_STEPS", 10)
    monkeypatch.setattr("vsync.jobs.progress._pytest_config", lambda: None)  # or else it would bypass capsys
    check_program(program(), Settings(level="fifo"), runs=6, progress=True)
    assert {"over 10 steps into a long run", "repeating a run"} <= {
        line.rpartition(" s; ")[2] for line in capsys.readouterr().err.splitlines()
    }


@pytest.mark.long
def test_a_closed_pipe_loses_no_file(program):
    unread, pipe = os.pipe()
    os.close(unread)
    options = ("--level", "fifo", "--time-limit", "1", "--junit", "report.xml")
    subprocess.run(as_process("conform", *options, "--", *program(DELIVERS_TWICE)), stdout=pipe, stderr=pipe)
    os.close(pipe)
    assert {path.name for path in Path("conform-failure").iterdir()} == {"run.jsonl", "run.html", "steps.jsonl"}
    assert "NoDuplication" in Path("report.xml").read_text()


@pytest.mark.long
def test_what_a_worker_finds_is_saved_before_it_is_shrunk(program):
    sizes = []

    def look(runs: int) -> None:
        if not runs:
            sizes.append(moves_in("out/run.jsonl"))

    report = check_program(program(), Settings(level="causal"), runs=110, cores=2, output="out", on_progress=look)
    assert sizes[0] == report.moves_found > len(report.failed.made)


def test_a_folder_that_cannot_be_written_does_not_hide_the_failure(vsync, program):
    command = program(DELIVERS_TWICE)
    assert vsync("conform", "--level", "fifo", "--output", "node.py/out", "--", *command) == 2
    assert "but cannot save it" in vsync.err
    assert "NoDuplication is broken" in vsync.out


def test_a_missing_program_leads_to_the_command_that_writes_one(vsync, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert vsync("conform", "--level", "causal", "--", "./my-node") == 2
    _, *suggested = unwrapped(vsync.err).rpartition(": ")[2].split()
    assert vsync(*suggested) == 0
    assert "vsync conform --level causal -- python3 node.py" in vsync.out
    assert [path.name for path in tmp_path.iterdir()] == ["node.py"]


def test_a_folder_that_cannot_be_written_does_not_hide_the_failure_from_a_test_suite(program):
    with pytest.raises(AssertionError, match=r"(?s)NoDuplication: .*cannot be saved"):
        assert_conforms(program(DELIVERS_TWICE), "fifo", output="node.py/out", time_limit=AT_ONCE)


def test_one_seed_and_its_aimed_runs_may_be_given_several_cores(program):
    assert check_program(program(), Settings(level="fifo"), runs=100, cores=2, time_limit=AT_ONCE).passed
