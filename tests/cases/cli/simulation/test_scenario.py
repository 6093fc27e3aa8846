"""`vsync scenario`: its output, its traces and its golden files."""

import json
import shlex
from pathlib import Path

import pytest

from support.command_line import ROWS, CommandLine, rows, unwrapped
from support.scenarios import HEAD
from vsync.errors import EngineError
from vsync.sim.scenario import bundled_scenarios


def test_the_timeline_of_a_scenario_fits_a_screen(screen: CommandLine) -> None:
    """The output shows what happens and what processes see, in the order of each process."""
    assert screen("scenario", "flush/join_during_a_flush") == 0
    assert rows(screen.out) <= ROWS
    places = [
        unwrapped(screen.out).index(words)
        for words in ("3.1 crashes", "1.1.1 delivers m1", "2.1.1 asks to join group g", "1.1.1 installs view 3")
    ]
    assert places == sorted(places)


def test_the_summary_of_many_scenarios_fits_a_screen(screen: CommandLine, tmp_path: Path) -> None:
    """The output says how many scenarios hold, and names the others with the reasons."""
    mine = tmp_path / "mine.story"
    steps = "the system begins with 1.1\n1.1.1 starts\n1.1.1 creates g\nexpect 1.1.1 delivers m1\n"
    mine.write_text(f"Mine\n\nNothing is delivered.\n\nSource: none\n\n---\n{steps}")
    assert screen("scenario", "flush", mine) == 1
    assert rows(screen.out) <= ROWS
    bundled = sum(name.startswith("flush/") for name in bundled_scenarios())
    assert screen.out.startswith(f"{bundled + 1} scenarios: {bundled} hold, 1 does not")
    assert "1.1.1 has delivered nothing" in unwrapped(screen.out)


def test_scenarios_are_listed_and_a_misspelled_name_is_corrected(vsync: CommandLine) -> None:
    """The list has the titles."""
    assert vsync("scenario", "--list") == 0
    assert "A group is killed" in vsync.out
    assert vsync("scenario", "two_create_one_nam") == 2
    assert "Did you mean two_create_one_name?" in vsync.err


def test_the_written_trace_can_be_replayed(vsync: CommandLine, tmp_path: Path) -> None:
    """Unlike the golden trace, it has the moves."""
    name = "groups/two_create_one_name"
    assert vsync("scenario", "two_create_one_name", "-o", tmp_path, "--golden", "--json") == 0
    (report,) = vsync.json["scenarios"]
    assert (report["name"], report["golden"], report["met"]) == (name, "same", report["expectations"])
    assert vsync("replay", tmp_path / f"{name}.jsonl") == 0


def test_a_golden_trace_is_written_and_compared(vsync: CommandLine, tmp_path: Path) -> None:
    """It is written only if the scenario holds, and has service events only. The suffix may be in capitals."""
    mine, golden = tmp_path / "mine.STORY", tmp_path / "mine.jsonl"
    mine.write_text(HEAD + "the system begins with 1.1\nexpect 1.1 is no more\n", encoding="utf-8")
    assert vsync("scenario", mine, "--write-golden") == 1
    assert not golden.exists()
    mine.write_text(HEAD + "the system begins with 1.1\nexpect not 1.1 is no more\n", encoding="utf-8")
    assert vsync("scenario", mine, "--golden") == 1
    assert vsync("scenario", mine, "--write-golden") == 0
    assert [json.loads(line)["event"] for line in golden.read_bytes().splitlines()[1:]] == ["install"]
    assert vsync("scenario", mine, "--golden") == 0
    golden.write_bytes(golden.read_bytes().replace(b'"id":1', b'"id":2'))
    assert vsync("scenario", mine, "--golden") == 1
    assert "differs from mine.jsonl at line 2" in vsync.out


