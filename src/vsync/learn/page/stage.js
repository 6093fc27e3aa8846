// Shows a frame (frames.py): verdict, picture, processes, events and actions.
"use strict";

const PULL_PIXELS = 25, MOVE_SECONDS = 4;
const narrow = matchMedia("(max-width: 1200px) and (min-width: 851px), (max-width: 650px)");
const packetText = packet => `${packet.text} from ${packet.from} to ${packet.to}${packet.is_held ? " (held)" : ""}`;
const verdictText = frame =>
  frame.violations.length ? `violated: ${frame.violations.map(each => each.guarantee).join(", ")}` : "nothing is violated so far";

const movesText = moves => moves.map(move => move
  .replace(/^arrive (.+)>(\S+)$/, "the next packet from $1 arrives at $2")
  .replace(/^arrive (.+)>(\S+) (\d+)/, "packet $3 on the link from $1 to $2 overtakes")
  .replace(/^lose (.+)>(.+)/, "the last packet from $1 to $2 is lost")
  .replace(/^(hold|release) (.+)>(.+)/, "$1 the link from $2 to $3")
  .replace(/^settle$/, "let it run").replace(/^step$/, "one packet arrives")).join("; ");

// The drawing of `vsync show`, with its player. With `make`, its packets can be picked up. What has happened since the
// frame `before` is played at once, in at most `seconds`. With `follows`, the pane shows the end of a long run in any case.
// With `look`, it stops where the event with that label is at its top.
function picture(frame, { make, before, isNarrow, follows, look, seconds = MOVE_SECONDS }) {
  const pane = element("div.picture"), whole = element("div"), isNews = before && continues(frame, before);
  let player;
  const draw = () => {
    pane.innerHTML = isNarrow || narrow.matches ? frame.narrow_picture ?? frame.picture : frame.picture;
    const svg = pane.firstChild;
    player = new Player(svg, pane);
    svg.style.setProperty("--width", `${svg.getAttribute("width")}px`);
    svg.role = "img";
    player.kept = [...svg.querySelectorAll(".event, .note")].findLast(each => labelOf(each) === look);
    for (const event of svg.querySelectorAll(".event")) ["tabindex", "id"].forEach(name => event.removeAttribute(name));
    for (const shape of make ? svg.querySelectorAll(".packet") : []) movable(shape, frame, make);
    fill(whole, player.controls, pane);
  };
  pane.redraw = () => {
    const row = Number(player.slider.value), wasPlaying = player.frame;
    draw();
    if (pane.matches(".following")) player.show(player.stops[row]);
    if (wasPlaying) player.play();
  };
  draw();
  if (isNews && !prefersStills()) player.play(before.rows, seconds);
  if (isNews || follows) {
    pane.classList.add("following");
    queueMicrotask(() => player.follow());  // when the caller has placed it
  }
  return whole;
}

const labelOf = shape => [...shape.querySelectorAll(".label")].map(line => line.textContent).join(" ");

narrow.onchange = () => document.querySelectorAll(".picture").forEach(pane => pane.redraw());

const continues = (frame, before) =>
  frame.moves.length > before.moves.length && before.moves.every((move, place) => frame.moves[place] === move);

// A click, or a pull towards the receiver, lets a packet arrive. A pull back holds or releases its link.
function movable(shape, frame, make) {
  const packet = frame.packets.filter(each => each.is_drawn)[shape.dataset.number], forwards = Number(shape.dataset.forwards);
  const drop = () => { shape.onpointermove = shape.onpointerup = null; shape.removeAttribute("transform"); };
  shape.classList.add("movable");
  shape.onpointercancel = drop;
  shape.onpointerdown = down => {
    if (down.button) return;
    shape.setPointerCapture(down.pointerId);
    shape.onpointermove = now => shape.setAttribute("transform", `translate(${(now.x - down.x) / shape.getScreenCTM().a})`);
    shape.onpointerup = up => {
      drop();
      if ((up.x - down.x) * forwards < -PULL_PIXELS) make(`${packet.is_held ? "release" : "hold"} ${packet.link}`);
      else if (frame.offers.includes(packet.move)) make(packet.move);
      else notice("This link keeps its order: the packets before this one have to arrive first.");
    };
  };
}

function explanation(found) {
  return box("bad", `${found.guarantee}: `, found.rule,
    list("ol", found.events.map(event => `${event.sentence} (line ${event.line})`)),
    paragraph([...found.because, `However, ${found.however}.`].join(". ")));
}

const cells = (tag, texts) => element("tr", {}, texts.map(text => element(tag, {}, text || "–")));

function processes(frame) {
  const columns = ["delivered", ...["waiting", "suspects"].filter(key => frame.processes.some(each => each[key]?.length))];
  return element("table", {}, cells("th", ["process", "view", ...columns]), frame.processes.map(each =>
    cells("td", [each.name, each.variables ? String(each.view) : "gone", ...columns.map(key => each[key]?.join(", "))])));
}

function variables(process) {
  const entries = Object.entries(process.variables);
  return folded(`At the site of ${process.name}`, element("dl", {}, entries.map(([name, value]) =>
    [element("dt", {}, name), element("dd", {}, element("code", {}, value))])));
}

// The formula of an action beside its method.
function action(name) {
  const pair = element("div.action");
  const side = (text, place) => element("div", {}, element("h2", {}, place ? "Python" : `TLA+: ${name}`), listing(text, place > 0));
  loaded("actions").then(all => fill(pair, all[name].map(side)), error => notice(error.message));
  return pair;
}

function actions(frame) {
  const shown = element("div"), taken = new Map(frame.actions.map(([who, name]) => [`${who}: ${name}`, name]));
  const buttons = [...taken].map(([text, name]) => button(text, () => fill(shown, action(name))));
  const part = folded("Actions of the specification in the last move", row(buttons), shown);
  part.addEventListener("toggle", () => buttons.at(-1).click());
  return part;
}

// All of a frame. `beside` is another run with its title, to compare.
function frameShown(frame, title, { make, beside, before, look } = {}) {
  const side = (each, heading, moving) => element("div.side", {},
    box(each.violations.length ? "bad" : "plain", `Checker: ${verdictText(each)}`, element("div", {}, heading)),
    picture(each, { make: moving, before: each === frame && before, isNarrow: !!beside, follows: true, look }), processes(each));
  return [
    element("div.pair", {}, side(frame, title, make), beside && side(...beside)),
    frame.violations.map(explanation),
    folded("Events, by their lines in the log", list("ol", frame.events, { start: 2 }),
      paragraph(`In flight: ${frame.packets.map(packetText).join("; ") || "nothing"}.`)),
    folded("Inside the protocol",
      folded("Clocks", element("table", {}, cells("th", ["where", "Lamport's", "vector"]), frame.clocks.map(each => cells("td", each)))),
      folded("Variables of the specification", frame.processes.filter(each => each.variables).map(variables)),
      frame.actions.length && actions(frame)),
  ];
}
