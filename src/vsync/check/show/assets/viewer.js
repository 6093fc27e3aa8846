// Shows a playback (playback.py): the stage, a caption, a slider with an overview, and the history.
// It draws nothing itself. All pictures come from Python, so a page looks like an SVG file of the same run.
"use strict";

const SVG = "http://www.w3.org/2000/svg";
const STEP_MS = 1100, MOTION_MS = 420, NARROW_PIXELS = 600, AHEAD_PIXELS = 100, SCROLLBAR_PIXELS = 10;
const STAGE_SCALE_MIN = 0.6, HISTORY_SCALE_MIN = 0.7;
const SPEEDS = [1, 0.5, 0.25, 2];
const prefersStills = () => matchMedia("(prefers-reduced-motion: reduce)").matches;
const byId = id => document.getElementById(id);

// An element. `kind` is like "div.box.bad"; children that are false or empty are left out.
function element(kind, properties, ...children) {
  const [tag, ...classes] = kind.split(".");
  const made = Object.assign(document.createElement(tag), properties);
  made.classList.add(...classes);
  return fill(made, ...made.childNodes, children);
}

function fill(parent, ...children) {
  parent.replaceChildren(...children.flat(Infinity).filter(Boolean));
  return parent;
}

function shape(tag, attributes = {}) {
  const made = document.createElementNS(SVG, tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  return made;
}

async function decompressed(text) {
  const bytes = Uint8Array.from(atob(text), letter => letter.charCodeAt(0));
  return new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("deflate"))).json();
}

// Reads a value, or writes it; null deletes it. A browser may refuse all that.
function remembered(key, value) {
  try {
    if (value === null) localStorage.removeItem(`vsync ${key}`);
    else if (value !== undefined) localStorage.setItem(`vsync ${key}`, JSON.stringify(value));
    return JSON.parse(localStorage.getItem(`vsync ${key}`));
  } catch {
    return value;
  }
}

class Viewer {
  // All viewers have one speed, since a lesson makes a new viewer for each move.
  static speed = SPEEDS.find(speed => speed === remembered("speed")) ?? 1;

  static nextSpeed() {
    Viewer.speed = remembered("speed", SPEEDS[(SPEEDS.indexOf(Viewer.speed) + 1) % SPEEDS.length]);
    for (const each of document.querySelectorAll(".viewer .speed")) each.textContent = `Speed ${Viewer.speed}×`;
  }

  // `element` is for the caller to place. `onshow` is called with the data of each step that has been put on the screen.
  // With `keeps`, the history does not scroll beyond that step to the left.
  constructor(playback, { onshow = () => {}, keeps = null } = {}) {
    Object.assign(this, { playback, onshow, keeps, at: 0, last: playback.count - 1 });
    this.stage = shape("svg", { class: "vsync", role: "group", "aria-label": "The stage" });
    const { margin, height } = playback.history;
    this.names = shape("svg", { class: "vsync names", width: margin, height, viewBox: `0 0 ${margin} ${height}`, "aria-hidden": true });
    this.history = shape("svg", { class: "vsync", height, role: "img", "aria-label": "The history" });
    this.pane = element("div.pane", { tabIndex: -1 }, this.history);
    this.caption = element("p.caption");
    this.table = element("table.state");
    this.floor = element("div.stage", {}, this.stage, this.table);
    this.element = element("div.viewer", {}, this.floor, this.caption, this.controls(), element("div.history", {}, this.names, this.pane));
    this.element.style.setProperty("--history-height", height);
    this.element.onkeydown = event => this.pressed(event);
    this.history.onclick = event => this.clicked(event);
    // A guess, so that the viewer has its height when it is placed. A page on a phone would jump otherwise.
    this.setLayout(innerWidth);
    new ResizeObserver(() => this.fit()).observe(this.element);
  }

  controls() {
    const { count, landmarks, has_acknowledgements } = this.playback;
    const button = (text, ariaLabel, onclick) => element("button", { textContent: text, ariaLabel, title: ariaLabel, onclick });
    this.playButton = element("button.play", { textContent: "Play", onclick: () => (this.timer ? this.pause() : this.play()) });
    this.slider = element("input", { type: "range", min: 0, max: this.last, ariaLabel: "Step", oninput: () => this.go(Number(this.slider.value)) });
    this.counter = element("span.counter");
    this.acknowledgements = element("input", { type: "checkbox" });
    const overview = element("div.overview", { ariaHidden: true }, ...landmarks.map(([step, kind, title]) => {
      const mark = element(`i.${kind}`, { title, onclick: () => this.go(step) });
      mark.style.left = `${(100 * step) / Math.max(1, count - 1)}%`;
      return mark;
    }));
    return element("div.controls", {}, this.playButton,
      button("‹", "Previous step", () => this.step(-1)), button("›", "Next step", () => this.step(+1)),
      element("div.track", {}, overview, this.slider), this.counter,
      element("button.speed", { name: "speed", onclick: Viewer.nextSpeed }, `Speed ${Viewer.speed}×`),
      has_acknowledgements ? element("label.acknowledgements", {}, this.acknowledgements, " Acknowledgements") : "");
  }

