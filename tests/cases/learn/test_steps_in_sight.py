"""A student sees what a step is about while reading it, answering its question, or making a move."""

import contextlib

import pytest
from playwright.sync_api import expect

from support.lessons import ALL, solution_of
from support.student import CUT_OFF, Student, served_lessons, student_at

pytestmark = [pytest.mark.browser, pytest.mark.sockets]

PICTURED = [
    f"{n}.{k}"
    for n, lesson in enumerate(ALL, start=1)
    for k, step in enumerate(lesson.steps, start=1)
    if not {"exercise", "rule", "action"} & {*step.keys} and "```" not in step.prose
]
EVERY_STEP = [f"{n}.{k}" for n, lesson in enumerate(ALL, start=1) for k in range(1, len(lesson.steps) + 1)]
CROWDED = ["6.4", "8.5", "9.4", "10.3", "12.4", "13.3", "13.4", "13.6"]
"""The steps with the longest histories, the highest cards, and the most that their text speaks of."""
PROJECTOR = (1280, 720)
LABS = {
    f"{n}.{k}": lesson
    for n, lesson in enumerate(ALL, start=1)
    for k, step in enumerate(lesson.steps, start=1)
    if "lab" in step.keys
}
WITH_EDITOR = [
    f"{n}.{k}"
    for n, lesson in enumerate(ALL, start=1)
    for k, step in enumerate(lesson.steps, start=1)
    if {"exercise", "model"} & {*step.keys}
]
NOT_DRAWN = {"13.2": {"disk"}}
"""What a text names although its run does not have it: the answer of 13.2 leads over to the next step."""
_VISIT = """
  const all = selector => [...document.querySelectorAll(selector)].filter(each => each.checkVisibility());
  const pixels = text => (text.getScreenCTM ? text : text.closest("foreignObject")).getScreenCTM().a
    * parseFloat(getComputedStyle(text).fontSize);
  const isInSight = each => {
    const { left, right, top, bottom } = each.getBoundingClientRect(), holder = each.closest("svg") ?? each;
    const corners = [[left + 4, top + 4], [right - 4, bottom - 4]];
    return corners.every(at => holder.contains(document.elementFromPoint(...at)));
  };
  // Calls `look` for the step as it opens, and again after the answer to its question.
  const visit = async look => {
    history.replaceState(null, "", `#${place}`);
    await showPlace();
    await null;  // the viewer shows its run once it has been placed
    look("at first", all("h1, #question > .box, .goal, #controls button[value]"));
    for (const check of all("button[name=Check]")) {
      all("#question input")[0].click();
      check.click();
      await null;
      look("after the answer", all("#question [role=status] > .box"));
    }
  };
  const PICTURE = ".process .card, .packet, .handles button, .caption, .viewer .controls, .history text", missed = [];
  const miss = (when, wanted) => missed.push(...[...wanted, ...all(PICTURE)].filter(each => !isInSight(each))
    .map(each => `${place} ${when}: ${each.parentElement.textContent.slice(0, 30)}`));
"""
OUT_OF_SIGHT = (
    "async place => {"
    + _VISIT
    + """
  const seen = new Set();
  await visit((when, wanted) => {
    miss(when, wanted);
    for (const label of all(".viewer svg text, .handles button").filter(isInSight))
      for (const word of label.textContent.split(/[^\\w'-]+/)) seen.add(word);
  });
  if (all(".goal").length) return [missed, []];  // what a lab names is for the student to bring about
  const text = all("#text, #question").map(each => each.innerText).join(" ").replaceAll("′", "'");
  const processes = text.match(/\\b([B-E](\\d|'(?!s))?(?![\\p{L}\\d])|the disk)/gu) ?? [];
  const named = [...all("#text code, #question code").map(each => each.textContent), ...processes];
  return [missed, named.map(each => each.replace("the ", "")).filter(name => !seen.has(name))];
}"""
)
SMALLEST_LABELS = (
    "async place => {"
    + _VISIT
    + """
  let smallest = Infinity;
  await visit((when, wanted) => {
    miss(when, wanted);
    smallest = Math.min(smallest, ...all(".stage svg text, .handles button").map(pixels));
  });
  return [missed, smallest, all("#text .prose p").length];
}"""
)


@contextlib.contextmanager
def window(width, height):
    with served_lessons() as server, student_at(f"{server.address}#1.1") as student:
        student.page.set_viewport_size({"width": width, "height": height})
        yield student.page


@pytest.mark.parametrize(("size", "places"), [
    pytest.param(PROJECTOR, CROWDED, id="crowded"),
    pytest.param(PROJECTOR, PICTURED, id="projector", marks=pytest.mark.long),
    pytest.param((1366, 768), PICTURED, id="all", marks=pytest.mark.long),
    pytest.param((1366, 650), PICTURED, id="below the bars of a browser", marks=pytest.mark.long),
])  # fmt: skip
def test_all_that_a_step_speaks_of_is_in_sight_on_a_laptop(size, places):
    """That is its task, the whole stage and history, and each message, packet and process that its text names."""
    with window(*size) as page:
        found = {place: page.evaluate(OUT_OF_SIGHT, place) for place in places}
    assert [each for missed, _ in found.values() for each in missed] == []
    absent = {place: {*names} for place, (_, names) in found.items() if names}
    assert absent == {place: names for place, names in NOT_DRAWN.items() if place in places}


