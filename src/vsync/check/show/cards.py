"""Draws the state of one process as a card: its view, what it waits for, and what it has delivered."""

from collections.abc import Sequence
from functools import lru_cache
from typing import Final

from msgspec import Struct

from vsync.check.show.labels import (
    HUGE,
    NORMAL,
    SMALL,
    cross,
    cut,
    cut_among,
    text_at,
    tick,
    tooltip,
    width_of,
    wrapped,
)
from vsync.check.show.mechanism import Round, Waiting
from vsync.check.show.model import Model, ProcessState
from vsync.check.show.seating import CROWD

PADDING: Final = 10
HEADER: Final = 40
ROW: Final = 26
LINE: Final = 18
INDENT: Final = 96
"""Where the content of a row begins, to the right of its caption."""
COUNT_WIDTH: Final = 32
"""The width in pixels that is reserved for the count of earlier deliveries, such as "12 +"."""
WAITING_MAX: Final = 3
FACTS_MAX: Final = 8


FLUSH_HEIGHT: Final = HEADER + 4 * ROW + 6
"""The height of a card during a flush, with rows for deliveries, retained copies and the flush's two rounds."""


Content = tuple[str, int]
"""The SVG of a card's rows, relative to the card's top left corner, and the height that the card needs."""


class Chip(Struct, frozen=True):
    """A small labelled shape in a row of a card, such as the name of a message: its SVG, and its width in pixels."""

    svg: str
    width: int


