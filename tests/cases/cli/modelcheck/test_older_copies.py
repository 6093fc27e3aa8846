"""A copy of the specification still works after an upgrade of vsync."""

import shutil
import tomllib

import pytest

from support import released_modules
from support.previous_release import release_commits, spec_of_previous_release
from vsync import __version__
from vsync.cli.modelcheck import verify, verify_steps
from vsync.files.locate import module_folders, spec_directory
from vsync.modelcheck.catalog import unread
from vsync.modelcheck.catalog.models import load_models
from vsync.modelcheck.catalog.selection import Selection
from vsync.modelcheck.tla import older_copies
from vsync.modelcheck.tla.sources import bundled_modules

VERIFY = ("verify", "--runs", "1", "--sample", "1", "--cores", "1", "--spec-directory")


def change(copy, module):
    path = next(copy.rglob(f"{module}.tla"))
    path.write_text(path.read_text().replace("\n====", "\nASSUME Undefined\n====", 1))


@pytest.fixture
def copy(spec, monkeypatch):
    """Today's modules, with the models of a counter."""
    monkeypatch.setattr(verify, "_run_scenarios", lambda _: [])
    monkeypatch.setattr(verify_steps, "_fixed_runs", dict)
    (spec / "ranking.toml").touch()  # without kills, only the quick model runs
    (spec / "results.toml").touch()
    ignored = shutil.ignore_patterns("models.toml", "results.toml", "ranking.toml")
    return shutil.copytree(spec_directory(), spec, ignore=ignored, dirs_exist_ok=True)


@pytest.fixture
def release(copy):
    """Makes the copy that of a release, in which some modules were different."""

    def with_other(*modules):
        for module in modules:
            change(copy, module)
        released_modules.record("0.0.9", copy)

    return with_other


def test_the_specification_names_the_last_release():
    """And in a release, it has the digests of the modules as they are."""
    stored = tomllib.loads((spec_directory() / older_copies.RELEASE_FILE).read_text())
    if ".dev" in __version__:
        assert stored["release"] == list(release_commits())[-1]
    else:
        assert stored["release"] == __version__
        assert stored["digests"] == released_modules.digests_in(spec_directory())


@pytest.mark.parametrize(
    "text", ["<<<<<<< HEAD", 'release = "0.0.9"', f'format = "{older_copies.RELEASE_FORMAT}"\ndigests = 3']
)
def test_without_a_readable_release_each_difference_is_an_edit(copy, release, text):
    release("Groups")
    assert unread.unread_edits(copy, ()) == []
    (copy / older_copies.RELEASE_FILE).write_text(text)
    assert [path.name for path in unread.unread_edits(copy, ())] == ["Groups.tla"]


@pytest.mark.parametrize("version", ["0.2.0", "0.5.0"])
def test_a_real_release_is_recognized(version, tmp_path):
    """In either layout, and with the line ends of Windows."""
    for path in spec_of_previous_release(tmp_path, version).rglob("*.tla"):
        path.write_bytes(path.read_bytes().replace(b"\n", b"\r\n"))
    assert unread.unread_edits(tmp_path, ()) == []
    assert unread.unused_modules((), tmp_path) == []
    assert unread.edited(tmp_path.rglob("paths/*.cfg")) == []
    assert version in older_copies.why_too_old(module_folders(tmp_path))


@pytest.mark.java
def test_the_models_are_checked_and_one_line_tells_the_rest(vsync, copy, release):
    """But an edit that the runs should have been compared with does not pass."""
    (copy / "checks" / "traces" / "Boundary.tla").unlink()
    release("Groups", "MCFlush")
    assert vsync(*VERIFY, copy) == 0
    (line,) = [line for line in vsync.out.splitlines() if "older release, 0.0.9" in line]
    assert f"copy {spec_directory()} again" in line
    assert "1 model," in vsync.out.splitlines()[-1]
    change(copy, "Flush")
    assert Selection(copy, load_models(copy)).edits.keys() == {"Flush"}
    assert vsync(*VERIFY, copy, "--json") == 2
    (problem,) = vsync.json["problems"]
    assert "Flush.tla" in problem
    assert "older release" in vsync.json["older_copy"]


@pytest.mark.parametrize(
    ("since", "edited", "is_too_old"),
    [(["MCFlush"], "Groups", False), (["MCFlush", "Groups"], "Groups", True), (["VSTypes"], "MCFlush", True)],
)
def test_a_copy_is_too_old_if_vsync_has_changed_what_traces_need(copy, release, since, edited, is_too_old):
    """Whatever its author has edited."""
    release(*since)
    change(copy, edited)
    assert bool(older_copies.why_too_old(module_folders(copy))) == is_too_old


@pytest.mark.long
@pytest.mark.java
def test_a_copy_of_no_release_gets_the_remedy_if_tlc_cannot_use_it(vsync, copy):
    """It may have been made between two releases."""
    change(copy, "TraceService")
    assert vsync(*VERIFY, copy, "--json") == 2
    assert older_copies.how_to_renew() in vsync.json["error"]


def test_the_models_are_searched_once_for_all_unread_modules(monkeypatch):
    """Otherwise each edited module that no model reads costs seconds."""
    searched, modules_of = [], unread.modules_of
    monkeypatch.setattr(unread, "modules_of", lambda *given: searched.append(given[0].name) or modules_of(*given))
    paths = [bundled_modules()[name] for name in ("TraceLink", "TraceLease", "Flush")]
    assert list(unread.smallest_readers(paths, load_models(spec_directory()))) == paths[2:]
    assert len(searched) == len(set(searched))
