// Keeps what the student has done: in a file of the user if vsync learn serves the page (student_work.py), and else in the browser.
"use strict";

const NOT_KEPT = "Your latest work is not saved, so copy any text that you need.";
const NOT_READ = "Your saved work cannot be read.";
// The version in student_work.py. The browser has no file to name it, so each run does.
const WORK_VERSION = 2;
const hasServer = !DATA.course.backend.pyodide;
let storedWork = {}, sending = Promise.resolve();
let isExchangeWaiting = false;  // one that has not begun takes later changes along
// What the server has not confirmed. The browser keeps that too, so a reload cannot overtake it.
const UNSENT = `unsent ${DATA.course.backend.course}`;
const unsent = new Map(hasServer && remembered(UNSENT) || []);

// "won 4" is stored as "won 04-causal", since the number changes when a teacher puts another lesson before this one.
const storedAs = key => key.replace(/^(\w+) (\d+)/, (_, kind, number) => `${kind} ${DATA.course.lessons[number - 1].name}`);

// Releases up to 0.12.0 kept all work in the browser, under the numbers.
function kept(key) {
  const name = storedAs(key);
  return keptAs(name) ?? remembered(key);
}

const keptAs = name => (unsent.has(name) ? unsent.get(name) : storedWork[name] ?? remembered(name));

// The values of all keys that begin with this text.
function keptUnder(start) {
  const names = new Set([...unsent.keys(), ...Object.keys(storedWork), ...namesInBrowser()]);
  return [...names].filter(name => name.startsWith(storedAs(start))).map(keptAs).filter(Boolean);
}

function namesInBrowser() {
  try {
    return hasServer ? [] : Object.keys(localStorage).filter(name => name.startsWith("vsync ")).map(name => name.slice("vsync ".length));
  } catch {
    return [];
  }
}

// Like `remembered`, for a value that survives a reload, but that no other tab sees.
function inThisTab(key, value) {
  try {
    if (value !== undefined) sessionStorage.setItem(`vsync ${key}`, JSON.stringify(value));
    return JSON.parse(sessionStorage.getItem(`vsync ${key}`));
  } catch {
    return value;
  }
}

// Tells the other tabs of this address that work was saved. Those of another server find out when they get the focus.
const otherTabs = new BroadcastChannel("vsync work");

// The value null deletes a key.
function keep(key, value) {
  const name = storedAs(key);
  unsent.set(name, value);
  if (hasServer) {
    remembered(UNSENT, [...unsent]);
    exchangeWork();
  } else {
    if (isStoredInBrowser(name, value)) unsent.delete(name);
    warnOfLoss(unsent.size && "This browser does not let the page store anything more.");
    otherTabs.postMessage("saved");
  }
}

function isStoredInBrowser(key, value) {
  remembered(key, value);
  return JSON.stringify(remembered(key)) === JSON.stringify(value);
}

// Sends the changes, and gets all the work, since another tab may have added to it.
function exchangeWork() {
  const exchange = async () => {
    isExchangeWaiting = false;
    const changes = [...unsent];
    storedWork = (await ask({ do: "keep", changes: {} })).work;  // this succeeds on a full disk, too
    if (changes.length) storedWork = (await ask({ do: "keep", changes: Object.fromEntries(changes) })).work;
    for (const [key, value] of changes) if (unsent.get(key) === value) unsent.delete(key);
    remembered(UNSENT, [...unsent]);
    warnOfLoss("");
    if (changes.length) otherTabs.postMessage("saved");
  };
  if (hasServer && !isExchangeWaiting) {
    isExchangeWaiting = true;
    sending = sending.then(exchange).catch(error => warnOfLoss(error.message));
  }
  return sending;
}

function warnOfLoss(cause) {
  byId("unsaved").textContent = cause ? `${unsent.size ? NOT_KEPT : NOT_READ} ${cause}` : "";
  onbeforeunload = cause && unsent.size ? event => event.preventDefault() : null;
}