@pytest.mark.parametrize(
    "places", [CROWDED[1:5], pytest.param(PICTURED, marks=pytest.mark.long)], ids=["crowded", "all"]
)
def test_large_folds_the_prose_and_gives_each_label_of_the_stage_24_pixels(places):
    with window(1920, 1080) as page:
        page.click("#large")
        found = {place: page.evaluate(SMALLEST_LABELS, place) for place in places}
    assert [each for missed, _, _ in found.values() for each in missed] == []
    assert {place: pixels for place, (_, pixels, prose) in found.items() if prose or not 24 <= pixels < 40} == {}


@pytest.mark.parametrize(
    "places", [CROWDED[1:3], pytest.param(EVERY_STEP, marks=pytest.mark.long)], ids=["crowded", "all"]
)
def test_nothing_is_wider_than_the_screen_of_a_phone(places):
    with window(375, 660) as page:
        for place in places:
            page.evaluate("place => { history.replaceState(null, '', `#${place}`); return showPlace(); }", place)
            assert page.evaluate(CUT_OFF) == [], place


@pytest.mark.parametrize("places", [["9.5"], pytest.param([*LABS], marks=pytest.mark.long)], ids=["crowded", "all"])
def test_two_runs_side_by_side_fit_a_projector(places):
    """A long history may scroll sideways, but no card, packet, line or control is cut off."""
    cut_off = """all(".process .card, .packet, .names text, .viewer .controls, #controls button, #next")
      .filter(each => !isInSight(each)).map(each => each.parentElement.textContent.slice(0, 30))"""
    with window(*PROJECTOR) as page:
        student = Student(page, by_keys=False)
        for place in places:
            student.goes_to("1.1", "Three copies")
            student.goes_to(f"{place}?moves={','.join([*LABS[place].lab.start, *solution_of(LABS[place])])}", "Lab")
            student.makes("Side by side")
            assert page.locator(".side").count() == 2
            assert page.evaluate(f"() => {{ {_VISIT} return {cut_off}; }}") == [], place


@pytest.mark.long
def test_four_processes_are_in_sight_on_a_small_projector():
    """With Large, nothing covers their names in the history. Side by side, their cards can be read."""
    hidden = "all(wanted).filter(each => !isInSight(each)).map(each => each.parentElement.textContent)"
    with window(1024, 768) as page:
        student = Student(page, by_keys=False)
        student.press("#large")
        for place in (2, 3, 5):
            student.goes_to(f"9.{place}", ALL[8].steps[place - 1].title)
            assert page.evaluate(f"wanted => {{ {_VISIT} return {hidden}; }}", ".card, .names text") == [], place
        student.makes(*solution_of(ALL[8]), "Side by side")
        assert page.evaluate(f"wanted => {{ {_VISIT} return {hidden}; }}", ".card") == []
        assert page.evaluate(f"() => {{ {_VISIT} return Math.min(...all('.stage svg text').map(pixels)); }}") >= 10


@pytest.mark.parametrize(
    "places", [["5.8", "14.1"], pytest.param(EVERY_STEP, marks=pytest.mark.long)], ids=["crowded", "all"]
)
def test_a_rule_with_its_suggested_changes_and_a_program_fit_a_projector(places):
    """A clicker cannot scroll."""
    look = 'await visit(when => miss(when, all(".rule pre, .rule p, .change, #stage > .listing"))); return missed;'
    with window(*PROJECTOR) as page:
        assert [
            each for place in places for each in page.evaluate(f"async place => {{ {_VISIT} {look} }}", place)
        ] == []


@pytest.mark.parametrize(
    "places", [["3.6", "5.8", "8.7"], pytest.param(WITH_EDITOR, marks=pytest.mark.long)], ids=["crowded", "all"]
)
def test_a_counterexample_and_its_verdict_are_in_sight_on_a_projector(places):
    """That holds for each suggested change of a rule, and for the wrong code with which an exercise begins."""
    look = 'miss("checked", all("[role=status] > .box:first-child, [role=status] > .row, .counterexample > ol > li"));'
    missed = []
    with window(*PROJECTOR) as page:
        for place in places:
            page.evaluate("place => { history.replaceState(null, '', `#${place}`); return showPlace(); }", place)
            buttons = page.locator("button[name=Try], button[name=Grade]").all()
            assert buttons
            for number, button in enumerate(buttons):
                button.click()
                page.wait_for_selector("[role=status] > :is(.good, .bad)")
                missed += page.evaluate(f"place => {{ {_VISIT} {look} return missed; }}", place)
                Student(page, by_keys=False).looks(f"{place}-result-{number}")
                for back in page.locator("button[name='Back to the editor']").all():
                    back.click()
                    expect(button).to_be_in_viewport()
    assert missed == []


@pytest.mark.long
@pytest.mark.browser
@pytest.mark.sockets
def test_two_runs_fit_a_projector_and_the_buttons_of_a_phone_cover_nothing():
    with served_lessons() as server, student_at(f"{server.address}#9.5") as student:
        page = student.page
        page.set_viewport_size({"width": 1024, "height": 768})
        student.makes(*solution_of(ALL[8]), "Side by side")
        student.looks("side-by-side")
        assert page.evaluate("byId('stage').scrollHeight <= byId('stage').clientHeight")

        page.set_viewport_size({"width": 375, "height": 660})
        student.makes("Side by side")
        stage, card = (page.locator(each).last.bounding_box() for each in (".stage", ".process .card"))
        button = page.locator(".handles button").last.bounding_box()
        assert button["y"] > card["y"] + card["height"] - 6
        assert button["y"] + button["height"] <= stage["y"] + stage["height"]
