"""A student sees what a step is about while reading it, answering its question, or making a move."""

import contextlib

import pytest

from support.lessons import ALL
from support.student import CUT_OFF, serving, student_at
from vsync.learn.server import Server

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
    with serving(Server(ALL)) as server, student_at(f"{server.address}#1.1") as student:
        student.page.set_viewport_size({"width": width, "height": height})
        yield student.page


@pytest.mark.parametrize(("height", "places"), [
    pytest.param(768, CROWDED, id="crowded"),
    pytest.param(768, PICTURED, id="all", marks=pytest.mark.long),
    pytest.param(650, PICTURED, id="below the bars of a browser", marks=pytest.mark.long),
])  # fmt: skip
def test_all_that_a_step_speaks_of_is_in_sight_on_a_laptop(height, places):
    """That is its task, the whole stage and history, and each message, packet and process that its text names."""
    with window(1366, height) as page:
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
