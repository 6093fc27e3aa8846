"""A lecturer steps with a clicker, sets the speed, finds "Next" without looking, and can follow a lab's advice."""

import pytest

from support.effort import one_in
from support.student import served_lessons, student_at

pytestmark = [pytest.mark.browser, pytest.mark.sockets]

VIEWER = "document.querySelector('.viewer').viewer"


@pytest.fixture(scope="module")
def lecturer():
    """Time stands still in this browser, unless a test lets it run."""
    with served_lessons() as server, student_at(f"{server.address}#6.1", motion="no-preference") as student:
        student.page.clock.pause_at(student.page.evaluate("Date.now()") / 1000 + 60)
        yield student


@pytest.mark.parametrize(("back", "forth"), one_in(2, [("PageUp", "PageDown"), ("ArrowLeft", "ArrowRight")]))
def test_a_clicker_goes_through_the_steps_then_the_answer_and_then_to_the_next_page(lecturer, back, forth):
    def press(key):
        page.keyboard.press(key)
        return page.evaluate(f"{VIEWER}.at")

    def steps_to_the_end():
        steps = [page.evaluate(f"{VIEWER}.at")]
        page.clock.run_for(3000)
        assert page.evaluate(f"{VIEWER}.at") == steps[0], "nothing plays by itself"
        while steps[-1] < page.evaluate(f"{VIEWER}.last"):
            steps.append(press(forth))
            assert steps[-1] > steps[-2]
        return steps

    page = lecturer.page
    lecturer.goes_to("6.2", "The same silence")
    press(forth)
    lecturer.sees("Each side", "h1")
    steps_to_the_end()
    assert "The run shows" not in page.inner_text("#question")
    press(forth)
    lecturer.sees("The answer. The run shows: A, B.")
    if forth == "PageDown":  # in the viewer, the arrows stay within its run
        page.focus(".viewer .play")
    steps = steps_to_the_end()
    assert len(steps) > 2
    assert [press(back), press(forth)] == steps[-2:]
    press(forth)
    lecturer.sees("made true", "h1")
    press(back)
    lecturer.sees("Each side", "h1")


def test_no_key_leads_back_out_of_a_lesson(lecturer):
    lecturer.goes_to("1.2", "One message")
    lecturer.page.keyboard.press("Shift+ArrowLeft")
    lecturer.sees("Three copies", "h1")
    for key in ("PageUp", "ArrowLeft", "Shift+ArrowLeft") * 2:
        lecturer.page.keyboard.press(key)
    assert lecturer.page.evaluate("location.hash") == "#1.1"


@pytest.mark.long
def test_a_clicker_opens_a_lab_where_its_moves_begin(lecturer):
    lecturer.goes_to("9.4", "A second change")
    for _ in range(100):
        if lecturer.page.evaluate("location.hash").startswith("#9.5"):
            break
        lecturer.page.keyboard.press("PageDown")
    lecturer.sees("Lab", "h1")
    assert lecturer.page.evaluate(f"{VIEWER}.at") == lecturer.page.evaluate(f"{VIEWER}.last") > 0
    assert lecturer.page.locator(".handles button").count() > 0


def test_the_speed_lasts_from_page_to_page(lecturer):
    def steps_in_five_seconds():
        lecturer.goes_to("6.9", "Terms")
        page.click(".viewer .play")
        page.clock.run_for(5000)
        return page.evaluate(f"{VIEWER}.at")

    page = lecturer.page
    usual = steps_in_five_seconds()
    lecturer.goes_to("6.1", "Silence")
    lecturer.makes("speed")
    assert 0 < steps_in_five_seconds() < usual
    lecturer.sees("Speed 0.5×")


@pytest.mark.parametrize("width", [375, 1366])
def test_next_stays_in_one_place_and_in_sight(lecturer, width):
    lecturer.page.set_viewport_size({"width": width, "height": 650})
    places = []
    for place, title in ("6.3", "Each side"), ("6.6", "Lab"), ("6.9", "Terms"):
        lecturer.goes_to(place, title)
        places.append(lecturer.page.locator("#next").bounding_box())
    assert places == [places[0]] * 3
    assert places[0]["y"] + places[0]["height"] <= 650


def test_the_advice_after_a_livelock_can_be_followed_with_the_controls_of_the_lab(lecturer):
    lecturer.page.emulate_media(reduced_motion="reduce")
    lecturer.goes_to("6.6?protocol=right&moves=A suspects C,C suspects A,C suspects B,settle", "Lab")
    lecturer.sees("Reset, and let only one side suspect the other.")
    help = lecturer.page.locator("details", has_text="What the buttons do").text_content()
    assert not [word for word in ("multicast", "Crash", "drop", "Hold", "One step") if word in help]
    lecturer.makes("Reset", "A suspects C", "settle")
    lecturer.sees("view 2: A, B", '[data-process="B"]')
