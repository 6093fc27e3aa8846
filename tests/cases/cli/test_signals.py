"""Ctrl-C and SIGTERM neither lose a failure that a command has found, nor make one up."""

import json
import runpy
import signal
from itertools import count
from pathlib import Path
from xml.etree import ElementTree

import pytest

from support.command_line import unwrapped
from vsync.check import many_files
from vsync.cli.modelcheck import verify, verify_uses
from vsync.cli.simulation import scenario
from vsync.cli.traces import check_histories, explain
from vsync.files.locate import traces_directory
from vsync.testing import simulate

VIOLATED = traces_directory() / "bad" / "abcast_order" / "crossed_at_two_processes.jsonl"
HOLDS = traces_directory() / "good" / "service" / "virtual_synchrony.jsonl"
NAMES = {signal.SIGINT: "Ctrl-C", signal.SIGTERM: "SIGTERM"}
WITHOUT_VERDICT = {signal.SIGINT: 2, signal.SIGTERM: 143}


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
