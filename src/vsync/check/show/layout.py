"""The layout of a space-time diagram: processes side by side, time downwards.

Labels stand in the zones of the columns (`vsync.check.show.columns`), and above the arrow if one crosses their row
(`vsync.check.show.rows`). Views are bands behind the columns of their members. Rows outside the chosen part are left
out, with a note that counts their events.
"""

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from typing import Final

from vsync.check.show.columns import Columns, Route
from vsync.check.show.diagram import MARGIN, TOP, Arrow, Band, Diagram, Gap, Label, Line, Spot
from vsync.check.show.labels import cut, width_of, words_of, wrapped
from vsync.check.show.mechanism import Mechanism, Note, Packet
from vsync.check.show.rows import Exclusion, Item, Row, multicast_of, rows_in_logical_time, rows_in_real_time
from vsync.traces.format import DEFAULT_GROUP, Crashed, Delivered, Installed, Left, ServiceEvent
from vsync.traces.groups import key_of
from vsync.traces.record import Record

ROW_HEIGHT: Final = 22
LINE_HEIGHT: Final = 14
GAP_HEIGHT: Final = 30
FLAG_WIDTH: Final = 19
"""The room for the number of a marked event, before its label."""
PILL_PADDING: Final = 4
"""The room around the label of a packet in flight, which can be picked up."""


def laid_out(
    record: Record,
    events: Sequence[ServiceEvent],
    *,
    group: str | None = DEFAULT_GROUP,
    rows: Collection[int] | None = None,
    marked: Sequence[int] = (),
    flushes: Sequence[tuple[str, int]] = (),
    mechanism: Mechanism | None = None,
    width: int | None = None,
) -> Diagram:
    """Returns the diagram of `events`.

    The views of `group` are drawn as bands. `rows` limits the diagram to some moments. `marked` lists the lines of
    events to mark, and `flushes` the processes that flushed, each with the line after which it began. With a
    `mechanism`, its packets are drawn in place of arrows from multicasts to deliveries. With `width`, labels are broken
    into more lines, so that the diagram is at most that wide if it can be.
    """
    if mechanism:
        every_row = rows_in_real_time(record, events, mechanism, rows)
    else:
        every_row = rows_in_logical_time(record, events, group, rows)
    return _Layout(record, every_row, group, marked, mechanism, width).diagram(flushes)


