"""`vsync examples` writes the files that the pages need, keeps existing ones, and its commands work."""

import re
import runpy
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

import vsync as package
from support.command_line import Spoken
from support.paths import ROOT
from vsync.testing import SimulatedGroup

PAGES = ["README.md", "src/vsync/examples/README.md", "traces/README.md", "traces/scenarios/README.md"]


@pytest.fixture
def folder(tmp_path: Path, vsync: Spoken, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A folder with the examples, to work in."""
    assert vsync("examples", tmp_path / "play") == 0
    monkeypatch.chdir(tmp_path / "play")
    return tmp_path / "play"


def commands(page: str) -> list[list[str]]:
    """The commands in the blocks of a page, split into words."""
    blocks = re.findall(r"^```sh\n(.*?)^```$", (ROOT / page).read_text(encoding="utf-8"), re.DOTALL | re.MULTILINE)
    return [words for line in "".join(blocks).splitlines() if (words := shlex.split(line, comments=True))]


def run_tests(folder: Path) -> "subprocess.CompletedProcess[str]":
    """Runs the test of the application like a user who has only installed vsync."""
    words = [sys.executable, "-m", "pytest", "test_seats.py", "-p", "no:cacheprovider", "--hypothesis-seed=1"]
    environment = {"PYTHONPATH": str(Path(package.__file__).parents[1]), "PYTHONDONTWRITEBYTECODE": "1"}
    return subprocess.run(words, cwd=folder, env=environment, capture_output=True, encoding="utf-8", check=False)


def test_the_application_is_right_as_long_as_bookings_are_ordered(folder: Path) -> None:
    """The tests of the application pass, and fail after the change that the page proposes."""
    assert "2 passed" in run_tests(folder).stdout
    seats = folder / "seats.py"
    seats.write_text(seats.read_text(encoding="utf-8").replace('"abcast"', '"cbcast"'), encoding="utf-8")
    done = run_tests(folder)
    assert "2 failed" in done.stdout
    assert done.stdout.count("ReplicasDiffer: at ") >= 2


def test_the_traces_that_pages_name_are_there(folder: Path) -> None:
    """The folder has all traces that the pages name."""
    named = {word for page in PAGES for words in commands(page) for word in words if word.startswith("traces/")}
    assert len(named) >= 3
    assert [name for name in named if not Path(name).exists()] == []


def test_what_is_missing_is_written_again(folder: Path, vsync: Spoken) -> None:
    """Missing files are written again beside unchanged ones."""
    Path("seats.py").unlink()
    assert vsync("examples", ".", "--json") == 0
    assert vsync.json["written"] == ["seats.py"]


def test_nothing_is_overwritten(folder: Path, vsync: Spoken) -> None:
    """If a file was changed, nothing is written, and the message says why."""
    Path("seats.py").write_text("mine")
    Path("README.md").unlink()
    assert vsync("examples", ".") == 2
    assert "seats.py would be overwritten: name another folder" in vsync.err
    assert Path("seats.py").read_text() == "mine"
    assert not Path("README.md").exists()


def test_a_folder_must_be_one(tmp_path: Path, vsync: Spoken) -> None:
    """A file with the name of the folder is left alone."""
    (tmp_path / "play").write_text("mine")
    assert vsync("examples", tmp_path / "play") == 2
    assert (tmp_path / "play").read_text() == "mine"


@pytest.mark.parametrize("words", [("check", "traces/good/service"), ("scenario", "traces/scenarios/flush/a.story")])
def test_who_has_no_sample_traces_is_told_how_to_get_them(
    words: tuple[str, str], tmp_path: Path, vsync: Spoken, monkeypatch: pytest.MonkeyPatch
) -> None:
    """If a sample trace is missing, the error names `vsync examples`."""
    monkeypatch.chdir(tmp_path)
    assert vsync(*words) == 2
    assert ("vsync examples . writes it here" in vsync.out + vsync.err) == ("service" in words[1])


def test_the_worked_applications_hold_and_their_mistakes_are_found(folder: Path) -> None:
    """They run in the folder that they are written to."""
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "test_worked.py"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert "3 passed, 3 xfailed" in done.stdout, done.stdout


def test_the_lock_table_ignores_a_request_that_comes_after_its_sender_has_left(folder: Path) -> None:
    """No later view would free that lock. The search of the worked applications meets this run only now and then."""
    locks = runpy.run_path("locks.py")["Locks"]
    group = SimulatedGroup(locks)
    _, leaver, stayer = group.members()
    group.leave(leaver)
    group.call(leaver, locks.request("printer", True))
    group.settle()
    group.call(stayer, locks.request("printer", True))
    group.settle()
    assert [each.queues for each in group.replicas().values()] == [{"printer": [str(stayer)]}] * 2
