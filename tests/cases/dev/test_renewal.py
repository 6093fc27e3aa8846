"""`.ci/renew` does outdated work in order, believes only the records, and accepts no changed verdict."""

import json
import shutil
from pathlib import Path

import pytest

from support.releases import for_a_release
from vsync.errors import InputError
from vsync.files.locate import spec_directory
from vsync.learn.lesson import LESSONS
from vsync.modelcheck.catalog import ranking
from vsync.modelcheck.catalog.models import load_models
from vsync.modelcheck.catalog.selection import Selection
from vsync.sim.replaying.golden import golden_path
from vsync.sim.scenario import bundled_scenarios
from vsync_dev.renewal import RENEW, RENEW_FOR_RELEASE, generated, lessons, model_results, specification
from vsync_dev.renewal.records import FOR_THE_GATE
from vsync_dev.renewal.schedule import Record, Work, renew, rewriting


def record(name: str, seconds: float, done: list[str], *sources: Record, run=None) -> Record:
    """A record that is outdated until its name is in `done`."""
    work = Work(parts=("part",), seconds=seconds, run=run or (lambda: done.append(name)), advice="Try this.")
    return Record(name=name, examine=lambda: [] if name in done else [work], sources=sources)


def raising(error: BaseException):
    def run():
        raise error

    return run


def test_the_work_is_listed_and_the_quickest_comes_first_but_after_its_sources(capsys) -> None:
    done: list[str] = []
    slow = record("slow", 7200, done)
    assert renew([slow, record("derived", 1, done, slow), record("quick", 5, done)])
    assert done == ["quick", "slow", "derived"]
    assert "2.0 h  slow: part" in capsys.readouterr().out.partition("== ")[0]


def test_each_record_is_named_before_it_is_examined(capsys) -> None:
    """That takes most of a minute for all of them, which should not look like a hang."""
    printed = []
    current = Record(name="second", examine=lambda: printed.append(capsys.readouterr().out) or [])
    assert renew([record("first", 1, []), current])
    assert printed[0].endswith("  first: not current\n  second: ")


def test_a_record_that_other_work_outdates_is_renewed_too(tmp_path: Path) -> None:
    first, second = tmp_path / "first", tmp_path / "second"
    first.write_text("old"), second.write_text("old")
    source = Record(name="first", examine=lambda: rewriting({first: "new"}))
    copy = Record(name="second", examine=lambda: rewriting({second: first.read_text()}), sources=(source,))
    assert renew([copy, source])
    assert second.read_text() == "new"


def test_a_second_run_does_only_what_an_interruption_has_left() -> None:
    done: list[str] = []
    with pytest.raises(KeyboardInterrupt):
        renew([record("quick", 1, done), record("slow", 2, done, run=raising(KeyboardInterrupt()))])
    assert renew([record("quick", 1, done), record("slow", 2, done)])
    assert done == ["quick", "slow"]


@pytest.mark.parametrize(
    "failing",
    [
        record("failing", 1, [], run=lambda: None),
        record("failing", 1, [], run=raising(InputError("Try this."))),
        Record(name="failing", examine=raising(InputError("Try this."))),
    ],
    ids=["without effect", "refused", "unreadable"],
)
def test_what_is_not_renewed_is_told_at_the_end_and_stops_no_other_work(failing: Record, capsys) -> None:
    assert not renew([failing, record("other", 2, [])])
    end = capsys.readouterr().out.partition("== other")[2]
    assert all(words in end for words in ("Try this.", "Renewed: other.", "Not current: failing."))


def test_a_changed_golden_trace_is_shown_and_not_accepted(tmp_path: Path) -> None:
    bundled = next(iter(bundled_scenarios().values()))
    file = Path(shutil.copy(bundled, tmp_path))
    shorter = "".join(golden_path(bundled).read_text().splitlines(keepends=True)[:-1])
    golden_path(file).write_text(shorter)
    difference, accepting = generated.golden_traces({"same": bundled, "mine": file})
    assert difference.startswith("mine: ")
    assert accepting.endswith("vsync scenario --write-golden mine")
    assert golden_path(file).read_text() == shorter


@pytest.mark.long
@pytest.mark.java
def test_a_lesson_is_recorded_again_only_with_the_same_verdicts(tmp_path: Path, capsys) -> None:
    file = shutil.copytree(LESSONS / "03-fifo", tmp_path / "03-fifo") / "recorded.json"
    runs = Record(name="runs", examine=lambda: lessons.recorded_runs(tmp_path))
    outdated = json.loads(file.read_text()) | {"digests": {}}
    file.write_text(json.dumps(outdated))
    assert renew([runs])
    assert json.loads(file.read_text())["digests"]
    outdated["checks"][1]["result"] = {"verdict": "holds"}
    file.write_text(json.dumps(outdated))
    assert not renew([runs])
    assert json.loads(file.read_text()) == outdated
    assert "recorded: holds, holds" in capsys.readouterr().out


