"""`vsync learn --export`: the pages work offline with no Python behind them, and give no solution away."""

import hashlib
import io
import json
import os
import re
import zipfile
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

from support.lessons import ALL, SOLUTIONS, solution_of
from support.student import serving, student_at
from vsync.learn import export


def unpacked(files):
    """Yield the name and the content of each file, and of each file in an archive."""
    for name, data in files:
        if zipfile.is_zipfile(packed := io.BytesIO(data)):
            archive = zipfile.ZipFile(packed)
            yield from unpacked((f"{name}/{each}", archive.read(each)) for each in archive.namelist())
        else:
            yield name, data


def letters(text):
    """Only the letters and digits, so that a text is also found as JSON, as HTML or with other line breaks."""
    return re.sub(r"\\n|\\u\w{4}|</?\w+>|&#?\w+;|\W", "", text)


def secrets():
    """Yield the solutions of labs and exercises, and each line of prose in the files for teachers."""
    yield from SOLUTIONS.values()
    for lesson in ALL:
        prose = (lesson.folder / "teacher.md").read_text(encoding="utf-8").split("```")[0]
        yield from (line for line in prose.splitlines() if len(line) > 50 and not line.startswith(("#", ">")))
        if lesson.has_lab:
            yield f"win: {', '.join(solution_of(lesson))}"


def test_no_solution_is_exported():
    files = dict(unpacked(export.exported(ALL, None).items()))
    assert any(name.endswith(".whl/vsync/learn/answers.py") for name in files)
    assert b"Ajax.org" in files["ace-licence.txt"]
    assert [name for name in files if re.search("teacher|solution|/(course|conform|examples|_data)/", name)] == []
    everything = letters(b"".join(files.values()).decode(errors="replace"))
    assert [text for text in secrets() if letters(text) in everything] == []


@pytest.mark.browser
@pytest.mark.sockets
@pytest.mark.long
def test_from_disk_all_lessons_can_be_walked(vsync, tmp_path):
    assert vsync("learn", "--export", tmp_path) == 0
    with student_at((tmp_path / "index.html").as_uri()) as student:
        student.takes_the_course(labs=False)


@pytest.mark.pyodide
def test_the_pinned_hashes_are_those_of_pyodide():
    """Without --pyodide, the pages refuse any other file from its public address."""
    folder = next(Path(os.environ["VSYNC_PYODIDE"]).glob("**/pyodide.mjs")).parent
    assert {name: hashlib.sha256((folder / name).read_bytes()).hexdigest() for name in export.CORE} == export.CORE
    msgspec = json.loads((folder / "pyodide-lock.json").read_bytes())["packages"]["msgspec"]
    assert (msgspec["version"], msgspec["sha256"]) == min(export.MSGSPEC.items())


@pytest.mark.browser
@pytest.mark.pyodide
@pytest.mark.sockets
def test_offline_a_lab_is_won_and_an_exercise_is_solved(vsync, tmp_path):
    """The server has only files, and the phone keeps the work. A file that was changed after the export is refused."""
    assert vsync("learn", "--export", tmp_path, "--pyodide", os.environ["VSYNC_PYODIDE"]) == 0
    files = ThreadingHTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=tmp_path))
    with serving(files), student_at(address := f"http://127.0.0.1:{files.server_port}/") as student:
        student.page.set_viewport_size({"width": 375, "height": 660})
        student.goes_to("8.6", "Lab")
        student.takes_the_lab(ALL[7])
        student.goes_to("8.8", "In the specification")
        student.makes("Try")
        student.sees("This result was computed in advance.")
        student.programs()
        student.page.reload()
        assert student.has_written() == SOLUTIONS["fifo"]
        student.goes_to("8.6", "Lab")
        student.sees("No sequence of moves breaks this protocol.")
        student.goes_to("", "Virtual synchrony")
        student.sees("lab won")
        student.sees("exercise solved")

        (tmp_path / "pyodide" / "pyodide.mjs").write_text("// another file")
        student.page = student.page.context.browser.new_page()
        student.page.goto(f"{address}#free?moves=settle")
        student.sees("is not the file that was exported", "#notice")


@pytest.mark.long
def test_an_export_replaces_only_an_earlier_export(vsync, tmp_path):
    """The website of a course may well have a `course.js` of its own."""
    site = tmp_path / "site"
    for title in ("First", "Second"):
        (tmp_path / "lesson.md").write_text(f"# {title}\n## Step\n")
        assert vsync("learn", "--lessons", tmp_path, "--export", site) == 0
    for name in ("index.html", "course.js"):
        (site / name).write_text("mine")
    assert vsync("learn", "--lessons", tmp_path, "--export", site) == 2
    assert (site / "index.html").read_text() == "mine"
