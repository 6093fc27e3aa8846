"""The searches in published libraries, which `libraries/README.md` describes."""

import pytest

from properties.conform.libraries.catalog import SEARCHES
from support.paths import ROOT
from vsync.conform import Scenario, Settings, check_program, run_scenario
from vsync.conform.moves import Crash, Lose, Multicast, Until

BUGS = [name for name, search in SEARCHES.items() if search.script or search.fixed_in]


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("libraries")


def broken_rule(run):
    return run.failure.rule if run and run.failure else ""


@pytest.mark.long
@pytest.mark.parametrize("name", [name for name, search in SEARCHES.items() if search.runs != 0])
def test_the_search_finds_what_the_manual_says(name, folder, monkeypatch):
    monkeypatch.setattr("vsync.conform.batches.SHRINK_RUNS_MAX", 0)
    search, settings = SEARCHES[name], Settings(**SEARCHES[name].settings)
    is_by_chance = search.breaks and settings.real_time  # which rule breaks first
    for seed in range(search.seed, search.seed + 8):
        report = check_program(search.adapter(folder), settings, runs=search.runs, seed=seed)
        print(f"{name}: {broken_rule(report.failed) or 'nothing'} after {report.runs} runs")
        # Without FLUSH, a joiner of JGroups can also lose its own first message, which ends a search early.
        if not (is_by_chance and broken_rule(report.failed) == "MulticastLiveness"):
            break
    if is_by_chance:
        assert report.failed.failure.kind == "safety"
    else:
        assert broken_rule(report.failed) == search.breaks


@pytest.mark.long
@pytest.mark.parametrize("name", BUGS)
def test_a_bug_is_confirmed_by_its_fix_or_by_a_script(name, folder):
    bug, settings = SEARCHES[name], Settings(**SEARCHES[name].settings)
    if bug.run:
        assert broken_rule(run_scenario(bug.adapter(folder), settings, bug.run)) == bug.breaks
    if bug.fixed_in:
        assert run_scenario(bug.adapter(folder, bug.fixed_in), settings, bug.run).failure is None
    else:
        assert bug.is_shown_by_script(folder)


@pytest.mark.long
def test_the_lost_write_of_omnipaxos_is_shrunk(folder):
    failed = check_program(SEARCHES["omnipaxos-snapshot"].adapter(folder), Settings(level="log")).failed
    assert failed.failure.rule == "Agreement"
    assert len(failed.scenario.moves) <= 3


@pytest.mark.go
@pytest.mark.long
def test_hashicorp_raft_passes_without_faults(folder):
    adapter, *_ = SEARCHES["hashicorp-snapshot"].adapter(folder)
    assert check_program([adapter], Settings(level="log", faults=[]), runs=3).passed


@pytest.mark.go
@pytest.mark.long
def test_the_livelock_of_hashicorp_raft_shrinks_to_ten_moves_although_its_goroutines_vary(folder):
    report = check_program(SEARCHES["hashicorp-snapshot"].adapter(folder), Settings(level="log"))
    assert report.failed.failure.rule == "Progress"
    assert len(report.failed.made) <= 10
    assert report.recurrences > 0


@pytest.mark.long
@pytest.mark.parametrize(("name", "rule"), [("jgroups", ""), ("jgroups-no-flush", "VirtualSynchrony")])
def test_only_with_flush_jgroups_passes_on_the_last_message_of_a_crashed_member(name, rule, folder):
    settings = Settings(**SEARCHES[name].settings | {"faults": ["loss", "crash"]})
    scenario = Scenario(3, (Lose("n3", "n2", 3000), Multicast("n3"), Until("n1", "deliver"), Crash("n3")))
    assert broken_rule(run_scenario(SEARCHES[name].adapter(folder), settings, scenario)) == rule


def test_the_readme_has_a_row_for_each_search():
    readme = (ROOT / "tests/properties/conform/libraries/README.md").read_text()
    section = readme.partition("## What the searches find")[2].partition("\n## ")[0]
    rows = [line.split(" | ") for line in section.splitlines() if line.startswith("| ")][1:]
    for (library, _, _, found, fix), search in zip(rows, SEARCHES.values(), strict=True):
        assert search.library in library
        assert search.release in library
        assert found.startswith(search.breaks or "Nothing")
        assert search.fixed_in in fix
