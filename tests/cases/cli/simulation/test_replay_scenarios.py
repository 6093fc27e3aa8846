"""`vsync replay` repeats a scenario, given as its `.story` file or as its golden trace."""

import json
import shutil
from pathlib import Path

import pytest

from support.command_line import CommandLine
from vsync.files.locate import traces_directory
from vsync.protocols.flush import FlushMachine
from vsync.sim.scenario import bundled_scenarios

STORY, TRACE = Path("handover.story"), Path("handover.jsonl")
each_form = pytest.mark.parametrize("file", [STORY, TRACE], ids=str)


@pytest.fixture(autouse=True)
def _handover(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    for file in (STORY, TRACE):
        shutil.copy(traces_directory() / "scenarios" / "flush" / file, file)


def edit(file: Path, old: str, new: str) -> None:
    assert old in file.read_text()
    file.write_text(file.read_text().replace(old, new, 1))


def test_each_golden_trace_replays(vsync: CommandLine) -> None:
    traces = sorted((traces_directory() / "scenarios").rglob("*.jsonl"))
    assert vsync("replay", *traces, "--json") == 0
    assert [run["result"] for run in vsync.json["runs"]] == ["equivalent"] * len(bundled_scenarios())


@each_form
def test_a_scenario_is_repeated_and_its_files_stay_as_they_are(vsync: CommandLine, file: Path) -> None:
    before = {path: path.read_bytes() for path in Path().iterdir()}
    assert vsync("replay", file, "--json") == 0
    assert vsync.json["result"] == "equivalent"
    assert {path: path.read_bytes() for path in Path().iterdir()} == before


@each_form
def test_a_changed_event_is_found_at_its_line(vsync: CommandLine, file: Path) -> None:
    lines = [json.loads(line) for line in TRACE.read_text().splitlines()]
    index = next(index for index, line in enumerate(lines) if line.get("event") == "deliver")
    lines[index]["message"] = "1.1.1:99"
    TRACE.write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    assert vsync("replay", file) == 1
    assert f"the replay differs from handover.jsonl at line {index + 1}" in vsync.out
    assert vsync("replay", file, "--json") == 1
    assert vsync.json["result"] == "differs"
    assert vsync.json["difference"]["expected"] == lines[index]


def test_an_unmet_expectation_fails_although_the_events_are_the_same(vsync: CommandLine) -> None:
    edit(STORY, "expect not 2.1.1 delivers hello", "expect 2.1.1 delivers hello")
    assert vsync("replay", TRACE, "--json") == 1
    assert vsync.json["result"] == "failed"
    assert "expect 2.1.1 delivers hello" in vsync.json["failure"]["sentence"]


@pytest.mark.parametrize(
    "options", [["--step"], ["--step", "--actions"], ["--until", "crash", "--variables"]], ids=" ".join
)
def test_the_steps_are_those_of_the_full_trace(vsync: CommandLine, options: list[str]) -> None:
    """Only the verdict differs."""
    assert vsync("scenario", STORY, "-o", "run.jsonl") == 0
    assert vsync("replay", "run.jsonl", *options) == 0
    steps = vsync.out.splitlines()[:-1]
    assert vsync("replay", TRACE, *options) == 0
    assert vsync.out.splitlines()[:-2] == steps
    assert "crashes" in vsync.out


def test_the_page_is_that_of_the_full_trace(vsync: CommandLine) -> None:
    assert vsync("scenario", STORY, "-o", "full") == 0
    assert vsync("replay", "full/handover.jsonl", "--page", "full.html") == 0
    assert vsync("replay", TRACE, "--page", "golden.html") == 0
    assert Path("golden.html").read_text() == Path("full.html").read_text()


@pytest.mark.parametrize("options", [["--step"], ["--until", "crash"], ["--step", "--only", "crash"]], ids=" ".join)
@pytest.mark.parametrize(
    ("moves", "code"), [("the system begins with 1.1\n", 1), ("this is no move\n", 2)], ids=["other", "broken"]
)
def test_a_golden_trace_that_its_scenario_does_not_repeat_is_shown_as_stored(
    vsync: CommandLine, options: list[str], moves: str, code: int
) -> None:
    """Only the stored run has a crash. The exit code is still that of the scenario."""
    STORY.write_text(f"{STORY.read_text().partition('---')[0]}---\n{moves}")
    assert vsync("replay", TRACE, *options, "--page", "run.html") == code
    assert any("crashes" in line and "(line " in line for line in vsync.out.splitlines())
    assert "crashes" in Path("run.html").read_text()


def test_a_bug_in_a_protocol_fails_the_replay_and_names_no_temporary_file(vsync: CommandLine, monkeypatch) -> None:
    monkeypatch.setattr(FlushMachine, "has_readies", lambda *_: True)
    monkeypatch.setattr("tempfile.tempdir", str(Path.cwd()))
    assert vsync("replay", TRACE, "--step", "--page", "run.html") == 1
    assert "is violated" in vsync.out
    assert str(Path.cwd()) not in vsync.out


def test_a_scenario_that_stops_at_its_first_step_fails(vsync: CommandLine) -> None:
    STORY.write_text(STORY.read_text().partition("---")[0] + "---\n1.1.1 creates chat\n")
    assert vsync("replay", STORY, "--step", "--page", "run.html") == 1
    assert "it stops in line" in vsync.out


def test_without_a_golden_trace_the_scenario_only_has_to_hold(vsync: CommandLine) -> None:
    TRACE.unlink()
    assert vsync("replay", STORY) == 0
    assert "It has no golden trace to compare with." in vsync.out


def test_a_trace_with_moves_does_not_depend_on_the_scenario_beside_it(vsync: CommandLine) -> None:
    TRACE.unlink()
    assert vsync("scenario", STORY, "-o", ".") == 0
    STORY.write_text("no scenario")
    assert vsync("replay", TRACE, "--json") == 0
    assert vsync.json["result"] == "exact"


def test_other_traces_without_moves_are_not_repeated(vsync: CommandLine) -> None:
    """Neither a golden trace without its scenario, nor another trace that only has the name of a scenario."""
    assert vsync("replay", TRACE.rename("alone.jsonl")) == 2
    assert "needs its .story file beside it" in vsync.err
    shutil.copy(traces_directory() / "good" / "service" / "join.jsonl", TRACE)
    assert vsync("replay", TRACE) == 2
    assert "has no moves" in vsync.err


def test_a_folder_stands_for_its_scenarios_unless_it_has_other_traces(vsync: CommandLine) -> None:
    """Those would be skipped in silence."""
    shutil.copy(STORY, "second.story")
    assert vsync("replay", ".") == 0
    assert "2 runs: 2 passed." in vsync.out
    shutil.copy(TRACE, "other.jsonl")
    assert vsync("replay", ".") == 2
