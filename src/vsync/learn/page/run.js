// A run that the student steers: its moves, back and forth, forks, and the goal of a lab.
"use strict";

const protocolText = (name, step) => (name === "right" ? "The right protocol." : `A broken protocol. ${step.mistake}`);

const LIVELOCK = "Two coordinators suspect each other, and each keeps taking over from the other. That is a livelock: it lasts as long as "
  + "both reach the voters. Reset, and let only one side suspect the other.";

// Each with the control or the kind of move that it explains, if a lab may lack that.
const HELP = [
  ["", "Click a packet, or pull it towards its receiver, and it arrives."],
  ["", "The buttons on a process make it act."],
  ["crash", "Crash a process, and its packets in flight can be dropped."],
  ["", "Let it run: all packets arrive, and crashes are noticed."],
  ["step", "One step: some packet arrives."],
  ["hold", "Hold a link: the way from one process to another becomes slow. Click one of its packets, or pull it back."],
  ["undo", "Back and Forward undo and redo a move."],
  ["fork", "Fork keeps the run, so that you can come back to it."],
  ["compare", "Side by side makes your moves with both protocols."],
  ["", "Once a guarantee is violated, Shrink the run leaves out the moves that do not matter."],
  ["all", "multicast keeps causal order (lesson 4), and abcast total order (lesson 5). gbcast is ordered with all other messages (lesson 12)."],
  ["all", "crash stops a computer, and kill one process. A new member is a second process on a computer, which asks to join."],
];

// Whether the last input came from the keyboard. Only then does the focus move on by itself.
let usesKeys = false;
for (const kind of ["keydown", "pointerdown"]) addEventListener(kind, () => { usesKeys = kind === "keydown"; }, { capture: true });

class Run {
  static shown = null;

  // `place` is that of the step in the address of the page.
  constructor(step, place) {
    Object.assign(this, { step, place, frame: step.frame, protocol: step.protocol, ahead: [], forks: [], other: null });
  }

  asked(protocol, moves, job = "play") {
    return ask({ do: job, setting: this.step.setting, protocol, moves });
  }

  get otherProtocol() {
    return this.protocol === "right" ? this.step.protocol : "right";
  }

  // Goes to the run that `wanted` describes after the earlier jobs. A quiet move is not announced to a screen reader.
  go(wanted, { isQuiet } = {}) {
    enqueue(async () => {
      const { moves = this.frame.moves, protocol = this.protocol, compares = !!this.other, ahead = [], job } = wanted();
      const before = this.frame, frame = await this.asked(protocol, moves, job);
      Object.assign(this, { frame, protocol, ahead });
      this.other = compares ? await this.asked(this.otherProtocol, frame.moves) : null;
      if (this.isWon) remembered(`won ${this.place.split(".")[0]}`, true);
      if (Run.shown !== this) return;
      this.keepInAddress();
      this.show(before);
      if (this.isWon && !before.violated.includes(this.step.lab)) byId("controls").querySelector(".good").scrollIntoView({ block: "nearest" });
      if (job && frame.moves.length === before.moves.length) notice("No move can be left out.");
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

  keepInAddress() {
    history.replaceState(null, "", addressOf(this.place, this.protocol, this.frame.moves));
  }

  make = move => this.go(() => ({ moves: [...this.frame.moves, move] }));

  show(before) {
    Run.shown = this;
    const { frame } = this, focused = document.activeElement;
    const wasOnStage = !!focused.closest(".stage, .menu") || (focused === document.body && !!before), wasInControls = byId("controls").contains(focused);
    const offers = frame.offers.filter(move => this.has("hold") || !move.startsWith("hold "));
    const beside = this.other && [this.other, protocolText(this.otherProtocol, this.step)];
    // The keyboard stays where it was: on the same button, or else on the next packet. "Let it run" would end too much.
    const refocus = (place, others) => {
      const same = [...place.querySelectorAll("button:enabled")].find(each => each.name === focused.name);
      (same ?? others.map(selector => document.querySelector(selector)).find(Boolean))?.focus({ preventScroll: true });
    };
    const atEnd = stage => {
      new Acting(stage, frame, offers, this.make);
      if (wasOnStage && usesKeys && document.activeElement === document.body) refocus(stage, [".movable", ".handles button", "#controls button:enabled"]);
    };
    closeMenu();
    this.showFrame({ beside, before, atEnd: isOnDisk ? null : atEnd, isLab: !!this.step.lab });
    if (isOnDisk) return fill(byId("controls"), box("plain", ON_DISK), this.step.lab && prose(this.step.right));
    fill(byId("controls"), this.frame.is_livelocked && box("bad", "Stopped. ", LIVELOCK), this.controls());
    if (wasInControls) refocus(byId("controls"), ["#controls [name=Reset]"]);
  }

  showFrame(options) {
    const help = HELP.filter(([control]) => this.has(control) || this.step.setting.allows.includes(control)).map(([, text]) => text);
    showFrame(this.frame, this.title, options);
    byId("more").append(folded("What the buttons do", list("ul", help)), this.record());
  }

  controls() {
    const network = [this.offered("settle", "Let it run"), this.has("step") && this.offered("step", "One step"), this.offered("timers", "Fire the timers")];
    return [row(network, this.timeline()), this.labStatus(), this.protocols()];
  }

  offered(move, text) {
    return this.frame.offers.includes(move) && button(text, () => this.make(move), { name: move, value: move });
  }

  protocols() {
    const choice = (text, protocol) => button(text, () => this.go(() => ({ protocol })), { ariaPressed: protocol === this.protocol });
    const compare = () => this.go(() => ({ compares: !this.other }));
    const isNeeded = this.has("compare") || this.isWon || this.protocol === "right" || this.other;
    return this.step.protocol !== "right" && isNeeded && row(choice("Broken protocol", this.step.protocol), choice("Right protocol", "right"),
      button("Side by side", compare, { ariaPressed: !!this.other }));
  }

  timeline() {
    const cut = change => () => this.go(() => {
      const all = [...this.frame.moves, ...this.ahead], place = Math.max(0, this.frame.moves.length + change);
      return { moves: all.slice(0, place), ahead: all.slice(place) };
    });
    const fork = () => { this.forks.push({ moves: this.frame.moves, protocol: this.protocol }); this.show(); };
    return [
      this.has("undo") && button("Back", cut(-1), { disabled: this.frame.moves.length <= (this.step.lab ? this.step.frame.moves.length : 0) }),
      this.ahead.length && button("Forward", cut(+1)),
      button("Reset", () => this.go(() => ({ moves: this.step.frame.moves }))),
      this.has("fork") && button("Fork", fork, { title: "Keep this run, to come back to it" }),
      this.forks.map((kept, number) => button(`To fork ${number + 1}`, () => this.go(() => kept), { title: kept.moves.join(", ") }))];
  }

  labStatus() {
    const { lab, right } = this.step, count = Math.max(0, this.frame.moves.length - this.step.frame.moves.length);
    const shorten = button("Shrink the run", () => this.go(() => ({ job: "shorten" })));
    if (!lab) return this.frame.violations.length && row(shorten);
    if (this.isWon) {
      const again = button("Now try the right protocol", () => this.go(() => ({ protocol: "right" })), { className: "main" });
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
      element("a", { href: file, download: "run.jsonl" }, "Save this run")]));
  }
}

function addressOf(place, protocol, moves) {
  return `#${place}?${new URLSearchParams({ protocol, moves })}`;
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
