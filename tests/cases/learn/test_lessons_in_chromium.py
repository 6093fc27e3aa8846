"""The lessons that `vsync learn` serves, and the page of `vsync show`, in Chromium."""

import contextlib
import json
import re

import pytest
from playwright.sync_api import expect

from support.lessons import ALL, LABS, SOLUTIONS
from support.student import UNREADABLE, served_lessons, student_at
from vsync.files.locate import traces_directory
from vsync.traces.format import Header
from vsync.traces.writer import TraceWriter

pytestmark = [pytest.mark.browser, pytest.mark.sockets]


@pytest.mark.long
def test_each_lab_is_lost_and_won_on_a_narrow_screen():
    with served_lessons() as server, student_at(server.address, by_keys=True) as student:
        student.takes_the_course()
        assert student.page.inner_text("main").count("lab won") == len(LABS)


@pytest.mark.long
def test_free_play_saved_runs_and_code():
    with served_lessons() as server, student_at(server.address) as student:
        student.plays()
        student.programs()


@pytest.mark.long
@pytest.mark.parametrize("is_one", [True, False], ids=["one choice", "several"])
def test_check_without_a_choice_does_not_give_the_answer_away(is_one):
    """Where no choice may be the right answer, the student says so with a choice of its own."""
    with served_lessons() as server, student_at(server.address) as student:
        page, place = student.page, 2 if is_one else 1
        student.goes_to(f"4.{place + 1}", ALL[3].steps[place].title)
        assert page.evaluate(f"DATA['lesson-4'][{place}].is_one") is is_one
        student.makes("Check")
        student.sees("Choose an answer first.")
        student.looks(f"no-choice-{is_one}")
        assert page.inner_text("#question [role=status]") == ""
        student.answers(page.evaluate(f"DATA['lesson-4'][{place}].answer"))
        assert "Choose an answer first." not in page.inner_text("#question")
        student.looks(f"chosen-{is_one}")


@pytest.mark.long
def test_a_second_click_on_grade_is_not_lost_and_a_listing_can_be_copied():
    with served_lessons() as server, student_at(server.address) as student:
        page, held = student.page, []
        student.goes_to("3.6", "Exercise")
        student.waits()
        page.route("**/ask", lambda route: held.append(route), times=1)
        student.makes("Grade")
        student.writes(SOLUTIONS["fifo"])
        student.makes("Grade")
        held[0].fulfill(json={"verdict": "violated", "sentence": "This is about the first code."})
        student.sees("Solved.")

        page.context.grant_permissions(["clipboard-read", "clipboard-write"])
        page.evaluate("DATA.course.editor = []")
        student.goes_to("14.1", "The shop")
        student.sees("import", "pre .keyword >> nth=0")
        student.makes("Copy")
        student.sees("Copied")
        assert page.evaluate("navigator.clipboard.readText()").endswith("    vsync.run(main)\n")


@contextlib.contextmanager
def at_the_front_page(*, by_keys=False):
    """Yields a student, and a function that lets time pass until a card shows a text."""

    def runs_until(text, card):
        for _ in range(60):
            if text in page.locator(f'[data-process="{card}"]').text_content():
                return
            page.clock.run_for(700)
            student.waits()
        raise AssertionError(f"{card} never shows {text}")

    with served_lessons() as server, student_at(server.address, by_keys=by_keys, motion="no-preference") as student:
        page = student.page
        page.clock.pause_at(page.evaluate("Date.now()") / 1000 + 60)
        page.reload()
        student.sees("m1", ".packet >> nth=0")
        yield student, runs_until


@pytest.mark.long
def test_the_group_on_the_front_page_shows_a_handover_by_itself_and_starts_again():
    with at_the_front_page() as (student, runs_until):
        runs_until("crashed", "A")
        runs_until("view 2: B, C", "C")
        student.sees("Flush: m1", ".history")
        student.sees("m1", '[data-process="C"]')
        runs_until("view 1: A, B, C", "A")