def test_the_command_in_a_summary_repeats_the_failure(vsync: CommandLine, tmp_path: Path) -> None:
    """It names the user's file, not the bundled scenario of that name, and keeps the option that made it fail."""
    files = [tmp_path / "handover.story", tmp_path / "other.story"]
    for file in files:
        file.write_text(HEAD + "the system begins with 1.1\nexpect not 1.1 is no more\n", encoding="utf-8")
    assert vsync("scenario", *files, "--golden") == 1
    printed = vsync.out.partition("  vsync ")[2].partition("shows its timeline")[0]
    assert vsync(*shlex.split(printed)) == 1


def test_an_output_does_not_replace_the_golden_trace(vsync: CommandLine, tmp_path: Path) -> None:
    """A changed run would then be compared with itself. An earlier output may be replaced."""
    mine, golden = tmp_path / "mine.story", tmp_path / "mine.jsonl"
    mine.write_text(HEAD + "the system begins with 1.1\n", encoding="utf-8")
    for options in (["-o", str(tmp_path)], ["-o", str(golden)], ["--write-golden"]):
        assert vsync("scenario", mine, *options) == 0
    before = golden.read_bytes()
    mine.write_text(HEAD + "the system begins with 2.1\n", encoding="utf-8")
    assert vsync("scenario", mine, "-o", tmp_path, "--golden") == 2
    assert vsync("scenario", mine, "-o", golden) == 2
    assert golden.read_bytes() == before


def test_an_expectation_about_an_unknown_name_gets_a_warning(vsync: CommandLine, tmp_path: Path) -> None:
    """With a misspelled name, `expect never` is met whatever happens."""
    mine = tmp_path / "mine.story"
    steps = "the system begins with 1.1\n1.1.1 starts\n1.1.1 creates g\n1.1.1 multicasts m1 to g\n"
    mine.write_text(f"{HEAD}{steps}expect never 1.1.2 delivers m11 in view 1 of gg\n", encoding="utf-8")
    assert vsync("scenario", mine) == 0
    assert "line 12: no step mentions 1.1.2, gg, m11" in unwrapped(vsync.err)
    assert vsync("scenario", "flush") == 0
    assert not vsync.err


def test_a_scenario_that_tlc_cannot_check_neither_holds_nor_fails(
    vsync: CommandLine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Its golden trace is kept, and the summary gives no verdict on it."""

    def without_java(*arguments: object, **keywords: object) -> None:
        raise EngineError("Java is not installed")

    monkeypatch.setattr("vsync.cli.simulation.scenario.checked_by_spec", without_java)
    files = [tmp_path / "a.story", tmp_path / "b.story"]
    for file in files:
        file.write_text(f"{HEAD}the system begins with 1.1\n")
    golden = tmp_path / "a.jsonl"
    golden.write_text("earlier")
    assert vsync("scenario", *files, "--spec", "--write-golden") == 2
    assert (golden.read_text(), vsync.out.partition(";")[0]) == ("earlier", "2 scenarios: 0 hold, 2 not checked by TLC")


def test_the_timeline_does_not_tell_an_impossible_step_as_if_it_had_happened(
    vsync: CommandLine, tmp_path: Path
) -> None:
    """It says that the step fails."""
    mine = tmp_path / "mine.story"
    mine.write_text(f"{HEAD}the system begins with 1.1\n1.1.2 crashes\n")
    assert vsync("scenario", mine) == 1
    assert "Process 1.1.2 crashes. This step fails." in unwrapped(vsync.out)


def test_a_dash_sends_the_trace_of_one_scenario_to_standard_output(
    vsync: CommandLine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The report then goes to standard error, and no file is made."""
    monkeypatch.chdir(tmp_path)
    assert vsync("scenario", "flush", "-o", "-") == 2
    assert vsync("scenario", "join_during_a_flush", "-o", "file.jsonl") == 0
    assert vsync("scenario", "join_during_a_flush", "-o", "-", "--json") == 0
    assert vsync.out == Path("file.jsonl").read_text(encoding="utf-8")
    assert json.loads(vsync.err)["scenarios"][0]["holds"]
    assert not Path("-").exists()
