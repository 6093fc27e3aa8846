"""`vsync examples` writes the files that the pages need, keeps existing ones, and its commands work."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

import vsync as package
from support.command_line import CommandLine, unwrapped
from vsync.cli.start.examples import without_dangling_links


@pytest.fixture
def folder(tmp_path: Path, vsync: CommandLine, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A folder with the examples, to work in."""
    assert vsync("examples", tmp_path / "play") == 0
    monkeypatch.chdir(tmp_path / "play")
    return tmp_path / "play"


def run_tests(folder: Path) -> "subprocess.CompletedProcess[str]":
    """Runs the test of the application like a user who has only installed vsync."""
    words = [sys.executable, "-m", "pytest", "test_seats.py", "-p", "no:cacheprovider"]
    environment = {"PYTHONPATH": str(Path(package.__file__).parents[1]), "PYTHONDONTWRITEBYTECODE": "1"}
    return subprocess.run(words, cwd=folder, env=environment, capture_output=True, encoding="utf-8", check=False)


@pytest.mark.long
def test_the_application_is_right_as_long_as_bookings_are_ordered(folder: Path) -> None:
    """The tests of the application pass, and fail after the change that the page proposes."""
    assert "2 passed" in run_tests(folder).stdout
    seats = folder / "seats.py"
    seats.write_text(seats.read_text(encoding="utf-8").replace("node.abcast", "node.cbcast"), encoding="utf-8")
    done = run_tests(folder)
    assert "2 failed" in done.stdout
    assert "ReplicasDiffer: after all messages were delivered" in done.stdout


def test_what_is_missing_is_written_again(folder: Path, vsync: CommandLine) -> None:
    """Missing files are written again beside unchanged ones."""
    Path("seats.py").unlink()
    assert vsync("examples", ".", "--json") == 0
    assert vsync.json["written"] == ["seats.py"]


def test_nothing_is_overwritten(folder: Path, vsync: CommandLine) -> None:
    """If a file was changed, nothing is written, and the message says why."""
    Path("seats.py").write_text("mine")
    Path("README.md").unlink()
    assert vsync("examples", ".") == 2
    assert "seats.py already exists and would be overwritten: choose another directory" in vsync.err
    assert Path("seats.py").read_text() == "mine"
    assert not Path("README.md").exists()


def test_a_file_in_place_of_the_directory_is_an_error(tmp_path: Path, vsync: CommandLine) -> None:
    """A file with the name of the folder is left alone."""
    (tmp_path / "play").write_text("mine")
    assert vsync("examples", tmp_path / "play") == 2
    assert (tmp_path / "play").read_text() == "mine"


@pytest.mark.parametrize("words", [("check", "traces/good/service"), ("scenario", "traces/scenarios/flush/a.story")])
def test_the_error_for_a_missing_sample_says_how_to_get_it(
    words: tuple[str, str], tmp_path: Path, vsync: CommandLine, monkeypatch: pytest.MonkeyPatch
) -> None:
    """If a sample trace is missing, the error names `vsync examples`."""
    monkeypatch.chdir(tmp_path)
    assert vsync(*words) == 2
    assert ("run `vsync examples DIR`" in unwrapped(vsync.out + vsync.err)) == ("service" in words[1])


@pytest.mark.long
def test_the_worked_applications_hold_and_their_mistakes_are_found(folder: Path) -> None:
    """They run in the folder that they are written to."""
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "test_worked.py"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert "3 passed, 3 xfailed" in done.stdout, done.stdout


def test_the_generated_traces_and_the_manual_are_written_and_no_link_dangles(folder: Path) -> None:
    """The files that only serve to build vsync are left out."""
    assert len(list(folder.glob("traces/forbidden/*/*.jsonl"))) > 50
    assert list(folder.glob("traces/good/link/*.jsonl"))
    assert list(folder.glob("docs/*.md"))
    assert "| `address` |" in Path("docs/reference/settings.md").read_text(encoding="utf-8")
    assert not Path("traces/hatch_build.py").exists()
    assert not Path("docs/tooling").exists()
    for page in folder.rglob("*.md"):
        prose = re.sub(r"^```.*?^```|`[^`\n]*`", "", page.read_text(encoding="utf-8"), flags=re.DOTALL | re.MULTILINE)
        targets = re.findall(r"\]\(([^()#:\s]+)[)#]", prose)
        assert [target for target in targets if not (page.parent / target).exists()] == [], page


def test_only_dangling_links_become_text() -> None:
    """Links to written files and folders, to anchors and to the web stay, and so does code."""
    kept = "[a](b.md#c) [d](../traces/) [e](#f) [g](https://example.org/h) `x[i](j)`\n```\ny[k](l)\n```\n"
    names = ["docs/a.md", "docs/b.md", "traces/schema.json"]
    page = kept + "[`Flush`](../spec/multicast/Flush.tla), [the\ncode](../src/vsync#top)"
    assert without_dangling_links("docs/a.md", page, names) == kept + "`Flush`, the\ncode"
