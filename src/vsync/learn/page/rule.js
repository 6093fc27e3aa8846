// A step on the specification (rules.py): a definition line by line, an editor for it, and what TLC says.
"use strict";

const STILL_HOLDS = "<p>That is no proof that your rule is right. What you have changed may matter in runs that TLC has not tried.</p>";
// Other spaces matter in TLA+: the column of a conjunct decides to which list it belongs.
const withoutTrailingSpaces = text => text.replace(/\s+$/gm, "");

function ruleShown(rule, place) {
  const line = ([text, why]) => [element("pre", {}, text), why && prose(why)];
  return [element("h2", {}, `TLA+: ${rule.name}`), element("div.rule", {}, rule.lines.map(line)), rule.model && experiment(rule, place)];
}

function experiment(rule, place) {
  const shown = (found, recorded) => {
    const why = rule.whys[rule.changes.findIndex(change => change[2] === recorded?.text)];
    return () => verdictOfTlc(found, !!recorded, why ?? (found.verdict === "holds" && recorded?.text !== rule.text && STILL_HOLDS));
  };
  const lookUp = text => {
    const recorded = rule.recorded.find(each => withoutTrailingSpaces(each.text) === withoutTrailingSpaces(text));
    return recorded && shown(recorded.result, recorded);
  };
  const check = async text => shown(await checkedLive(rule, text));
  const bench = new Workbench(`rule ${place} ${rule.name}`, rule.text,
    { check, lookUp, label: "Your version of the rule", waiting: "TLC tries all runs of a small system, and then random runs of a larger one. That can take a minute…" });
  bench.offered.push(...rule.changes.map(([, , text]) => text));
  const suggestion = ([old, replacement, text]) => row(button("Try", () => { bench.replace(text); bench.submit(); }, { ariaLabel: `Try ${replacement} in place of ${old}` }),
    element("div.change", {}, "Replace", element("code", {}, old), "by", element("code", {}, replacement)));
  const work = rule.reach.length && paragraph(`A right rule violates nothing, and still allows a run in which ${rule.reach.map(([, words]) => words).join("; one in which ")}.`);
  return [element("h2", {}, "Change it"), work, rule.changes.map(suggestion), bench.editor.holder,
    row(button("Check with TLC", bench.submit, { className: "main" }), bench.startOver, bench.undo), bench.result.picture];
}

async function checkedLive(rule, text) {
  const advice = "Only the suggested changes were checked in advance. To check your own, run vsync learn with the full installation, which has Java.";
  if (DATA.course.backend.pyodide) return { sentence: advice };
  return ask({ do: "check", rule: rule.name, model: rule.model, reach: rule.reach, text }).catch(error => ({ sentence: error.message }));
}

// Explains the kinds of names that occur in these texts.
function legendOf(texts) {
  const kinds = [[/\bp\d/, "The processes are p1, p2 and so on."], [/\bs\d/, "The sites are s1, s2 and so on."],
    [/\bp\d-\d/, "p1-1 is the first message of p1."]];
  return kinds.filter(([name]) => name.test(String(texts))).map(([, sentence]) => sentence).join(" ");
}

// `why` is what the lesson says about the result.
function verdictOfTlc(found, isRecorded, why) {
  const [mood, title] = { holds: ["good", "It holds. "], violated: ["bad", "Violated. "], blocked: ["bad", "Too strict. "],
    undecided: ["plain", "Undecided. "], "not judged": ["bad", "Not checked. "] }[found.verdict] ?? ["plain", "Not checked. "];
  const step = ([action, ...changes]) => [element("code", {}, action), ` ${changes.join("; ")}`];
  const steps = found.steps && folded("The steps, and what each changes", list("ol", found.steps.map(step)));
  const actions = found.steps && list("ol", found.steps.map(([action]) => element("code", {}, action)));
  const values = found.values?.length && folded("The values where the rules differ", list("ul", found.values.map(value => element("code", {}, value))));
  const textsWithNames = found.playback ? found.steps : found.values;
  const names = textsWithNames && paragraph(legendOf([found.sentence, textsWithNames]));
  return {
    verdict: box(mood, title, found.sentence, isRecorded && " This result was computed in advance.", why && prose(why)),
    run: found.playback ? element("div.pair", {}, viewerOf(found)) : actions,
    details: [names, found.violations?.map(explanation), steps, values],
  };
}
