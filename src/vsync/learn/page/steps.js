// The steps of a lesson: prose, questions, labs and exercises. The address says where we are: #4.2
"use strict";

function question(step, reveal) {
  const boxes = step.choices.map(value => element("input", { type: step.is_one ? "radio" : "checkbox", name: "choice", value }));
  // "None" is an answer that has to be ticked too. Otherwise a click on Check would give the answer away.
  const none = element("input", { type: "checkbox", name: "none", onchange: () => boxes.forEach(each => { each.checked = false; }) });
  boxes.forEach(each => each.addEventListener("change", () => { none.checked = false; }));
  const hasChosen = () => none.checked || boxes.some(each => each.checked);
  const reminder = element("span", { ariaLive: "polite" });
  const result = element("div", { role: "status" });
  const answer = (mood, title) => {
    fill(result, box(mood, title, ` The run shows: ${step.answer.join(", ") || "none of them"}.`, prose(step.why)));
    reminder.textContent = "";
    reveal();
    result.scrollIntoView({ block: "nearest" });
  };
  const isRight = () => boxes.every(each => each.checked === step.answer.includes(each.value));
  const check = () => {
    if (!hasChosen()) reminder.textContent = "Choose an answer first.";
    else if (isRight()) answer("good", "Right.");
    else answer("bad", "Not quite.");
  };
  result.showAnswer = () => (hasChosen() ? check() : answer("plain", "The answer."));  // for a clicker
  return [element("div.box", { role: "group", ariaLabel: "Question" }, prose(step.ask), step.is_one ? "Choose one." : "Tick all that fit.",
    row(boxes.map(each => element("label", {}, each, ` ${each.value}`)), step.is_one ? [] : element("label", {}, none, " none")),
    row(button("Check", check, { className: "main" }), reminder)), result];
}

function exercise(step, place) {
  const check = async code => {
    const { verdict, sentence, printed, frame } = await ask({ do: "grade", exercise: step.exercise, code }).catch(error => ({ sentence: error.message }));
    const [mood, title] = { holds: ["good", "Solved. "], violated: ["bad", "Wrong. "] }[verdict] ?? ["bad", "Not graded. "];
    const printedWhen = frame ? "in this run" : verdict === "holds" ? "last" : "before the error";
    if (verdict === "holds") keep(`solved ${parseInt(place)}`, true);
    return () => ({
      verdict: box(mood, title, sentence, frame && paragraph(`A short run that shows it: ${frame.moves_in_words.join("; ")}.`)),
      run: frame && runShown(frame, "The run that your code gets wrong."),
      details: [printed && [element("h2", {}, `Printed ${printedWhen}`), element("pre.printed", { tabIndex: 0 }, printed)],
        frame && runTold(frame)],
    });
  };
  const bench = new Workbench(`code ${step.exercise}`, step.task,
    { check, language: "python", label: "Your code", waiting: "Your code is tried on many runs. That can take half a minute…" });
  return [bench.editor.holder, row(button("Grade", bench.submit, { className: "main" }), bench.startOver, bench.undo), bench.result.picture];
}

// Shows the run that the student has left at this place, or the one that the address has `recorded`.
function steer(step, place, { recorded, resumes = true }) {
  const run = new Run(step, place), left = kept(`run ${place}`);
  const protocol = recorded?.get("protocol") || step.protocol, moves = recorded?.get("moves")?.split(",").filter(Boolean);
  const isKnown = name => ["right", step.protocol].includes(name);
  run.show();
  if (isOnDisk) return;
  if (!moves || (left?.protocol === protocol && String(left.moves) === String(moves))) {
    if (left && resumes) run.go(() => ({ ...left, protocol: isKnown(left.protocol) ? left.protocol : step.protocol }), { isStill: true });
    return;
  }
  enqueue(async () => {
    const fits = isKnown(protocol) && (await run.asked(protocol, moves)).moves.length === moves.length;
    const opened = fits || (isKnown(protocol) && !step.any_moves) ? run : await savedEarlier(step, place, protocol, moves);
    opened.go(() => ({ protocol, moves }));
    enqueue(() => {
      const wrong = moves.findIndex((move, number) => opened.frame.moves[number] !== move);
      if (wrong >= 0) notice(`Move ${wrong + 1} of this run, “${moves[wrong]}”, is not possible. The run is shown without the moves that are not.`);
    });
  });
}

// A run that was saved when this step had another protocol, or other moves. It opens without the task.
async function savedEarlier(step, place, protocol, moves) {
  const setting = step.any_moves ?? step.setting, frame = await ask({ do: "play", setting, protocol, moves: [] });
  const run = new Run({ protocol, frame, mistake: frame.mistake, setting }, place, `run ${place} without its task`);
  fill(byId("question"));
  fill(byId("hints"));
  fill(byId("text"), heading("A saved run"), paragraph("This run does not fit the step as it is today, so it opens without a task."));
  run.show();
  return run;
}

