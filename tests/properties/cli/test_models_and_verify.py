"""`vsync models` and `vsync verify` say what came of each model and each run, and leave nothing behind."""

import signal
from pathlib import Path
from typing import Any

import pytest

from support.command_line import HEADER, VIEW, Spoken, needs_proc, stop_in_the_middle, written
from support.promises import missing_keys
from vsync.engines.models import load_models
from vsync.locate import spec_directory
from vsync.sim.world import World

COUNTER = """
---- MODULE Counter ----
EXTENDS Naturals
CONSTANT Limit
VARIABLE x
Spec == x = 0 /\\ [][x < Limit /\\ x' = x + 1]_x
Small == x < 3
====
"""
MODELS = """
[CounterSmall]
module = "Counter"
checks = "Counter"
kind = "safety"
tier = "quick"
verdict = "holds"
note = "up to 2"

[CounterLarge]
module = "Counter"
checks = "Counter"
kind = "planted bug"
tier = "full"
verdict = "violated"
by = "Small"
note = "up to 5"

[CounterEndless]
module = "Counter"
checks = "Counter"
kind = "safety"
tier = "full"
verdict = "holds"
note = "up to the moon"
"""


@pytest.fixture
def spec(tmp_path: Path) -> Path:
    """A specification of one module: a quick model that holds, one that is violated, one that never ends."""
    directory = tmp_path / "spec"
    directory.mkdir()
    (directory / "Counter.tla").write_text(COUNTER)
    (directory / "models.toml").write_text(MODELS)
    for name, limit in (("Small", 2), ("Large", 5), ("Endless", 1_000_000_000)):
        invariant = "" if name == "Endless" else "INVARIANT Small"
        text = f"CONSTANT Limit = {limit}\nSPECIFICATION Spec\n{invariant}\n"
        (directory / f"Counter{name}.cfg").write_text(text)
    return directory


# ------------------------------------------------------------------------------------------------- models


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


# ------------------------------------------------------------------------------------------------- verify


def test_verify_tells_of_models_campaign_and_judges(vsync: Spoken, spec: Path, tmp_path: Path) -> None:
    """The table has each model with its states, the campaign with its counts, and what each judge says."""
    few = ("--runs", "6", "--sample", "1", "--seed", "1", "--keep", tmp_path / "kept")
    assert vsync("verify", "--spec-directory", spec, *few, "--json") == 0
    told = vsync.json
    assert missing_keys(told) == []
    assert [model["model"] for model in told["models"]] == ["CounterSmall"]
    assert len(told["scenarios"]) > 20
    assert not any(story["failures"] for story in told["scenarios"])
    (campaign,) = told["campaigns"]
    assert campaign["runs"] == 6
    assert campaign["spec"]["traces"] == campaign["spec"]["accepted"] == 1
    assert campaign["spec"]["disagreements"] == campaign["failures"] == told["problems"] == []
    assert not (tmp_path / "kept").exists()


def test_verify_fails_where_the_implementation_does(
    vsync: Spoken, spec: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A bug in the implementation ends with 1, and names the guarantee, the seed and the trace."""
    original = World._event

    def twice(self: World, event: str, process: Any, **fields: Any) -> None:
        for _ in range(2 if event == "deliver" else 1):
            original(self, event, process, **fields)

    monkeypatch.setattr(World, "_event", twice)
    few = ("--runs", "2", "--sample", "0", "--cores", "1", "--keep", tmp_path / "kept")
    assert vsync("verify", "--spec-directory", spec, *few) == 1
    assert "NoDuplication is violated" in vsync.out
    assert "vsync replay --step" in vsync.out
    assert "vsync scenario --golden" in vsync.out
    assert vsync.out.rstrip().splitlines()[-1].startswith("NOT VERIFIED")
    (kept, *_) = (tmp_path / "kept").iterdir()
    assert vsync("check", kept) == 1


# ------------------------------------------------------------------------- what is stopped leaves nothing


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
