"""Ctrl-C and SIGTERM neither lose a failure that a command has found, nor make one up."""

import json
import runpy
import signal
from itertools import count
from pathlib import Path
from types import SimpleNamespace
from xml.etree import ElementTree

import pytest

from support.command_line import HEADER, unwrapped
from vsync.check import many_files
from vsync.cli.modelcheck import verify, verify_steps, verify_uses
from vsync.cli.simulation import campaigns, replay, scenario
from vsync.cli.simulation import simulate as simulate_command
from vsync.cli.start import learn
from vsync.cli.terminal import Terminal
from vsync.cli.traces import check_histories, explain, show
from vsync.files.locate import traces_directory
from vsync.learn.course import grading
from vsync.learn.course.stages import PASSED, StageResult
from vsync.testing import simulate

VIOLATED = traces_directory() / "bad" / "abcast_order" / "crossed_at_two_processes.jsonl"
HOLDS = traces_directory() / "good" / "service" / "virtual_synchrony.jsonl"
NAMES = {signal.SIGINT: "Ctrl-C", signal.SIGTERM: "SIGTERM"}
WITHOUT_VERDICT = {signal.SIGINT: 2, signal.SIGTERM: 143}
FAILING_SCENARIO = """\
A title

What happens.

Source: none.

---
the system begins with 1.1
expect 1.1 is no more
"""


@pytest.fixture(params=NAMES, ids=NAMES.values())
def number(request, tmp_path, monkeypatch):
    """The signal. The test runs in an empty folder."""
    monkeypatch.chdir(tmp_path)
    return request.param


@pytest.fixture
def signal_at(number, monkeypatch):
    """Returns a function that lets the signal arrive at the beginning of a certain call of another function."""

    def arrange(module, name, *, call):
        function, calls = getattr(module, name), count(1)

        def interrupted(*arguments, **keywords):
            if next(calls) == call:
                signal.raise_signal(number)
            return function(*arguments, **keywords)

        monkeypatch.setattr(module, name, interrupted)

    return arrange


def test_a_violated_trace_decides_although_the_next_is_not_checked(vsync, number, signal_at):
    signal_at(many_files, "_check_one", call=2)
    assert vsync("check", VIOLATED, HOLDS, "--junit", "report.xml", "--json") == 1
    assert vsync.json["error"].startswith(f"stopped by {NAMES[number]} ")
    assert f"{VIOLATED}: " in vsync.json["error"]
    assert f"{VIOLATED}: " in vsync.err
    assert ElementTree.parse("report.xml").getroot().get("failures") == "1"


def test_without_a_failure_there_is_no_verdict(vsync, number, signal_at):
    signal_at(many_files, "_check_one", call=1)
    assert vsync("check", VIOLATED, HOLDS) == WITHOUT_VERDICT[number]


def test_a_violated_history_decides_although_the_next_is_not_checked(vsync, signal_at):
    operations = [("invoke", "write", 1), ("ok", "write", 1), ("invoke", "read", None), ("ok", "read", 2)]
    lines = [json.dumps({"process": 0, "type": kind, "f": f, "value": value}) for kind, f, value in operations]
    for name in ("a.jsonl", "b.jsonl"):
        Path(name).write_text("\n".join(lines) + "\n")
    signal_at(check_histories, "report_file", call=2)
    assert vsync("check", "--model", "register", "a.jsonl", "b.jsonl") == 1
    assert "a.jsonl: " in vsync.err


def test_a_violation_stands_although_it_is_not_explained(vsync, signal_at):
    signal_at(explain, "explanations", call=1)
    assert vsync("explain", VIOLATED) == 1


def test_the_signal_is_not_taken_for_a_failure_of_a_replayed_application(vsync, number):
    program = "import signal\nasync def main(node):\n    await node.ready()\n"
    Path("app.py").write_text(program)
    simulate(runpy.run_path("app.py")["main"], nodes=1, journal="a.journal")
    Path("app.py").write_text(f"{program}    signal.raise_signal({int(number)})\n")
    assert vsync("replay", "a.journal", "--main", "app.py") == WITHOUT_VERDICT[number]


@pytest.fixture
def failing_scenarios(monkeypatch):
    """No scenario has a golden trace."""
    monkeypatch.setattr(scenario, "golden_path", lambda file: Path("missing.jsonl"))


def test_a_failed_scenario_decides_although_the_next_is_not_compared(vsync, signal_at, failing_scenarios):
    signal_at(scenario, "compare_with_golden", call=2)
    first, second, *_ = scenario.select_scenarios(())
    assert vsync("scenario", "--golden", first, second) == 1
    assert f"scenario {first}: " in vsync.err


def test_the_trace_of_a_failed_scenario_is_saved_although_the_next_is_not_run(vsync, signal_at):
    for name in ("a", "b"):
        Path(f"{name}.story").write_text(FAILING_SCENARIO)
    signal_at(scenario, "report_on", call=2)
    assert vsync("scenario", "a.story", "b.story", "-o", "traces") == 1
    assert Path("traces/a.jsonl").exists()


def test_a_failed_replay_decides_although_the_next_file_is_not_replayed(vsync, signal_at):
    for name in ("a", "b"):
        Path(f"{name}.story").write_text(FAILING_SCENARIO)
    signal_at(replay, "_replay_trace", call=2)
    assert vsync("replay", "a.story", "b.story") == 1
    assert "a.story: the replay fails" in vsync.err