function showStep(step, place, recorded, turning, previous) {
  const watch = (frame, before) => {
    Run.shown = null;
    const look = continues(frame, step.frame) ? undefined : step.look;
    const takeOver = resumes => () => { steer({ ...step, frame }, place, { resumes }); byId("controls").querySelector("button:enabled").focus(); };
    showFrame(frame, protocolText(step.protocol, step), { before, look });
    fill(byId("controls"), !isOnDisk && row(button("Make your own moves from here", takeOver(false)),
      kept(`run ${place}`) && button("Continue your moves", takeOver(true))));
  };
  fill(byId("text"), heading(step.title), foldedIfLarge(prose(step.prose)), step.goal && box("goal", "Goal", prose(step.goal)),
    step.predictions?.map(([experiment, result]) => element("details", {}, element("summary", {}, experiment), prose(result))));
  const hints = step.hints?.map((hint, number) => element("details", {}, element("summary", {}, `Hint ${number + 1}`), prose(hint)));
  fill(byId("question"), step.ask && question(step, () => watch(step.then, step.frame)));
  fill(byId("hints"), hints);
  fill(byId("turning"), turning);
  if (step.exercise) fill(byId("stage"), exercise(step, place));
  else if (step.code?.length) fill(byId("stage"), step.code.map(each => [element("h2", {}, each.title), listing(each.text, each.title.endsWith(".py"), { canCopy: true })]));
  else if (step.rule) fill(byId("stage"), ruleShown(step.rule, place), step.action && folded(`The action ${step.action}, beside its Python`, action(step.action)));
  else if (step.action) fill(byId("stage"), action(step.action));
  else if (step.lab || place === "free" || recorded.has("moves")) steer(step, place, { recorded });
  else watch(step.frame, previous?.protocol === step.protocol && (previous.then ?? previous.frame));
}

async function showPlace() {
  const address = location.hash, [place, query] = address.slice(1).split("?"), recorded = new URLSearchParams(query);
  const [number, at = 1] = place.split(".").map(Number), { lessons } = DATA.course, lesson = lessons[number - 1];
  const steps = lesson ? await loaded(`lesson-${number}`) : [], free = place === "free" && await loaded("free");
  const front = !free && !steps[at - 1] && await loaded("live");
  await exchangeWork();
  if (address !== location.hash) return;
  const to = (text, goal, more) => button(text, () => { location.hash = goal; }, more);
  Run.shown = null;
  fill(byId("question"));
  fill(byId("controls"));
  fill(byId("more"));
  fill(byId("hints"));
  fill(byId("turning"));
  closeMenu();
  notice("");
  speak("");
  if (free) {
    byId("where").textContent = "";
    showStep(free, place, recorded);
  } else if (steps[at - 1]) {
    byId("where").textContent = `${number}. ${lesson.title} · ${at}\u00a0of\u00a0${steps.length}`;
    const next = steps[at] ? ["Next", `${number}.${at + 1}`] : lessons[number] ? ["Next lesson", `${number + 1}.1`] : ["All lessons", ""];
    showStep(steps[at - 1], place, recorded,
      row(to("Previous", at > 1 ? `${number}.${at - 1}` : "", { id: "previous" }), to(...next, { id: "next", className: steps[at - 1].ask || steps[at - 1].lab ? "" : "main" })), steps[at - 2]);
  } else showCourse(front);
  if (front && place) notice(`These lessons have no step ${place}.`);
  const title = document.querySelector("h1");
  document.title = `${title.textContent} · vsync`;
  title.focus();
  for (const scrolled of [window, byId("reading"), byId("stage")]) scrolled.scrollTo(0, 0);
}

function applySettings() {
  for (const [look, usual] of [["dark", matchMedia("(prefers-color-scheme: dark)").matches], ["large", false]]) {
    const set = wanted => {
      const isOn = document.documentElement.classList.toggle(look, wanted);
      byId(look).ariaPressed = isOn;
      if (look === "large") for (const text of document.querySelectorAll(".prose")) text.open = !isOn;
      return isOn;
    };
    set(kept(look) ?? usual);
    byId(look).onclick = () => keep(look, set());
  }
  Viewer.speed = SPEEDS.find(speed => speed === kept("speed")) ?? 1;
  addEventListener("click", event => event.target.matches(".speed") && keep("speed", Viewer.speed));
}

if (DATA.course.backend.manual) Object.assign(byId("manual"), { href: DATA.course.backend.manual, hidden: false });
const showWorkOfOtherTabs = () => exchangeWork().then(() => {
  showProgress();
  if (byId("earlier")) Run.shown?.withEarlierRuns(byId("earlier"));
});
otherTabs.onmessage = showWorkOfOtherTabs;
addEventListener("focus", () => showWorkOfOtherTabs().then(() => Workbench.latest?.catchUp()));
exchangeWork().then(() => {
  applySettings();
  onhashchange = () => showPlace().catch(error => notice(error.message));
  onhashchange();
});