  // -- Moving through the run --

  // Goes to a step, and stops playing.
  go(index) {
    this.pause();
    return this.show(index);
  }

  step(direction) {
    this.pause();
    return this.advance(direction);
  }

  // Shows the next or the previous step that has anything to see.
  async advance(direction) {
    let index = this.at + direction;
    while (!this.acknowledgements.checked && index > 0 && index < this.last) {
      if (!this.dataOf(index, await this.chunkOf(index)).is_minor) break;
      index += direction;
    }
    return this.show(index, direction > 0);
  }

  // Plays from the present step, or again from the start. With `seconds`, it hurries to end in that time.
  play(seconds = Infinity) {
    this.pause();
    if (this.at === this.last) this.show(0);
    this.stepMs = Math.min(STEP_MS, (1000 * seconds) / (this.last - this.at));
    const next = async () => {
      const timer = this.timer;
      await this.advance(+1);
      if (timer !== this.timer) return;  // it was paused meanwhile
      if (this.at < this.last && this.element.isConnected) this.timer = setTimeout(next, this.stepMs / Viewer.speed);
      else this.pause();
    };
    this.timer = setTimeout(next, seconds === Infinity ? MOTION_MS : 0);
    this.playButton.textContent = "Pause";
  }

  pause() {
    clearTimeout(this.timer);
    this.timer = null;
    this.playButton.textContent = "Play";
  }