def test_a_violation_stands_although_it_is_not_drawn(vsync, signal_at):
    signal_at(show, "page_in_pieces", call=1)
    assert vsync("show", VIOLATED) == 1
    assert f"{VIOLATED}: " in vsync.err


def test_a_failed_simulation_stands_although_its_summary_is_not_printed(vsync, signal_at, monkeypatch):
    failed = SimpleNamespace(seed=7, failure="Causal is violated")
    monkeypatch.setattr(simulate_command, "written_run", lambda *arguments, **options: failed)
    signal_at(simulate_command, "_summary", call=1)
    assert vsync("simulate", "--seed", "7") == 1
    assert "seed 7: Causal is violated" in vsync.err


def test_a_run_that_tlc_has_rejected_decides_although_the_next_is_not_checked(vsync, monkeypatch, tmp_path):
    """This is about SIGTERM, because the first Ctrl-C lets a campaign finish the checks that have begun."""

    def reject_the_first(paths, **options):
        yield 0, SimpleNamespace(disagreement=lambda check_result: "TLC rejects it")
        signal.raise_signal(signal.SIGTERM)

    monkeypatch.setattr(campaigns, "checked_by_spec", reject_the_first)
    assert vsync("dev", "campaign", "--runs", "2", "--sample", "2", "--cores", "1", "--keep", tmp_path) == 1
    assert "seed 0: TLC rejects it" in vsync.err
    assert len([*tmp_path.iterdir()]) == 1


def test_a_rejected_fixed_run_is_noted_before_tlc_runs_again_to_explain_it(monkeypatch, tmp_path):
    def interrupted(*arguments):
        raise KeyboardInterrupt

    rejected = SimpleNamespace(accepted=False, not_checked=())
    monkeypatch.setattr(verify_steps, "check_protocol_with_tlc", lambda *arguments, **options: [rejected])
    monkeypatch.setattr(verify_steps, "_with_rejections", interrupted)
    made = verify_steps.StepsReport(runs=[verify_steps.FixedRun(name="crash", traces=[HEADER.encode()])])
    terminal = Terminal(json=True)
    with pytest.raises(KeyboardInterrupt):
        verify_steps.compare(made, terminal, keep=tmp_path, spec_directory=None)
    assert terminal.failures == ["fixed run crash: TLC rejects one of its steps"]


def test_a_faulty_lesson_decides_although_the_next_is_not_checked(vsync, signal_at, monkeypatch):
    monkeypatch.setattr(learn, "faults_of", lambda lesson: ["its lab cannot be won"])
    signal_at(learn, "answers_of", call=1)
    assert vsync("learn", "--check") == 1
    assert "its lab cannot be won" in vsync.err


@pytest.fixture
def only_stage_2_fails(monkeypatch):
    """The stages of an assignment have these results, and no program is run."""
    failed = StageResult("failed", "a message is lost", "The details.")
    monkeypatch.setattr(grading, "_carry_out", lambda workers, exam, stage, *_: failed if stage == 2 else PASSED)


def test_a_failed_stage_is_reported_and_saved_although_the_next_is_not_tested(
    vsync, number, only_stage_2_fails, signal_at
):
    Path("node.py").write_text("init_ok = None\n")
    signal_at(grading, "_carry_out", call=3)
    assert vsync("grade", "causal", "--unconfined") == 1
    report = Path("grade-report/report.txt").read_text(encoding="utf-8")
    assert "The details." in report
    assert f"not tested, because of {NAMES[number]}" in report


def test_stages_that_have_passed_before_the_signal_are_no_grade(vsync, number, only_stage_2_fails, signal_at):
    Path("node.py").write_text("init_ok = None\n")
    signal_at(grading, "_carry_out", call=2)
    assert vsync("grade", "causal", "--unconfined") == WITHOUT_VERDICT[number]
    assert not Path("grade-report").exists()


def test_the_finished_reports_of_a_class_are_saved(vsync, only_stage_2_fails, signal_at):
    """A table without the other students would look complete, so none is written."""
    for name in ("ada", "bob"):
        Path("class", name).mkdir(parents=True)
        Path("class", name, "node.py").write_text("init_ok = None\n")
    signal_at(grading, "_tested", call=2)
    words = "grade", "causal", "class", "--csv", "grades.csv", "--cores", "1", "--unconfined"
    assert vsync(*words) == 2
    assert "1 of 2 submissions" in vsync.err
    assert [*Path("grade-report").iterdir()] == [Path("grade-report/ada")]
    assert not Path("grades.csv").exists()
    assert vsync(*words) == 0


@pytest.mark.java
@pytest.mark.parametrize("has_failed", [False, True])
def test_verify_reports_how_far_it_has_got(vsync, spec, number, signal_at, failing_scenarios, monkeypatch, has_failed):
    """The signal comes in the first scenario, or in the second."""
    monkeypatch.setattr(verify, "_check_models", lambda *_, **__: None)
    monkeypatch.setattr(verify_uses, "uses", list)
    signal_at(scenario, "report_on", call=2 if has_failed else 1)
    assert vsync("verify", "--sample", "0", "--spec-directory", spec) == (1 if has_failed else 2)
    report = unwrapped(vsync.out)
    assert "Models 0 of 1 were checked" in report
    assert f"NOT VERIFIED: it was interrupted by {NAMES[number]}" in report
    assert "--resume" in report
    assert ("scenario " in report) == has_failed
