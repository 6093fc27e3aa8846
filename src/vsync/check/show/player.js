// Plays a diagram of svg.py. Time is the y position: a curtain hides what is later, and each arrow is drawn up to it.
"use strict";

const PIXELS_PER_SECOND = 70, CROSSING_PIXELS = 20, HEADS_PIXELS = 24, AHEAD_PIXELS = 60;
const prefersStills = () => matchMedia("(prefers-reduced-motion: reduce)").matches;

// The names of the processes stay in sight while a diagram scrolls, below its controls if those do, too.
addEventListener("scroll", () => {
  for (const heads of document.querySelectorAll(".diagram .heads")) {
    const svg = heads.ownerSVGElement, box = svg.getBoundingClientRect(), scale = box.height / svg.viewBox.baseVal.height;
    const top = Math.max(0, svg.parentElement.getBoundingClientRect().top, svg.previousElementSibling?.getBoundingClientRect().bottom ?? 0);
    if (scale) heads.setAttribute("transform", `translate(0 ${Math.max(0, Math.min(top - box.top, box.height - 100)) / scale})`);
  }
}, { capture: true, passive: true });

class Player {
  // `controls` is the element with the button and the slider, for the caller to place. The `pane` around the diagram scrolls along.
  constructor(svg, pane) {
    const shape = (name, parent) => parent.appendChild(document.createElementNS(svg.namespaceURI, name));
    this.svg = svg;
    this.stops = svg.dataset.stops.split(" ").map(Number);
    this.curtain = shape("rect", svg);
    for (const [name, value] of [["class", "curtain"], ["width", "100%"], ["height", "100%"]]) this.curtain.setAttribute(name, value);
    this.arrows = [...svg.querySelectorAll("path.arrow")].map(path => {
      const [top, bottom, across] = path.dataset.course.split(" ").map(Number);
      return { path, top, bottom, across };
    });
    this.dots = shape("g", svg);
    this.dot = () => shape("circle", this.dots);
    const heads = shape("g", svg), backing = shape("rect", heads);
    heads.classList.add("heads");
    for (const [name, value] of [["width", "100%"], ["height", HEADS_PIXELS]]) backing.setAttribute(name, value);
    heads.append(...svg.querySelectorAll("text.name"));
    this.pane = pane;
    this.button = document.createElement("button");
    this.button.onclick = () => {
      if (this.frame) return this.pause();
      this.play();
      pane.scrollIntoView({ block: "nearest" });
    };
    this.slider = Object.assign(document.createElement("input"), { type: "range", min: 0, max: this.stops.length - 1, ariaLabel: "Time" });
    this.slider.oninput = () => { this.pause(); this.show(this.stops[this.slider.value]); };
    this.controls = Object.assign(document.createElement("div"), { className: "player" });
    if (this.stops.length > 1) this.controls.append(this.button, this.slider);
    this.pause();
    this.show(this.end);
  }

  get end() {
    return this.stops.at(-1);
  }

  // Plays from the end of this many rows, or from where it was paused, in at most `seconds`.
  play(rows, seconds = Infinity) {
    const from = rows ? this.stops[Math.min(rows, this.stops.length) - 1] : this.time < this.end ? this.time : this.stops[0];
    const speed = Math.max(PIXELS_PER_SECOND, (this.end - from) / seconds) / 1000, began = performance.now();
    const next = () => {
      const time = Math.min(this.end, from + speed * (performance.now() - began));
      this.show(prefersStills() ? this.stops.findLast(stop => stop <= time) : time);
      if (time < this.end) this.frame = requestAnimationFrame(() => (this.svg.isConnected ? next() : this.pause()));
      else this.pause();
    };
    this.pause();
    this.button.textContent = "Pause";
    next();
  }

  pause() {
    cancelAnimationFrame(this.frame);
    this.frame = null;
    this.button.textContent = "Play";
  }

  show(time) {
    this.time = time;
    this.slider.value = this.stops.findLastIndex(stop => stop <= time);
    this.curtain.setAttribute("y", time);
    this.curtain.style.display = time < this.end ? "" : "none";
    this.dots.replaceChildren();
    for (const arrow of this.arrows) this.draw(arrow, time);
    if (this.controls.isConnected) this.follow();
  }

  // Keeps the present moment near the lower edge of the pane. A page may give the pane a height only while it follows.
  // The shape `kept`, if the caller has set one, does not leave the pane at the top.
  follow() {
    this.pane.classList.add("following");
    const box = this.svg.getBoundingClientRect(), now = box.top + (this.time * box.height) / this.svg.viewBox.baseVal.height;
    this.pane.scrollTop += now + AHEAD_PIXELS - this.pane.getBoundingClientRect().bottom;
    if (!this.kept) return;
    const room = this.kept.getBoundingClientRect().top - this.pane.getBoundingClientRect().top;
    this.pane.scrollTop += Math.min(0, room - ((HEADS_PIXELS + 2) * box.height) / this.svg.viewBox.baseVal.height);
  }

  // A packet moves down its lane, and crosses to its receiver just before its row has passed.
  draw({ path, top, bottom, across }, time) {
    const turn = Math.max(top, bottom + 6 - CROSSING_PIXELS), isMoving = top < time && time < bottom + 6;
    path.classList.toggle("moving", isMoving);
    path.style.strokeDasharray = "";
    if (!isMoving) return;
    const length = path.getTotalLength(), down = length - across;
    const drawn = time < turn ? (down * (time - top)) / (turn - top) : down + (across * (time - turn)) / (bottom + 6 - turn);
    const dot = this.dot(), point = path.getPointAtLength(drawn);
    path.style.strokeDasharray = `${drawn} ${length}`;
    for (const [name, value] of [["class", "travelling"], ["cx", point.x], ["cy", point.y], ["r", 4]]) dot.setAttribute(name, value);
  }
}
