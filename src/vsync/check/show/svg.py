"""A diagram as a self-contained SVG file, without scripts or fonts.

Kinds of events differ in shape, not only in colour. The colours are those of Okabe and Ito, which colour-blind people
can tell apart. Events that violate a guarantee have a ring and a flag.
"""

import json
import textwrap
from collections.abc import Iterator, Sequence
from itertools import count
from typing import Final

from vsync.check.explanations.explain import Explanation
from vsync.check.show.diagram import TOP, Arrow, Band, Diagram, Gap, Label, Line, Spot
from vsync.check.show.layout import FLAG_WIDTH, PILL_PADDING
from vsync.check.show.markup import escape, quoteattr
from vsync.check.wording import told
from vsync.traces.format import (
    Crashed,
    Delivered,
    Installed,
    JoinAsked,
    Left,
    Marked,
    Multicasted,
    ServiceEvent,
    Stated,
    ToldSafe,
)
from vsync.traces.record import Record
from vsync.traces.writer import event_fields

WIDTH_MIN: Final = 640
LEFT: Final = 14
BAND_COLOURS: Final = 6
TITLE_LETTER, BOLD_LETTER, LETTER = 9.2, 8, 6.6
"""The average width of a letter in DejaVu Sans, the widest of the fonts."""
STYLE: Final = """
.diagram { font-family: system-ui, "Segoe UI", "DejaVu Sans", Helvetica, Arial, sans-serif; background: #fff; }
.diagram text { fill: #1b1b1b; font-size: 12px; }
.diagram .name { font-weight: 600; font-size: 13px; }
.diagram .detail { fill: #444; font-style: italic; } .diagram .note text { fill: #5b3a8c; }
.diagram .note circle { fill: #5b3a8c; }
.diagram .lifeline { stroke: #333; stroke-width: 1.6; }
.diagram .gone { stroke-dasharray: 2 4; stroke: #999; }
.diagram .flush { fill: url(#hatch); stroke: #333; stroke-width: .8; }
.diagram .band-0 { fill: #dcebf7; } .diagram .band-1 { fill: #fdeed6; } .diagram .band-2 { fill: #dbf1e8; }
.diagram .band-3 { fill: #f6e3ee; } .diagram .band-4 { fill: #f7f5d0; } .diagram .band-5 { fill: #e6e6f4; }
.diagram .hold { fill: #e69f00; }
.diagram .arrow { stroke: #0067a5; stroke-width: 1.3; fill: none; stroke-linejoin: round; }
.diagram .arrow.control { stroke: #666; stroke-width: 1; } .diagram .arrow.waiting { stroke-dasharray: 4 3; }
.diagram .arrow.marked { stroke: #b3401a; stroke-width: 2.2; } .diagram .arrow.moving { marker-end: none; }
.diagram .carried text { fill: #00548a; } .diagram .control text { fill: #444; }
.diagram .packet rect { fill: #fff3c2; stroke: #0067a5; }
.diagram .packet.held rect { fill: #ddd; stroke: #555; stroke-dasharray: 3 2; }
.diagram .travelling { fill: #0067a5; pointer-events: none; }
.diagram .curtain, .diagram .heads rect { fill: #fff; pointer-events: none; }
.diagram .multicast { fill: #0067a5; stroke: #0067a5; }
.diagram .deliver { fill: #fff; stroke: #0067a5; stroke-width: 2; }
.diagram .install { fill: #333; }
.diagram .crash { stroke: #a01010; stroke-width: 3; fill: none; }
.diagram .other { fill: #fff; stroke: #333; stroke-width: 1.6; }
.diagram .ring { fill: none; stroke: #b3401a; stroke-width: 3; }
.diagram .flag { fill: #b3401a; } .diagram .flagged { fill: #fff; font-weight: 700; }
.diagram .marked .label { fill: #8f2f0f; }
.diagram .gap { fill: #555; font-style: italic; }
.diagram .torn { stroke: #777; stroke-width: 1; stroke-dasharray: 1 4; }
"""
_DEFINITIONS: Final = (
    '<defs><pattern id="hatch" width="5" height="5" patternUnits="userSpaceOnUse" patternTransform="rotate(45)">'
    '<rect width="5" height="5" fill="#fff"/><rect width="2" height="5" fill="#333"/></pattern>'
    '<marker id="head" viewBox="0 0 10 10" refX="9" refY="5" markerWidth="7" markerHeight="7" orient="auto">'
    '<path d="M0 1 L10 5 L0 9 z" fill="#0067a5"/></marker>'
    '<marker id="head-control" viewBox="0 0 10 10" refX="9" refY="5" markerWidth="8" markerHeight="8" orient="auto">'
    '<path d="M0 1 L10 5 L0 9 z" fill="#666"/></marker>'
    '<marker id="head-marked" viewBox="0 0 10 10" refX="9" refY="5" markerWidth="6" markerHeight="6" orient="auto">'
    '<path d="M0 1 L10 5 L0 9 z" fill="#b3401a"/></marker></defs>'
)


