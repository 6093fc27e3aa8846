// An editor whose text is kept, with a verdict that is about that text alone. Exercises and rules use it.
"use strict";

class Workbench {
  static checks = new Map();  // the last of each key, so that a look at another step does not lose it
  static latest = null;

  // `check` is given a text, and gives a function that makes what `resultOfEditor` shows. `waiting` stands there meanwhile.
  // `lookUp` gives such a function at once, if the result for that text was computed in advance.
  constructor(key, original, { check, lookUp, waiting, ...options }) {
    Object.assign(this, { key, original, check, lookUp, waiting, result: resultOfEditor(), offered: [original] });
    this.editor = codeEditor(kept(key) ?? original, { ...options, onchange: text => this.changed(text) });
    this.undo = button("Back to your text", () => this.replace(kept(`${key} replaced`)), { disabled: !kept(`${key} replaced`) });
    this.startOver = button("Start over", () => this.replace(original));
    Workbench.latest = this;
    queueMicrotask(() => this.show());  // when the caller has placed it
  }

  // Takes the text that another tab has written since. Otherwise the next key would put the old text in its place.
  catchUp() {
    const own = this.editor.read(), text = kept(this.key) ?? own;
    if (text !== own) this.editor.write(text);
  }

  changed(text) {
    keep(this.key, text);
    if (Workbench.checks.has(this.key)) this.show({ scrolls: false });  // the student is typing
  }

  // Puts another text into the editor. Unless the old one is among those that the page has `offered`, it can be had back.
  replace(text) {
    const old = this.editor.read();
    if (old !== text && !this.offered.includes(old)) keep(`${this.key} replaced`, old);
    this.undo.disabled = !kept(`${this.key} replaced`);
    this.editor.write(text);
  }

  // Text that is submitted during a check is checked next, unless a later one has taken its place by then.
  submit = () => {
    const before = Workbench.checks.get(this.key), text = this.editor.read(), own = { text, shown: this.lookUp?.(text) };
    own.done = Promise.resolve(before?.done).then(async () => {
      if (Workbench.checks.get(this.key) === own) own.shown ??= await this.check(text);
    });
    Workbench.checks.set(this.key, own);
    this.show();
  };

  show(options) {
    const last = Workbench.checks.get(this.key);
    if (!last || !this.result.words.isConnected) return;
    if (last.text !== this.editor.read()) return this.result.clear("The text has changed since its last check.");
    if (last.shown) return this.result.show(last.shown(), options);
    this.result.show({ verdict: box("plain", this.waiting) }, options);
    last.done.then(() => last === Workbench.checks.get(this.key) && this.show());
  }
}
