"""A run as a self-contained HTML page: the viewer, with the explanation of a violation and the lines of each step.

The page works as a local file without a network. Its files are in `assets/`, and the lessons use those of the viewer.
"""

import json
import re
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final, NamedTuple

import attrs

from vsync.check.explanations.explain import Explanation
from vsync.check.show.legend import legend, protocol_rules
from vsync.check.show.markup import escape, quoteattr
from vsync.check.show.model import Model
from vsync.check.show.playback import playback_in_pieces
from vsync.check.show.style import page_rules
from vsync.traces.format import Divergence, Failure

ASSETS: Final = Path(__file__).with_name("assets")
OF_A_TRACE: Final = '<meta name="generator" content="vsync show">'
"""The tag that identifies a page as drawn from a trace alone, so that it can be drawn again from that trace.

The page of a TLA+ model's run lacks this tag, because it has more information than its trace.
"""


@attrs.frozen(kw_only=True)
class Sheet:
    """One run that a page can display, such as the events of one group. The reader chooses between a page's sheets.

    `steps` is the range of steps to include, or None for all.
    """

    name: str
    model: Model
    note: str = ""
    steps: range | None = None
    opens_at_end: bool = False
    """Whether the page opens at the last step, because the run ends with a failure that its events may not show."""
    opens_at: int | None = None
    """The index of the step at which the user has asked the page to open, if any."""
    linked_step: int | None = None
    """The number of a step, counted from 1. A mention of this step in the verdict becomes a link to the step."""

    def draws(self, line: int) -> bool:
        """Returns whether this sheet includes the event on the given line of the trace."""
        step = self.model.step_of.get(line)
        return step is not None and (not self.steps or step in self.steps)


class Section(NamedTuple):
    """A titled section of the text in a page's sidebar. Its lines are displayed with their indentation."""

    title: str
    lines: Sequence[str]


def viewer_style() -> str:
    """Returns the style sheet of the viewer and its pictures."""
    return page_rules() + _asset("viewer.css")


def as_page(
    sheets: Sequence[Sheet],
    title: str,
    verdict: str,
    explanations: Sequence[Explanation] = (),
    failure: Failure | None = None,
    *,
    sections: Sequence[Section] = (),
) -> str:
    """Returns the HTML of a self-contained page with the viewer. The page opens with the first of the `sheets`."""
    return "".join(page_in_pieces(sheets, title, verdict, explanations, failure, sections=sections))


def page_in_pieces(
    sheets: Sequence[Sheet],
    title: str,
    verdict: str,
    explanations: Sequence[Explanation],
    failure: Failure | None,
    *,
    sections: Sequence[Section] = (),
    head: str = "",
) -> Iterator[str]:
    """Yields the text of the page while it is drawn, so that a long one need not be in memory."""
    chooser = ""
    if len(sheets) > 1:
        options = "".join(f"<option>{escape(sheet.name)}</option>" for sheet in sheets)
        chooser = f'<label>Group <select id="group">{options}</select></label>'
    legend_state = "" if explanations or failure or sections else " open"
    yield "\n".join(
        (
            '<!DOCTYPE html>\n<html lang="en"><head><meta charset="utf-8">',
            f'<meta name="viewport" content="width=device-width, initial-scale=1">{head}',
            f"<title>{escape(title)}</title><style>{viewer_style()}{_asset('page.css')}</style></head><body>",
            f"<header><h1>{escape(title)}</h1><p>{_with_link(_with_code(verdict), sheets[0])}</p>{chooser}",
            '<button id="dark" aria-pressed="false">Dark</button></header>',
            "<noscript>This page needs JavaScript. A picture does not: vsync show -o FILE.svg</noscript>",
            '<main><div id="run"></div><aside>',
            _divergence(failure.divergence, sheets[0]) if failure and failure.divergence else "",
            _failure(failure) if failure else "",
            *(_contradiction(each, sheets[0], numbered=each is explanations[0]) for each in explanations),
            *map(_section, sections),
            '<p id="note"></p>',
            _about_the_step(sheets[0].model),
            # Beside a run that breaks them, the rules of the correct protocols would mislead.
            "" if sheets[0].opens_at_end or explanations else protocol_rules(sheet.model for sheet in sheets),
            f"<details{legend_state}><summary>Legend and keys</summary>{legend()}",
            "<p><kbd>←</kbd> <kbd>→</kbd> one step; <kbd>Page Up</kbd> <kbd>Page Down</kbd> to the next view or "
            "failure; <kbd>Home</kbd> <kbd>End</kbd>. Click the history, or a mark above the slider, to go there.</p>",
            "</details></aside></main>\n",
        )
    )
    for sheet in sheets:
        yield from _data(sheet)
    yield f"<script>{_asset('viewer.js')}{_asset('page.js')}</script></body></html>\n"


def _asset(name: str) -> str:
    return (ASSETS / name).read_text(encoding="utf-8")