def drawn(diagram: Diagram, record: Record, title: str) -> str:
    """Returns the diagram as an SVG element, without its style sheet."""
    numbers = count()
    parts = [
        f'<svg class="diagram" xmlns="http://www.w3.org/2000/svg" width="{diagram.width}" height="{diagram.height}" '
        f'viewBox="0 0 {diagram.width} {diagram.height}" role="group" aria-label={quoteattr(title)} '
        f'data-stops="{" ".join(map(str, diagram.stops or (TOP,)))}">',
        _DEFINITIONS,
        *map(_band, diagram.bands),
        *map(_line, diagram.lines),
        *(_arrow(arrow, numbers) for arrow in sorted(diagram.arrows, key=lambda arrow: arrow.marked)),
        *(_gap(gap, diagram.width) for gap in diagram.gaps),
        *map(_note, diagram.notes),
        *(_spot(spot, record) for spot in diagram.spots),
        "</svg>",
    ]
    return "\n".join(parts)


def as_file(diagram: Diagram, record: Record, title: str, explanation: Explanation | None) -> str:
    """Returns a whole SVG file: the title, the diagram and, if given, the explanation."""
    width = max(diagram.width, WIDTH_MIN)
    heading = textwrap.wrap(title, int((width - 2 * LEFT) / TITLE_LETTER))
    words = [] if explanation is None else _wrapped(explanation, width - 2 * LEFT)
    top = 16 + 20 * len(heading)
    height = top + diagram.height + 4 + 18 * len(words) + (20 if words else 0)
    inner = drawn(diagram, record, title).replace("<svg ", f'<svg y="{top}" ', 1)
    texts = "".join(
        f'<text x="{LEFT}" y="{24 + 20 * place}" style="font-size:15px;font-weight:600">{escape(piece)}</text>'
        for place, piece in enumerate(heading)
    ) + "".join(
        f'<text{" class=" + quoteattr("name") if bold else ""} x="{LEFT}" y="{top + diagram.height + 26 + 18 * place}">'
        f"{escape(piece)}</text>"
        for place, (piece, bold) in enumerate(words)
    )
    return (
        f'<svg class="diagram" xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" '
        f'viewBox="0 0 {width} {height}"><style>{STYLE}</style><rect width="100%" height="100%" fill="#fff"/>'
        f"{inner}\n{texts}</svg>\n"
    )


def _wrapped(explanation: Explanation, width: int) -> list[tuple[str, bool]]:
    """Returns an explanation as lines that fit the width, each with whether it is bold."""
    lines = [(f"{explanation.guarantee} is broken. {explanation.rule}", True)]
    lines += [(f"{step}.", False) for step in explanation.because]
    lines.append((f"However, {explanation.however}.", True))
    return [
        (piece, bold)
        for text, bold in lines
        for piece in textwrap.wrap(text, int(width / (BOLD_LETTER if bold else LETTER)))
    ]


