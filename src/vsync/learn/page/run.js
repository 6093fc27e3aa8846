// A run that the student steers: its moves, back and forth, forks, and the goal of a lab.
"use strict";

const protocolText = (name, step) => (name === "right" ? "The right protocol." : `A broken protocol. ${step.mistake}`);

const LIVELOCK = "Two coordinators suspect each other, and each keeps taking over from the other. That breaks no guarantee, and no protocol can "
  + "rule it out while its timeouts are wrong. A real suspicion would end soon, but here it lasts. Reset, and let only one side suspect the other.";

// Each with the control or the kind of move that it explains, if a lab may lack that.
const HELP = [
  ["", "Click a packet, or pull it towards its receiver, and it arrives."],
  ["", "The buttons on a process make it act."],
  ["crash", "Crash a process, and its packets in flight can be dropped."],
  ["", "Let it run: all packets arrive, and crashes are noticed."],
  ["step", "One step: some packet arrives."],
  ["hold", "Hold a link: the way from one process to another becomes slow. Click one of its packets, or pull it back."],
  ["undo", "Back and Forward undo and redo a move."],
  ["", "Reset starts again, and Undo reset brings the run back."],
  ["", `Earlier runs has the last ${EARLIER_RUNS_MAX} runs of this page that another has replaced, also those of other tabs.`],
  ["fork", "Fork keeps the run, so that you can come back to it."],
  ["compare", "Side by side makes your moves with both protocols."],
  ["", "Once a guarantee is violated, Shrink the run leaves out the moves that do not matter."],
  ["all", "multicast keeps causal order (lesson 4), and abcast total order (lesson 5). gbcast is ordered with all other messages (lesson 12)."],
  ["all", "crash stops a computer, and kill one process. A new member is a second process on a computer, which asks to join."],
];

// Whether the last input came from the keyboard. Only then does the focus move on by itself.
let usesKeys = false;
for (const kind of ["keydown", "pointerdown"]) addEventListener(kind, () => { usesKeys = kind === "keydown"; }, { capture: true });

// Unlike a disabled button, one that is only marked so keeps the focus.
const control = (text, isUsable, onclick, more) => button(text, isUsable ? onclick : null, { ariaDisabled: !isUsable, ...more });

class Run {
  static shown = null;

  // `place` is that of the step in the address of the page. The run is kept under the `key`.
  constructor(step, place, key = `run ${place}`) {
    Object.assign(this, { step, place, key, frame: step.frame, protocol: step.protocol, ahead: [], other: null });
    Object.assign(this, { history: new RunHistory(key, step.frame.moves), address: location.hash });
  }

  get forks() {
    return kept(`${this.key} forks`) ?? [];
  }

  keep(isReset) {
    const violated = this.ahead.length ? undefined : this.frame.violated;
    this.history.keep({ protocol: this.protocol, moves: this.frame.moves, ahead: this.ahead, violated }, isReset);
  }

  asked(protocol, moves, job = "play") {
    return ask({ do: job, setting: this.step.setting, protocol, moves, given: this.step.frame.moves.length });
  }

  get otherProtocol() {
    return this.protocol === "right" ? this.step.protocol : "right";
  }

  // Goes to the run that `wanted` describes after the earlier jobs. A quiet move is not announced to a screen reader.
  // A still one is not played. Moves that are replayed may be impossible with this protocol, and the student is told so.
  // Forward stops before such a move, which the other protocol can then still make.
  go(wanted, { isQuiet, isStill, isReset, isReplayed, isForward } = {}) {
    enqueue(async () => {
      const { moves = this.frame.moves, protocol = this.protocol, compares = !!this.other, job, ...rest } = wanted();
      const ahead = rest.ahead ?? (moves === this.frame.moves && !job ? this.ahead : []);
      const before = this.frame, frame = await this.asked(protocol, moves, job);
      if (isForward && frame.moves.length < moves.length) return notice(`This protocol does not allow your next move, “${moves.at(-1)}”.`);
      Object.assign(this, { frame, protocol, ahead });
      this.other = compares ? await this.asked(this.otherProtocol, frame.moves) : null;
      this.keep(isReset);
      if (this.isWon) keep(`won ${this.place.split(".")[0]}`, true);
      if (Run.shown !== this) return;
      this.keepInAddress();
      this.show(isStill ? undefined : before);
      // This has to follow the scrolling of `show`, which would hide the win again.
      if (this.isWon && !before.violated.includes(this.step.lab)) queueMicrotask(() => byId("controls").querySelector(".good").scrollIntoView({ block: "nearest" }));
      if (job && frame.moves.length === before.moves.length) notice("No move can be left out.");
      if (isReplayed && frame.moves.length < moves.length) {
        const given = this.step.frame.moves.length;
        notice(`This protocol allows only ${frame.moves.length - given} of your ${moves.length - given} moves. The whole run is under “Earlier runs”.`);
      }
      const news = [...frame.moves_in_words.slice(-1), ...frame.events.slice(before.events.length), `${frame.packets.length} in flight`];
      if (!isQuiet) speak([...news, verdictText(frame), this.isWon && "You win"].filter(Boolean).join(". "));
    });
  }

