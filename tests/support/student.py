"""A student in Chromium, who takes the lessons with the mouse on a wide screen, and also with keys on a narrow one."""

import contextlib
import json
import os
import shutil
import tempfile
import threading
from pathlib import Path

from playwright.sync_api import expect, sync_playwright

from support.lessons import ALL, SOLUTIONS, solution_of
from vsync.check.checker import check_file
from vsync.learn.saved_runs import repeated
from vsync.learn.server import Server
from vsync.learn.student_work import StudentWork

BROWSER = next(
    filter(None, map(shutil.which, ("chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"))), None
)
SCREENSHOTS = os.environ.get("VSYNC_SCREENSHOTS")
"""If this names a folder, a picture of each step is written there."""
expect.set_options(timeout=90_000)
WITH_EVERY_CONTROL = (1, 4, 9)
"""These lessons have each kind of control. Tabbing is slow, so the others are taken with the mouse."""
UNREADABLE = """() => [...document.querySelectorAll(".viewer svg text")]
  .filter(text => text.getScreenCTM().a * parseFloat(getComputedStyle(text).fontSize) < 9.5)
  .filter(text => text.checkVisibility() && !text.closest(".side:not(:only-child)"))
  .map(text => text.textContent)"""
"""The labels that a stage has been scaled down too far for. Two runs side by side have to be smaller."""
CUT_OFF = """() => [...document.querySelectorAll("html, #reading, #stage, .viewer .stage")]
  .filter(each => each.scrollWidth > each.clientWidth).map(each => each.id || each.className || each.tagName)"""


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
        self.page.evaluate("async () => { await sending; while (jobsLeft) await jobs; await sending; }")
        assert not self.page.inner_text("#notice")

    def makes(self, *moves):
        for move in moves:
            button = f'button[value="{move}"], button[name="{move}"]'
            offer = f"[data-moves*={json.dumps(json.dumps(move))}]"
            self.page.wait_for_selector(f"{button}, {offer}", state="attached")  # the run may still be loading
            if not self.page.locator(button).count():  # then a packet, or the menu of a process, offers it
                self.press(f"{offer} >> nth=0")
                if not self.page.locator(".menu").count():  # it was the only move of that packet
                    continue
            self.press(button)

    def sees(self, text, where="main"):
        expect(self.page.locator(where)).to_contain_text(text)

    def looks(self, name):
        assert (cut_off := self.page.evaluate(CUT_OFF)) == [], (name, cut_off)
        assert self.page.evaluate(UNREADABLE) == [], name
        if SCREENSHOTS:
            self.page.screenshot(
                path=Path(SCREENSHOTS, f"{self.page.viewport_size['width']}-{name}.png"), full_page=True
            )

    def takes_the_course(self, *, labs=True):
        self.page.get_by_text(ALL[0].head.title).press("Enter")
        by_keys = self.by_keys
        for number, lesson in enumerate(ALL, start=1):
            self.by_keys = by_keys and number in WITH_EVERY_CONTROL
            for place, step in enumerate(lesson.steps):
                self.sees(step.title, "h1")
                if "ask" in step.keys:
                    self.answers(self.page.evaluate(f"DATA['lesson-{number}'][{place}].answer"))
                if "rule" in step.keys:
                    self.sees(step.text("rule").partition("!")[2] + "(", "pre >> nth=0")
                if "model" in step.keys:
                    self.press("button[name=Try] >> nth=0")
                    self.sees("TLC finds a run")
                    assert self.page.locator(".process").count() or number == 10, "only that model has no events"
                elif "action" in step.keys:
                    self.sees(step.text("action").partition("!")[2] + "(", ".action pre >> nth=0")
                    self.sees("def", "pre .keyword >> nth=0")
                if "lab" in step.keys and labs:
                    self.takes_the_lab(lesson)
                else:
                    self.looks(f"{number:02}-{place + 1}")
                self.page.keyboard.press("Shift+ArrowRight") if self.by_keys else self.page.click("#next")
        self.sees("Free play")

    def answers(self, answer):
        if answer and self.page.locator("input[name=none]").count():
            self.press("input[name=none]")
            self.makes("Check")
            self.sees("Not quite.")
        for selector in [f'input[value="{choice}"]' for choice in answer] or ["input[name=none]"]:
            target = self.page.locator(selector)
            target.press("Space") if target.get_attribute("type") == "radio" else self.press(selector)
        self.makes("Check")
        self.sees("Right.")

    def takes_the_lab(self, lesson):
        self.makes(*solution_of(lesson, "lose"))
        self.sees("Not won yet")
        self.makes("Reset", *solution_of(lesson))
        self.sees(f"violated: {lesson.lab.guarantee}. You win", "#spoken")
        expect(self.page.locator("#controls .good")).to_be_in_viewport()
        self.sees("However,", "#more")
        self.looks(f"{lesson.folder.name}-lab")
        self.page.click("text=Now try the right protocol")  # a notice may say that it forbids some of the moves
        self.sees("nothing is violated")

    def goes_to(self, place, title):
        self.page.goto(f"{self.page.url.partition('#')[0]}#{place}")
        self.sees(title, "h1")

    def opens(self, saved_run):
        self.goes_to("", "Virtual synchrony")
        self.page.set_input_files("input[type=file]", saved_run)
        self.page.wait_for_selector("text=Your moves, as")
        self.waits()

    def pulls(self, pixels):
        box = self.page.locator('.packet[data-link="A>B"]').bounding_box()
        self.page.mouse.move(box["x"] + 20, box["y"] + 10)
        self.page.mouse.down()
        self.page.mouse.move(box["x"] + 20 + pixels, box["y"] + 10)
        self.page.mouse.up()
        self.waits()

    def plays(self):
        self.goes_to("free", "Free play")
        self.makes("A multicasts m1")
        expect(self.page.locator(".handles button").first).to_have_text("multicast m2")
        self.makes("Fork")
        self.pulls(-60)
        self.sees("m1 from A to B (held)")
        self.pulls(+100)
        self.sees("B delivers m1", "#spoken")
        self.makes("Back", "Forward", "To fork 1", "crash A", "join B", "settle")
        self.page.reload()
        self.sees("B2 installs")
        self.page.get_by_text("Inside the protocol").click()
        self.page.get_by_text("Actions of the specification").click()
        self.sees("@action(")
        self.page.get_by_text("Your moves, as").click()
        with self.page.expect_download() as saved:
            self.page.get_by_text("Save this run").click()
        assert check_file(saved.value.path()).counts.crashes == 1
        assert repeated(saved.value.path())
        self.opens(saved.value.path())
        self.sees("B2 installs")
        self.goes_to("1.8?moves=settle,A multicasts update,arrive A>B,crash A,lose A>C,settle", "Lab")
        self.makes("Shrink the run", "Side by side")
        self.sees("with 4 moves")
        self.sees("nothing is violated", "#stage")
        self.press("#dark")
        self.looks("dark")
        self.press("#large")
        self.looks("large")
        self.goes_to("8.6?protocol=installs_at_once&moves=A multicasts update,crash A,lose A>B,settle", "A saved run")
        self.sees("violated: VirtualSynchrony")

    def writes(self, text):
        self.page.click(".editor")
        self.page.keyboard.press("ControlOrMeta+a")
        self.page.keyboard.insert_text(text)
        self.waits()

    def has_written(self):
        self.page.wait_for_selector(".editor")
        return self.page.evaluate("ace.edit(document.querySelector('.editor')).getValue()")

    def has_made(self):
        self.waits()
        return self.page.evaluate("Run.shown.frame.moves")

    def has_earlier_runs(self):
        """The moves of each run in that list, from the top."""
        self.waits()
        return [json.loads(each.get_attribute("value")) for each in self.page.locator("#earlier button").all()]

    def opens_earlier_run(self, moves):
        if not self.page.locator("#earlier [open]").count():
            self.press("#earlier summary")
        self.press(f"#earlier button >> nth={self.has_earlier_runs().index(moves)}")

    def programs(self):
        self.goes_to("3.6", "Exercise")
        self.makes("Grade")
        self.sees("Wrong. It violates FIFO")
        self.writes(SOLUTIONS["fifo"])
        expect(self.page.locator(".editor .ace_keyword").first).to_have_text("def")
        self.sees("The text has changed since its last check.")
        self.makes("Grade")
        self.sees("Solved.")


@contextlib.contextmanager
def student_at(address, *, by_keys=False, motion="reduce"):
    """The browser can resolve no name, so it is offline."""
    with sync_playwright() as driver:
        flags = ["--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--disable-gpu"]
        browser = driver.chromium.launch(executable_path=BROWSER, args=flags)
        viewport = {"width": 400 if by_keys else 1280, "height": 800}
        page, errors = browser.new_page(viewport=viewport, reduced_motion=motion), []
        page.set_default_timeout(90_000)
        page.on("pageerror", lambda error: errors.append(error))
        page.goto(address)
        yield Student(page, by_keys)
        assert not errors


@contextlib.contextmanager
def served_lessons():
    """Yields a server of the bundled lessons, for a student who has done nothing yet."""
    with (
        tempfile.TemporaryDirectory() as folder,
        serving(Server(ALL, StudentWork(path=Path(folder, "work")))) as server,
    ):
        yield server


@contextlib.contextmanager
def serving(server):
    with server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()
