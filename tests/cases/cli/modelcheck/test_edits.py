"""After an edit, `vsync models` stops at the first refutation, and marks the step that the edit has allowed."""

import shutil
import subprocess
from pathlib import Path

import pytest
from distributed import LocalCluster
from rich.text import Text

from support.command_line import CommandLine
from support.effort import sample
from vsync.cli.modelcheck import own_models, verify, verify_steps
from vsync.cli.modelcheck.counterexamples import shortened
from vsync.files.locate import spec_directory
from vsync.modelcheck.catalog import findings, running

pytestmark = pytest.mark.java

TABLE = '[{}]\nmodule = "Counter"\nchecks = "Counter"\nkind = "safety"\ntier = "quick"\nverdict = "holds"\nnote = "x"\n'
LIMITS = {"A": 1, "B": 2, "C": 2}
EMPTY_FLUSH = ("Forwarded(p, k) == {m \\in received[p] : m.view < k}", "Forwarded(p, k) == {}")


def edit(path: Path, old: str, new: str) -> None:
    assert path.read_text().count(old) == 1
    path.write_text(path.read_text().replace(old, new))


def said(vsync: CommandLine) -> str:
    return " ".join(vsync.out.split())


def checked(vsync: CommandLine) -> list[str]:
    return [each["model"] for each in vsync.json["models"]]


@pytest.fixture
def edited(vsync: CommandLine, spec: Path) -> Path:
    """Three pinned models, and an edit of their module that B and C refute."""
    for config in spec.glob("*.cfg"):
        config.unlink()
    for name, limit in LIMITS.items():
        text = f"CHECK_DEADLOCK FALSE CONSTANT Limit = {limit} SPECIFICATION Spec INVARIANT Small"
        (spec / f"{name}.cfg").write_text(text)
    (spec / "models.toml").write_text("".join(map(TABLE.format, LIMITS)))
    (spec / "results.toml").touch()
    assert vsync("models", "--pin", "--spec-directory", spec) == 0
    edit(spec / "Counter.tla", "x < 3", "x < 2")
    return spec


