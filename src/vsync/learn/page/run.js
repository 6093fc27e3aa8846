// A run that the student steers: its moves, back and forth, forks, and the goal of a lab.
"use strict";

const protocolText = (name, step) => (name === "right" ? "The right protocol." : `A broken protocol. ${step.mistake}`);

const LIVELOCK = "Two coordinators suspect each other, and each keeps taking over from the other. That is a livelock: it lasts as long as "
  + "both reach the voters. Go back, and try without that, for instance with held links.";
const buttonText = move => move.replace(/^join (.+)/, "new member at $1").replace(/^timers$/, "fire the timers");

// Each with the control that it explains, if a lab may lack that.
const HELP = [
  ["", "Arrive: this packet arrives. In the picture, click it, or pull it towards its receiver."],
  ["", "Let it run: all packets arrive, and crashes are noticed."],
  ["step", "One step: some packet arrives."],
  ["hold", "Hold a link: the way from one process to another becomes slow. In the picture, pull a packet back."],
  ["undo", "Back and Forward undo and redo a move."],
  ["fork", "Fork keeps the run, so that you can come back to it."],
  ["compare", "Side by side makes your moves with both protocols."],
  ["", "Shrink the run leaves out the moves that do not matter."],
  ["all", "multicasts keeps causal order (lesson 4), and abcasts total order (lesson 5). gbcasts is ordered with all other messages (lesson 12)."],
  ["all", "crash stops a computer, and kill one process. A new member is a second process on a computer, which asks to join."],
];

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

  // Goes to the run that `wanted` describes after the earlier jobs.
  go(wanted) {
    enqueue(async () => {
      const { moves = this.frame.moves, protocol = this.protocol, compares = !!this.other, ahead = [], job } = wanted();
      const before = this.frame, frame = await this.asked(protocol, moves, job);
      Object.assign(this, { frame, protocol, ahead });
      this.other = compares ? await this.asked(this.otherProtocol, frame.moves) : null;
      if (this.isWon) remembered(`won ${this.place.split(".")[0]}`, true);
      if (Run.shown !== this) return;
      history.replaceState(null, "", addressOf(this.place, protocol, frame.moves));
      this.show(before);
      if (this.isWon && !before.violated.includes(this.step.lab)) byId("controls").firstChild.scrollIntoView({ block: "nearest" });
      if (job && frame.moves.length === before.moves.length) notice("No move can be left out.");
      const news = [movesText(frame.moves.slice(-1)), ...frame.events.slice(before.events.length), `${frame.packets.length} in flight`];
      speak([...news, verdictText(frame), this.isWon && "You win"].filter(Boolean).join(". "));
    });
  }

  has(control) {
    return !control || !this.step.controls || this.step.controls.includes(control);
  }

  get isWon() {
    return this.frame.violated.includes(this.step.lab);
  }

  make = move => this.go(() => ({ moves: [...this.frame.moves, move] }));

  show(before) {
    Run.shown = this;
    const controls = byId("controls"), focused = controls.contains(document.activeElement) && document.activeElement.name;
    const moveButtons = () => [...controls.querySelectorAll("button[value]:not([name=settle])")];
    const place = moveButtons().indexOf(document.activeElement);
    const beside = this.other && [this.other, protocolText(this.otherProtocol, this.step)];
    fill(byId("stage"), frameShown(this.frame, protocolText(this.protocol, this.step), { make: this.make, beside, before }));
    if (isOnDisk) return fill(controls, box("plain", ON_DISK), this.step.lab && prose(this.step.right));
    const help = HELP.filter(([control]) => this.has(control)).map(([, text]) => text);
    fill(controls, this.labStatus(), this.frame.is_livelocked && box("bad", "Stopped. ", LIVELOCK),
      this.timeline(), this.protocols(), this.offers(), folded("What the buttons do", list("ul", help)), this.record());
    if (focused) {  // the same button, or else the move that has taken its place; "Let it run" would end too much
      const same = [...controls.querySelectorAll("button:enabled")].find(each => each.name === focused), moves = moveButtons();
      (same ?? moves[Math.min(Math.max(place, 0), moves.length - 1)] ?? controls.querySelector("[name=settle]")).focus({ preventScroll: true });
    }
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
    return row(
      this.has("undo") && button("Back", cut(-1), { disabled: this.frame.moves.length <= (this.step.lab ? this.step.frame.moves.length : 0) }),
      this.ahead.length && button("Forward", cut(+1)),
      button("Reset", () => this.go(() => ({ moves: this.step.frame.moves }))),
      this.has("fork") && button("Fork", fork, { title: "Keep this run, to come back to it" }),
      this.forks.map((kept, number) => button(`To fork ${number + 1}`, () => this.go(() => kept), { title: kept.moves.join(", ") })));
  }

  offers() {
    const { offers, packets } = this.frame;
    const offered = (move, text = move, more = {}) =>
      offers.includes(move) && button(text, () => this.make(move), { name: move, value: move, ...more });
    const canMove = each => offers.includes(each.move) || (each.is_last && offers.includes(`lose ${each.link}`));
    const packet = each => {
      const about = (move, text) => offered(move, text, { ariaLabel: `${text}: ${packetText(each)}` });
      const behind = each.move === `arrive ${each.link}` ? packets.filter(other => other.link === each.link && !canMove(other)) : [];
      return [row(about(each.move, "Arrive"), each.is_last && about(`lose ${each.link}`, "Lose"), packetText(each)),
        behind.length && element("p.behind", {}, `then ${behind.map(other => other.text).join("; ")}`)];
    };
    const link = move => {
      const [verb, name] = move.split(" ");
      return offered(move, name.replace(">", "→"), { name, ariaPressed: verb === "release", ariaLabel: `hold ${name.replace(">", " to ")}` });
    };
    const like = pattern => offers.filter(move => pattern.test(move));
    const links = like(this.has("hold") ? /^(hold|release) / : /^release /);
    const part = (title, ...children) => children.flat().length && [element("h2", {}, title), children];
    const buttons = (title, moves) => moves.length && part(title, row(moves.map(move => offered(move, buttonText(move)))));
    return [
      buttons("Send", like(/casts /)),
      buttons("Failures and changes", like(/^(crash|kill|leave|join|restart|timers)| (suspects|trusts) /).sort()),
      part("Hold a link: “Let it run” leaves its packets where they are", links.length ? row(links.map(link)) : []),
      part("The network", row(offered("settle", "Let it run"), this.has("step") && offered("step", "One step")),
        packets.filter(canMove).map(packet), !packets.length && paragraph("No packet is in flight.")),
    ];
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
      count > 0 && !this.frame.packets.length && " If “Let it run” changes nothing, go back or reset, and try another order.");
  }

  record() {
    const { place, protocol, frame } = this, [first, ...events] = frame.trace.split("\n"), header = JSON.parse(first);
    Object.assign(header.configuration, { place, protocol, setting: this.step.setting });
    const file = `data:application/jsonl,${encodeURIComponent([JSON.stringify(header), ...events].join("\n"))}`;
    return folded("Your moves, as a link or a file", paragraph(movesText(frame.moves) || "None yet."), list("ul", [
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
