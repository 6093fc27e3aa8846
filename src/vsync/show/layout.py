"""The layout of a space-time diagram: processes side by side, time downwards.

Each process has a column, and each moment of logical time a row, so that no two events overlap. The label of an event
stands to its right, cut to the width of the column. Views are bands behind the columns of their members. A row is as
high as its highest label. Rows outside the chosen part are left out, with a note that counts their events.
"""

import textwrap
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from typing import Final

import attrs

from vsync.check.wording import told
from vsync.show.moments import moments, moments_in_time
from vsync.traces.format import (
    CBCAST,
    DEFAULT_GROUP,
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
    View,
)
from vsync.traces.groups import key_of
from vsync.traces.record import Record

COLUMN_WIDTH: Final = 206
LINE_INSET: Final = 26
"""The distance from the left edge of a column to the line of its process."""
LABEL_INSET: Final = 46
TOP: Final = 62
"""The height of the column headings."""
LEFT: Final = 14
ROW_HEIGHT: Final = 25
LINE_HEIGHT: Final = 14
BAND_RISE: Final = 11
"""The distance from the top of a band to the bar of its install, so that the label is inside the band."""
BREAK_HEIGHT: Final = 30
LETTERS_MAX: Final = 21
"""The number of letters of a label that always fit."""
SMALL_LETTERS_MAX: Final = 24
BAND_COLOURS: Final = 6


@attrs.frozen(kw_only=True)
class Spot:
    """An event with its position, its label and its description (`told`)."""

    event: ServiceEvent
    x: int
    y: int
    label: str
    small: tuple[str, ...]
    told: str
    mark: int
    """The number of the event among the marked ones, from 1; 0 if it is not marked."""
    foreign: bool
    """Whether the event belongs to another group."""


@attrs.frozen(kw_only=True)
class Arrow:
    """The path of a message from its multicast to a delivery."""

    message: str
    lines: tuple[int, int]
    start: tuple[int, int]
    end: tuple[int, int]
    marked: bool


@attrs.frozen(kw_only=True)
class Band:
    """The part of a column in which the process is in one view."""

    view: int
    colour: int
    x: int
    top: int
    bottom: int
    note: str
    """The name of the view, if the band begins above the drawn part; else empty."""


@attrs.frozen(kw_only=True)
class Line:
    """The line of a process: its full name, the name cut to the column, and where the line begins and ends."""

    process: str
    name: str
    x: int
    top: int
    bottom: int
    ends: bool
    flushes: tuple[tuple[int, int], ...]
    excluded_by: int = 0
    """The view at which the line ends, if the process recorded no crash but that view excludes it; else 0."""


@attrs.frozen(kw_only=True)
class Gap:
    """Rows that are left out."""

    y: int
    sentence: str


@attrs.frozen(kw_only=True)
class Packet:
    """A packet in flight between the lines of two processes."""

    number: int
    start: int
    end: int
    y: int
    label: str
    is_held: bool


@attrs.frozen(kw_only=True)
class Diagram:
    """A space-time diagram, laid out."""

    group: str
    width: int
    height: int
    lines: tuple[Line, ...]
    bands: tuple[Band, ...]
    arrows: tuple[Arrow, ...]
    spots: tuple[Spot, ...]
    gaps: tuple[Gap, ...]
    column_width: int = COLUMN_WIDTH
    packets: tuple[Packet, ...] = ()


def laid_out(
    record: Record,
    events: Sequence[ServiceEvent],
    *,
    group: str | None = DEFAULT_GROUP,
    rows: Collection[int] | None = None,
    marked: Sequence[int] = (),
    flushes: Sequence[tuple[str, int]] = (),
    column_width: int = COLUMN_WIDTH,
    in_time: bool = False,
) -> Diagram:
    """Returns the diagram of `events`.

    The views of `group` are drawn as bands. `rows` limits the diagram to some moments. `marked` lists the lines of
    events to mark, and `flushes` the processes that flushed, each with the line after which it began. With `in_time`,
    the events are those of a run in progress, and are drawn in the order in which they happened.
    """
    row = moments_in_time(events) if in_time else moments(record, events)
    exclusions = {} if in_time else _exclusions(events, group)  # a live run records its crashes, and is not over
    return _Layout(record, events, group, rows, marked, flushes, column_width, row, exclusions).diagram()