def _with_code(text: str) -> str:
    """Escapes a text for HTML, and wraps each part in backticks in a `<code>` element."""
    return re.sub(r"`([^`]+)`", r"<code>\1</code>", escape(text))


def _with_link(verdict: str, sheet: Sheet) -> str:
    """Returns the HTML text `verdict`, with its last mention of `sheet.linked_step` turned into a link to that step."""
    number = sheet.linked_step
    before, mention, after = verdict.rpartition(f"step {number}")
    if number is None or not mention or number > len(sheet.model.steps):
        return verdict
    return f'{before}<a href="#step-{number}" data-step-index="{number - 1}">{mention}</a>{after}'


def _section(section: Section) -> str:
    lines = "".join(f"<p>{escape(line)}</p>" for line in section.lines)
    return f'<section class="lines"><h2>{escape(section.title)}</h2>{lines}</section>'


def _data(sheet: Sheet) -> Iterator[str]:
    """Yields, in pieces, the `<script>` element with the JSON data from which the viewer shows the steps of a sheet."""
    playback, chunks = playback_in_pieces(sheet.model, sheet.steps, is_for_file=True)
    if sheet.opens_at is not None:
        playback["opens_at"] = sheet.opens_at - (sheet.steps[0] if sheet.steps else 0)
    elif sheet.opens_at_end and not playback["marked"]:
        playback["opens_at"] = playback["count"] - 1
    yield f'<script class="playback" type="application/json" data-note={quoteattr(_with_code(sheet.note))}>'
    yield _json(playback).removesuffix("}") + ',"chunks":['
    for number, chunk in enumerate(chunks):
        yield ("," if number else "") + _json(chunk)
    yield "]}</script>\n"


def _json(value: object) -> str:
    text = json.dumps(value, separators=(",", ":"))
    return text.replace("<", "\\u003c")  # a name or a body may contain what would end the script element


def _about_the_step(model: Model) -> str:
    """Returns the empty HTML section in which the viewer shows the trace's lines for the current step.

    If the run has no trace, the section shows the step's full caption instead, since the caption may be truncated
    elsewhere.
    """
    if not model.has_trace:
        return '<section><h2>This step</h2><p id="whole"></p></section>'
    state = "" if model.names.known or model.names.by_node else " open"  # the lines have addresses in place of names
    return f'<details{state}><summary>This step in the trace</summary><dl id="sources"></dl></details>'


def _divergence(divergence: Divergence, sheet: Sheet) -> str:
    """Returns the HTML section that explains the first divergence of a run, and lists the steps that are involved.

    A step that is highlighted in the diagram gets the same number here, and a link.
    """
    model = sheet.model
    marked = [line for line in model.marks if sheet.draws(line) and not model.has_trace]
    lines = {model.steps[model.step_of[line]].number: line for line in marked}
    items = ""
    for number, text in divergence.steps:
        mark, step = "·", f"step {number}"
        if line := lines.get(number):
            mark, step = str(model.marks[line]), f'<a href="#line-{line}" data-line="{line}">{step}</a>'
        items += f'<li><b class="number">{mark}</b><span>{step} {escape(text)}</span>'
    return (
        f'<section class="contradiction"><h2>The first divergence</h2><p>{escape(divergence.sentence)}</p>'
        f'<ol class="events">{items}</ol><p class="however">{escape(" ".join(divergence.advice))}</p></section>'
    )


def _failure(failure: Failure) -> str:
    steps = "".join(f"<p>{escape(step)}</p>" for step in failure.steps)
    tags = ("td" if place else "th" for place in range(len(failure.table)))
    rows = (
        f"<tr><{tag}>{escape(one)}<{tag}>{escape(other)}" for tag, (one, other) in zip(tags, failure.table, strict=True)
    )
    table = f"<h2>Where the states diverge</h2><table>{''.join(rows)}</table>" if failure.table else ""
    return f'<section class="failure contradiction">{table}<h2>The run</h2>{steps}</section>'


def _contradiction(explanation: Explanation, sheet: Sheet, *, numbered: bool) -> str:
    model = sheet.model
    group = f" in group {explanation.group}" if explanation.group else ""
    items = ""
    for number, event in enumerate(explanation.events, start=1):
        line = f"line {event.line}"
        if not model.has_trace:
            step = model.index.step_of(event.line)
            line = "in another group:" if step is None else f"step {step + 1}"
        if numbered and sheet.draws(event.line):  # the history marks the events of one violation only
            line = f'<a href="#line-{event.line}" data-line="{event.line}">{line}</a>'
        items += f'<li><b class="number">{number if numbered else "·"}</b><span>{line} {escape(event.sentence)}</span>'
    steps = "".join(f"<p>{escape(step)}.</p>" for step in explanation.because)
    return (
        f'<section class="contradiction"><h2>{escape(explanation.guarantee)} is broken{escape(group)}</h2>'
        f'<p>{_with_code(explanation.rule)}</p><ol class="events">{items}</ol>'
        f'{steps}<p class="however">However, {escape(explanation.however)}.</p></section>'
    )
