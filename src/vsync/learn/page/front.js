// The front page: a live group to disturb (`live_group` in pages.py), and the list of lessons.
"use strict";

const TICK_MS = 1400, LIVE_MULTICASTS = 12, RESTING_TICKS = 4;
const HANDOVER = "A crashes, and B hands its message to C.";
const heading = text => element("h1", { tabIndex: -1 }, text);

// Whether the reader has moved the pointer or the focus since their last move. A move leaves both on the stage, and the
// network would otherwise stop just when they want to see what their move does.
let isAiming = false;
for (const kind of ["pointermove", "keydown"]) addEventListener(kind, () => { isAiming = true; }, { capture: true });

// A run whose network works by itself. It opens with the moves of a handover, unless the reader steps in, and then starts again for them.
// It waits while the reader aims at a packet, chooses a move, or looks at the past.
class LiveRun extends Run {
  isRunning = !prefersStills();
  opening = [...this.step.recorded.moves.slice(this.frame.moves.length), ...Array(RESTING_TICKS)];

  go(wanted, options = {}) {
    if (!options.isQuiet) [isAiming, this.opening] = [false, []];  // the network's own moves are quiet
    super.go(wanted, options);
  }

  get title() {
    return this.opening.length ? `Live: ${HANDOVER}` : "The real protocols, live.";
  }

  start() {
    this.show();
    this.tickLater();
  }

  tickLater() {
    setTimeout(() => {
      if (Run.shown !== this) return;
      this.tickLater();
      this.tick();
    }, TICK_MS / Viewer.speed);
  }

  tick() {
    const { at, last } = byId("stage").querySelector(".viewer").viewer;
    const isAimedAt = isAiming && document.querySelector(".packet:hover, .handles button:hover, #stage :focus-visible");
    const waits = isAimedAt || at < last || document.querySelector(".menu, #stage :active");
    byId("waiting").hidden = !(this.isRunning && waits);
    if (!this.isRunning || jobsLeft || waits || document.hidden) return;
    if (byId("notice").textContent) return this.setRunning(false);  // the last move has failed, and so would the next
    const next = this.nextMoves();
    if (next) this.go(() => ({ moves: next }), { isQuiet: true });
  }

  // The moves of the run after this tick, if it changes.
  nextMoves() {
    const isOpening = this.opening.length > 0, added = isOpening ? [this.opening.shift()] : this.movesOfTheNetwork();
    if (isOpening && !this.opening.length) return this.step.frame.moves;
    return added[0] && [...this.frame.moves, ...added];
  }

  // What a crashed sender had in flight is lost. Other packets arrive one by one. When none is left, a crash is noticed.
  // Else the members acknowledge what they have, and the next one multicasts.
  movesOfTheNetwork() {
    const { moves, offers } = this.frame, sent = moves.filter(move => move.includes("casts ")).length;
    const next = offers.find(move => move.startsWith("lose ")) ?? offers.find(move => move === "step");
    if (next) return [next];
    if (moves.slice(moves.lastIndexOf("settle") + 1).some(move => move.startsWith("crash"))) return ["settle"];
    const sends = offers.filter(move => move.includes(" multicasts "));
    const isHeldUp = this.frame.events.filter(event => event.includes(" multicasts ")).length < sent;  // by a flush that cannot end
    return sends.length && sent < LIVE_MULTICASTS && !isHeldUp ? ["timers", "settle", sends[sent % sends.length]] : [];
  }

  setRunning(isRunning) {
    this.isRunning = isRunning;
    this.show();
  }

  // This run is nobody's work, and a move of the network must not undo a click on a lesson.
  keep() {}

  keepInAddress() {}

  controls() {
    return row(button(this.isRunning ? "Stop the network" : "Start the network", () => this.setRunning(!this.isRunning), { name: "running" }),
      !this.isRunning && this.offered("settle", "Let it run"), button("Reset", () => this.go(() => ({ moves: this.step.frame.moves }))),
      element("small", { id: "waiting", hidden: true }, "The network waits while you choose, or look at the past."));
  }

  showFrame(options) {
    fill(byId("stage"), runShown(this.frame, this.title, options));
  }
}

// Writes beside each lesson of the list, if that is shown, how far the student has come.
function showProgress() {
  const progress = number => `${kept(`won ${number}`) ? ", lab won" : ""}${kept(`solved ${number}`) ? ", exercise solved" : ""}`;
  document.querySelectorAll(".course small").forEach((note, index) => {
    note.textContent = `${DATA.course.lessons[index].minutes}\u00a0min${progress(index + 1)}`;
  });
}

function showCourse(live) {
  const lesson = (each, index) => [element("a", { href: `#${index + 1}.1` }, each.title), " ", element("small")];
  const chooser = element("input", { type: "file", onchange: () => chooser.files[0] && openRun(chooser.files[0]) });
  const link = element("input", { type: "url", onchange: () => link.value && openLink(link.value) });
  byId("where").textContent = "";
  fill(byId("text"), heading("Virtual synchrony"),
    foldedIfLarge(paragraph("Three computers keep copies of the same data. Messages are late, and computers crash. How do the copies stay the same?")),
    !isOnDisk && paragraph(element("b", {}, "Disturb this group."), " Crash a process when its message has reached only one other, or click a packet to hold it."));
  fill(byId("more"), row(button("Start the first lesson", () => { location.hash = "1.1"; }, { className: "main start" })),
    list("ol.course", DATA.course.lessons.map(lesson)),
    paragraph("You need to know a little Python, and nothing about distributed systems. ",
      element("a", { href: "#free" }, "Free play"), " has the right protocol and no task."),
    folded("Open a saved run", paragraph(element("label", {}, "Its file: ", chooser)), paragraph(element("label", {}, "Or its link: ", link))),
    paragraph("Keys: in a lesson, → and ←, or Page Down and Page Up, go through the steps of a run and on to the next page. With Shift, the arrows turn the page at once. Tab reaches every button and packet."));
  showProgress();
  if (!isOnDisk) return new LiveRun(live, "").start();
  fill(byId("stage"), runShown(live.recorded, `A recorded run: ${HANDOVER}`, { before: { moves: [], entries: 0 } }));
  fill(byId("controls"), box("plain", ON_DISK));
}