class _Layout:
    """Computes the positions of all that is drawn. A row is known by its index among all rows, drawn or not."""

    def __init__(
        self,
        record: Record,
        rows: list[Row],
        group: str | None,
        marked: Sequence[int],
        mechanism: Mechanism | None,
        width: int | None,
    ) -> None:
        self._record, self._rows, self._group, self._mechanism = record, rows, group, mechanism
        self._marks = {line: place for place, line in enumerate(marked, start=1)}
        self._steps = [row.step for row in rows]
        self._shown = [(k, item) for k, row in enumerate(rows) if row.is_shown for item in row.items]
        self._events: defaultdict[str, list[tuple[int, ServiceEvent]]] = defaultdict(list)
        for k, item in ((k, item) for k, row in enumerate(rows) for item in row.items):
            if isinstance(item, ServiceEvent):
                self._events[item.process].append((k, item))
        self._row_of = {event.line: k for own in self._events.values() for k, event in own}
        self._routes = [(route, item) for k, item in self._shown if (route := self._route(k, item))]
        self._columns = Columns(self._names(), [route for route, _ in self._routes], width)
        self._texts = {id(item): self._text_of(item) for _, item in self._shown}
        self._top: list[int] = []
        self._y: list[int] = []
        self._gaps: list[Gap] = []
        self._bottom = self._place_rows()

    def diagram(self, flushes: Sequence[tuple[str, int]]) -> Diagram:
        ends = [*self._top[1:], self._bottom]
        return Diagram(
            group=self._group or "",
            width=self._columns.width,
            height=self._bottom + 2 * MARGIN,
            lines=tuple(self._line(name, flushes) for name in self._columns.names),
            bands=tuple(band for name in self._columns.names for band in self._bands(name)),
            arrows=tuple(self._arrow(route, item) for route, item in self._routes),
            spots=tuple(self._spot(k, item) for k, item in self._shown if isinstance(item, ServiceEvent)),
            notes=tuple(self._spot(k, item) for k, item in self._shown if isinstance(item, Note)),
            gaps=tuple(self._gaps),
            stops=tuple(end for row, end in zip(self._rows, ends, strict=False) if row.is_shown),
        )

    def _names(self) -> list[str]:
        """Returns the processes in the order of their columns: the first members by age, then others as they appear."""
        present = dict.fromkeys(name for _, item in self._shown for name in _processes_of(item))
        installs = (e for e in self._record.events if isinstance(e, Installed) and e.group == (self._group or e.group))
        first = min(installs, key=lambda install: install.view.id, default=None)
        return [*dict.fromkeys(name for name in (*(first.view.members if first else ()), *present) if name in present)]

    # -- rows and labels

    def _place_rows(self) -> int:
        """Finds the top of each row and the y position of its items. Returns the end of the last row."""
        y, left_out = TOP, 0
        for row in [*self._rows, None]:
            if left_out and (row is None or row.is_shown):
                self._gaps.append(
                    Gap(y=y + GAP_HEIGHT // 2, sentence=f"{left_out} event{'s' * (left_out > 1)} left out")
                )
                y, left_out = y + GAP_HEIGHT, 0
            if row is None:
                break
            self._top.append(y)
            if not row.is_shown:
                left_out += sum(isinstance(item, ServiceEvent) for item in row.items)
                self._y.append(y)
                continue
            lines = max(len(self._texts[id(item)]) for item in row.items)
            above = LINE_HEIGHT * lines + 2 * PILL_PADDING * _is_in_flight(row.items[0]) + 6
            self._y.append(y + (above if row.has_arrow else ROW_HEIGHT // 2))
            y += above + 6 if row.has_arrow else ROW_HEIGHT + LINE_HEIGHT * (lines - 1)
        return y

    def _text_of(self, item: Item) -> list[tuple[str, bool]]:
        """Returns the lines of an item's label, each with whether it is a detail."""
        width, details = self._columns.zone_width - 4, list[str]()
        match item:
            case Packet():
                text, width = (
                    item.label + ": lost" * (item.fate == "lost"),
                    width - 2 * PILL_PADDING * _is_in_flight(item),
                )
            case Note():
                text, details = item.text, [*item.details]
            case Exclusion():
                text = f"excluded by view {item.view}"
            case _:
                installs = (e for _, e in self._events[item.process] if isinstance(e, Installed))
                is_first = isinstance(item, Installed) and next(e for e in installs if e.group == item.group) is item
                text, own = words_of(item, is_first_install=is_first, group=self._group)
                details += (*own, *(self._mechanism.details.get(item.line, ()) if self._mechanism else ()))
        lines = wrapped(text, width)
        if getattr(item, "line", None) in self._marks and width_of(lines[0]) > width - FLAG_WIDTH:
            lines = wrapped(f"{_FLAG} {text}", width)
            lines[0] = lines[0].removeprefix(_FLAG).strip()
        return [
            *((line, False) for line in lines),
            *((line, True) for each in details for line in wrapped(each, width)),
        ]

    def _labels(self, k: int, item: Item, x: int, *, flush_right: bool = False) -> tuple[Label, ...]:
        """Returns the label of an item in the zone that begins at x."""
        texts, padding = self._texts[id(item)], PILL_PADDING * _is_in_flight(item)
        y = self._y[k] + (8 - padding - LINE_HEIGHT * len(texts) if self._rows[k].has_arrow else 4)
        x += padding + (self._columns.zone_width - 4 - 2 * padding - max(width_of(t) for t, _ in texts)) * flush_right
        flag = FLAG_WIDTH * (getattr(item, "line", None) in self._marks)
        return tuple(
            Label(text=text, x=x + flag * (not n), y=y + LINE_HEIGHT * n, width=width_of(text), is_detail=is_detail)
            for n, (text, is_detail) in enumerate(texts)
        )

    def _spot(self, k: int, item: ServiceEvent | Note) -> Spot:
        x, labels = self._columns.line[item.process], self._labels(k, item, self._columns.zone[item.process])
        if isinstance(item, Note):
            return Spot(event=None, x=x, y=self._y[k], labels=labels)
        foreign = self._group is not None and isinstance(item, Installed | Left) and item.group != self._group
        return Spot(event=item, x=x, y=self._y[k], labels=labels, mark=self._marks.get(item.line, 0), foreign=foreign)

    # -- arrows

    def _route(self, k: int, item: Item) -> Route | None:
        if isinstance(item, Packet):
            return Route(id(item), item.source, item.to, self._row_at(item.sent), k)
        multicast = None if self._mechanism else multicast_of(self._record, item)
        if multicast and multicast.line in self._row_of and self._rows[first := self._row_of[multicast.line]].is_shown:
            return Route(multicast.line, multicast.process, _processes_of(item)[0], first, k)
        return None

    def _row_at(self, step: int) -> int:
        """Returns the last row that does not come after a step of the mechanism."""
        return max(0, bisect_right(self._steps, step) - 1)

    def _arrow(self, route: Route, item: Item) -> Arrow:
        columns, side = self._columns, self._columns.side(route.source, route.to)
        lane, start = columns.lane(route), (columns.line[route.source], self._y_on(route.source, route.first))
        if isinstance(item, Delivered):
            lines = (self._record.multicasts[key_of(item)][0].line, item.line)
            end, marked = (columns.line[route.to] - 7 * side, self._y[route.last]), {*lines} <= self._marks.keys()
            return Arrow(title=item.message, start=start, lane=lane, end=end, lines=lines, marked=marked)
        assert isinstance(item, Packet)
        return Arrow(
            title=f"{item.content or item.label} from {item.source} to {item.to}: {item.fate}",
            start=start,
            lane=lane,
            end=(columns.line[route.to] - side * (2 if item.fate == "arrived" else 12), self._y[route.last]),
            labels=self._labels(route.last, item, columns.zone_before(item.source, item.to), flush_right=side == 1),
            fate=item.fate,
            has_message=item.has_message,
        )

    def _y_on(self, name: str, k: int) -> int:
        """Returns the y position of a row if the process acts in it, and else that of the row's end."""
        row = self._rows[k]
        if not row.is_shown or any(_processes_of(item)[-1] == name for item in row.items):
            return self._y[k]
        return (self._top[k + 1] if k + 1 < len(self._top) else self._bottom) - 2

    # -- processes and their views

    def _line(self, name: str, flushes: Sequence[tuple[str, int]]) -> Line:
        own, columns = self._events[name], self._columns
        shown = [k for k, _ in own if self._rows[k].is_shown]
        crashes = bool(own) and isinstance(own[-1][1], Crashed) and own[-1][0] in shown[-1:]
        k, exclusion = self._exclusion_of(name)
        packets = [(route, item) for route, item in self._routes if isinstance(item, Packet)]
        used = [route.first for route, _ in packets if route.source == name]
        used += [route.last for route, item in packets if route.to == name and item.fate == "arrived"]
        title = cut(name, (columns.zone[name] - columns.line[name] + columns.zone_width) * 4 // 5)
        return Line(
            process=name,
            name=Label(text=title, x=columns.line[name] - 5, y=18, width=width_of(title) * 5 // 4),
            x=columns.line[name],
            top=self._bottom if not own else self._y[own[0][0]] if own[0][0] in shown[:1] else TOP,
            bottom=self._y[own[-1][0]] if crashes else self._y[k] if exclusion else self._bottom,
            ends=crashes or bool(exclusion),
            site_bottom=self._y_on(name, max(used)) if used else 0,
            flushes=tuple(self._flushes_of(name, flushes)),
            holds=tuple(self._holds_of(name)),
            excluded_by=exclusion.view if exclusion else 0,
            labels=self._labels(k, exclusion, columns.zone[name]) if exclusion else (),
        )

    def _exclusion_of(self, name: str) -> tuple[int, Exclusion | None]:
        found = ((k, item) for k, item in self._shown if isinstance(item, Exclusion) and item.process == name)
        return next(found, (0, None))

    def _holds_of(self, name: str) -> Iterator[tuple[int, int]]:
        for hold in self._mechanism.holds if self._mechanism else ():
            top = self._y[self._row_at(hold.first)]
            bottom = self._bottom if hold.last is None else self._y[self._row_at(hold.last)]
            if hold.process == name and bottom > top:
                yield top, bottom

    def _flushes_of(self, name: str, flushes: Sequence[tuple[str, int]]) -> list[tuple[int, int]]:
        """Returns the parts of a line in which the process flushes; each ends with the install of the next view."""
        spans: dict[int, int] = {}
        for line in (line for actor, line in flushes if name == actor or name.startswith(f"{actor}.")):
            before = [k for k, event in self._events[name] if event.line < line and self._rows[k].is_shown]
            installs = [(k, e) for k, e in self._events[name] if e.line > line and isinstance(e, Installed)]
            if before and installs and self._rows[installs[0][0]].is_shown and installs[0][1].group == self._group:
                bottom = self._y[installs[0][0]] - 4
                spans[bottom] = min(self._y[before[-1]] + 7, bottom - 10, spans.get(bottom, bottom))
        return [(top, bottom) for bottom, top in spans.items()]

    def _bands(self, name: str) -> Iterator[Band]:
        columns, (end, exclusion) = self._columns, self._exclusion_of(name)
        changes = [
            (self._y[k] if isinstance(event, Crashed | Left) else self._top[k], k, event)
            for k, event in self._events[name]
            if isinstance(event, Crashed) or (isinstance(event, Installed | Left) and event.group == self._group)
        ]
        bottoms = [*(y for y, _, _ in changes[1:]), self._y[end] if exclusion else self._bottom]
        x, width = columns.left[name], columns.zone[name] + columns.zone_width - columns.left[name] - 2
        for (top, k, event), bottom in zip(changes, bottoms, strict=False):
            if isinstance(event, Installed) and bottom > top:
                text = f"in view {event.view.id}"
                note = Label(text=text, x=columns.line[name] - 5, y=TOP - 10, width=width_of(text), is_detail=True)
                is_earlier = top == TOP and not self._rows[k].is_shown
                yield Band(
                    view=event.view.id, x=x, width=width, top=top, bottom=bottom, note=note if is_earlier else None
                )


_FLAG: Final = "oo"
"""A word that is about as wide as the flag of a marked event."""


def _processes_of(item: Item) -> tuple[str, ...]:
    return (item.source, item.to) if isinstance(item, Packet) else (item.process,)


def _is_in_flight(item: Item) -> bool:
    return isinstance(item, Packet) and item.fate in ("in flight", "held")
