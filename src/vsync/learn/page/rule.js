// A step on the specification (rules.py): a definition line by line, an editor for it, and what TLC says.
"use strict";

const STILL_HOLDS = "<p>That does not show that your rule is right. What you have changed may matter for another guarantee, "
  + "for progress, or in runs that this model does not have.</p>";
// Other spaces matter in TLA+: the column of a conjunct decides to which list it belongs.
const withoutTrailingSpaces = text => text.replace(/\s+$/gm, "");

function ruleShown(rule) {
  const line = ([text, why]) => [element("pre", {}, text), why && prose(why)];
  return [element("h2", {}, `TLA+: ${rule.name}`), element("div.rule", {}, rule.lines.map(line)), rule.model && experiment(rule)];
}

function experiment(rule) {
  const editor = codeEditor(rule.text, { label: "Your version of the rule" }), result = resultOfEditor();
  let latest = 0;
  const check = async () => {
    const number = ++latest;
    const text = editor.read(), recorded = rule.recorded.find(each => withoutTrailingSpaces(each.text) === withoutTrailingSpaces(text));
    result.show({ verdict: box("plain", "TLC tries all runs. That can take a minute…") });
    const live = !recorded && await checkedLive(rule, text);
    if (number !== latest) return;  // its verdict would be taken for that of the later text
    const found = recorded?.result ?? live, why = rule.whys[rule.changes.findIndex(change => change[2] === recorded?.text)];
    result.show(verdictOfTlc(found, !!recorded, why ?? (found.verdict === "holds" && recorded?.text !== rule.text && STILL_HOLDS)));
  };
  const suggestion = ([old, replacement, text]) => row(button("Try", () => { editor.write(text); check(); }, { ariaLabel: `Try ${replacement} in place of ${old}` }),
    element("div.change", {}, "Replace", element("code", {}, old), "by", element("code", {}, replacement)));
  return [element("h2", {}, "Change it"), rule.changes.map(suggestion), editor.holder,
    row(button("Check with TLC", check, { className: "main" }), button("Start over", () => editor.write(rule.text))), result.picture];
}

async function checkedLive(rule, text) {
  const advice = "Only the suggested changes were checked in advance. To check your own, run vsync learn with the full installation, which has Java.";
  if (DATA.course.backend.pyodide) return { sentence: advice };
  return ask({ do: "check", rule: rule.name, model: rule.model, text }).catch(error => ({ sentence: error.message }));
}

// Explains the kinds of names that occur in these steps.
function legendOf(steps) {
  const kinds = [[/\bp\d/, "The processes are p1, p2 and so on."], [/\bs\d/, "The sites are s1, s2 and so on."],
    [/\bp\d-\d/, "p1-1 is the first message of p1."]];
  return kinds.filter(([name]) => name.test(String(steps))).map(([, sentence]) => sentence).join(" ");
}

// `why` is what the lesson says about the result.
function verdictOfTlc(found, isRecorded, why) {
  const [mood, title] = { holds: ["good", "It holds. "], violated: ["bad", "Violated. "] }[found.verdict] ?? ["plain", "Not checked. "];
  const step = ([action, ...changes]) => [element("code", {}, action), ` ${changes.join("; ")}`];
  const steps = found.steps && folded("The steps, and what each changes", list("ol", found.steps.map(step)));
  const actions = found.steps && list("ol", found.steps.map(([action]) => element("code", {}, action)));
  const names = found.playback && paragraph(legendOf(found.steps));
  return {
    verdict: box(mood, title, found.sentence, isRecorded && " This result was computed in advance.", why && prose(why)),
    run: found.playback ? element("div.pair", {}, viewerOf(found)) : actions,
    details: [names, found.violations?.map(explanation), steps],
  };
}
