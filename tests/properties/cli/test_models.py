"""`vsync models`: checks, lists and pins the models of a specification."""

import signal
from pathlib import Path

import pytest

from support.command_line import HEADER, VIEW, Spoken, needs_proc, stop_in_the_middle, written
from vsync.cli.model_answers import models_as_expected
from vsync.engines.models import load_models
from vsync.locate import spec_directory


def test_models_are_checked_listed_and_named(vsync: Spoken, spec: Path) -> None:
    """The quick models are checked, or those named; they are listed without being checked."""
    where = ("--spec-directory", spec)
    assert vsync("models", "--list", "--full", *where) == 0
    for name in ("CounterSmall", "CounterLarge", "CounterEndless"):
        assert name in vsync.out
    assert vsync("models", *where, "--json") == 0
    (model,) = vsync.json["models"]
    assert (model["model"], model["verdict"], model["states"]) == ("CounterSmall", "holds", 3)
    assert vsync("models", "CounterLarge", *where) == 0
    assert "violates Small, as it must" in vsync.out
    assert vsync("models", "CounterSmall", "CounterLarge", *where) == 0
    assert "All 2 models are as expected." in vsync.out


def test_a_module_means_its_quick_models(vsync: Spoken, spec: Path) -> None:
    """Of a module the quick models are checked; the answer says how many others there are, and how to check them."""
    assert vsync("models", "Counter", "--spec-directory", spec) == 0
    assert "CounterSmall" in vsync.out
    assert "CounterLarge" not in vsync.out
    assert "2 more take longer: vsync models Counter --full" in vsync.out


@pytest.mark.parametrize("columns", ["80", ""])
def test_names_in_the_list_are_whole(vsync: Spoken, monkeypatch: pytest.MonkeyPatch, columns: str) -> None:
    """Each name stands in the list as it has to be typed, on a narrow screen and in a pipe."""
    monkeypatch.setenv("COLUMNS", columns)
    assert vsync("models", "--list", "--full") == 0
    assert {model.name for model in load_models(spec_directory())} <= set(vsync.out.split())


def test_pins_are_written_and_held(vsync: Spoken, spec: Path) -> None:
    """What `--pin` writes is expected from then on, and another count is a violation."""
    where = ("--spec-directory", spec)
    assert vsync("models", *where, "--pin", "--json") == 0
    assert vsync.json["pinned"] == ["CounterSmall"]
    text = (spec / "models.toml").read_text()
    assert "states = 3" in text
    (spec / "models.toml").write_text(text.replace("states = 3", "states = 4"))
    assert vsync("models", *where) == 1
    assert "expected 4 distinct states, came 3" in " ".join(vsync.err.split())


def test_an_unknown_model_is_told_with_the_nearest(vsync: Spoken, spec: Path, tmp_path: Path) -> None:
    """A name that is none is answered with what comes near; so is a directory without models."""
    assert vsync("models", "CounterSmal", "--spec-directory", spec) == 2
    assert "did you mean CounterSmall" in vsync.err
    (tmp_path / "empty").mkdir()
    assert vsync("models", "--spec-directory", tmp_path / "empty") == 2
    assert "expected a models.toml" in vsync.err
    (spec / "Counter.tla").write_text("---- MODULE Counter ----\n(((\n====\n")
    assert vsync("models", "--spec-directory", spec) == 2, "what does not parse is not judged"


@pytest.mark.parametrize("variable", ["VSYNC_JAVA", "VSYNC_TLA2TOOLS"])
def test_without_an_engine_nothing_is_judged(
    vsync: Spoken, spec: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, variable: str
) -> None:
    """No Java, and a jar that is none, are told with what to do, by every command that needs them."""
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
    assert vsync("check", trace) == 0, "the streaming judge needs no Java"


@pytest.mark.parametrize(
    ("wrong", "number", "sentence"),
    [
        ([], 1, "The model is as expected."),
        ([], 3, "All 3 models are as expected."),
        (["MCFlush"], 1, "Not as expected: MCFlush (1 of 1 model)."),
    ],
)
def test_the_summary_of_models_agrees_with_their_number(wrong: list[str], number: int, sentence: str) -> None:
    """One model is spoken of in the singular."""
    assert models_as_expected(wrong, number) == sentence


@needs_proc
@pytest.mark.parametrize(
    ("words", "meanwhile"),
    [
        (("models", "CounterEndless"), "tlc2.TLC"),
        (("verify", "--runs", "1000000", "--cores", "2"), "spawn_main"),
    ],
)
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_command_that_is_stopped_leaves_nothing(
    spec: Path, tmp_path: Path, words: tuple[str, ...], meanwhile: str, number: signal.Signals
) -> None:
    """Ctrl-C in the middle ends all processes, removes all files, and says so."""
    words = (*words, "--spec-directory", str(spec))
    stop_in_the_middle(words, tmp_path, lambda _, runs: runs(meanwhile), number)
