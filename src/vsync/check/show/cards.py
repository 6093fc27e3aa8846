"""Draws the state of one process as a card: its view, what it waits for, and what it has delivered."""

from collections.abc import Sequence
from functools import lru_cache
from typing import Final, NamedTuple

from vsync.check.show.labels import cross, cut, text_at, tick, tooltip, width_of, wrapped
from vsync.check.show.mechanism import Round, Waiting
from vsync.check.show.model import Model, ProcessState
from vsync.check.show.seating import CROWD

PADDING: Final = 11
HEADER: Final = 42
ROW: Final = 25
LINE: Final = 16
INDENT: Final = 84
"""Where the content of a row begins, to the right of its caption."""
WAITING_MAX: Final = 3
FACTS_MAX: Final = 8


class Content(NamedTuple):
    """What is written on a card, relative to its top left corner, and the height that it needs."""

    svg: str
    height: int


class Chip(NamedTuple):
    """A small labelled shape, relative to the top left corner of its row."""

    svg: str
    width: int


def card(state: ProcessState, content: Content, width: int, height: int) -> str:
    """Returns a whole card. It has the same height throughout a run, so that nothing jumps from step to step."""
    kind = "card flushing" if state.is_flushing else "card"
    if state.has_ended or state.status == "has left":
        kind = "card ended"
    return f'<rect class="{kind}" width="{width}" height="{height}" rx="12"/>{content.svg}'


def content_of(state: ProcessState, model: Model, width: int) -> Content:
    """Returns the header and the rows of a card."""
    rows, inside = _Rows(model, width), state.inside
    rows.header(state)
    for name, value in (*state.facts, *inside.facts)[:FACTS_MAX]:
        rows.fact(name, value)
    if state.given and not state.count:
        rows.fact("first state", state.given)
    if state.count or state.status == "member":
        rows.delivered(state)
    if not state.has_ended:
        if inside.unstable:
            rows.fact("keeps", f"copy of {', '.join(inside.unstable)}", lines_max=1)
        rows.waiting(inside.waiting)
        if inside.suspects:
            rows.fact("suspects", ", ".join(inside.suspects))
        if state.is_flushing:
            rows.banner(f"flushing for view {inside.flushes_for}" if inside.flushes_for else "flushing")
        for each in inside.rounds:
            rows.round(each)
    return Content("".join(rows.parts), rows.y + PADDING)


