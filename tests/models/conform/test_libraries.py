"""The quick ones among the real bugs of `libraries/`. Its README says how to search for all."""

import pytest

from models.conform.libraries.catalog import BUGS, SETTINGS, NotInstalled
from support.paths import ROOT
from support.programs import require_program, skip_unless_in_ci
from vsync.conform import check_program, run_scenario


def adapter(bug, folder, release=""):
    try:
        return bug.adapter(folder, release)
    except NotInstalled as error:
        skip_unless_in_ci(str(error))


@pytest.mark.parametrize(("name", "program"), [("pysyncobj-snapshot", "env"), ("liferaft-empty-log", "npm")])
@pytest.mark.long
def test_the_search_finds_a_bug_that_a_script_confirms(name, program, tmp_path, monkeypatch):
    require_program(program)
    monkeypatch.setattr("vsync.conform.batches.SHRINK_RUNS_MAX", 0)
    bug = BUGS[name]
    command = adapter(bug, tmp_path)
    assert check_program(command, SETTINGS).failed.failure.rule == bug.breaks
    assert run_scenario(command, SETTINGS, bug.scenario).failure.rule == bug.breaks
    assert bug.is_shown_by_script(tmp_path)


@pytest.mark.long
def test_a_stale_read_of_etcd_is_gone_with_its_fix(tmp_path):
    require_program("go")
    bug = BUGS["etcd-stale-read"]
    assert run_scenario(adapter(bug, tmp_path), SETTINGS, bug.scenario).failure.rule == bug.breaks
    assert run_scenario(adapter(bug, tmp_path, bug.fixed_in), SETTINGS, bug.scenario).failure is None


def test_the_manual_has_a_row_for_each_bug():
    section = (ROOT / "docs/guides/conformance.md").read_text().partition("## What it finds")[2]
    rows = [line.split(" | ") for line in section.splitlines() if line.startswith("| ")][1:]
    for row, bug in zip(rows, BUGS.values(), strict=True):
        assert bug.library in row[0].lower()
        assert bug.release in row[1]
        assert row[2].startswith(bug.breaks)
        assert bug.fixed_in in row[4]
