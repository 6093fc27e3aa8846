"""Checks of many models: what is left after an edit, resuming, clusters; and files that a newer TLC would take."""

import shutil
from pathlib import Path
from types import SimpleNamespace

import attrs
import pytest
from distributed import LocalCluster

from support.command_line import CommandLine
from support.effort import one_in, sample
from vsync.cli.modelcheck import verify, verify_steps
from vsync.cli.simulation import campaigns
from vsync.files.locate import spec_directory
from vsync.modelcheck.catalog import ranking, running
from vsync.modelcheck.catalog.models import load_models
from vsync.modelcheck.catalog.running import run_models
from vsync.modelcheck.tlc.reached import Premise

pytestmark = pytest.mark.java

BOTH = ("models", "CounterSmall", "CounterLarge", "--full")


def edit(path: Path, old: str, new: str) -> None:
    assert old in path.read_text()
    path.write_text(path.read_text().replace(old, new))


@pytest.mark.long
def test_only_ones_own_results_for_the_same_text_are_resumed(
    vsync: CommandLine, spec: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A pinned result does not count, nor does a damaged one. A violation stays a violation."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))

    def resumed(exit_code: int) -> list[bool]:
        assert vsync(*BOTH, "--resume", "--spec-directory", spec, "--json") == exit_code
        return [each["resumed"] for each in vsync.json["models"]]

    (spec / "results.toml").touch()
    (spec / ranking.FILE).touch()
    assert vsync("models", "CounterSmall", "--pin", "--spec-directory", spec) == 0
    assert list(ranking.read_record(spec / ranking.FILE).seconds) == ["CounterSmall"]
    assert resumed(0) == [False, False]
    assert "2 models will take about 1 minute" in vsync.err
    assert "no time is recorded for 1" in vsync.err
    assert resumed(0) == [True, True]
    next((tmp_path / "state").rglob("*.json")).write_text('{"format": "vsync-own')
    assert sorted(resumed(0)) == [False, True]
    edit(spec / "CounterSmall.cfg", "= 2", "= 4")
    monkeypatch.chdir(spec.parent)  # the report names the files of a resumed and of a new result together
    assert vsync(*BOTH, "--resume", "--spec-directory", spec.name) == 1
    assert "your results for 1 of 2 models" in vsync.err
    assert resumed(1) == [True, True]


@pytest.mark.long
def test_a_result_is_resumed_after_its_new_counts_were_pinned(vsync: CommandLine, spec: Path) -> None:
    """And it is then as expected."""
    words = ("models", "CounterSmall", "--resume", "--spec-directory", spec, "--json")
    assert vsync(*words, "--pin") == 0
    edit(spec / "CounterSmall.cfg", "= 2", "= 1")
    assert vsync(*words, "--pin") == 1
    assert vsync(*words) == 0
    assert vsync.json["models"][0]["resumed"]


@pytest.mark.long
def test_the_full_check_repeats_no_model_that_was_just_pinned(
    vsync: CommandLine, spec: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Neither one with new counts, nor a planted bug, nor its twin."""
    tables = spec / "models.toml"
    tables.write_text(tables.read_text().partition("[CounterEndless]")[0] + 'fix = { "Limit = 5" = "Limit = 1" }\n')
    (spec / "CounterEndless.cfg").unlink()
    (spec / "results.toml").touch()
    words = ("--full", "--resume", "--spec-directory", spec, "--json")
    assert vsync("models", "--all", "--pin", *words) == 0
    assert vsync.json["pinned"] == ["CounterSmall"]
    monkeypatch.setattr(verify, "_run_scenarios", lambda _: [])
    vsync("verify", "--runs", "1", "--sample", "0", *words)
    assert [(each["resumed"], each["as_expected"]) for each in vsync.json["models"]] == [(True, True)] * 3


@pytest.mark.long
def test_the_recorded_time_is_not_that_of_the_clock(spec: Path) -> None:
    """A busy host does not make a model look expensive."""
    (spec / "results.toml").touch()
    (spec / ranking.FILE).touch()
    (result,) = run_models(load_models(spec)[:1], cores=1)
    ranking.record_seconds(spec, attrs.evolve(result, tlc=attrs.evolve(result.tlc, seconds=3600)))
    assert 0.1 < ranking.read_record(spec / ranking.FILE).seconds[result.model.name] < 3600


def test_a_pass_after_an_edit_ends_with_what_has_not_run(
    vsync: CommandLine, spec: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(verify, "_run_scenarios", lambda _: [])
    (spec / "results.toml").touch()
    left = f"2 of 3 affected models have not run. To check all: vsync models --changed --spec-directory {spec}"
    for words in (["models", "Counter"], ["verify", "--runs", "1", "--sample", "0", "--cores", "1"]):
        assert vsync(*words, "--spec-directory", spec) == 0
        assert vsync.out.splitlines()[-1].endswith(left)
        assert "VERIFIED" not in vsync.out


@pytest.mark.long
def test_an_edited_checkout_is_not_ignored_in_silence(
    vsync: CommandLine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    copy = shutil.copytree(spec_directory(), tmp_path / "spec")
    monkeypatch.chdir(copy / "views")
    assert vsync("models", "MCFlush", "--list") == 0
    assert vsync.err == ""
    edit(copy / "multicast" / "models" / "MCFlush.cfg", "MaxViews = 2", "MaxViews = 3")
    assert vsync("models", "MCFlush", "--list") == 0
    assert "is not being read. To check it, add --spec-directory .." in vsync.err


@pytest.mark.long
@pytest.mark.sockets
def test_a_cluster_gives_the_same_results(vsync: CommandLine, spec: Path) -> None:
    reports = []
    with LocalCluster(n_workers=1, threads_per_worker=1, host="127.0.0.1", dashboard_address=None) as cluster:
        for where in ([], ["--dask", cluster.scheduler_address]):
            assert vsync(*BOTH, *where, "--spec-directory", spec, "--json") == 0
            reports.append([each | {"seconds": 0} for each in vsync.json["models"]])
    assert reports[0] == reports[1]


@pytest.mark.long
@pytest.mark.parametrize(
    ("name", "old", "new", "exit_code", "words"),
    [
        ("CounterSmall.cfg", "CHECK_DEADLOCK FALSE", "\ufeffCHECK_DEADLOCK\r\n  FALSE\r\nALIAS Small\r", 0, "holds"),
        ("CounterSmall.cfg", "FALSE", "TRUE", 1, "reaches a deadlock"),
        ("CounterSmall.cfg", "FALSE", "no", 2, "TRUE or FALSE"),
        ("CounterSmall.cfg", "Small", "Small POSTCONDITION Small", 2, "January 2020"),
        ("Counter.tla", "Naturals", "Naturals, TLCExt", 2, "VSYNC_TLA2TOOLS"),
        ("Counter.tla", "x < 3", "x \u2264 2", 2, "Unicode symbols need a newer TLC"),
    ],
    ids=["editor", "deadlock", "neither", "postcondition", "module", "unicode"],
)
def test_files_for_a_newer_tlc_work_or_say_why_not(
    vsync: CommandLine, spec: Path, name: str, old: str, new: str, exit_code: int, words: str
) -> None:
    edit(spec / name, old, new)
    assert vsync("models", (spec / "CounterSmall.cfg").rename(spec / "Counter.cfg"), "--cores", "1") == exit_code
    assert words in vsync.out + vsync.err


@pytest.mark.long
def test_the_step_of_a_planted_bug_is_marked(vsync: CommandLine, spec: Path) -> None:
    """The replaced definition is used in each step, is wrong in one, and does its harm later."""
    edit(spec / "Counter.tla", "x + 1", "x + Step")
    edit(spec / "Counter.tla", "Spec ==", "Step == 0 * x + 2\nShort == IF x = 2 THEN 1 ELSE 2\nSpec ==")
    edit(spec / "Counter.tla", "x < 3", "x # 5")
    (spec / "CounterLarge.cfg").unlink()
    edit(spec / "models.toml", '"up to 5"', '"odd"\nbase = "CounterSmall"\nCONSTANTS = ["Limit = 6", "Step <- Short"]')
    assert vsync("models", "CounterLarge", "--spec-directory", spec, "--json") == 0
    assert [step["forbidden"] for step in vsync.json["found"]] == [False, False, True, False]
    assert "the correct module forbids this step" in vsync.json["found"][2]["told"]


@pytest.mark.long
def test_a_configuration_of_any_name_and_encoding_is_checked_with_its_module(vsync: CommandLine, spec: Path) -> None:
    """Here it is in UTF-16."""
    config = spec / "CounterSmall.cfg"
    config.write_text(config.read_text(), encoding="utf-16")
    assert vsync("models", config) == 2
    assert "Name its module too" in vsync.err
    assert vsync("models", spec / "Counter.tla", config, "--cores", "1") == 0


@pytest.mark.parametrize("name", sample(["CounterLarge.cfg", "Counter.CFG", "large.config", "large"], "Counter.CFG"))
def test_a_configuration_may_have_any_extension(vsync, spec, monkeypatch, name) -> None:
    """Also if the module has a configuration of its own. The suggested command names both files."""
    monkeypatch.chdir(spec)
    Path("CounterSmall.cfg").rename("Counter.cfg")
    Path("CounterLarge.cfg").rename(name)
    assert vsync("models", "Counter.tla", name, "--cores", "1") == 1
    assert f"vsync models Counter.tla {name} --variables" in vsync.out


@pytest.mark.long
@pytest.mark.parametrize(
    ("limit", "rejection", "words"),
    [(3, "", "so the edit is refuted"), (1, "TLC rejects it", "the code no longer matches"), (1, "", "No model has")],
)
def test_the_last_line_says_what_an_edit_has_done(vsync, spec, monkeypatch, limit, rejection, words) -> None:
    run_and_check = campaigns.run_and_check

    def with_rejection(*arguments, **options):
        rejected = [(SimpleNamespace(seed=0, trace="run.jsonl"), rejection)] if rejection else []
        return attrs.evolve(run_and_check(*arguments, **options), disagreements=rejected)

    monkeypatch.setattr(campaigns, "run_and_check", with_rejection)
    monkeypatch.setattr(verify, "_run_scenarios", lambda _: [])
    (spec / "results.toml").touch()
    edit(spec / "models.toml", '"up to 2"', '"up to 2"\nstates = 3\nlength = "brief"')
    edit(spec / "CounterSmall.cfg", "= 2", f"= {limit}")
    assert vsync("verify", "--runs", "1", "--sample", "0", "--cores", "1", "--spec-directory", spec) == 1
    assert words in vsync.out.splitlines()[-1]
    assert ("The code was not compared with Counter." in vsync.out.splitlines()[-1]) == (words == "No model has")
    assert vsync.out.splitlines()[-2].startswith("The counts have changed") == (limit == 1)
    assert "counts" not in vsync.out.splitlines()[-1]
    assert ("NOT AS EXPECTED" in vsync.out + vsync.err) == (limit == 3)


@pytest.mark.long
def test_the_last_line_names_an_edited_module_that_no_run_has_used(vsync, spec, monkeypatch) -> None:
    """TLC accepts a run, but that says nothing about a tool. It does count for the flush."""
    monkeypatch.setattr(verify, "_run_scenarios", lambda _: [])
    monkeypatch.setattr(verify_steps, "_fixed_runs", dict)
    ignored = shutil.ignore_patterns("models.toml", "results.toml", "ranking.toml")
    shutil.copytree(spec_directory(), spec, ignore=ignored, dirs_exist_ok=True)
    (spec / "results.toml").touch()
    (spec / ranking.FILE).touch()
    edit(spec / "models.toml", '"up to 2"', '"up to 2"\nstates = 4')
    edit(spec / "tools/Migration.tla", "view' = v", "view' = v /\\ Len(v) <= 2")
    edit(spec / "multicast/Flush.tla", r"<<q, k>> \in flushes[p]", r"{<<q, k>>} \subseteq flushes[p]")
    assert vsync("verify", "--runs", "1", "--sample", "1", "--cores", "1", "--spec-directory", spec) == 1
    assert "agrees on 1 of the runs" in vsync.out
    assert "The code was not compared with Migration." in vsync.out.splitlines()[-1]


@pytest.mark.long
def test_the_results_that_verify_saves_say_what_was_never_reached(
    vsync: CommandLine, spec: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Because `vsync models --resume` reuses them."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    monkeypatch.setattr(verify, "_run_scenarios", lambda _: [])
    crash = Premise(name="AnyCrash", formula="x = 99", guarantees=())
    monkeypatch.setattr(running, "basic_events", lambda *_: (crash,))
    vsync("verify", "--resume", "--runs", "1", "--sample", "0", "--cores", "1", "--spec-directory", spec)
    assert vsync("models", "CounterSmall", "--resume", "--spec-directory", spec, "--json") == 0
    assert [(each["resumed"], each["never_reached"]) for each in vsync.json["models"]] == [(True, ["a crash"])]


@pytest.mark.parametrize(
    ("limit", "answer"), one_in(2, [(1, "No model has refuted the edit."), (3, "so the edit is refuted.")])
)
def test_models_answers_whether_an_edit_is_refuted(vsync, spec, limit, answer) -> None:
    """New counts are told once, after the answer, and are no alarm."""
    (spec / "results.toml").touch()
    assert vsync("models", "CounterSmall", "--pin", "--spec-directory", spec) == 0
    assert "the edit" not in vsync.out
    edit(spec / "CounterSmall.cfg", "= 2", f"= {limit}")
    assert vsync("models", "CounterSmall", "--spec-directory", spec) == 1
    report = " ".join((vsync.err + vsync.out).split())
    assert answer in report
    assert report.count("are pinned") == report.partition(answer)[2].count("are pinned") == (limit == 1)
    assert ("not as expected" in report.lower()) == (limit == 3)
