"""`vsync conform --level log` as its users run it."""

import json
from pathlib import Path
from xml.etree import ElementTree

import pytest

from support.command_line import unwrapped
from support.log_node import log_program
from vsync.conform import Scenario, Settings, assert_conforms, run_scenario
from vsync.conform.moves import Commit, Duplicate, Multicast, Restart
from vsync.errors import InputError

TRACE = "conform-failure/run.jsonl"
LOG = Settings(level="log")


@pytest.fixture(autouse=True)
def _in_a_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def test_a_failure_is_reported_saved_explained_drawn_and_repeated(vsync):
    command = log_program("proposes twice", "logs an error")
    assert vsync("conform", "--level", "log", "--junit", "report.xml", "--", *command) == 1
    report = unwrapped(vsync.out)
    assert "was proposed once, but is at index 1 and at index 2" in report
    assert "to stderr. The last is: KeyError: term" in report
    assert [each.get("name") for each in ElementTree.parse("report.xml").iterfind(".//testcase[failure]")] == [
        "AtMostOnce"
    ]
    assert "AtMostOnce is broken" in Path("conform-failure/run.html").read_text()
    assert json.loads(Path(TRACE).read_text().partition("\n")[0])["configuration"]["conform"]["version"] == 2
    assert vsync("explain", TRACE) == 1
    assert unwrapped(vsync.out).strip() in report
    assert vsync("show", TRACE, "--packets") == 1
    assert vsync("replay", "conform-failure", "--json", "--", *command) == 1
    failure = vsync.json["failure"]
    assert (vsync.json["as_recorded"], failure["kind"], failure["step"]) == (True, "safety", failure["steps"])
    assert f"It breaks at step {failure['step']}," in report
    assert vsync("replay", TRACE, "--", *log_program()) == 0


def test_a_pass_says_what_was_not_tried(vsync):
    assert vsync("conform", "--level", "log", "--runs", "2", "--nodes", "3", "--", *log_program("files")) == 0
    assert "added node, removed node" in unwrapped(vsync.out)
    assert "not deterministic" not in vsync.out  # although the directories have other names in each test


def test_assert_conforms_fails_with_the_run():
    with pytest.raises(AssertionError, match=r"(?s)AtMostOnce: .* applies e\d+ at index 2.*vsync replay"):
        assert_conforms(log_program("proposes twice"), "log", output="out", time_limit=0.001, progress=False)


def test_files_survive_a_restart():
    moves = (Commit(), Restart("n1"), Restart("n2"), Restart("n3"))
    assert run_scenario(log_program("files"), LOG, Scenario(3, moves)).failure is None
    assert run_scenario(log_program("files", "forgets its log"), LOG, Scenario(3, moves)).failure.rule == "Agreement"


def test_a_log_is_tested_in_real_time_too():
    settings = Settings(level="log", real_time=True, patience_ms=60_000)
    assert run_scenario(log_program("proposes twice"), settings, Scenario(2, ())).failure.rule == "AtMostOnce"


@pytest.mark.parametrize(
    ("move", "message"),
    [
        (Multicast("n1"), "the level log does not have this move"),
        (Duplicate("n1", "n2", 5), "connections rule out the fault 'duplicate'"),
    ],
)
def test_a_move_that_cannot_be_made_is_refused(move, message):
    with pytest.raises(InputError, match=message):
        run_scenario(log_program("connections"), LOG, Scenario(2, (move,)))
