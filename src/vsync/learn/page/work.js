// Keeps what the student has done: in a file of the user if vsync learn serves the page (student_work.py), and else in the browser.
"use strict";

const NOT_KEPT = "Your latest work is not saved, so copy any text that you need.";
const hasServer = !DATA.course.backend.pyodide;
let storedWork = {}, sending = Promise.resolve();
// What the server has not confirmed. The browser keeps that too, so a reload cannot overtake it.
const UNSENT = `unsent ${DATA.course.backend.course}`;
const unsent = new Map(hasServer && remembered(UNSENT) || []);

// "won 4" is stored as "won 04-causal", since the number changes when a teacher puts another lesson before this one.
const storedAs = key => key.replace(/^(\w+) (\d+)/, (_, kind, number) => `${kind} ${DATA.course.lessons[number - 1].name}`);

// Releases up to 0.12.0 kept all work in the browser, under the numbers.
function kept(key) {
  const name = storedAs(key);
  return unsent.get(name) ?? storedWork[name] ?? remembered(name) ?? remembered(key);
}

function keep(key, value) {
  const name = storedAs(key);
  unsent.set(name, value);
  if (hasServer) {
    remembered(UNSENT, [...unsent]);
    exchangeWork();
  } else {
    if (isStoredInBrowser(name, value)) unsent.delete(name);
    warnOfLoss(unsent.size && "This browser does not let the page store anything more.");
  }
}

function isStoredInBrowser(key, value) {
  remembered(key, value);
  return JSON.stringify(remembered(key)) === JSON.stringify(value);
}

// Sends the changes, and gets all the work, since another tab may have added to it.
function exchangeWork() {
  const exchange = async () => {
    const changes = [...unsent];
    storedWork = (await ask({ do: "keep", changes: {} })).work;  // this succeeds on a full disk, too
    if (changes.length) storedWork = (await ask({ do: "keep", changes: Object.fromEntries(changes) })).work;
    for (const [key, value] of changes) if (unsent.get(key) === value) unsent.delete(key);
    remembered(UNSENT, [...unsent]);
    warnOfLoss("");
  };
  if (hasServer) sending = sending.then(exchange).catch(error => warnOfLoss(unsent.size && error.message));
  return sending;
}

function warnOfLoss(cause) {
  byId("unsaved").textContent = cause ? `${NOT_KEPT} ${cause}` : "";
  onbeforeunload = cause ? event => event.preventDefault() : null;
}