@pytest.mark.parametrize("by_keys", [False, pytest.param(True, marks=pytest.mark.long)])
def test_the_group_on_the_front_page_runs_and_can_be_disturbed(by_keys):
    """A crashes when its message has reached one survivor. The other packet is lost, and the group goes on by itself.

    It does so although the pointer or the keyboard's focus stays on the stage.
    """
    with at_the_front_page(by_keys=by_keys) as (student, runs_until):
        runs_until("m1", "B")
        student.makes("crash A")
        runs_until("view 2: B, C", "C")
        student.sees("lost (to C)", ".history")
        student.sees("m1", '[data-process="C"]')
        runs_until("m2", "C")


def test_the_page_of_a_trace_plays_it_and_obeys_the_keys(vsync, tmp_path):
    def at():
        return page.evaluate("viewer.at")

    trace = traces_directory() / "good" / "service" / "virtual_synchrony.jsonl"
    assert vsync("show", trace, "-o", tmp_path / "run.html") == 0
    with student_at((tmp_path / "run.html").as_uri(), motion="no-preference") as student:
        page = student.page
        assert page.evaluate(UNREADABLE) == []
        page.keyboard.press("Home")
        assert page.evaluate(NEXT_STEP) > 0, "the packets move"
        assert page.locator(".future").count() > 0
        page.keyboard.press("PageDown")
        student.sees("crashes", ".caption")
        student.sees('"event": "crash"', "#sources")
        page.keyboard.press("Home")
        page.emulate_media(reduced_motion="reduce")
        assert page.evaluate(NEXT_STEP) == 0

        page.clock.pause_at(page.evaluate("Date.now()") / 1000 + 60)
        page.get_by_text("Play", exact=True).click()
        page.clock.run_for(2000)
        page.get_by_text("Pause").click()
        paused = at()
        page.clock.run_for(5000)
        assert 1 < paused == at() < page.evaluate("viewer.last")


NEXT_STEP = "async () => { await viewer.step(+1); return document.getAnimations().length; }"


@pytest.mark.long
def test_a_long_run_shows_acknowledgements_on_request_and_names_stay_text(vsync, tmp_path):
    assert vsync("simulate", "--seed", "3", "--sites", "3", "--processes", "3", "-o", tmp_path / "run.jsonl") == 0
    assert vsync("show", tmp_path / "run.jsonl", "--packets", "-o", tmp_path / "run.html") == 0
    name = '</script><!--<script><img src=x onerror="throw 1">'
    text = (traces_directory() / "good" / "service" / "virtual_synchrony.jsonl").read_text(encoding="utf-8")
    (tmp_path / "odd.jsonl").write_text(text.replace('"gamma"', json.dumps(name)).replace('"two"', json.dumps(name)))
    assert vsync("show", tmp_path / "odd.jsonl", "-o", tmp_path / "odd.html") == 0
    with student_at((tmp_path / "run.html").as_uri()) as student:
        page = student.page
        page.keyboard.press("End")
        expect(page.locator(".counter")).to_have_text(re.compile(r"(\d+) / \1"))
        expect(page.locator(".arrow.ack").first).to_be_hidden()
        page.get_by_label("Acknowledgements").check()
        expect(page.locator(".arrow.ack").first).to_be_visible()

        page.goto((tmp_path / "odd.html").as_uri())
        student.sees(name, "table")
        assert page.locator("img").count() == 0


@pytest.mark.long
def test_a_line_of_the_explanation_leads_to_its_event_from_any_group(vsync, tmp_path):
    """The arrow keys go on stepping from there."""
    views = [{"group": group, "view": {"id": 1, "members": ["a", "b"]}} for group in ("first", "second")]
    events = [{"event": "install", "process": who} | view for view in views for who in "ab"]
    events += [{"event": "multicast", "process": "a", "group": "first", "message": "m"}]
    events += [{"event": "deliver", "process": who, "group": "first", "message": "m"} for who in "abb"]
    with TraceWriter(tmp_path / "run.jsonl", Header()) as writer:
        for event in events:
            writer.write(event)
    assert vsync("show", tmp_path / "run.jsonl", "-o", tmp_path / "run.html") == 1
    with student_at((tmp_path / "run.html").as_uri()) as student:
        page = student.page
        page.select_option("#group", index=1)
        page.click("a[data-line='9']")
        student.sees("line 9", "#sources")
        page.keyboard.press("ArrowLeft")
        student.sees("line 8", "#sources")
