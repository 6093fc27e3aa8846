"""What a student has done with a release is there in each later one: in the file, or in the browser."""

import contextlib
import json
import sqlite3

import pytest
from packaging.version import Version
from playwright.sync_api import expect

from support.lessons import ALL
from support.paths import of_each_release
from support.released_files import record_student_work
from support.releases import unpack_files
from support.student import serving, student_at
from vsync.learn.server import Server
from vsync.learn.student_work import StudentWork

pytestmark = [pytest.mark.browser, pytest.mark.sockets]

RELEASES = [release for release in of_each_release("{}.tar.xz") if Version(release) > Version("0.12.0")]
"""The earlier ones had no file."""


@pytest.mark.parametrize("release", [*RELEASES, "next"])
def test_the_pages_show_all_that_its_file_has(release, tmp_path):
    path = tmp_path / "lessons.sqlite"
    if release == "next":
        record_student_work(path)
    else:
        unpack_files(release, tmp_path)
    with serving(Server(ALL, StudentWork(path=path))) as server, student_at(server.address) as student:
        student.sees("lab won", ".course li >> nth=0")
        student.sees("exercise solved", ".course li >> nth=2")
        expect(student.page.locator("#dark")).to_have_attribute("aria-pressed", "true")
        student.goes_to("3.6", "Exercise")
        assert student.has_written().endswith("# ≥ is wrong\n")
        student.makes("Back to your text")
        assert student.has_written() == "an earlier attempt"
        student.goes_to("4.7", "delivering")
        assert student.has_written() == "Deliverable(m, rank, delivered) == FALSE"
        student.goes_to("1.8", "Lab")
        assert student.has_made() == ["A multicasts update"]
        student.goes_to("free", "Free play")
        student.makes("Forward")
        assert student.has_made() == ["A multicasts m1", "arrive A>B"]
        student.opens_earlier_run(["crash C"])
        assert student.has_made() == ["crash C"]
        student.makes("To fork 1")
        assert student.has_made() == ["crash B"]
        assert student.has_earlier_runs() == [["crash C"], ["A multicasts m1", "arrive A>B"]]
    with contextlib.closing(sqlite3.connect(path)) as database:
        assert database.execute("SELECT version FROM format").fetchall() == [(2,)]


def test_an_exported_site_shows_what_0_12_0_kept_in_the_browser(vsync, tmp_path):
    """If the browser then refuses to store more, the page says so, and has the new text until it is closed."""
    assert vsync("learn", "--export", tmp_path) == 0
    with student_at((tmp_path / "index.html").as_uri()) as student:
        page = student.page
        for key, value in {"won 1": True, "solved 3": True, "code fifo": "my code"}.items():
            page.evaluate("item => localStorage.setItem(...item)", [f"vsync {key}", json.dumps(value)])
        page.reload()
        student.sees("lab won", ".course li >> nth=0")
        student.sees("exercise solved", ".course li >> nth=2")
        student.goes_to("3.6", "Exercise")
        assert student.has_written() == "my code"
        student.writes("newer code")
        page.reload()
        assert student.has_written() == "newer code"

        page.evaluate("() => { Object.defineProperty(window, 'localStorage', { get() { throw Error('denied'); } }); }")
        student.writes("better code")
        student.sees("not saved", "#unsaved")
        student.goes_to("", "Virtual synchrony")
        student.goes_to("3.6", "Exercise")
        assert student.has_written() == "better code"
