// What all scripts of the page use: elements (built on those of viewer.js), data, and jobs.
// They are plain scripts, because a page that is opened from disk may load no modules.
"use strict";

const DATA = {};
const SERVER_GONE = "The server has stopped, or has a new address. If it is vsync learn, start it and open the address that it prints: your saved work is there.";

const button = (text, onclick, more) => element("button", { onclick, name: text, ...more }, text);
const row = (...children) => element("div.row", {}, children);
const paragraph = (...children) => element("p", {}, children);
const prose = html => element("div", { innerHTML: html });
const list = (tag, items, more) => element(tag, more, items.map(item => element("li", {}, item)));
const box = (mood, title, ...children) => element(`div.box.${mood}`, {}, element("b", {}, title), children);
const hasModifier = event => event.altKey || event.ctrlKey || event.metaKey || event.shiftKey;
const notice = text => { byId("notice").textContent = text; };
const speak = text => { byId("spoken").textContent = text; };

// A part that the reader can open. It stays open when it is drawn again.
const unfolded = new Set();
function folded(title, ...children) {
  const ontoggle = event => unfolded[event.target.open ? "add" : "delete"](title);
  return element("details", { open: unfolded.has(title), ontoggle }, element("summary", {}, title), children);
}

const foldedIfLarge = (...children) =>
  element("details.prose", { open: !document.documentElement.matches(".large") }, element("summary", {}, "Text"), children);

const scripts = new Map();
function script(src) {
  if (!scripts.has(src)) scripts.set(src, new Promise((onload, fail) => {
    const onerror = () => { scripts.delete(src); fail(new Error(`${src} cannot be loaded. ${SERVER_GONE}`)); };
    document.head.append(element("script", { src, onload, onerror }));
  }));
  return scripts.get(src);
}

// The data in the script of this name.
const loaded = name => script(`${name}.js`).then(() => DATA[name]);

// Does one job after the other, so that no quick click is lost, and tells what goes wrong.
let jobs = Promise.resolve(), jobsLeft = 0;
function enqueue(job) {
  const busy = change => { document.querySelector("main").ariaBusy = (jobsLeft += change) > 0; };
  busy(+1);
  jobs = jobs.then(() => notice("")).then(job).catch(error => notice(error.message)).then(() => busy(-1));
}
