"""A full disk costs no student a point, and no teacher an earlier report. Grading again keeps grades private."""

import errno
import os
import shutil
import stat
from pathlib import Path

import pytest

from support.command_line import unwrapped
from support.full_disk import contents_of, files_limited_to
from vsync.learn.course import copies

OPTIONS = ("--csv", "grades.csv", "--cores", "1", "--unconfined")


@pytest.fixture(autouse=True)
def a_class(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("class/ada").mkdir(parents=True)
    Path("class/ada/node.py").write_text("raise SystemExit(7)")


@pytest.mark.parametrize("source", ["class", "class.zip"])
def test_a_copy_that_does_not_fit_stops_the_grading(source, vsync):
    """The submission is not called unreadable."""
    Path("class/ada/design.pdf").write_bytes(bytes(2 << 20))
    shutil.make_archive("class", "zip", "class")
    Path("grades.csv").write_text("name,points\nada,50\n")
    before = contents_of()
    with files_limited_to(1 << 20):
        assert vsync("grade", "causal", source, *OPTIONS) == 2
    assert "(File too large), so no grades or reports were written" in unwrapped(vsync.err)
    assert contents_of() == before


@pytest.mark.long
def test_a_failure_on_a_full_disk_gives_no_grade(vsync, monkeypatch):
    """Nobody can tell whether the program would have passed with more room."""
    monkeypatch.setattr(copies, "ROOM_BYTES_MIN", 1 << 60)
    before = contents_of()
    assert vsync("grade", "causal", "class", *OPTIONS) == 2
    assert "MiB were free when ada failed" in unwrapped(vsync.err)
    assert contents_of() == before


@pytest.mark.long
@pytest.mark.parametrize("words", [("class", *OPTIONS), ("class/ada",)])
def test_a_disk_that_fills_leaves_all_of_an_earlier_grading(words, vsync, monkeypatch):
    """It fills at the last file, when the other reports have been written."""
    vsync("grade", "causal", *words)
    (report,) = Path("grade-report").rglob("report.txt")
    report.with_name("stage-2").mkdir()
    (report.with_name("stage-2") / "run.jsonl").write_text("an earlier failing run")
    shutil.copytree("class/ada", "class/abe")
    before, last = contents_of(), "grades.csv" if "--csv" in words else "report.txt"

    def fsync(descriptor):
        if any(os.path.samestat(path.stat(), os.fstat(descriptor)) for path in Path().rglob(f".{last}.*")):
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    monkeypatch.setattr(os, "fsync", fsync)
    assert vsync("grade", "causal", *words, "--seed", "1") == 2
    assert f"{last}: cannot write the file (No space left on device)" in unwrapped(vsync.err)
    assert contents_of() == before


def test_grades_and_reports_stay_private(vsync):
    """The teacher has made them so after the first grading."""
    assert vsync("grade", "causal", "class", *OPTIONS) == 0
    files = [Path("grades.csv"), Path("grade-report/ada/report.txt")]
    for file in files:
        file.chmod(0o600)
    assert vsync("grade", "causal", "class", *OPTIONS, "--seed", "1") == 0
    assert "with the seed 1" in files[1].read_text()
    assert [stat.S_IMODE(file.stat().st_mode) for file in files] == [0o600, 0o600]


@pytest.mark.long
def test_a_run_of_the_user_is_not_taken_for_an_earlier_failure(vsync):
    """Its folder has the name of a stage, but no report beside it."""
    Path("out/stage-2").mkdir(parents=True)
    Path("out/stage-2/run.jsonl").write_text("my own")
    assert vsync("grade", "causal", "class/ada", "-o", "out", "--unconfined") == 2
    assert Path("out/stage-2/run.jsonl").read_text() == "my own"
