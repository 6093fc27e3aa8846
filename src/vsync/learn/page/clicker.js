// A presenter's clicker sends Page Down and Page Up, or the arrow keys. They take a lecturer through a whole lesson:
// through the steps of the run, then to the answer of the question and its steps, and then to the next page.
"use strict";

function clickerPressed(direction) {
  const viewers = [...byId("stage").querySelectorAll(".viewer")].map(each => each.viewer);
  const movable = viewers.filter(({ at, begins, last }) => (direction > 0 ? at < last : at > begins));
  const openQuestion = byId("question").querySelector("[role=status]:empty");
  usesClicker = direction > 0;  // an earlier page opens at its end
  if (movable.length) movable.forEach(viewer => viewer.step(direction));
  else if (direction > 0 && openQuestion) openQuestion.showAnswer();
  else turnPage(direction);
}

// On the first page, "Previous" leads to the list of lessons. One key too many should not end a lecture.
function turnPage(direction) {
  if (direction > 0) byId("next")?.click();
  else if (parseInt(location.hash.split("?")[0].split(".")[1]) > 1) byId("previous")?.click();
}

// This listener comes before that of a viewer, so the keys do the same wherever the focus is.
addEventListener("keydown", event => {
  const direction = { PageDown: +1, PageUp: -1 }[event.key];
  usesClicker = false;
  if (!direction || Run.shown instanceof LiveRun || event.target.matches("textarea, .editor *") || hasModifier(event)) return;
  event.preventDefault();
  event.stopPropagation();
  closeMenu();
  clickerPressed(direction);
}, { capture: true });
// This one comes last, because a viewer, a menu and an input have their own use for the arrows.
addEventListener("keydown", event => {
  const direction = { ArrowRight: +1, ArrowLeft: -1 }[event.key];
  if (!direction || Run.shown instanceof LiveRun || event.target.matches("textarea, .program, input[type=radio], .editor *")) return;
  if (!hasModifier(event)) clickerPressed(direction);
  else if (!(event.altKey || event.ctrlKey || event.metaKey)) turnPage(direction);
});
addEventListener("pointerdown", () => { usesClicker = false; }, { capture: true });