class _Layout:
    """Computes the positions of rows and columns, and of all that is drawn in them."""

    def __init__(
        self,
        record: Record,
        events: Sequence[ServiceEvent],
        group: str | None,
        rows: Collection[int] | None,
        marked: Sequence[int],
        flushes: Sequence[tuple[str, int]],
        column_width: int,
        row: dict[int, int],
        exclusions: Mapping[str, Installed],
    ) -> None:
        self._width = column_width
        self._record, self._group, self._flushes = record, group, flushes
        self._marked = {line: place for place, line in enumerate(marked, start=1)}
        self._row = row
        self._all = events
        self._shown = [e for e in events if rows is None or self._row[e.line] in rows]
        self._columns = {name: place for place, name in enumerate(_in_order(self._shown, record, group))}
        self._of: defaultdict[str, list[ServiceEvent]] = defaultdict(list)
        for event in events:
            self._of[event.process].append(event)
        self._labels = {e.line: _label(e, self._first_install(e), group) for e in self._shown}
        ends = {
            name: (max(row[install.line], row[self._of[name][-1].line] + 1), install.view.id)
            for name, install in exclusions.items()
            if name in self._columns
        }
        self._excluded = {name: end for name, end in ends.items() if rows is None or end[0] in rows}
        """By process: the row in which its line ends without a crash, and the view that excludes it."""
        self._y, self._gaps, self._bottom = self._rows()

    def diagram(self) -> Diagram:
        return Diagram(
            group=self._group or "",
            width=2 * LEFT + self._width * max(1, len(self._columns)),
            height=self._bottom + LEFT,
            lines=tuple(self._line(name) for name in self._columns),
            bands=tuple(band for name in self._columns for band in self._bands(name)),
            arrows=tuple(self._arrows()),
            spots=tuple(self._spot(event) for event in self._shown),
            gaps=tuple(self._gaps),
            column_width=self._width,
        )

    # -- rows

    def _rows(self) -> tuple[dict[int, int], list[Gap], int]:
        """Returns the y position of each row, the gaps, and the end of the last row."""
        tall: defaultdict[int, int] = defaultdict(int)
        for event in self._shown:
            row = self._row[event.line]
            tall[row] = max(tall[row], ROW_HEIGHT + LINE_HEIGHT * len(self._labels[event.line][1]))
        for row, _ in self._excluded.values():
            tall[row] = max(tall[row], ROW_HEIGHT)
        left_out: defaultdict[int, int] = defaultdict(int)
        ordered = sorted(tall)
        for event in self._all:
            if self._row[event.line] not in tall:
                left_out[sum(1 for row in ordered if row < self._row[event.line])] += 1
        heights: dict[int, int] = {}
        gaps, y = [], TOP
        for place in range(len(ordered) + 1):
            if left_out[place]:
                count = left_out[place]
                gaps.append(Gap(y=y + BREAK_HEIGHT // 2, sentence=f"{count} event{'s' * (count > 1)} left out"))
                y += BREAK_HEIGHT
            if place < len(ordered):
                heights[ordered[place]] = y + ROW_HEIGHT // 2
                y += tall[ordered[place]]
        return heights, gaps, y + ROW_HEIGHT // 2

    def _x(self, process: str) -> int:
        return LEFT + self._width * self._columns[process]

    def _y_of(self, event: ServiceEvent) -> int:
        return self._y[self._row[event.line]]

    # -- events

    def _first_install(self, event: ServiceEvent) -> bool:
        installs = [e for e in self._of[event.process] if isinstance(e, Installed) and e.group == _group_of(event)]
        return bool(installs) and installs[0] is event

    def _spot(self, event: ServiceEvent) -> Spot:
        label, small = self._labels[event.line]
        return Spot(
            event=event,
            x=self._x(event.process) + LINE_INSET,
            y=self._y_of(event),
            label=label,
            small=small,
            told=told(event),
            mark=self._marked.get(event.line, 0),
            foreign=self._group is not None and isinstance(event, Installed | Left) and event.group != self._group,
        )

    def _arrows(self) -> list[Arrow]:
        shown = {event.line: event for event in self._shown}
        arrows = []
        for event in self._shown:
            if not isinstance(event, Delivered):
                continue
            for multicast in self._record.multicasts.get(key_of(event), ())[:1]:
                if multicast.line in shown and multicast.process != event.process:
                    arrows.append(
                        Arrow(
                            message=event.message,
                            lines=(multicast.line, event.line),
                            start=(self._x(multicast.process) + LINE_INSET, self._y_of(multicast)),
                            end=(self._x(event.process) + LINE_INSET, self._y_of(event)),
                            marked=event.line in self._marked and multicast.line in self._marked,
                        )
                    )
        return arrows

    # -- processes and their views

    def _line(self, name: str) -> Line:
        own = self._of[name]
        shown = [event for event in own if self._row[event.line] in self._y]
        begins_here, ends = own[0] is shown[0], isinstance(own[-1], Crashed) and own[-1] is shown[-1]
        return Line(
            process=name,
            name=_cut(name),
            x=self._x(name) + LINE_INSET,
            top=self._y_of(shown[0]) if begins_here else TOP,
            bottom=self._y_of(shown[-1]) if ends else self._end_of(name),
            ends=ends or name in self._excluded,
            excluded_by=self._excluded[name][1] if name in self._excluded else 0,
            flushes=tuple(self._flushes_of(name, shown)),
        )

    def _end_of(self, name: str) -> int:
        """Returns the y position at which the line of a process ends if no crash is drawn."""
        return self._y[self._excluded[name][0]] if name in self._excluded else self._bottom

    def _flushes_of(self, name: str, shown: Sequence[ServiceEvent]) -> list[tuple[int, int]]:
        """Returns the parts of a line in which the process flushes; each ends with the install of the next view."""
        spans: dict[int, int] = {}
        for actor, line in self._flushes:
            if name != actor and not name.startswith(f"{actor}."):
                continue
            after = next((e for e in self._of[name] if e.line > line and isinstance(e, Installed)), None)
            before = [e for e in shown if e.line < line]
            if after in shown and after is not None and after.group == self._group and before:
                bottom = self._y_of(after) - 4
                top = min(self._y_of(before[-1]) + 7, bottom - 10)
                spans[bottom] = min(top, spans.get(bottom, top))
        return [(top, bottom) for bottom, top in spans.items()]

    def _bands(self, name: str) -> list[Band]:
        bands: list[Band] = []
        view: Installed | None = None
        top, note = TOP, ""
        for event in [*self._of[name], None]:
            ends = event is None or isinstance(event, Crashed)
            ends = ends or (isinstance(event, Installed | Left) and event.group == self._group)
            if not ends:
                continue
            bottom = self._end_of(name) if event is None else self._below(event)
            if view is not None and bottom > top:
                band_note = note if top == TOP else ""
                colour = view.view.id % BAND_COLOURS
                bands.append(
                    Band(view=view.view.id, colour=colour, x=self._x(name), top=top, bottom=bottom, note=band_note)
                )
            view = event if isinstance(event, Installed) else None
            top, note = bottom, f"view {event.view.id}" if isinstance(event, Installed) else ""
        return bands

    def _below(self, event: ServiceEvent) -> int:
        """Returns the y position of an event; if it is not drawn, that of the next drawn row."""
        row = self._row[event.line]
        if row in self._y:
            return self._y[row] - (BAND_RISE if isinstance(event, Installed) else 0)
        return min((y - ROW_HEIGHT // 2 for each, y in self._y.items() if each > row), default=self._bottom)


def _exclusions(events: Sequence[ServiceEvent], group: str | None) -> dict[str, Installed]:
    """Returns, for each process that stops without a crash or a leave, the first install of a view that excludes it.

    That is how a killed process appears in a trace. One that has installed a later view on the other side of a
    partition is still running.
    """
    current: dict[tuple[str, str], View] = {}
    dropped: list[tuple[str, View, Installed]] = []
    for event in events:
        if isinstance(event, Installed) and group in (None, event.group):
            if before := current.get((event.process, event.group)):
                dropped += [(name, before, event) for name in before.members if name not in event.view.members]
            current[event.process, event.group] = event.view
        elif isinstance(event, Left):
            current.pop((event.process, event.group), None)
    crashed = {event.process for event in events if isinstance(event, Crashed)}
    found: dict[str, Installed] = {}
    for name, before, install in dropped:
        last = current.get((name, install.group))
        if last is not None and last.id <= before.id and name not in crashed:
            found.setdefault(name, install)
    return found


def _group_of(event: ServiceEvent) -> str:
    return getattr(event, "group", DEFAULT_GROUP)


def _in_order(shown: Sequence[ServiceEvent], record: Record, group: str | None) -> list[str]:
    """Returns the processes in the order of their columns: the first members by age, then the others as they appear."""
    present = {event.process for event in shown}
    installs = (e for e in record.events if isinstance(e, Installed) and e.group == (group or e.group))
    first = min(installs, key=lambda install: install.view.id, default=None)
    oldest = [name for name in first.view.members if name in present] if first else []
    return list(dict.fromkeys([*oldest, *(event.process for event in shown)]))


def _label(event: ServiceEvent, first: bool, group: str | None) -> tuple[str, tuple[str, ...]]:
    """Returns the label of an event: one line, and further small ones."""
    match event:
        case Installed():
            where = f"{event.group} " if event.group and event.group != group else ""
            joins = first and event.view.id > 1
            label = f"{where}view {event.view.id}{', joins' if joins else ''}"
            small = textwrap.wrap(", ".join(event.view.members), SMALL_LETTERS_MAX, break_long_words=True)
            if len(small) > 3:
                small = [*small[:2], _cut(small[2], SMALL_LETTERS_MAX - 2) + " …"]
            return _cut(label), tuple(small)
        case Multicasted():
            return _cut(f"{'multicast' if event.primitive == CBCAST else event.primitive} {event.message}"), ()
        case Delivered():
            return _cut(f"deliver {event.message}"), ()
        case ToldSafe():
            return _cut(f"safe {event.message}"), ()
        case Stated():
            return _cut(f"state {event.state}"), ()
        case Left():
            return _cut(f"leave {event.group}".strip()), ()
        case Crashed():
            return "crash", ()
        case JoinAsked():
            return _cut(f"asks to join {event.group}".strip()), ()
        case Marked():
            if isinstance(event.label, list) and event.label:  # a heading, and lines below it
                small = [piece for line in event.label[1:] for piece in textwrap.wrap(str(line), SMALL_LETTERS_MAX)]
                return _cut(str(event.label[0])), (*small[:12], *["…"] * (len(small) > 12))
            return _cut(f"mark {event.label}"), ()


def _cut(text: str, letters: int = LETTERS_MAX) -> str:
    """Returns a text with at most `letters` letters; the middle of a longer one is left out."""
    if len(text) <= letters:
        return text
    end = letters // 3
    return f"{text[: letters - end - 1]}…{text[-end:]}"
