"""A student sees what a step is about while reading it, answering its question, or making a move."""

import pytest

from support.lessons import ALL
from support.student import serving, student_at
from vsync.learn.server import Server

pytestmark = [pytest.mark.browser, pytest.mark.sockets]

WINDOWS = {"laptop": {"width": 1366, "height": 650}, "phone": {"width": 375, "height": 660}}
"""What the bars of a browser leave of screens of 1366 x 768 and 375 x 812."""
OUT_OF_SIGHT = """async ([place, isWide]) => {
  const all = selector => [...document.querySelectorAll(selector)], missed = new Set();
  const isInSight = each => {
    const { left, right, top, bottom } = each.getBoundingClientRect(), holder = each.closest(".picture") ?? each;
    const names = each.matches(".diagram :not(.name)") && holder.querySelector(".heads").getBoundingClientRect();
    return !(top + 3 < names.bottom)
      && [[left + 3, top + 3], [right - 3, bottom - 3]].every(at => holder.contains(document.elementFromPoint(...at)));
  };
  const subject = () => {
    const lowest = each => each.getBoundingClientRect().bottom, events = all(".event:has(.multicast) .label");
    const first = events.findIndex(each => labelOf(each.parentElement) === step.look);
    if (step.look) return events.slice(first);
    return [...all(".packet text"), ...all(".diagram text").sort((a, b) => lowest(a) - lowest(b)).slice(-1)];
  };
  const look = async (when, ...wanted) => {
    await null;
    dispatchEvent(new Event("scroll"));  // the browser would send it only with its next frame
    for (const each of [...wanted, ...subject(), ...all(".diagram .name")])
      if (!isInSight(each)) missed.add(`${place} ${when}: ${each.textContent.slice(0, 30)}`);
  };
  history.replaceState(null, "", `#${place}`);
  await showPlace();
  const [lesson, number] = place.split("."), step = DATA[`lesson-${lesson}`][number - 1];
  const tasks = all("#question > .box, .goal");
  await look("at first", ...all("h1"), ...(isWide ? tasks : []));
  for (const { textContent: name } of all("#question code")) {
    const labels = all(".diagram text").filter(each => each.textContent.split(/\\W+/).includes(name));
    if (labels.length && !labels.some(isInSight)) missed.add(`${place} asks about ${name}`);
  }
  if (byId("stage").firstChild.getBoundingClientRect().top > innerHeight - 60) missed.add(`${place}: the code`);
  for (const each of [...tasks, ...all("#controls button[value]")]) {
    each.scrollIntoView({ block: "nearest" });
    await look("at the task", each);
  }
  for (const check of all("button[name=Check]")) {
    check.click();
    await look("after the answer", ...all("#question [role=status] > .box"));
  }
  return [...missed];
}"""


def test_each_step_shows_its_task_with_the_part_of_the_picture_that_matters():
    """That is the end of the run with all packets in flight or, with the key `look`, the multicasts from there on."""
    places = [f"{n}.{k}" for n, lesson in enumerate(ALL, start=1) for k in range(1, len(lesson.steps) + 1)]
    missed = []
    with serving(Server(ALL)) as server, student_at(server.address) as student:
        for name, window in WINDOWS.items():
            student.page.set_viewport_size(window)
            for place in places:
                missed += [f"{name} {each}" for each in student.page.evaluate(OUT_OF_SIGHT, [place, name == "laptop"])]
    assert not missed, "\n".join(missed)
