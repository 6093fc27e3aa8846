// The editor for code: Ace, or a plain text area where that is not installed.
"use strict";

// Gives the element, and functions that read and replace its text. `onchange` gets each new text.
function codeEditor(text, { language, label, onchange = () => {} }) {
  const area = element("textarea", { value: text, rows: text.split("\n").length + 3, spellcheck: false, autocapitalize: "off",
    ariaLabel: label, oninput: () => onchange(area.value) });
  const holder = element("div", {}, area), editor = { holder, read: () => area.value, write: text => { area.value = text; } };
  const upgrade = async () => {
    for (const file of DATA.course.editor) await script(file);
    const place = element("div.editor", { textContent: area.value });
    fill(holder, place, element("small", {}, "Enter starts editing, and Esc leaves the editor."));
    const made = ace.edit(place, { mode: language && `ace/mode/${language}`, minLines: 8, maxLines: 40, fontSize: ".88rem", wrap: true,
      showPrintMargin: false, useWorker: false, enableKeyboardAccessibility: true, textInputAriaLabel: label });
    made.on("change", () => onchange(made.getValue()));
    Object.assign(editor, { read: () => made.getValue(), write: text => made.setValue(text, -1) });
  };
  if (DATA.course.editor.length) enqueue(upgrade);
  return editor;
}
