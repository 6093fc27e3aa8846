"""The lessons that `vsync learn` serves, and the page of `vsync show`, in Chromium."""

import pytest
from playwright.sync_api import expect

from support.lessons import ALL, LABS
from support.student import CUT_OFF, UNREADABLE, serving, student_at
from vsync.learn.server import Server
from vsync.locate import traces_directory

pytestmark = [pytest.mark.browser, pytest.mark.sockets]


@pytest.mark.early
def test_each_lab_is_lost_and_won_on_a_narrow_screen():
    with serving(Server(ALL)) as server, student_at(server.address, by_keys=True) as student:
        student.takes_the_course()
        assert student.page.inner_text("main").count("lab won") == len(LABS)


def test_free_play_saved_runs_and_code():
    with serving(Server(ALL)) as server, student_at(server.address) as student:
        student.plays()
        student.programs()


SHOWN = """() => {
  const svg = document.querySelector(".picture > svg, .sheet > svg"), curtain = svg.querySelector(".curtain");
  const dots = [...svg.querySelectorAll(".travelling")].map(dot => [dot.cx.baseVal.value, dot.cy.baseVal.value]);
  return { time: curtain.style.display ? null : curtain.y.baseVal.value, dots };
}"""


def frames(page, count, milliseconds):
    for _ in range(count):
        page.clock.run_for(milliseconds)
        yield page.evaluate(SHOWN)


def test_a_move_is_animated_unless_the_reader_prefers_stills():
    with serving(Server(ALL)) as server, student_at(server.address, motion="no-preference") as student:
        page = student.page
        page.clock.pause_at(page.evaluate("Date.now()") / 1000 + 60)
        student.makes("Crash A")
        played = [*frames(page, 30, 150)]
        times = [each["time"] for each in played if each["time"]]
        assert len({*times}) > 15
        assert times == sorted(times)
        assert len({x for each in played for x, _ in each["dots"]}) > 3, "packets cross the picture"
        assert played[-1] == {"time": None, "dots": []}

        page.get_by_text("Play", exact=True).click()
        *_, before = frames(page, 2, 500)
        page.get_by_text("Pause").click()
        assert [*frames(page, 2, 500)] == [before] * 2
        page.get_by_role("slider").press("Home")
        assert page.evaluate(SHOWN)["time"] < before["time"]

        page.emulate_media(reduced_motion="reduce")
        student.makes("Crash B")
        assert page.evaluate(SHOWN)["time"] is None


def test_the_front_page_is_one_run_and_what_moves_stays_in_sight():
    def is_in_sight(selector):
        box, pane = page.locator(selector).last.bounding_box(), page.locator(".picture").bounding_box()
        return max(0, pane["y"]) < box["y"] < min(800, pane["y"] + pane["height"])

    with serving(Server(ALL)) as server, student_at(server.address) as student:
        page = student.page
        for count, who in enumerate("AB", start=1):
            student.makes(f"Crash {who}")
            assert page.locator(".event .crash").count() == count
            assert is_in_sight(".event .crash")

        student.goes_to("9.8", "Terms")
        page.get_by_role("slider").press("ArrowLeft")
        assert is_in_sight(".curtain")
        page.set_viewport_size({"width": 400, "height": 800})
        page.wait_for_function(f"!({CUT_OFF})().length")


def test_the_page_of_a_trace_plays_it(vsync, tmp_path):
    trace = traces_directory() / "good" / "service" / "virtual_synchrony.jsonl"
    assert vsync("show", trace, "-o", tmp_path / "run.html") == 0
    with student_at((tmp_path / "run.html").as_uri(), motion="no-preference") as student:
        assert student.page.evaluate(UNREADABLE) == []
        student.page.clock.pause_at(student.page.evaluate("Date.now()") / 1000 + 60)
        student.page.get_by_text("Play", exact=True).click()
        assert any(each["dots"] for each in frames(student.page, 10, 300))

        student.page.set_viewport_size({"width": 1280, "height": 250})
        student.page.get_by_role("slider").press("End")
        student.page.clock.resume()
        assert student.page.evaluate("document.querySelector('.sheets').scrollTop") > 0, "the page follows the time"
        expect(student.page.locator("text.name").first).to_be_in_viewport(ratio=1)