def frame(state: ProcessState, model: Model, width: int, height: int) -> str:
    """Returns the SVG of a card's border and heading, with the name and the view of the process.

    The caller passes the same `height` at every step of a run, so that the layout does not jump.
    """
    kind = "card flushing" if state.is_flushing else "card"
    if state.is_gone:
        kind = "card ended"
    size, classes = (HUGE, "huge") if len(state.name) < 4 else (NORMAL, "")
    name, view = cut_among(state.name, model.seats, width // 2, size), view_text(state, model)
    badge = max(32, width_of(name, size, bold=True) + 12)
    right, room = width - PADDING, width - 2 * PADDING - badge
    parts = [f'<rect class="{kind}" width="{width}" height="{height}" rx="12"/><g>{tooltip(f"{state.name}: {view}")}']
    if state.is_flushing:
        parts.append(f'<path class="busy" d="M1 {HEADER}V12q0 -11 11 -11H{width - 12}q11 0 11 11V{HEADER}z"/>')
    parts += (
        f'<rect class="{"head" if state.has_ended else "ink"}" x="6" y="4" width="{badge}" height="32" rx="16"/>',
        text_at(6 + badge // 2, 20 + size * 7 // 20, name, f"{classes} bold middle paper"),
    )
    if state.install and state.status == "member" and width_of(view, NORMAL) > room:
        short = f"view {state.install.view.id or ''}"
        counted = f"{short} ({len(state.install.view.members)} members)"
        view = counted if width_of(counted, NORMAL) <= room else short
    if state.has_ended:
        parts += (
            cross(right - width_of(view, NORMAL, bold=True) - 12, 20, 6),
            text_at(right, 26, view, "end bold bad"),
        )
    elif state.is_flushing:
        is_numbered = state.inside.flushes_for and not state.inside.is_site_view  # a site view's number may differ
        flushing = f"flushing for view {state.inside.flushes_for}" if is_numbered else "flushing"
        if state.inside.suspects:  # a row for that would make every card of the run higher
            flushing = f"flushing; suspects {', '.join(state.inside.suspects)}"
        flushing = cut(flushing, room, SMALL, bold=True)
        parts += (text_at(right, 17, view, "small end"), text_at(right, 34, flushing, "small bold end"))
    else:
        parts.append(text_at(right, 26, view, "end"))
    return f'{"".join(parts)}</g><path class="rule" d="M{PADDING} {HEADER}H{right}"/>'


def frame_key(state: ProcessState) -> object:
    """Returns the fields of `state` on which the card's `frame` depends, so that an unchanged frame need not be
    redrawn.
    """
    inside, has_facts = state.inside, bool(state.facts or state.inside.facts)
    return state.name, state.status, state.install, state.is_flushing, inside.flushes_for, inside.suspects, has_facts


def content_of(model: Model, width: int, state: ProcessState, host: str | None) -> Content:
    """Returns the SVG of the rows below a card's heading, and the height that the card needs.

    The result depends neither on the name of the process nor on its view, so several cards can share it. `host` names
    the process whose computer this process shares, if any.
    """
    rows, inside = _Rows(model, width), state.inside
    if host:
        rows.fact("runs on", f"{host}'s computer")
    for name, value in (*state.facts, *inside.facts)[:FACTS_MAX]:
        rows.fact(name, value)
    if state.given and not state.deliveries:
        rows.fact("first state", state.given)
    if state.deliveries or (state.status == "member" and not model.is_selection):
        rows.delivered(state)
    if not state.has_ended:
        if inside.unstable:
            rows.fact("keeps", f"copy of {', '.join(inside.unstable)}", lines_max=1)
        rows.waiting(inside.waiting)
        if inside.suspects and not inside.flushes_for:  # else the frame says so
            rows.fact("suspects", ", ".join(inside.suspects))
        for each in inside.rounds:
            rows.round(each)
    return "".join(rows.parts), rows.y + 4


def view_text(state: ProcessState, model: Model) -> str:
    """Returns the text for a card's heading: the process's view, as in "view 2: p, q", or its status if it has no
    view.
    """
    if state.status != "member" or state.install is None:
        if state.status or state.facts or state.inside.facts or model.is_selection:
            return state.status
        return "not a member"
    view, group = state.install.view, state.install.group if model.group is None else ""
    return f"{group} view {view.id or ''}".strip() + f": {', '.join(view.members)}"


class _Rows:
    """Writes the rows of a card, from the top down."""

    def __init__(self, model: Model, width: int) -> None:
        self._model, self._width = model, width
        self._room = width - INDENT - PADDING
        self._is_crowded = model.seat_count >= CROWD
        self.parts: list[str] = []
        self.y = HEADER + 2

    def fact(self, name: str, value: str, lines_max: int = 2) -> None:
        indent = max(INDENT, PADDING + width_of(name := cut(name, self._width // 2, SMALL), SMALL) + 8)
        self._caption(name)
        if value.isdecimal() and len(value) < 7:  # a short number is drawn large, to be legible from afar
            self.parts.append(text_at(indent, self.y + 21, value, "huge bold"))
            self.y += ROW
            return
        self.parts.append(f"<g>{tooltip(value)}")
        for line in wrapped(value, self._width - indent - PADDING, NORMAL, bold=True, lines_max=lines_max) or [""]:
            self.parts.append(text_at(indent, self.y + 18, line, "bold"))
            self.y += LINE
        self.parts.append("</g>")
        self.y += ROW - LINE

    def delivered(self, state: ProcessState) -> None:
        self._caption("delivered")
        if self._model.names.by_node and state.delivered:  # a call with its arguments is too long for a chip
            if state.deliveries > 1 or self._model.is_selection:
                count = "…" if self._model.is_selection else f"{state.deliveries:,} messages"
                self.parts.append(text_at(INDENT, self.y + 18, cut(f"{count}, the last:", self._room, SMALL), "small"))
            self.y += ROW
            classes = f"bold f{self._model.colour_of(last := state.delivered[-1])}"
            for line in wrapped(last, self._width - 2 * PADDING, NORMAL, bold=True, lines_max=3):
                self.parts.append(text_at(PADDING, self.y + 14, line, classes))
                self.y += LINE + 2
            return
        # Show as many of the latest deliveries as fit, after a count of the earlier ones.
        lines_max = 1 if self._is_crowded or state.inside.rounds else 3 if state.deliveries <= 3 else 2
        chips: list[Chip] = []
        room = lines_max * (self._room + 4) - (COUNT_WIDTH if state.deliveries > len(state.delivered) else 0)
        for name in reversed(state.delivered):
            chip = self._message(name, is_delivered=True)
            if (room := room - chip.width - 4) < 0 and chips:
                break
            chips.insert(0, chip)
        while True:
            earlier = state.deliveries - len(chips)
            if self._model.is_selection:  # it may lack any number of deliveries
                lines = self._lines([_words("…"), *chips])
            else:
                lines = self._lines([_words(f"{earlier:,} +"), *chips] if earlier else chips or [_words("nothing")])
            if len(lines) <= lines_max or len(chips) <= 1:
                return self._write(lines)
            del chips[0]

    def waiting(self, queue: Sequence[Waiting]) -> None:
        if queue:
            self._caption("waiting")
        shown = 1 if self._is_crowded else WAITING_MAX
        for each in queue[:shown]:
            beside = each.number or self._model.mechanism.stamps.get(each.message, "")
            chip = self._message(each.message, is_delivered=False)
            self._flow([chip, _words(beside, "small bold")] if beside else [chip])
            # A long reason may begin below the caption, where there is more room.
            indent = max(PADDING, min(INDENT, self._width - PADDING - width_of(each.reason, SMALL)))
            for line in wrapped(each.reason, self._width - indent - PADDING, SMALL, lines_max=2):
                self.parts.append(text_at(indent, self.y + 13, line, "small"))
                self.y += LINE
            self.y += 2
        if len(queue) > shown:
            self._flow([_words(f"and {len(queue) - shown} more")])

    def round(self, answers: Round) -> None:
        caption = f"{answers.name} from"
        self._caption(caption if width_of(caption, SMALL) < INDENT - PADDING else answers.name)
        chips = [_answer(cut(name, self._room - 30, SMALL, bold=True), has) for name, has in answers.answers]
        if len(self._lines(chips)) > 1:
            missing = [name for name, has_come in answers.answers if not has_come]
            text = f"all but {', '.join(missing)}" if missing else "all"
            if width_of(text, SMALL, bold=True) > self._room:
                text = f"{len(chips) - len(missing)} of {len(chips)}"
            chips = [_words(text, "small bold")]
        self._flow(chips)

    def _message(self, name: str, *, is_delivered: bool) -> Chip:
        return _message(name, self._model.colour_of(name), self._room, is_delivered)

    def _caption(self, text: str) -> None:
        self.parts.append(text_at(PADDING, self.y + 18, text, "small muted"))

    def _lines(self, chips: Sequence[Chip]) -> list[list[Chip]]:
        lines: list[list[Chip]] = []
        used = 0
        for chip in chips:
            if not lines or used + chip.width > self._room:
                lines.append([])
                used = 0
            lines[-1].append(chip)
            used += chip.width + 4
        return lines

    def _flow(self, chips: Sequence[Chip]) -> None:
        self._write(self._lines(chips))

    def _write(self, lines: Sequence[Sequence[Chip]]) -> None:
        for line in lines:
            x = INDENT
            for chip in line:
                self.parts.append(f'<g transform="translate({x} {self.y + 2})">{chip.svg}</g>')
                x += chip.width + 4
            self.y += ROW


# Each step draws the last deliveries again. The result must depend on the arguments alone, and not on the model.
@lru_cache(maxsize=1024)
def _message(name: str, colour: int, room: int, is_delivered: bool) -> Chip:
    """Returns the chip for a message on a card: with a check mark if delivered, or with a dashed outline if held
    back.
    """
    left, shape = (18, f"t{colour}") if is_delivered else (7, f"paper s{colour} outlined dashed")
    text = cut(name, room - left - 6, NORMAL, bold=True)
    width = left + width_of(text, NORMAL, bold=True) + 6
    parts = (
        tooltip(name) if text != name else "",
        f'<rect class="{shape}" width="{width}" height="22" rx="11"/>',
        tick(10, 11, f"s{colour}") if is_delivered else "",
        text_at((left + width - 6) // 2, 16, text, f"middle bold f{colour}"),
    )
    return Chip("".join(parts), width)


@lru_cache(maxsize=64)
def _words(text: str, classes: str = "small muted") -> Chip:
    return Chip(text_at(1, 16, text, classes), width_of(text, SMALL, "bold" in classes) + 2)


def _answer(name: str, has_come: bool) -> Chip:
    """Returns the chip for a process whose answer is awaited: with a check mark if it has come, or else a question
    mark.
    """
    width = width_of(name, SMALL, bold=True) + 25
    shape = f'<rect class="{"ink" if has_come else "plain dashed"}" width="{width}" height="22" rx="5"/>'
    if has_come:
        return Chip(shape + text_at(6, 16, name, "small bold paper") + tick(width - 10, 11, "on-ink"), width)
    return Chip(shape + text_at(6, 16, name, "small bold") + text_at(width - 10, 16, "?", "small middle"), width)
