"""`vsync models`: checks, lists and pins the models of a specification."""

import signal
import subprocess
from pathlib import Path

import pytest

from support.command_line import HEADER, VIEW, CommandLine, needs_proc, stop_in_the_middle, written
from support.effort import one_in
from vsync.cli.modelcheck.model_report import models_as_expected
from vsync.files.locate import spec_directory
from vsync.modelcheck.catalog.models import load_models


@pytest.mark.java
def test_models_are_checked_listed_and_named(vsync: CommandLine, spec: Path) -> None:
    """The quick models are checked, or those named; they are listed without being checked."""
    where = ("--spec-directory", spec)
    assert vsync("models", "--list", "--full", *where) == 0
    for name in ("CounterSmall", "CounterLarge", "CounterEndless"):
        assert name in vsync.out
    assert vsync("models", *where, "--json") == 0
    (model,) = vsync.json["models"]
    assert (model["model"], model["verdict"], model["states"]) == ("CounterSmall", "holds", 3)
    assert vsync("models", "CounterLarge", *where) == 0
    assert "violates Small, as expected" in vsync.out
    assert vsync("models", "CounterSmall", "CounterLarge", *where) == 0
    assert "All 2 models are as expected." in vsync.out


@pytest.mark.long
@pytest.mark.java
def test_a_module_selects_its_quick_models(vsync: CommandLine, spec: Path) -> None:
    """A module's quick models are checked. The report counts the others, and says how to check them."""
    assert vsync("models", "Counter", "--spec-directory", spec) == 0
    assert "CounterSmall" in vsync.out
    assert "CounterLarge" not in vsync.out
    assert "Skipped 2 slow models. To include all: vsync models Counter --full --spec-directory" in vsync.out


@pytest.mark.long
@pytest.mark.parametrize("columns", ["80", ""])
def test_names_in_the_list_are_whole(vsync: CommandLine, monkeypatch: pytest.MonkeyPatch, columns: str) -> None:
    """Each name is listed unbroken, on a narrow screen and in a pipe."""
    monkeypatch.setenv("COLUMNS", columns)
    assert vsync("models", "--list", "--full") == 0
    assert {model.name for model in load_models(spec_directory())} <= set(vsync.out.split())


@pytest.mark.java
def test_pins_are_written_and_enforced(vsync: CommandLine, spec: Path) -> None:
    """What `--pin` writes is expected from then on, and another count is a violation."""
    where = ("--spec-directory", spec)
    (spec / "checked.toml").touch()
    assert vsync("models", *where, "--pin", "--json") == 0
    assert vsync.json["pinned"] == ["CounterSmall"]
    assert not (spec / "checked.toml").exists()
    assert vsync("models", *where, "--changed", "--list", "--json") == 0
    assert {each["model"] for each in vsync.json["models"]} == {"CounterLarge", "CounterEndless"}
    text = (spec / "models.toml").read_text()
    assert "states = 3" in text
    (spec / "models.toml").write_text(text.replace("states = 3", "states = 4"))
    assert vsync("models", *where) == 1
    assert "TLC found 3 distinct states, but 4 are pinned" in " ".join(vsync.out.split())


@pytest.mark.java
def test_an_unknown_model_suggests_a_similar_one(vsync: CommandLine, spec: Path, tmp_path: Path) -> None:
    """An unknown name, a directory without models and a syntax error exit with 2."""
    assert vsync("models", "CounterSmal", "--spec-directory", spec) == 2
    assert "did you mean CounterSmall" in vsync.err
    (tmp_path / "empty").mkdir()
    assert vsync("models", "--spec-directory", tmp_path / "empty") == 2
    assert "there is no models.toml" in vsync.err
    (spec / "Counter.tla").write_text("---- MODULE Counter ----\n(((\n====\n")
    assert vsync("models", "--spec-directory", spec) == 2, "what does not parse is not checked"


@pytest.mark.parametrize("variable", ["VSYNC_JAVA", "VSYNC_TLA2TOOLS"])
def test_without_tlc_nothing_is_checked(
    vsync: CommandLine, spec: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, variable: str
) -> None:
    """Every command that needs TLC reports a missing Java or an invalid jar, with the remedy."""
    (tmp_path / "broken").write_text("no jar")
    wrong = tmp_path / ("broken" if variable == "VSYNC_TLA2TOOLS" else "missing")
    monkeypatch.setenv(variable, str(wrong))
    trace = written(tmp_path / "a.jsonl", HEADER, VIEW)
    assert vsync("models", "--spec-directory", spec) == 2
    assert f"correct or unset {variable}" in vsync.err
    assert vsync("verify", "--spec-directory", spec) == 2
    assert f"correct or unset {variable}" in vsync.err
    assert vsync("check", "--spec", trace, "--json") == 2
    assert f"correct or unset {variable}" in vsync.json["files"][0]["error"]
    assert vsync("check", trace, "--allow", "missing-logs") == 0, "the trace checker needs no Java"


@pytest.mark.parametrize(
    ("wrong", "number", "sentence"),
    [
        ([], 1, "The model is as expected."),
        ([], 3, "All 3 models are as expected."),
        (["MCFlush"], 1, "Not as expected: MCFlush (1 of 1 model)."),
    ],
)
def test_the_summary_of_models_agrees_with_their_number(wrong: list[str], number: int, sentence: str) -> None:
    """The summary uses the singular for one model."""
    assert models_as_expected(wrong, number) == sentence


@pytest.mark.java
@needs_proc
@pytest.mark.parametrize(
    ("words", "child"),
    one_in(
        2,
        [
            (("models", "CounterEndless"), "tlc2.TLC"),
            (("verify", "--runs", "1000000", "--cores", "2"), "spawn_main"),
        ],
    ),
)
@pytest.mark.parametrize("number", one_in(2, [signal.SIGINT, signal.SIGTERM]))
def test_a_command_that_is_stopped_leaves_nothing(
    spec: Path, tmp_path: Path, words: tuple[str, ...], child: str, number: signal.Signals
) -> None:
    """Ctrl-C in the middle ends all processes, removes all files, and says so."""
    words = (*words, "--spec-directory", str(spec))
    stop_in_the_middle(words, tmp_path, lambda _, runs: runs(child), number)


@pytest.mark.java
@pytest.mark.long
def test_plain_tlc_checks_an_exported_model(vsync: CommandLine, tmp_path: Path) -> None:
    """The printed command needs no library path, and does not stop where a run ends. No other file is overwritten."""
    assert vsync("models", "MCFlush_ForwardsNothing", "--export", tmp_path / "flush", "--json") == 0
    (command,) = vsync.json["commands"]
    done = subprocess.run(command, cwd=tmp_path / "flush", capture_output=True, text=True, check=False)
    assert "Invariant VirtualSynchrony is violated" in done.stdout
    (tmp_path / "Flush.tla").write_text("my changes")
    assert vsync("models", "MCFlush", "--export", tmp_path) == 2
    assert "Flush.tla already exists" in vsync.err
    assert [(path.name, path.read_text()) for path in tmp_path.glob("*.*")] == [("Flush.tla", "my changes")]