  pressed(event) {
    const marks = this.playback.landmarks.map(([step]) => step);
    const action = {
      ArrowLeft: () => this.step(-1),
      ArrowRight: () => this.step(+1),
      Home: () => this.go(0),
      End: () => this.go(this.last),
      PageUp: () => this.go(Math.max(0, ...marks.filter(step => step < this.at))),
      PageDown: () => this.go(Math.min(this.last, ...marks.filter(step => step > this.at))),
    }[event.key];
    if (!action || event.altKey || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    event.stopPropagation();
    action();
  }

  clicked(event) {
    const mark = event.target.closest("[data-step]");
    if (mark) return this.go(Number(mark.dataset.step) - this.playback.first);
    const time = this.chunk.left + (event.clientX - this.history.getBoundingClientRect().left) / this.historyScale();
    return this.go(this.chunkStart + this.chunk.steps.findLastIndex(step => step.time <= time));
  }

  // -- Putting a step on the screen --

  // Gives the chunk of a step: at once if it needs no unpacking, and else as a promise.
  chunkOf(index) {
    const number = Math.floor(index / this.playback.chunk_steps), chunk = this.playback.chunks[number];
    if (typeof chunk !== "string") return chunk;
    if (this.unpacked?.number !== number) this.unpacked = { number, chunk: decompressed(chunk) };
    return this.unpacked.chunk;
  }

  dataOf(index, chunk) {
    return chunk.steps[index % this.playback.chunk_steps];
  }

  async show(wanted, isAnimated = false) {
    const index = (this.at = Math.max(0, Math.min(wanted, this.last)));
    let chunk = this.chunkOf(index);
    if (chunk instanceof Promise) chunk = await chunk;
    if (index !== this.at) return;  // a later call has overtaken this one
    this.chunkStart = index - (index % this.playback.chunk_steps);
    const data = this.dataOf(index, chunk), steps = chunk.steps.slice(0, index - this.chunkStart + 1);
    const whole = name => Object.assign({}, ...steps.map(step => step.changes[name]));
    this.showStage(whole(this.layout), isAnimated && !prefersStills());
    this.showHistory(chunk, data.time);
    this.names.innerHTML = Object.values(whole("names")).join("");
    this.showTable(Object.values(whole("rows")));
    this.caption.textContent = this.caption.title = data.caption;
    this.slider.value = index;
    const number = data.number ?? index + 1, last = this.playback.last_number ?? this.playback.count;
    this.slider.ariaValueText = `Step ${number}. ${data.caption}`;
    this.counter.textContent = `${number.toLocaleString("en")} / ${last.toLocaleString("en")}`;
    this.onshow(data, this);
  }

  // What the cards show, for a screen reader.
  showTable(rows) {
    const line = (tag, texts) => element("tr", {}, ...texts.map(text => element(tag, {}, text)));
    this.table.replaceChildren(line("th", ["process", "view", "delivered", "waiting", "more"]), ...rows.map(row => line("td", row)));
  }

  showStage(layers, isAnimated) {
    const keyOf = packet => `${packet.dataset.link} ${packet.dataset.sent} ${packet.querySelector("title").textContent.replace(/: [^:]*$/, "")}`;
    const packets = () => new Map([...this.stage.querySelectorAll(".packet:not(.leaving)")].map(each => [keyOf(each), each]));
    const before = packets();
    this.stage.innerHTML = Object.keys(layers).sort().map(name => layers[name]).join("");
    if (isAnimated) this.animate(before, packets());
  }

  // A packet that has arrived flies into its receiver. Then new ones fly out of their senders, and the others move up.
  animate(before, after) {
    const duration = Math.min(MOTION_MS, this.timer ? this.stepMs / 2 : Infinity) / Viewer.speed;
    const at = (packet, place) => {
      const way = packet.dataset.way.split(" ");
      return `translate(${way[2 * place]}px, ${way[2 * place + 1]}px)`;
    };
    const arrived = [...before].filter(([key, packet]) => !after.has(key) && !packet.matches(".lost"));
    for (const [, packet] of arrived) {
      packet.classList.add("leaving");
      this.stage.append(packet);
      const flight = [{ transform: at(packet, 1) }, { opacity: 1, offset: 0.7 }, { transform: `${at(packet, 2)} scale(.5)`, opacity: 0 }];
      packet.animate(flight, { duration, easing: "ease-in" }).onfinish = () => packet.remove();
    }
    for (const [key, packet] of after) {
      const old = before.get(key), from = old ? { transform: at(old, 1) } : { transform: `${at(packet, 0)} scale(.5)`, opacity: 0 };
      const delay = !old && arrived.length ? duration * 0.7 : 0;
      packet.animate([from, { transform: at(packet, 1), opacity: 1 }], { duration, delay, easing: "ease-out", fill: "backwards" });
    }
  }

  showHistory(chunk, time) {
    const { height } = this.playback.history, width = chunk.right - chunk.left;
    if (chunk !== this.chunk) {
      this.chunk = chunk;
      this.history.setAttribute("width", width);
      this.history.setAttribute("viewBox", `${chunk.left} 0 ${width} ${height}`);
      this.history.innerHTML = `${chunk.below}<g class="present"></g>${chunk.above}`;
      this.marks = [...this.history.querySelectorAll("[data-step]")].map(mark => [mark, Number(mark.dataset.step) - this.playback.first]);
    }
    const now = time + 11, present = this.history.querySelector(".present");
    present.replaceChildren();
    if (this.at < this.last) {
      present.append(shape("rect", { class: "paper curtain", x: now, width: chunk.right - now, height }),
        shape("path", { class: "now", d: `M${now} 22V${height}` }));
    }
    for (const [mark, step] of this.marks) mark.classList.toggle("future", step > this.at);
    this.time = time;
    this.follow();
  }

  historyScale() {
    return this.history.getBoundingClientRect().width / (this.chunk.right - this.chunk.left) || 1;
  }

  // Scrolls the history so that the present is in sight, with more of its past than of its future.
  follow() {
    const place = time => (time - this.chunk.left) * this.historyScale();
    const kept = this.keeps === null || this.at < this.last ? null : this.chunk.steps[this.keeps - this.chunkStart];
    const wanted = place(this.time) - this.pane.clientWidth + (this.at === this.last ? AHEAD_PIXELS : 0.35 * this.pane.clientWidth);
    this.pane.scrollLeft = Math.min(wanted, kept ? place(kept.time) - 90 : Infinity);
    const frame = this.pane.parentElement, mark = this.marks.find(([each, step]) => step === this.at && !each.matches(".view"));
    if (!mark || frame.scrollHeight <= frame.clientHeight) return;
    // With many processes, the history also scrolls to the line on which something happens.
    const { top, bottom } = mark[0].getBoundingClientRect(), seen = frame.getBoundingClientRect();
    frame.scrollTop += Math.max(0, bottom + 12 - seen.bottom) + Math.min(0, top - 12 - seen.top);
  }

  // Chooses the stage for the room that there is. The caller should call this once it has placed the element.
  fit() {
    if (!this.element.isConnected) return;
    const before = this.layout;
    this.setLayout(this.element.clientWidth);
    this.scaleHistory();
    if (!this.chunk) return;
    if (this.layout === before) this.follow();
    else this.show(this.at);
  }

  // A short history is scaled to be in sight as a whole, if it stays legible. A long one is as large as the stage, and scrolls.
  scaleHistory() {
    const { height, width, is_fitted } = this.playback.history, frame = this.pane.parentElement, style = this.element.style;
    const across = frame.offsetWidth / (is_fitted ? width : this.playback.stages.wide[0]) - 0.001;
    const down = getComputedStyle(frame).flexGrow === "0" ? 1 : (frame.offsetHeight - (is_fitted ? 1 : SCROLLBAR_PIXELS)) / height;
    style.setProperty("--history-scale", Math.max(HISTORY_SCALE_MIN, Math.min(across, down)));
    this.element.classList.toggle("fitted", is_fitted && across >= HISTORY_SCALE_MIN);
  }

  setLayout(room) {
    this.layout = room < NARROW_PIXELS && this.playback.stages.narrow ? "narrow" : "wide";
    const [width, height] = this.playback.stages[this.layout];
    this.element.classList.toggle("narrow", this.layout === "narrow");
    this.stage.setAttribute("viewBox", `0 0 ${width} ${height}`);
    this.floor.style.setProperty("--stage-height", height);
    this.floor.style.setProperty("--ratio", width / height);
    this.floor.style.setProperty("--least-height", `${height * STAGE_SCALE_MIN}px`);
    this.floor.style.setProperty("--least-width", `${width * STAGE_SCALE_MIN}px`);
  }
}
