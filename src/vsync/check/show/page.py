"""A trace as a self-contained HTML page with diagrams, explanations and the line of each event.

The page works as a local file without a network. Its script highlights the message of the selected event and shows the
event's line, and plays the run. Without the script, the whole page can still be read and printed.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import Final

import attrs

from vsync.check.explanations.explain import Explanation
from vsync.check.show.diagram import Diagram
from vsync.check.show.markup import escape, quoteattr
from vsync.check.show.svg import STYLE, drawn, excluded_mark
from vsync.traces.format import Failure
from vsync.traces.record import Record


@attrs.frozen(kw_only=True)
class Sheet:
    """A diagram on the page, with its name and a note."""

    name: str
    note: str
    diagram: Diagram


PLAYER: Final = Path(__file__).with_name("player.js")
_PAGE_STYLE: Final = """
:root { color-scheme: light; }
* { box-sizing: border-box; }
body { margin: 0; font: 14px/1.45 system-ui, "Segoe UI", "DejaVu Sans", Helvetica, Arial, sans-serif; color: #1b1b1b;
  background: #f4f4f2; }
header { padding: 12px 20px; background: #fff; border-bottom: 1px solid #ccc; display: flex; flex-wrap: wrap;
  gap: 6px 22px; align-items: baseline; }
h1 { font-size: 18px; margin: 0; } h2 { font-size: 15px; margin: 0 0 6px; }
header p { margin: 0; color: #444; } label { margin-right: 6px; }
.player { position: sticky; top: 0; left: 0; display: flex; gap: 10px; padding: 6px 14px; background: #fff; }
.player input { flex: 1; } .player button { width: 5em; }
select, button { font: inherit; padding: 2px 6px; }
main { display: flex; gap: 16px; padding: 16px 20px; align-items: flex-start; }
.sheets { flex: 1 1 auto; min-width: 0; overflow: auto; background: #fff; border: 1px solid #ccc; border-radius: 6px;
  max-height: calc(100vh - 90px); }
.sheet > p { margin: 10px 14px 0; color: #555; } .sheet[hidden] { display: none; }
aside { flex: 0 0 370px; display: flex; flex-direction: column; gap: 14px; position: sticky; top: 16px;
  max-height: calc(100vh - 90px); overflow: auto; }
aside section { background: #fff; border: 1px solid #ccc; border-radius: 6px; padding: 12px 14px; }
.contradiction { border-left: 5px solid #b3401a; } .contradiction h2 { color: #8f2f0f; }
.failure { margin: 16px 20px 0; padding: 12px 14px; background: #fff; display: flex; flex-wrap: wrap; gap: 8px 40px; }
.failure td, .failure th { font-family: monospace; text-align: left; padding: 2px 20px 2px 0; overflow-wrap: anywhere; }
ol { margin: 8px 0; padding: 0; list-style: none; counter-reset: mark; }
ol li { display: flex; gap: 8px; margin: 3px 0; }
ol .number { flex: 0 0 20px; height: 20px; border-radius: 4px; background: #b3401a; color: #fff; font-weight: 700;
  font-size: 12px; text-align: center; line-height: 20px; }
a { color: #00548a; } .argument p { margin: 6px 0; } .argument .however { font-weight: 600; }
pre { white-space: pre-wrap; overflow-wrap: anywhere; background: #f4f4f2; padding: 8px; border-radius: 4px;
  font-size: 12px; margin: 6px 0 0; }
.event { cursor: pointer; outline: none; }
.event:focus .label, .event:hover .label, .event.pinned .label { text-decoration: underline; }
.event:focus-visible > :nth-child(2), .event.pinned > :nth-child(2) { stroke: #000; stroke-width: 3.5; }
.diagram.lit .event:not(.lit) { opacity: .38; } .diagram.lit .arrow:not(.lit) { opacity: .12; }
.diagram .arrow.lit { opacity: 1; stroke-width: 2.4; }
.legend { display: grid; grid-template-columns: 34px 1fr; gap: 4px 8px; align-items: center; font-size: 13px; }
.legend svg { display: block; }
kbd { border: 1px solid #999; border-radius: 3px; padding: 0 4px; font-size: 12px; background: #f4f4f2; }
@media (max-width: 900px) { main { flex-direction: column; } aside { position: static; flex-basis: auto; width: 100%;
  max-height: none; } .sheets { width: 100%; } }
@media print {
  body { background: #fff; } main { display: block; padding: 0; } select, .keys, .details, .player { display: none; }
  .sheets, aside, aside section { border: 0; max-height: none; overflow: visible; position: static; }
  .sheets svg { max-width: 100%; height: auto; } .event { break-inside: avoid; }
  * { -webkit-print-color-adjust: exact; print-color-adjust: exact; }
}
"""

_SCRIPT: Final = """
"use strict";
const told = document.getElementById("told"), source = document.getElementById("source");
const events = () => [...document.querySelectorAll(".sheet:not([hidden]) .event")];
let pinned = null;
function show(event) {
  told.textContent = "Line " + event.dataset.line + ": " + event.dataset.told + ".";
  source.textContent = event.dataset.source; source.hidden = false;
  const diagram = event.closest(".diagram"), message = event.dataset.message;
  dim();
  if (!message) return;
  diagram.classList.add("lit");
  const lines = new Set();
  for (const other of diagram.querySelectorAll(".event"))
    if (other.dataset.message === message) { other.classList.add("lit"); lines.add(other.dataset.line); }
  for (const arrow of diagram.querySelectorAll(".arrow"))
    if (lines.has(arrow.dataset.from) && lines.has(arrow.dataset.to)) arrow.classList.add("lit");
}
function dim() {
  for (const lit of document.querySelectorAll(".lit")) lit.classList.remove("lit");
}
function rest() { if (pinned) show(pinned); else dim(); }
function pin(event) {
  if (pinned) pinned.classList.remove("pinned");
  pinned = pinned === event ? null : event;
  if (pinned) { pinned.classList.add("pinned"); }
  rest();
}
for (const event of document.querySelectorAll(".event")) {
  event.addEventListener("mouseenter", () => show(event));
  event.addEventListener("mouseleave", rest);
  event.addEventListener("focus", () => show(event));
  event.addEventListener("blur", rest);
  event.addEventListener("click", () => pin(event));
}
document.addEventListener("keydown", key => {
  const here = document.activeElement;
  if (key.key === "Escape") { if (pinned) pin(pinned); return; }
  if (!here || !here.classList.contains("event")) return;
  if (key.key === "Enter" || key.key === " ") { pin(here); key.preventDefault(); return; }
  const step = { ArrowDown: 1, ArrowUp: -1, ArrowRight: 1, ArrowLeft: -1 }[key.key];
  if (!step) return;
  const own = key.key === "ArrowDown" || key.key === "ArrowUp"
    ? events().filter(event => event.dataset.process === here.dataset.process)
    : events().filter(event => event.dataset.message === here.dataset.message);
  const next = own[own.indexOf(here) + step];
  if (next) { next.focus(); next.scrollIntoView({ block: "nearest", inline: "nearest" }); }
  key.preventDefault();
});
for (const link of document.querySelectorAll("a[data-line]"))
  link.addEventListener("click", click => {
    const event = events().find(each => each.dataset.line === link.dataset.line);
    if (!event) return;
    click.preventDefault(); event.focus(); event.scrollIntoView({ block: "center", inline: "center" });
  });
for (const svg of document.querySelectorAll(".sheet > svg"))
  svg.before(new Player(svg, svg.closest(".sheets")).controls);
const choice = document.getElementById("group");
if (choice) choice.addEventListener("change", () => {
  for (const sheet of document.querySelectorAll(".sheet")) sheet.hidden = sheet.dataset.name !== choice.value;
});
"""


def as_page(
    sheets: Sequence[Sheet],
    record: Record,
    title: str,
    verdict: str,
    explanations: Sequence[Explanation],
    failure: Failure | None = None,
) -> str:
    """Returns the page, which opens with the first of the sheets."""
    chooser = ""
    if len(sheets) > 1:
        options = "".join(f"<option value={quoteattr(sheet.name)}>{escape(sheet.name)}</option>" for sheet in sheets)
        chooser = f'<p><label for="group">Group</label><select id="group">{options}</select></p>'
    return "\n".join(
        (
            '<!DOCTYPE html>\n<html lang="en"><head><meta charset="utf-8">',
            '<meta name="viewport" content="width=device-width, initial-scale=1">',
            f"<title>{escape(title)}</title><style>{STYLE}{_PAGE_STYLE}</style></head><body>",
            f"<header><h1>{escape(title)}</h1><p>{escape(verdict)}</p>{chooser}</header>",
            *([_failure(failure)] if failure else []),
            '<main><div class="sheets">',
            *(_sheet(sheet, record, hidden=place > 0) for place, sheet in enumerate(sheets)),
            "</div><aside>",
            *(_contradiction(each, numbered=each is explanations[0]) for each in explanations),
            '<section class="details"><h2>Event</h2><p id="told" aria-live="polite">Point at an event, or click it, '
            'to see its line.</p><pre id="source" hidden></pre></section>',
            _LEGEND,
            f"</aside></main><script>{PLAYER.read_text(encoding='utf-8')}{_SCRIPT}</script></body></html>\n",
        )
    )


def _failure(failure: Failure) -> str:
    steps = "".join(f"<li>{number}. {escape(step)}</li>" for number, step in enumerate(failure.steps, start=1))
    tags = ("td" if place else "th" for place in range(len(failure.table)))
    rows = (
        f"<tr><{tag}>{escape(one)}<{tag}>{escape(other)}" for tag, (one, other) in zip(tags, failure.table, strict=True)
    )
    table = f"<div><h2>Where the states diverge</h2><table>{''.join(rows)}</table></div>" if failure.table else ""
    return f'<section class="failure contradiction"><div><h2>The run</h2><ol>{steps}</ol></div>{table}</section>'


def _sheet(sheet: Sheet, record: Record, *, hidden: bool) -> str:
    note = f"<p>{escape(sheet.note)}</p>" if sheet.note else ""
    svg = drawn(sheet.diagram, record, sheet.name)
    return f'<div class="sheet" data-name={quoteattr(sheet.name)}{" hidden" if hidden else ""}>{note}{svg}</div>'


def _contradiction(explanation: Explanation, *, numbered: bool) -> str:
    group = f" in group {explanation.group}" if explanation.group else ""
    items = "".join(
        f'<li><span class="number">{number if numbered else "·"}</span><span><a href="#line-{event.line}" '
        f'data-line="{event.line}">line {event.line}</a> {escape(event.sentence)}</span></li>'
        for number, event in enumerate(explanation.events, start=1)
    )
    steps = "".join(f"<p>{escape(step)}.</p>" for step in explanation.because)
    return (
        f'<section class="contradiction"><h2>{escape(explanation.guarantee)} is broken{escape(group)}</h2>'
        f"<p>{escape(explanation.rule)}</p><ol>{items}</ol>"
        f'<div class="argument">{steps}<p class="however">However, {escape(explanation.however)}.</p>'
        "</div></section>"
    )


def _key(shape: str, words: str) -> str:
    return f'<svg class="diagram" width="34" height="20" viewBox="0 0 34 20" aria-hidden="true">{shape}</svg>{words}'


_LEGEND: Final = (
    '<section><h2>Legend</h2><div class="legend">'
    + _key('<circle class="multicast" cx="17" cy="10" r="5.5"/>', "<span>multicast</span>")
    + _key('<circle class="deliver" cx="17" cy="10" r="5"/>', "<span>deliver; an arrow leads from the multicast</span>")
    + _key(
        '<rect class="install" x="6" y="7" width="22" height="6" rx="1.5"/>',
        "<span>install a view: a band begins</span>",
    )
    + _key('<path stroke="#666" d="M3 10 H31"/>', "<span>a packet without a message</span>")
    + _key(
        '<path class="arrow" d="M3 10 H26"/><path class="crash" d="M22 6 l8 8 m0 -8 l-8 8"/>',
        "<span>a lost packet</span>",
    )
    + _key('<path class="arrow waiting" d="M3 10 H31"/>', "<span>a packet that is still in flight</span>")
    + _key('<path class="lifeline gone" d="M17 0 V20"/>', "<span>the process is not a member; its node may run</span>")
    + _key('<path class="crash" d="M10 3 L24 17 M24 3 L10 17"/>', "<span>crash</span>")
    + _key(excluded_mark(17, 10), "<span>no crash was recorded, but a view excludes the process</span>")
    + _key('<rect class="other" x="12" y="5" width="10" height="10"/>', "<span>leave</span>")
    + _key('<path class="other" d="M17 4 L23 15 L11 15 z"/>', "<span>ask to join</span>")
    + _key(
        '<path class="other" d="M17 4 L23 10 L17 16 L11 10 z"/>',
        "<span>state of the group, or a message is known to be stable</span>",
    )
    + _key('<rect class="flush" x="13" y="1" width="8" height="18"/>', "<span>flush, until the next view</span>")
    + _key(
        '<rect class="hold" x="13" y="1" width="8" height="18"/>',
        "<span>a message has arrived, and is held back</span>",
    )
    + _key('<circle class="ring" cx="17" cy="10" r="8"/>', "<span>an event that contradicts the guarantee</span>")
    + '</div><p class="keys"><kbd>Tab</kbd> to an event; <kbd>↑</kbd> <kbd>↓</kbd> along its process, <kbd>←</kbd> '
    "<kbd>→</kbd> along its message; <kbd>Enter</kbd> pins it. Time runs downwards. Each "
    "event stands below the events that precede it.</p></section>"
)
