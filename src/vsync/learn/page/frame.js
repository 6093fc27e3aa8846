// Shows a frame (frames.py): the verdict, the viewer, and in words the events and the actions.
"use strict";

const MOVE_SECONDS = 6;
// Whether the last input came from a clicker. A run then waits for it, and does not play by itself.
let usesClicker = false;
const packetText = packet => `${packet.text} from ${packet.from} to ${packet.to}${packet.is_held ? " (held)" : ""}`;
const verdictText = frame =>
  frame.violations.length ? `violated: ${frame.violations.map(each => each.guarantee).join(", ")}` : "nothing is violated so far";

const continues = (frame, before) =>
  frame.moves.length > before.moves.length && before.moves.every((move, place) => frame.moves[place] === move);

// The viewer of `vsync show`, at the end of a run. What has happened since the frame `before` is played first.
// `atEnd` is called with the stage whenever it shows the end. `look` is a step that must stay in sight in the history.
function viewerOf(frame, { before, atEnd, look = null, isLab = false } = {}) {
  const onshow = (_, { at, last, stage }) => {
    if (at === last) atEnd?.(stage);
    viewer.element.classList.toggle("past", !!atEnd && at < last && !viewer.timer);
  };
  const viewer = new Viewer(frame.playback, { onshow, keeps: look });
  const isLonger = before && continues(frame, before), isNews = isLonger && !prefersStills();
  const firstNew = isLonger ? frame.step_ends.findIndex(end => end > before.entries) : -1;
  // A clicker leaves out the steps that the page before has shown.
  const isSame = before && String(before.moves) === String(frame.moves);
  viewer.begins = firstNew >= 0 ? firstNew : isLonger || isSame ? viewer.last : 0;
  // A lab's text and buttons are about the end of its run.
  if (usesClicker && isLab) viewer.begins = viewer.last;
  // The packets of the stage that this one replaces fly on from where they are.
  if (isNews) viewer.stage.innerHTML = byId("stage").querySelector(".stage > svg")?.innerHTML ?? "";
  viewer.element.viewer = viewer;
  if (atEnd) viewer.floor.append(button("This is the past. Go to the present, to make a move.", () => viewer.go(viewer.last), { className: "present" }));
  queueMicrotask(() => {  // when the caller has placed it
    viewer.fit();
    if (usesClicker) return viewer.show(viewer.begins, isNews);
    viewer.show(isNews ? viewer.begins : viewer.last, isNews);
    if (viewer.at < viewer.last) viewer.play(MOVE_SECONDS);
  });
  return viewer.element;
}

// A run with its verdict. `beside` is another run with its title, to compare.
function runShown(frame, title, { beside, ...options } = {}) {
  const side = (each, heading, more) => element("div.side", {},
    element(`p.verdict.${each.violations.length ? "bad" : "plain"}`, {}, element("span", {}, heading), element("b", {}, `Checker: ${verdictText(each)}`)),
    viewerOf(each, more));
  return element("div.pair", {}, side(frame, title, options), beside && side(...beside));
}

function explanation(found) {
  return box("bad", `${found.guarantee}: `, found.rule,
    list("ol", found.events.map(event => event.sentence)),
    paragraph([...found.because, `However, ${found.however}.`].join(". ")));
}

const cells = (tag, texts) => element("tr", {}, texts.map(text => element(tag, {}, text || "–")));

function variables([name, values]) {
  return folded(`At the site of ${name}`, element("dl", {}, Object.entries(values).map(([variable, value]) =>
    [element("dt", {}, variable), element("dd", {}, element("code", {}, value))])));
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

// What there is to read about a run.
function runTold(frame) {
  return [
    frame.violations.map(explanation),
    folded("How to read the picture", prose(DATA.course.legend)),
    folded("Events, by their lines in the log", list("ol", frame.events, { start: 2 }),
      paragraph(`In flight: ${frame.packets.map(packetText).join("; ") || "nothing"}.`)),
    folded("Inside the protocol",
      folded("Clocks", element("table", {}, cells("th", ["where", "Lamport's", "vector"]), frame.clocks.map(each => cells("td", each)))),
      folded("Variables of the specification", frame.variables.map(variables)),
      frame.actions.length && actions(frame)),
  ];
}

// The result of checking the text of an editor. As in a lab, the words go beside the stage, and a run gets its whole height.
// The caller puts `picture` below the editor's buttons.
function resultOfEditor() {
  const words = element("div", { role: "status" }), picture = element("div.counterexample");
  const back = () => picture.previousSibling.scrollIntoView({ block: "end" });
  const show = ({ verdict, run, details }, { scrolls = true } = {}) => {
    fill(words, verdict, run && row(button("Back to the editor", back)), details);
    fill(picture, run);
    if (!scrolls) return;
    if (run) picture.scrollIntoView({ block: "nearest" });
    words.children[run ? 1 : 0].scrollIntoView({ block: "nearest" });
    verdict.scrollIntoView({ block: "nearest" });
  };
  fill(byId("controls"), words);
  const clear = why => { fill(words, paragraph(why)); fill(picture); };
  return { words, picture, show, clear };
}

function showFrame(frame, title, options) {
  fill(byId("stage"), runShown(frame, title, options));
  fill(byId("more"), runTold(frame));
}