def interrupt_at(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Let Ctrl-C come when TLC would start on this model."""
    run_tlc = running.run_tlc

    def interrupted(module, config, **options):
        if config.stem == name:
            raise KeyboardInterrupt
        return run_tlc(module, config, **options)

    monkeypatch.setattr(running, "run_tlc", interrupted)
    monkeypatch.setattr(own_models, "run_tlc", interrupted)


def test_the_first_refutation_ends_the_check_and_is_told(vsync: CommandLine, edited: Path) -> None:
    assert vsync("models", "Counter", "--cores", "1", "--spec-directory", edited) == 1
    assert "The counterexample of B: 1 At first" in said(vsync)
    assert "B violates Small, so the edit is refuted. The check has stopped after 2 of 3 models." in said(vsync)
    assert "1 of 3 affected models has not run" in said(vsync)
    assert vsync("models", "A", "B", "--cores", "1", "--spec-directory", edited) == 1
    assert "The counterexample of B" in said(vsync)
    assert "stopped" not in said(vsync)


@pytest.mark.sockets
@pytest.mark.long
def test_it_ends_the_check_on_a_cluster_too(vsync: CommandLine, edited: Path) -> None:
    with LocalCluster(n_workers=1, threads_per_worker=1, host="127.0.0.1", dashboard_address=None) as cluster:
        assert vsync("models", "B", "C", "--dask", cluster.scheduler_address, "--spec-directory", edited, "--json") == 1
    assert len(checked(vsync)) == 1


@pytest.mark.long
def test_some_options_check_all_models(vsync: CommandLine, edited: Path) -> None:
    for option in ("--full", "--changed", "--pin"):
        assert vsync("models", option, "--cores", "1", "--spec-directory", edited, "--json") == 1
        assert checked(vsync) == ["A", "B", "C"]


def test_an_interruption_keeps_a_violation(vsync: CommandLine, edited: Path, monkeypatch) -> None:
    """That holds for stored models and for files."""
    interrupt_at("C", monkeypatch)
    files = [edited / name for name in ("Counter.tla", "A.cfg", "B.cfg", "C.cfg")]
    for words in (["--full", "--spec-directory", edited], files):
        assert vsync("models", *words, "--cores", "1") == 1
        assert "The counterexample of B" in said(vsync)
        assert "The check has stopped after 2 of 3 models." in said(vsync)


@pytest.mark.long
@pytest.mark.parametrize("part", ["models", "fixed runs"])
def test_an_interruption_of_verify_keeps_a_violation(vsync: CommandLine, edited: Path, monkeypatch, part: str) -> None:
    """It may come among the models, or in a later part of the check."""

    def interrupted(*_):
        raise KeyboardInterrupt

    monkeypatch.setattr(verify, "_prover", lambda: None)
    monkeypatch.setattr(verify_steps, "make_runs", interrupted)
    if part == "models":
        interrupt_at("C", monkeypatch)
    assert vsync("verify", "--full", "--cores", "1", "--spec-directory", edited, "--json") == 1
    assert checked(vsync) == (["A", "B"] if part == "models" else ["A", "B", "C"])
    assert vsync.json["problems"][0].startswith("model B: violates Small")


@pytest.mark.long
def test_an_edit_of_a_model_that_has_not_run_is_not_called_unread(vsync: CommandLine, edited: Path) -> None:
    """The check has stopped before the selected model that reads it."""
    (edited / "Lease.tla").write_text("---- MODULE Lease ----\nEXTENDS Counter\n====\n")
    edit(edited / "models.toml", '[C]\nmodule = "Counter"', '[C]\nmodule = "Lease"')
    assert vsync("models", "A", "B", "C", "--cores", "1", "--spec-directory", edited, "--json") == 1
    assert "C" not in checked(vsync)
    assert vsync.json["unread"] == []


@pytest.mark.long
def test_an_interruption_before_a_violation_gives_no_verdict(vsync: CommandLine, edited: Path, monkeypatch) -> None:
    interrupt_at("B", monkeypatch)
    assert vsync("models", "A", "B", "--cores", "1", "--spec-directory", edited) == 2
    assert "refuted" not in said(vsync)
    assert vsync("verify", "--cores", "1", "--spec-directory", edited) == 2


@pytest.mark.parametrize("place", sample(["copy", "checkout"], "checkout"))
def test_the_step_that_the_edit_allows_is_marked(vsync: CommandLine, tmp_path: Path, monkeypatch, place: str) -> None:
    """A flush that leaves out a message is marked, and an empty one of a member that has no message is not."""
    copy = shutil.copytree(spec_directory(), tmp_path / "spec").resolve()
    if place == "checkout":
        git = ("git", "-C", copy, "-c", "user.name=A", "-c", "user.email=a@example.org")
        for words in (["init"], ["add", "results.toml", "multicast/Flush.tla"], ["commit", "-m", "Begin"]):
            subprocess.run([*git, *words], check=True, capture_output=True)
        monkeypatch.setattr(findings, "spec_directory", lambda: copy)
        monkeypatch.setattr(findings, "bundled_modules", dict)
    edit(copy / "multicast/Flush.tla", *EMPTY_FLUSH)
    assert vsync("models", "MCFlush_ForwardsNothing_Twin", "--cores", "1", "--spec-directory", copy, "--json") == 1
    flushes = [step for step in vsync.json["found"] if step["action"].startswith("Forward(")]
    (marked,) = [step for step in vsync.json["found"] if step["forbidden"]]
    assert len(flushes) == 2
    assert marked in flushes
    assert marked["told"].endswith("THE EDIT: the unedited module forbids this step.")


@pytest.mark.parametrize("marked", [0, 74, 75, 100, 114, 115])
def test_a_long_counterexample_keeps_its_marked_step(marked: int) -> None:
    """The other steps are shown once, or counted."""
    lines = [str(line) for line in shortened([Text(str(number)) for number in range(190)], marked)]
    shown = [line for line in lines if line.isdigit()]
    omitted = [int(line.split()[1]) for line in lines if not line.isdigit()]
    assert shown.count(str(marked)) == 1
    assert len(shown) + sum(omitted) == 190


@pytest.mark.long
def test_a_run_that_can_be_drawn_names_the_option(vsync: CommandLine, spec: Path, tmp_path: Path) -> None:
    """The header of the page has the finding, and leaves the bounds to the side."""
    assert vsync("models", "CounterLarge", "--spec-directory", spec) == 0
    assert "--counterexamples" not in said(vsync)
    assert vsync("models", "MCFlush_ForwardsNothing") == 0
    assert "vsync models MCFlush_ForwardsNothing --counterexamples DIR draws the run" in said(vsync)
    assert vsync("models", "MCFlush_ForwardsNothing", "--counterexamples", tmp_path / "found") == 0
    assert "--counterexamples" not in said(vsync)
    before, _, after = (tmp_path / "found/MCFlush_ForwardsNothing.html").read_text().partition("</header>")
    assert "The planted bug first acts in step 7." in before
    assert "Bounds: " not in before
    assert "Bounds: " in after
    assert "max-height" not in before.partition("\nheader p {")[2].partition("}")[0]