# ------------------------------------------------------------------------------------------------- the parts


def _band(band: Band) -> str:
    return (
        f'<rect class="band band-{band.view % BAND_COLOURS}" x="{band.x}" y="{band.top}" width="{band.width}" '
        f'height="{band.bottom - band.top}" rx="3"/>{_labels([band.note] if band.note else [])}'
    )


def _line(line: Line) -> str:
    def part(kind: str, top: int, bottom: int) -> str:
        return f'<line class="{kind}" x1="{line.x}" y1="{top}" x2="{line.x}" y2="{bottom}"/>' if bottom > top else ""

    def bars(kind: str, title: str, spans: Sequence[tuple[int, int]]) -> list[str]:
        place = f'class="{kind}" x="{line.x - 4}" width="8"'
        return [
            f'<rect {place} y="{top}" height="{bottom - top}"><title>{title}</title></rect>' for top, bottom in spans
        ]

    parts = [
        f'<text class="name" x="{line.name.x}" y="{line.name.y}"><title>{escape(line.process)}</title>'
        f"{escape(line.name.text)}</text>",
        *bars("hold", "a message is held back", line.holds),
        part("lifeline", line.top, line.bottom),
        part("lifeline gone", TOP, line.top) if line.top > TOP + 20 else "",
        part("lifeline gone", line.bottom, line.site_bottom),
        *bars("flush", "flush", line.flushes),
    ]
    if line.excluded_by:
        parts.append(
            f'<g class="excluded"><title>{escape(line.process)} recorded no crash, but view {line.excluded_by} '
            f"excludes it</title>{excluded_mark(line.x, line.bottom)}{_labels(line.labels)}</g>"
        )
    return "".join(parts)


def excluded_mark(x: int, y: int) -> str:
    """Returns the mark at which the line of an excluded process ends: a crash, but fainter."""
    return f'<path class="crash" opacity=".5" d="M{x - 7} {y - 7} L{x + 7} {y + 7} M{x + 7} {y - 7} L{x - 7} {y + 7}"/>'


def _gap(gap: Gap, width: int) -> str:
    return (
        f'<rect x="0" y="{gap.y - 11}" width="{width}" height="22" fill="#fff" />'
        f'<line class="torn" x1="8" y1="{gap.y - 11}" x2="{width - 8}" y2="{gap.y - 11}"/>'
        f'<line class="torn" x1="8" y1="{gap.y + 11}" x2="{width - 8}" y2="{gap.y + 11}"/>'
        f'<text class="gap" x="{width // 2}" y="{gap.y + 4}" text-anchor="middle">{escape(gap.sentence)}</text>'
    )


def _arrow(arrow: Arrow, numbers: Iterator[int]) -> str:
    """Returns an arrow with its label. A packet in flight takes the next of the `numbers`."""
    (x1, y1), (x2, y2), labels = arrow.start, arrow.end, _labels(arrow.labels)
    kind = "marked" if arrow.marked else "carried" if arrow.has_message else "control"
    waits, head = arrow.fate in ("in flight", "held"), "head" if kind == "carried" else f"head-{kind}"
    more = "" if arrow.fate == "lost" else f' marker-end="url(#{head})"'
    more += f' data-from="{arrow.lines[0]}" data-to="{arrow.lines[1]}"' if arrow.lines else ""
    bend = min(y1 + 6, max(y1, y2))
    path = (
        f'<path class="arrow {kind}{" waiting" * waits}" d="M{x1} {y1} L{arrow.lane} {bend} V{y2} H{x2}" '
        f'data-course="{y1} {y2} {abs(x2 - arrow.lane)}"{more}><title>{escape(arrow.title)}</title></path>'
    )
    if arrow.fate == "lost":
        path += f'<path class="crash lost" style="stroke-width:2" d="M{x2 - 4} {y2 - 4} l8 8 m0 -8 l-8 8"/>'
    if not waits:
        return f'{path}<g class="{kind}">{labels}</g>' if labels else path
    first, last = arrow.labels[0], arrow.labels[-1]
    return (
        f'{path}<g class="packet{" held" * (arrow.fate == "held")}" data-number="{next(numbers)}" '
        f'data-forwards="{1 if x2 > x1 else -1}"><rect x="{first.x - PILL_PADDING}" y="{first.y - 11 - PILL_PADDING}" '
        f'width="{max(label.width for label in arrow.labels) + 2 * PILL_PADDING}" '
        f'height="{last.y - first.y + 14 + 2 * PILL_PADDING}" rx="6"/>{labels}</g>'
    )