@pytest.mark.long
@pytest.mark.java
def test_a_model_gets_new_counts_but_no_new_verdict(tmp_path: Path, capsys) -> None:
    def renews_with(modulus: int) -> bool:
        rules = f"Init == x = 0\nNext == x' = (x + 1) % {modulus}\nSmall == x < 3"
        (tmp_path / "Clock.tla").write_text(f"---- MODULE Clock ----\nEXTENDS Naturals\nVARIABLE x\n{rules}\n====\n")
        return renew([Record(name="results", examine=lambda: model_results.for_the_gate(tmp_path))])

    keys = {"module": "Clock", "checks": "Clock", "kind": "safety", "tier": "quick", "verdict": "holds", "note": "x"}
    (tmp_path / "models.toml").write_text("[Clock]\n" + "".join(f'{key} = "{keys[key]}"\n' for key in keys))
    (tmp_path / "Clock.cfg").write_text("INIT Init\nNEXT Next\nINVARIANT Small\n")
    results = tmp_path / "results.toml"
    results.write_text(
        'format = "vsync-model-results"\nversion = 1\n[models]\nClock = { states = 2 }\nGone = { states = 1 }\n'
    )
    assert renews_with(3)
    pinned = results.read_text()
    assert ("states = 3" in pinned, "Gone" in pinned) == (True, False)
    assert not renews_with(4)
    assert results.read_text() == pinned
    assert "Not renewed: Clock." in capsys.readouterr().out


def clocks(folder: Path, modulus: int, seconds: float = 1000) -> None:
    """Two models of one clock. Only the quick one notices a modulus above 4, and the slow one takes so long."""
    rules = f"Init == x = 0\nNext == x' = (x + 1) % {modulus}\nSmall == x < 4\nAny == x >= 0"
    (folder / "Clock.tla").write_text(f"---- MODULE Clock ----\nEXTENDS Naturals\nVARIABLE x\n{rules}\n====\n")
    common = 'module = "Clock"\nchecks = "Clock"\nkind = "safety"\nverdict = "holds"\nnote = "x"\nlength = "brief"\n'
    (folder / "models.toml").write_text(f'[Quick]\n{common}tier = "quick"\n[Slow]\n{common}tier = "full"\n')
    for name, invariant in (("Quick", "Small"), ("Slow", "Any")):
        (folder / f"{name}.cfg").write_text(f"INIT Init\nNEXT Next\nINVARIANT {invariant}\n")
    (folder / "results.toml").touch()
    (folder / ranking.FILE).touch()
    ranking.write_record(folder / ranking.FILE, ranking.Record(seconds={"Quick": 1, "Slow": seconds}))


@pytest.mark.long
@pytest.mark.java
def test_a_slow_model_waits_for_a_release_and_has_no_result_until_then(tmp_path: Path, vsync, capsys) -> None:
    """A wrong edit stays refuted however often the script runs, and an edit that is undone needs no slow model."""
    gate = Record(name="gate", examine=lambda: model_results.for_the_gate(tmp_path))
    release = Record(name="release", examine=lambda: model_results.for_a_release(tmp_path), sources=(gate,))

    def states() -> list[int | None]:
        return [model.states for model in load_models(tmp_path)]

    clocks(tmp_path, 2, seconds=1)
    assert renew([gate])
    assert states() == [2, 2]
    clocks(tmp_path, 5)
    assert not renew([gate])
    assert not renew([gate, release])
    clocks(tmp_path, 2)
    assert renew([gate])
    assert (states(), [*release.examine()]) == ([2, 2], [])
    clocks(tmp_path, 3)
    assert renew([gate])
    assert (states(), [work.parts for work in release.examine()]) == ([3, None], [("Slow",)])
    capsys.readouterr()
    assert vsync("models", "--spec-directory", tmp_path, "--json") == 0
    assert vsync.json["affected_not_run"] == ["Slow"]
    assert renew([gate, release])
    assert states() == [3, 3]


@pytest.mark.java
def test_a_deferred_model_that_refutes_the_edit_fails_the_gate(tmp_path: Path) -> None:
    """It is no longer a model that merely waits for its check."""
    gate = Record(name="gate", examine=lambda: model_results.for_the_gate(tmp_path))
    release = Record(name="release", examine=lambda: model_results.for_a_release(tmp_path), sources=(gate,))
    clocks(tmp_path, 5)
    (tmp_path / "Slow.cfg").write_text("INIT Init\nNEXT Next\nINVARIANT Small\n")
    (tmp_path / "Quick.cfg").write_text("INIT Init\nNEXT Next\nINVARIANT Any\n")
    assert not renew([gate, release])
    assert [work.parts for work in gate.examine()] == [("Slow",)]


def test_a_second_run_defers_no_model_that_the_first_has_chosen() -> None:
    """Otherwise a slow model that has refuted an edit would be deferred when the script is simply repeated."""
    known = load_models(spec_directory())
    selection = Selection(spec_directory(), known)
    selection.edits = {"Flush": {"Forwarded"}}
    selection.affected = [model for model in known if model.checks in ("Flush", "Abcast", "Gbcast", "System")]
    chosen = selection.before_deferring()
    assert {model.name for model in selection.affected if model.tier == "quick"} < {model.name for model in chosen}
    assert len(chosen) < len(selection.affected)
    for passed in range(0, len(chosen), 5):
        selection.affected = chosen[passed:]
        assert len(selection.before_deferring()) == len(chosen) - passed


@pytest.mark.long
def test_the_script_finds_nothing_in_a_checkout_that_passes_the_gate() -> None:
    assert [(each.name, found) for each in FOR_THE_GATE for found in each.examine()] == []


@pytest.mark.long
@for_a_release
def test_a_release_has_a_current_verdict_for_each_model_of_apalache() -> None:
    assert [work.parts for work in specification.apalache_verdicts()] == [], RENEW_FOR_RELEASE


@pytest.mark.record
@for_a_release
def test_a_release_lists_the_models_of_apalache_quickly() -> None:
    assert [work.parts for work in specification.apalache_listing()] == [], RENEW