def view_text(state: ProcessState, model: Model) -> str:
    """Returns the view of a process in words, or why it has none."""
    if state.status != "member" or state.install is None:
        if state.status or state.facts or state.inside.facts:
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
        self.y = HEADER + 3

    def header(self, state: ProcessState) -> None:
        right, room = self._width - PADDING, self._width - 2 * PADDING
        size, classes = (20, "huge") if len(state.name) < 4 else (14, "")
        name, view = cut(state.name, room * 3 // 5, size, bold=True), view_text(state, self._model)
        badge = max(30, width_of(name, size, bold=True) + 14)
        room -= badge + 4
        self.parts += (
            f"<g>{tooltip(f'{state.name}: {view}')}",
            f'<rect class="{"head" if state.has_ended else "ink"}" x="8" y="7" width="{badge}" height="30" rx="15"/>',
            text_at(8 + badge // 2, 22 + size * 7 // 20, name, f"{classes} bold middle paper"),
        )
        if state.has_ended:
            self.parts.append(cross(right - width_of(view, 14, bold=True) - 13, 22, 5))
            self.parts.append(text_at(right, 27, view, "end bold bad"))
        elif width_of(view, 14) <= room or not state.install:
            self.parts.append(text_at(right, 27, view, "end"))
        else:
            short = f"view {state.install.view.id or ''} ({len(state.install.view.members)} members)"
            self.parts.append(text_at(right, 27, short if width_of(short, 14) <= room else short.split(" (")[0], "end"))
        self.parts.append(f'</g><path class="rule" d="M{PADDING} {HEADER}H{right}"/>')

    def fact(self, name: str, value: str, lines_max: int = 2) -> None:
        indent = max(INDENT, PADDING + width_of(name := cut(name, self._width // 2, 13), 13) + 8)
        self._caption(name)
        self.parts.append(f"<g>{tooltip(value)}")
        for line in wrapped(value, self._width - indent - PADDING, 14, bold=True, lines_max=lines_max) or [""]:
            self.parts.append(text_at(indent, self.y + 16, line, "bold"))
            self.y += LINE
        self.parts.append("</g>")
        self.y += 6

    def delivered(self, state: ProcessState) -> None:
        self._caption("delivered")
        chips = [self._message(name, is_delivered=True) for name in state.delivered]
        while True:
            earlier = state.count - len(chips)
            row = [_words(f"{earlier:,} +"), *chips] if earlier else chips
            if len(self._lines(row)) <= (1 if self._is_crowded else 2) or len(chips) == 1:
                break
            del chips[0]
        self._flow(row or [_words("nothing")])

    def waiting(self, queue: Sequence[Waiting]) -> None:
        if queue:
            self._caption("waiting")
        shown = 1 if self._is_crowded else WAITING_MAX
        for each in queue[:shown]:
            beside = each.number or self._model.mechanism.stamps.get(each.message, "")
            chip = self._message(each.message, is_delivered=False)
            self._flow([chip, _words(beside, "small bold")] if beside else [chip])
            # A long reason may begin below the caption, where there is more room.
            indent = max(PADDING, min(INDENT, self._width - PADDING - width_of(each.reason, 13)))
            for line in wrapped(each.reason, self._width - indent - PADDING, 13, lines_max=2):
                self.parts.append(text_at(indent, self.y + 11, line, "small"))
                self.y += LINE
            self.y += 2
        if len(queue) > shown:
            self._flow([_words(f"and {len(queue) - shown} more")])

    def banner(self, text: str) -> None:
        self.parts.append(f'<rect class="busy" x="2" y="{self.y + 1}" width="{self._width - 4}" height="20"/>')
        self.parts.append(text_at(PADDING, self.y + 16, text, "small bold"))
        self.y += ROW - 1

    def round(self, answers: Round) -> None:
        caption = f"{answers.name} from"
        self._caption(caption if width_of(caption, 13) < INDENT - PADDING else answers.name)
        chips = [_answer(cut(name, self._room - 30, 13, bold=True), has) for name, has in answers.answers]
        if len(self._lines(chips)) > 1:
            missing = [name for name, has_come in answers.answers if not has_come]
            text = f"all but {', '.join(missing)}" if missing else "all"
            if width_of(text, 13, bold=True) > self._room:
                text = f"{len(chips) - len(missing)} of {len(chips)}"
            chips = [_words(text, "small bold")]
        self._flow(chips)

    def _message(self, name: str, *, is_delivered: bool) -> Chip:
        return _message(name, self._model.colour_of(name), self._room, is_delivered)

    def _caption(self, text: str) -> None:
        self.parts.append(text_at(PADDING, self.y + 16, text, "small muted"))

    def _lines(self, chips: Sequence[Chip]) -> list[list[Chip]]:
        lines, used = list[list[Chip]](), 0
        for chip in chips:
            if not lines or used + chip.width > self._room:
                lines.append([])
                used = 0
            lines[-1].append(chip)
            used += chip.width + 4
        return lines

    def _flow(self, chips: Sequence[Chip]) -> None:
        for line in self._lines(chips):
            x = INDENT
            for chip in line:
                self.parts.append(f'<g transform="translate({x} {self.y + 1})">{chip.svg}</g>')
                x += chip.width + 4
            self.y += ROW


# Each step draws the last deliveries again. The result must depend on the arguments alone, and not on the model.
@lru_cache(maxsize=1024)
def _message(name: str, colour: int, room: int, is_delivered: bool) -> Chip:
    """Returns the name of a message: with a check mark if it is delivered, and in a dashed outline if it waits."""
    left, shape = (18, f"t{colour}") if is_delivered else (7, f"paper s{colour} outlined dashed")
    text = cut(name, room - left - 6, 14, bold=True)
    width = left + width_of(text, 14, bold=True) + 6
    parts = (
        tooltip(name) if text != name else "",
        f'<rect class="{shape}" width="{width}" height="21" rx="10.5"/>',
        tick(10, 11, f"s{colour}") if is_delivered else "",
        text_at((left + width - 6) // 2, 15, text, f"middle bold f{colour}"),
    )
    return Chip("".join(parts), width)


def _words(text: str, classes: str = "small muted") -> Chip:
    return Chip(text_at(1, 15, text, classes), width_of(text, 13, "bold" in classes) + 2)


def _answer(name: str, has_come: bool) -> Chip:
    """Returns a name with a check mark if its answer has come, and with a question mark if not."""
    width = width_of(name, 13, bold=True) + 27
    shape = f'<rect class="{"ink" if has_come else "plain dashed"}" width="{width}" height="21" rx="5"/>'
    if has_come:
        return Chip(shape + text_at(7, 15, name, "small bold paper") + tick(width - 11, 11, "on-ink"), width)
    return Chip(shape + text_at(7, 15, name, "small bold") + text_at(width - 10, 15, "?", "small middle"), width)
