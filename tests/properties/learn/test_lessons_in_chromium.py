"""A script takes the lessons as a student would: with the mouse on a wide screen, with keys on a narrow one."""

import contextlib
import os
import shutil
import threading
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from playwright.sync_api import expect, sync_playwright

from support.lessons import ALL, SOLUTIONS
from vsync.check.checker import check_file
from vsync.learn.lesson import sections_of
from vsync.learn.server import Server

BROWSER = next(filter(None, map(shutil.which, ("chromium", "chromium-browser", "google-chrome"))), None)
PYODIDE, SCREENSHOTS = os.environ.get("VSYNC_PYODIDE"), os.environ.get("VSYNC_SCREENSHOTS")
pytestmark = [pytest.mark.browser, pytest.mark.sockets]
expect.set_options(timeout=90_000)


class Student:
    def __init__(self, page, by_keys):
        self.page, self.by_keys = page, by_keys

    def press(self, selector):
        target = self.page.locator(selector)
        if self.by_keys:
            for _ in range(100):
                place = target.evaluate("target => document.activeElement.compareDocumentPosition(target)")
                if not place:
                    break
                self.page.keyboard.press("Shift+Tab" if place & 2 else "Tab")
            assert not place, f"Tab does not reach {selector}"
            self.page.keyboard.press("Space")
        else:
            target.click()
        self.waits()

    def waits(self):
        self.page.evaluate("jobs")
        assert not self.page.inner_text("#notice")

    def makes(self, *moves):
        for move in moves:
            self.press(f'button[value="{move}"], button[name="{move}"]')

    def sees(self, text, where="main"):
        expect(self.page.locator(where)).to_contain_text(text)

    def looks(self, name):
        assert self.page.evaluate("document.documentElement.scrollWidth <= innerWidth"), f"{name} is cut off"
        if SCREENSHOTS:
            self.page.screenshot(
                path=Path(SCREENSHOTS, f"{self.page.viewport_size['width']}-{name}.png"), full_page=True
            )

    def takes_the_course(self, *, labs=True):
        self.page.get_by_text(ALL[0].head.title).press("Enter")
        for number, lesson in enumerate(ALL, start=1):
            for place, step in enumerate(lesson.steps):
                self.sees(step.title, "h1")
                if "ask" in step.keys:
                    self.answers(self.page.evaluate(f"DATA['lesson-{number}'][{place}].answer"))
                if "action" in step.keys:
                    self.sees(step.text("action").partition("!")[2] + "(", "pre >> nth=0")
                if "lab" in step.keys and labs:
                    self.takes_the_lab(lesson)
                elif labs:
                    self.looks(f"{number:02}-{place + 1}")
                self.page.keyboard.press("ArrowRight") if self.by_keys else self.page.click("#next")
        self.sees("Free play")

    def answers(self, answer):
        if answer:
            self.makes("Check")
            self.sees("Not quite.")
        for choice in answer:
            self.press(f'input[value="{choice}"]')
        self.makes("Check")
        self.sees("Right.")

    def takes_the_lab(self, lesson):
        solution = next(each for each in sections_of(lesson.folder / "teacher.md") if "win" in each.keys)
        self.makes(*solution.items("lose"))
        self.sees("Not won yet")
        self.makes("Reset", *solution.items("win"))
        self.sees(f"violated: {lesson.lab.guarantee}. You win", "#spoken")
        self.sees("However,", "#stage")
        self.looks(f"{lesson.folder.name}-lab")
        self.makes("Now try the right protocol")
        self.sees("nothing is violated")

    def goes_to(self, place, title):
        self.page.goto(f"{self.page.url.partition('#')[0]}#{place}")
        self.sees(title, "h1")

    def pulls(self, pixels):
        box = self.page.locator(".packet").first.bounding_box()
        self.page.mouse.move(box["x"] + 20, box["y"] + 10)
        self.page.mouse.down()
        self.page.mouse.move(box["x"] + 20 + pixels, box["y"] + 10)
        self.page.mouse.up()
        self.waits()

    def plays_and_programs(self):
        self.goes_to("free", "Free play")
        self.makes("A multicasts m1", "Fork")
        self.pulls(-60)
        self.sees("m1 from A to B (held)")
        self.pulls(+100)
        self.sees("B delivers m1", "#spoken")
        self.makes("Back", "Forward", "To fork 1", "crash A", "join B", "settle")
        self.page.reload()
        self.sees("B2 installs")
        self.page.get_by_text("Actions of the specification").click()
        self.sees("@action(")
        self.page.get_by_text("Your moves, as").click()
        with self.page.expect_download() as saved:
            self.page.get_by_text("Save this run").click()
        assert check_file(saved.value.path()).counts.crashes == 1
        self.goes_to("", "Virtual synchrony")
        self.page.set_input_files("input[type=file]", saved.value.path())
        self.sees("B2 installs")
        self.goes_to("1.8?moves=settle,A multicasts update,arrive A>B,crash A,lose A>C,settle", "Lab")
        self.makes("Shrink the run", "Side by side")
        self.sees("with 4 moves")
        self.sees("nothing is violated", "#stage")
        self.press("#dark")
        self.looks("dark")
        self.press("#large")
        self.looks("large")
        self.goes_to("3.6", "Exercise")
        self.makes("Grade")
        self.sees("Wrong. It violates FIFO")
        self.page.fill("textarea", SOLUTIONS["fifo"])
        self.makes("Grade")
        self.sees("Solved.")


@contextlib.contextmanager
def student_at(address, *, by_keys=False):
    """The browser can resolve no name, so it has only this machine."""
    with sync_playwright() as driver:
        browser = driver.chromium.launch(
            executable_path=BROWSER, args=["--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"]
        )
        page, errors = browser.new_page(viewport={"width": 400 if by_keys else 1280, "height": 800}), []
        page.on("pageerror", lambda error: errors.append(error))
        page.goto(address)
        yield Student(page, by_keys)
        assert not errors


@contextlib.contextmanager
def serving(server):
    with server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


@pytest.mark.parametrize("by_keys", [False, True], ids=["mouse", "keyboard"])
def test_each_lab_is_lost_and_won(by_keys):
    with serving(Server(ALL)) as server, student_at(server.address, by_keys=by_keys) as student:
        student.takes_the_course()
        assert student.page.inner_text("main").count("lab won") == 11


def test_free_play_saved_runs_and_code():
    with serving(Server(ALL)) as server, student_at(server.address) as student:
        student.plays_and_programs()


def test_from_disk_all_lessons_can_be_walked(vsync, tmp_path):
    assert vsync("learn", "--export", tmp_path) == 0
    with student_at((tmp_path / "index.html").as_uri(), by_keys=True) as student:
        student.takes_the_course(labs=False)


@pytest.mark.skipif(not PYODIDE, reason="VSYNC_PYODIDE names no copy of Pyodide")
def test_exported_pages_need_no_python_behind_them(vsync, tmp_path):
    """A file that was changed afterwards is refused."""
    assert vsync("learn", "--export", tmp_path, "--pyodide", PYODIDE) == 0
    files = ThreadingHTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=tmp_path))
    with serving(files):
        with student_at(address := f"http://127.0.0.1:{files.server_port}/") as student:
            student.takes_the_course()
            student.plays_and_programs()
        (tmp_path / "pyodide" / "pyodide.mjs").write_text("// another file")
        with student_at(f"{address}#free?moves=settle") as student:
            student.sees("is not the file that was exported", "#notice")
