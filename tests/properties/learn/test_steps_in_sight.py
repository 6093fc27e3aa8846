"""A student sees what a step is about while reading it, answering its question, or making a move."""

import pytest

from support.lessons import ALL
from support.student import CUT_OFF, serving, student_at
from vsync.learn.server import Server

pytestmark = [pytest.mark.browser, pytest.mark.sockets]

LAPTOPS = ({"width": 1366, "height": 768}, {"width": 1366, "height": 650})
"""A screen of 1366 x 768, and what the bars of a browser leave of it."""
OUT_OF_SIGHT = """async place => {
  const all = selector => [...document.querySelectorAll(selector)], missed = new Set();
  const isInSight = each => {
    const { left, right, top, bottom } = each.getBoundingClientRect(), holder = each.closest("svg") ?? each;
    const corners = [[left + 4, top + 4], [right - 4, bottom - 4]];
    return corners.every(at => holder.contains(document.elementFromPoint(...at)));
  };
  const look = (when, wanted) => {
    const stage = all(".process .card, .packet, .handles button, .caption, .viewer .controls, .names text");
    for (const each of [...wanted, ...stage].filter(each => each.checkVisibility()))
      if (!isInSight(each)) missed.add(`${place} ${when}: ${each.parentElement.textContent.slice(0, 30)}`);
  };
  history.replaceState(null, "", `#${place}`);
  await showPlace();
  await null;  // the viewer shows its run once it has been placed
  const [lesson, number] = place.split("."), step = DATA[`lesson-${lesson}`][number - 1];
  const hasRun = !(step.exercise || step.code.length || step.rule || step.action);
  if (hasRun && !all(".process").length) missed.add(`${place} has no stage`);
  const looked = all(".event:has(.multicast)").filter(each => step.look <= Number(each.dataset.step));
  look("at first", [...all("h1, #question > .box, .goal, #controls button[value]"), ...looked]);
  for (const { textContent: name } of all("#question code")) {
    const labels = all(".viewer svg text").filter(each => each.textContent.split(/\\W+/).includes(name));
    if (labels.length && !labels.some(isInSight)) missed.add(`${place} asks about ${name}`);
  }
  for (const check of all("button[name=Check]")) {
    check.click();
    await null;
    look("after the answer", all("#question [role=status] > .box"));
  }
  return [...missed];
}"""


def test_each_step_shows_its_task_and_the_whole_stage_without_scrolling():
    """With the key `look`, the multicasts from there on are in sight, too.

    On a phone, nothing is wider than the screen.
    """
    places = [f"{n}.{k}" for n, lesson in enumerate(ALL, start=1) for k in range(1, len(lesson.steps) + 1)]
    missed = []
    with serving(Server(ALL)) as server, student_at(server.address) as student:
        for window in LAPTOPS:
            student.page.set_viewport_size(window)
            for place in places:
                missed += [f"{window['height']} {each}" for each in student.page.evaluate(OUT_OF_SIGHT, place)]
        student.page.set_viewport_size({"width": 375, "height": 660})
        for place in places:
            student.page.evaluate(
                "place => { history.replaceState(null, '', `#${place}`); return showPlace(); }", place
            )
            missed += [f"phone {place}: {each}" for each in student.page.evaluate(CUT_OFF)]
    assert not missed, "\n".join(missed)
