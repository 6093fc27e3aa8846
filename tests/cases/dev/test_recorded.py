"""The recorded traces are what their recipes make, and those of an older version are still read."""

from __future__ import annotations

from pathlib import Path

import pytest

from models.runs.recorded.catalogue import recipes
from models.runs.recorded.draft import Draft
from models.runs.recorded.recipes import RUNS, state_of, write, written
from support.paths import DATA
from vsync.cli import main
from vsync.errors import InputError
from vsync.files.locate import traces_directory
from vsync.modelcheck.validation.agreement import check_by_spec
from vsync_dev.renewal import RENEW

OLD = sorted((DATA / "0.1.0-1" / "recorded").glob("*.jsonl"))


@pytest.mark.record
def test_the_files_are_what_the_recipes_make() -> None:
    """Each recorded trace in the tree is, byte for byte, what its recipe gives."""
    states = {file: state_of(traces_directory(), recipe) for file, recipe in recipes().items()}
    assert {file: state for file, state in states.items() if state != "same"} == {}, RENEW


def test_each_recorded_trace_has_its_recipe() -> None:
    """Every trace with protocol events in traces/good and traces/forbidden has a recipe."""
    found = [path for kind in ("good", "forbidden") for path in (traces_directory() / kind).rglob("*.jsonl")]
    recorded = [path for path in found if '"action"' in path.read_text(encoding="utf-8")]
    assert {path.relative_to(traces_directory()).as_posix() for path in recorded} == set(recipes())


def test_a_file_that_differs_is_written_again(tmp_path: Path) -> None:
    """A recipe notices a missing file and one that differs, and writes it."""
    run = RUNS["site_views/coordinator_crashes"]
    assert state_of(tmp_path, run) == "missing"
    assert [write(tmp_path, run), write(tmp_path, run)] == ["written", "same"]
    path = tmp_path / run.file
    path.write_bytes(path.read_bytes().replace(b'"promised":2', b'"promised":3', 1))
    assert state_of(tmp_path, run) == "differs"
    assert write(tmp_path, run) == "written"
    assert path.read_bytes() == written(run)


def test_a_change_without_its_place_is_an_error() -> None:
    """If a run does not contain the step that a recipe changes, the error names the step."""
    with pytest.raises(InputError, match="SiteViews!Cease"):
        Draft(RUNS["site_views/coordinator_crashes"].make()).first("SiteViews!Cease")


def test_the_command_compares_and_knows_its_traces(capsys: pytest.CaptureFixture[str]) -> None:
    """The command compares the traces that are named, and refuses a name that it does not know."""
    assert main(["dev", "recorded", "site_views"]) == 0
    assert "up to date" in capsys.readouterr().out
    assert main(["dev", "recorded", "site_view"]) != 0
    assert "Did you mean site_views?" in capsys.readouterr().err


@pytest.mark.java
def test_only_service_events_of_an_older_version_are_checked() -> None:
    """In traces that version 1 of the protocols recorded, TLC checks the service events, and no steps.

    In one of them a member joins, and is the only one left before the others have installed the view with it.
    """
    results = check_by_spec(OLD, cores=1)
    assert len(OLD) == 3
    for path, each in zip(OLD, results, strict=True):
        broken = {name for _, name in each.service.first_events}
        assert broken == ({"PrimaryComponentMembership"} if path.stem == "coordinator_crashes" else set())
        assert each.protocol is None
        assert "version 1 of the protocols" in each.unusable