  has(control) {
    return !control || !this.step.controls || this.step.controls.includes(control);
  }

  get isWon() {
    return this.frame.violated.includes(this.step.lab);
  }

  get title() {
    return protocolText(this.protocol, this.step);
  }

  // The student may have turned the page, or followed a link, while the move was made. Then the address is no longer this run's.
  keepInAddress() {
    if (location.hash !== this.address) return;
    history.replaceState(null, "", addressOf(this.place, this.protocol, this.frame.moves));
    this.address = location.hash;
  }

  make = move => this.go(() => ({ moves: [...this.frame.moves, move] }));

  show(before) {
    Run.shown = this;
    const { frame } = this, focused = document.activeElement;
    const wasOnStage = !!focused.closest(".stage, .menu") || (focused === document.body && !!before), wasInControls = byId("controls").contains(focused);
    const offers = frame.offers.filter(move => this.has("hold") || !move.startsWith("hold "));
    const beside = this.other && [this.other, protocolText(this.otherProtocol, this.step)];
    // The keyboard stays where it was: on the same button, or else on the next packet, or on a button that makes no move.
    const refocus = (place, others) => {
      const same = [...place.querySelectorAll("button:enabled")].find(each => each.name === focused.name);
      (same ?? others.map(selector => document.querySelector(selector)).find(Boolean))?.focus({ preventScroll: true });
    };
    const atEnd = stage => {
      new Acting(stage, frame, offers, this.make);
      if (wasOnStage && usesKeys && document.activeElement === document.body) refocus(stage, [".movable", ".handles [aria-haspopup]", "#stage .play"]);
    };
    const { top } = byId("controls").getBoundingClientRect();
    closeMenu();
    this.showFrame({ beside, before, atEnd: isOnDisk ? null : atEnd, isLab: !!this.step.lab });
    if (isOnDisk) return fill(byId("controls"), box("plain", ON_DISK), this.step.lab && prose(this.step.right));
    fill(byId("controls"), this.controls());
    if (!wasInControls) return;
    refocus(byId("controls"), ["#controls [aria-pressed=true]"]);
    // On a phone, the run is above the buttons, and its height changes. They must stay under the finger.
    queueMicrotask(() => scrollBy(0, byId("controls").getBoundingClientRect().top - top));
  }

  showFrame(options) {
    const help = HELP.filter(([control]) => this.has(control) || this.step.setting.allows.includes(control)).map(([, text]) => text);
    showFrame(this.frame, this.title, options);
    byId("more").append(folded("What the buttons do", list("ul", help)), this.record());
  }

  // A button that cannot be used now keeps its place, and all that changes its size comes after the buttons.
  controls() {
    const network = [this.offered("settle", "Let it run"), this.has("step") && this.offered("step", "One step"),
      this.step.setting.allows.includes("timers") && this.offered("timers", "Fire the timers")];
    return [row(network, this.timeline()), this.protocols(), this.frame.is_livelocked && box("plain", "Stopped. ", LIVELOCK), this.labStatus(),
      this.withEarlierRuns(element("div", { id: "earlier" }))];
  }

  // Fills the `holder`, unless it has these runs already: the student may be about to click on one.
  withEarlierRuns(holder) {
    const runs = this.history.earlier, listed = JSON.stringify(runs), given = this.step.frame.moves;
    const opener = run => {
      const moves = allMoves(run), own = continuesRun(moves, given) ? moves.slice(given.length) : moves;
      const time = run.time && new Date(run.time).toLocaleString([], { dateStyle: "medium", timeStyle: "short" });
      const protocol = run.protocol === "right" ? "right" : this.step.protocol;  // the teacher may have changed the step
      const kind = protocol === "right" ? "right protocol" : "broken protocol";
      const outcome = run.violated && this.outcomeOf(run.violated);
      // The moves are bold from the first that no other run has in that place.
      const isShared = (_, place) => runs.some(other => other !== run && continuesRun(allMoves(other), moves.slice(0, moves.length - own.length + place + 1)));
      const shared = own.filter(isShared), rest = own.slice(shared.length);
      const open = () => this.go(() => ({ protocol, moves, ahead: [] }), { isStill: true, isReplayed: true });
      return element("button", { name: "earlier", value: JSON.stringify(moves), onclick: open },
        element("small", {}, [`${own.length} move${own.length === 1 ? "" : "s"}`, kind, outcome, time].filter(Boolean).join(" · ")),
        element("span", {}, shared.join(", "), shared.length > 0 && rest.length > 0 && ", ", element("b", {}, rest.join(", "))));
    };
    if (holder.dataset.listed === listed) return holder;
    holder.dataset.listed = listed;
    return fill(holder, runs.length && folded("Earlier runs", list("ol", runs.map(opener))));
  }