def _note(note: Spot) -> str:
    return f'<g class="note"><circle cx="{note.x}" cy="{note.y}" r="3"/>{_labels(note.labels)}</g>'


def _spot(spot: Spot, record: Record) -> str:
    event, first = spot.event, spot.labels[0]
    assert event is not None
    source = json.dumps(record.fields.get(event.line, event_fields(event)), ensure_ascii=False, sort_keys=True)
    mark = (
        f'<circle class="ring" cx="{spot.x}" cy="{spot.y}" r="9"/>'
        f'<rect class="flag" x="{first.x - FLAG_WIDTH}" y="{first.y - 11}" width="17" height="14" rx="3"/>'
        f'<text class="flagged" x="{first.x - FLAG_WIDTH + 8.5}" y="{first.y}" text-anchor="middle">{spot.mark}</text>'
        if spot.mark
        else ""
    )
    description = f"line {event.line}: {told(event)}"
    message = getattr(event, "message", None)
    return (
        f'<g class="event{" marked" if spot.mark else ""}" id="line-{event.line}" tabindex="0" role="img" '
        f'aria-label={quoteattr(description)} data-line="{event.line}" data-told={quoteattr(told(event))} '
        f"data-process={quoteattr(event.process)} data-source={quoteattr(source)}"
        + (f" data-message={quoteattr(message)}" if message else "")
        + f"><title>{escape(description)}</title>{_shape(event, spot)}{mark}{_labels(spot.labels)}</g>"
    )


def _labels(labels: Sequence[Label]) -> str:
    return "".join(
        f'<text class="{"detail" if each.is_detail else "label"}" x="{each.x}" y="{each.y}">{escape(each.text)}</text>'
        for each in labels
    )


def _shape(event: ServiceEvent, spot: Spot) -> str:
    x, y = spot.x, spot.y
    match event:
        case Installed():
            kind = "other" if spot.foreign else "install"
            return f'<rect class="{kind}" x="{x - 8}" y="{y - 3}" width="16" height="6" rx="1.5"/>'
        case Multicasted():
            return f'<circle class="multicast" cx="{x}" cy="{y}" r="5.5"/>'
        case Delivered():
            return f'<circle class="deliver" cx="{x}" cy="{y}" r="5"/>'
        case Crashed():
            return f'<path class="crash" d="M{x - 7} {y - 7} L{x + 7} {y + 7} M{x + 7} {y - 7} L{x - 7} {y + 7}"/>'
        case Left():
            return f'<rect class="other" x="{x - 5}" y="{y - 5}" width="10" height="10"/>'
        case JoinAsked():
            return f'<path class="other" d="M{x} {y - 6} L{x + 6} {y + 5} L{x - 6} {y + 5} z"/>'
        case Stated() | ToldSafe():
            return f'<path class="other" d="M{x} {y - 6} L{x + 6} {y} L{x} {y + 6} L{x - 6} {y} z"/>'
        case Marked():
            return f'<line class="lifeline" x1="{x - 6}" y1="{y}" x2="{x + 6}" y2="{y}"/>'