  outcomeOf(violated) {
    if (this.step.lab) return violated.includes(this.step.lab) ? "won" : "not won";
    return violated.length ? `violates ${violated.join(", ")}` : "nothing violated";
  }

  offered(move, text) {
    return control(text, this.frame.offers.includes(move), () => this.make(move), { name: move, value: move });
  }

  protocols() {
    const choice = (text, protocol) => button(text, () => this.go(() => ({ protocol }), { isReplayed: true }), { ariaPressed: protocol === this.protocol });
    const compare = () => this.go(() => ({ compares: !this.other }));
    const isNeeded = this.has("compare") || this.isWon || this.protocol === "right" || this.other;
    return this.step.protocol !== "right" && isNeeded && row(choice("Broken protocol", this.step.protocol), choice("Right protocol", "right"),
      button("Side by side", compare, { ariaPressed: !!this.other }));
  }

  timeline() {
    const first = this.step.lab ? this.step.frame.moves.length : 0, replaced = this.history.beforeReset;
    const cut = change => () => this.go(() => {
      const all = [...this.frame.moves, ...this.ahead], place = Math.max(first, this.frame.moves.length + change);
      return { moves: all.slice(0, place), ahead: all.slice(place) };
    }, { isForward: change > 0 });
    const fork = () => { keep(`${this.key} forks`, [...this.forks, { moves: this.frame.moves, protocol: this.protocol }]); this.show(); };
    const canReturn = !!replaced && (String(replaced.moves) !== String(this.frame.moves) || String(replaced.ahead) !== String(this.ahead));
    return [
      this.has("undo") && [control("Back", this.frame.moves.length > first, cut(-1)), control("Forward", this.ahead.length > 0, cut(+1))],
      button("Reset", () => this.go(() => ({ moves: this.step.frame.moves, ahead: [] }), { isReset: true })),
      control("Undo reset", canReturn, () => this.go(() => replaced, { isStill: true }),
        { name: "Undo", title: canReturn ? replaced.moves.join(", ") : "" }),
      this.has("fork") && button("Fork", fork, { title: "Keep this run, to come back to it" }),
      this.forks.map((fork, number) => button(`To fork ${number + 1}`, () => this.go(() => ({ ...fork, ahead: [] })), { title: fork.moves.join(", ") }))];
  }

  labStatus() {
    const { lab, right } = this.step, count = Math.max(0, this.frame.moves.length - this.step.frame.moves.length);
    const shorten = button("Shrink the run", () => this.go(() => ({ job: "shorten" })));
    if (!lab) return this.frame.violations.length && row(shorten);
    if (this.isWon) {
      const again = button("Now try the right protocol", () => this.go(() => ({ protocol: "right" }), { isReplayed: true }), { className: "main" });
      return box("good", `You win, with ${count} move${count === 1 ? "" : "s"}: ${lab} is violated.`, row(again, shorten));
    }
    if (this.protocol === "right") return box("plain", "No sequence of moves breaks this protocol.", prose(right));
    return box("plain", "Not won yet.",
      count > 0 && !this.frame.packets.length && ` If “Let it run” changes nothing, ${this.has("undo") ? "go back or " : ""}reset, and try another order.`);
  }

  record() {
    const { place, protocol, frame } = this, [first, ...events] = frame.trace.split("\n"), header = JSON.parse(first);
    Object.assign(header.configuration, { place, protocol, setting: this.step.setting });
    const file = `data:application/jsonl,${encodeURIComponent([JSON.stringify(header), ...events].join("\n"))}`;
    return folded("Your moves, as a link or a file", paragraph(frame.moves_in_words.join("; ") || "None yet."), list("ul", [
      element("a", { href: addressOf(place, protocol, frame.moves) }, "Link to this run"),
      element("a", { href: file, download: "run.jsonl" }, "Save this run")]),
      hasServer && paragraph("vsync learn has a new address at each start. To use an older link, go to “All lessons”, and paste it under “Open a saved run”."));
  }
}

function addressOf(place, protocol, moves) {
  return `#${place}?${new URLSearchParams({ protocol, moves })}`;
}

// Goes to the run of a link, whichever address the lessons had when it was made.
function openLink(link) {
  const [, place] = link.trim().split("#");
  if (place) location.hash = place;
  else notice("That is not the link of a run, which has a # in it.");
}

// Goes to the run in a file that "Save this run" has written.
async function openRun(file) {
  try {
    const { place, protocol, moves } = JSON.parse((await file.text()).split("\n")[0]).configuration;
    location.hash = addressOf(place.trim(), protocol, moves);
  } catch {
    notice(`${file.name} is not a run that was saved on these pages. vsync show draws other traces.`);
  }
}
