"""The history: a space-time diagram with a line for each process, and time running to the right.

A packet is a straight arrow from its sending to its arrival, and a view is a cut across the lines of its members. Each
thing stands as far to the left as it can: after the step before, after the sending of its packet, and where its label
meets no other. Since the result is a list of shapes with their extents, any window of a long run can be cut out of it.

Arrows cross and pass behind labels, so the label of a packet names both ends, as in `C→B Vote`, and points at the
arrival.
"""

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Collection, Hashable
from itertools import pairwise
from typing import Final, NamedTuple

from vsync.check.show.captions import label_of, sentence_of
from vsync.check.show.labels import cross, cut, text_at, tick, tooltip, width_of
from vsync.check.show.mechanism import Note, Packet
from vsync.check.show.model import Model, Present, ProcessState
from vsync.check.show.stage import arrowhead
from vsync.check.show.steps import Exclusion, Item, Sending, process_of
from vsync.traces.format import Crashed, Delivered, Installed, Left, Multicasted, ServiceEvent

TOP: Final = 46
"""The height of the first line. Above it are its labels, and those of the views."""
LEFT: Final = 16
STEP: Final = 22
"""The least distance from one step to the next."""
NEXT: Final = 17
"""The distance between two things that happen at one process in one step."""
SLANT: Final = 44
"""The least horizontal length of an arrow between neighbours."""
PITCHES: Final = {2: 76, 3: 62, 4: 52}
"""The distance between two lines, by their number."""
FILLED: Final = 800
"""A shorter history is stretched to about this width."""
LABEL_WIDTH: Final = 180
PACKET_LABEL_WIDTH: Final = 250
NAME_WIDTH: Final = 60
"""The room for the name of a process in the label of a packet."""
FONT_SIZE: Final = 14
STRIPES: Final = {"stripe 1": -5, "stripe 2": 1, "stripe 3": -9, "stripe 4": 5}
"""Where the stripes of held-back messages lie, relative to the line. Only the card tells of further messages."""
OVERHANG: Final = 70
"""How far the lines run on after the last step. The packets that are still in flight end there."""
FLUSHES, HOLDS, LINES, ARROWS, MARKS = range(5)
"""The layers, from the bottom up."""
_BUCKET: Final = 2048


class Shape(NamedTuple):
    """A piece of SVG, with its layer and its horizontal extent."""

    layer: int
    left: int
    right: int
    svg: str


class _Span(NamedTuple):
    """Something that lasts along a line, and has not ended yet: a life, a flush, or the stripe of a waiting message."""

    left: int
    message: str  # empty, except for a stripe


def history_of(model: Model, shown: Collection[int] | None = None) -> "History":
    """Returns the history of a run. With `shown`, it has only these steps, and a gap in place of the others."""
    history = History(model, shown)
    if history.width >= FILLED:
        return history
    for stretch in (3, 2.4, 1.9, 1.5, 1.2):
        wider = History(model, shown, stretch)
        if wider.width <= FILLED:
            return wider
    return history


class History:
    """The shapes of a history, in which the distances between steps are multiplied by `stretch`.

    Attributes:
        times: The x position of the end of each step.
        begins: The x position at which each process first appears.
        margin: The width that the names of the processes need, to the left of the history.
    """

    def __init__(self, model: Model, shown: Collection[int] | None, stretch: float = 1) -> None:
        self._model, self._stretch = model, stretch
        self.pitch = PITCHES.get(model.seat_count, 50)
        self.height = self.y_of(model.seat_count - 1) + 28
        self.shapes: list[Shape] = []
        self.times: list[int] = []
        self.begins: dict[str, int] = {}
        self.margin = 12 + min(110, max((width_of(name, 17, bold=True) for name in model.seats), default=0))
        self._now = LEFT
        self._last: dict[int, tuple[int, Item]] = {}  # by seat: the x of the last item of this step, and that item
        self._free: defaultdict[tuple[int, int], int] = defaultdict(int)  # by seat and side: where the labels end
        self._sent: dict[Packet, int] = {}  # by packet in flight: the x of its sending
        self._spans: dict[tuple[int, str], _Span] = {}  # by seat and kind
        self._cuts: defaultdict[Hashable, list[tuple[int, int]]] = defaultdict(list)  # by view: each seat, and its x
        self._taken: dict[int, int] = {}  # by seat: the x of its last mark, or of that mark's number
        self._ends: dict[str, int] = {}  # by process: the x of its crash
        self._named: Delivered | None = None  # the last delivery that the label of its packet names
        left_out = 0
        for index, present in enumerate(model.presents()):
            self._index, self._last = index, {}
            if shown is None or index in shown:
                self._gap(left_out)
                left_out = 0
                self._step(present)
            else:
                left_out += len(present.step.events)
                self._skip(present)
            self._update_spans(present)
            self.times.append(self._now)
        self._gap(left_out)
        self._finish()

    def y_of(self, seat: int) -> int:
        """Returns the height of a seat's line."""
        return TOP + seat * self.pitch

    def name_of(self, seat: int, name: str) -> str:
        """Returns the name of a process for the margin to the left of the history."""
        size, classes = (17, "large bold end") if len(name) < 6 else (13, "small bold end")
        text = text_at(self.margin - 6, self.y_of(seat) + 5, cut(name, self.margin - 8, size, bold=True), classes)
        return f'<g class="name">{tooltip(name)}{text}</g>'

    def window(self, left: int, right: int) -> tuple[str, str]:
        """Returns what lies between two x positions: the lines and arrows, and the marks and labels on top of them."""
        numbers = {n for bucket in range(left // _BUCKET, right // _BUCKET + 1) for n in self._buckets.get(bucket, ())}
        shapes = [self.shapes[number] for number in sorted(numbers)]
        shapes = sorted((s for s in shapes if s.left <= right and s.right >= left), key=lambda shape: shape.layer)
        rules = "".join(f"M{left} {self.y_of(seat)}H{right}" for seat in range(self._model.seat_count))
        first_line = bisect_left(shapes, LINES, key=lambda shape: shape.layer)
        first_mark = bisect_right(shapes, ARROWS, key=lambda shape: shape.layer)
        svgs = [shape.svg for shape in shapes]
        below = [*svgs[:first_line], f'<path class="rule" d="{rules}"/>', *svgs[first_line:first_mark]]
        return "".join(below), "".join(svgs[first_mark:])

    # -- Steps ----------------------------------------------------------------------------------

    def _step(self, present: Present) -> None:
        step = present.step
        start = self._now + (NEXT // 2 if step.is_only_acknowledgements else round(STEP * self._stretch))
        installs = [item for item in step.items if isinstance(item, Installed) and self._is_cut(item)]
        if installs and _view_of(installs[0]) not in self._cuts:  # leave room for the label above the cut
            start = max(start, self._free[-1, 0] + width_of(self._view_label(installs[0]), 13, bold=True) // 2 + 12)
        elif len(installs) == len(step.items):  # keep the cut as straight as the order of the steps allows
            start = self._now + NEXT
        if len(installs) > 1:  # they are simultaneous, so none may be pushed on alone by a label on its line
            seats = [self._model.seats[install.process] for install in installs]
            start = max(start, *(self._free[seat, side] + 4 for seat in seats for side in (-1, 1)))
        if self._index == 0:
            start = LEFT
        for item, following in pairwise([*step.items, None]):
            assert item is not None
            self._item(item, following, start)
        self._now = max([self._now, *(max(x, self._taken.get(seat, 0)) for seat, (x, _) in self._last.items())])

    def _skip(self, present: Present) -> None:
        for item in present.step.items:
            if isinstance(item, Packet):
                self._sent.pop(item, None)
            elif isinstance(item, Sending) and self._model.knows_packets:
                self._sent[item.packet] = self._now

    def _item(self, item: Item, following: Item | None, start: int) -> None:
        seat = self._model.seats[process_of(item)]
        x, before = self._last.get(seat, (start, None))
        after = max(x, self._taken.get(seat, 0)) + NEXT
        if isinstance(item, Sending):
            self._sent[item.packet] = x
        elif isinstance(item, Packet):
            x = self._end_of_packet(item, following, after if before else x)
        else:
            # What an arrival causes at once stands at the tip of its arrow.
            is_at_tip = isinstance(before, Packet) and before.fate == "arrived" and not isinstance(item, Installed)
            is_silent = isinstance(item, Note) and item.label == ""
            if not (is_silent and before):  # the caption tells of it, and a mark without a label would be a riddle
                x = self._mark(item, seat, x if before is None or is_at_tip else after, before)
        if not (isinstance(item, Sending) and before):
            self._last[seat] = x, item

    def _gap(self, events: int) -> None:
        if events:
            text = "1 event left out" if events == 1 else f"{events:,} events left out"
            left = max(self._now + STEP, *self._free.values(), 0)
            self._now = right = left + width_of(text, 13) + 16
            svg = f'<rect class="floor" x="{left}" width="{right - left}" height="{self.height}"/>'
            svg += text_at((left + right) // 2, self.height // 2, text, "small middle muted")
            self.shapes.append(Shape(MARKS, left, right, svg))
            self._free = defaultdict(lambda: right)

    def _finish(self) -> None:
        self.width = max(self._now + OVERHANG, *self._free.values(), 0) + 8
        for packet, x in self._sent.items():
            if packet.fate == "in flight":
                lines = max(1, abs(self._model.seats[packet.to] - self._model.seats[packet.source]))
                self._arrow(packet, x, self._now + OVERHANG - 8, 1 - 0.35 / lines)
        for seat, kind in [*self._spans]:
            self._end_span(seat, kind, self.width)
        for points in self._cuts.values():
            self._cut(points)
        # The shapes that touch each strip of the width `_BUCKET`, so that a window need not look at all of them.
        self._buckets: defaultdict[int, list[int]] = defaultdict(list)
        for number, shape in enumerate(self.shapes):
            for bucket in range(shape.left // _BUCKET, shape.right // _BUCKET + 1):
                self._buckets[bucket].append(number)

    # -- Packets --------------------------------------------------------------------------------

    def _end_of_packet(self, packet: Packet, following: Item | None, x: int) -> int:
        """Draws the arrow of a packet that arrives or is lost, no further left than x. Returns where it ends."""
        if (sent := self._sent.pop(packet, None)) is None:
            return x
        source, to = self._model.seats[packet.source], self._model.seats[packet.to]
        slant = round((SLANT + 10 * (abs(to - source) - 1)) * self._stretch)
        x = max(x, sent + (NEXT if packet.is_acknowledgement else slant))
        if packet.fate == "lost":
            return self._loss(packet, sent, x)
        side = self._side(to, packet)
        text = ""  # the label of the mark that will stand at the tip of the arrow
        if isinstance(following, ServiceEvent | Note) and not isinstance(following, Installed):
            text = label_of(following, self._model) if following.process == packet.to else ""
        # One label at the tip is enough for a message and its delivery, also if a `Flush` has brought it.
        if text and packet.has_message and packet.label.startswith(_message_of(following) or "\0"):
            x, _ = self._room(to, side, x, text)
        elif not packet.is_acknowledgement:
            if isinstance(following, Delivered) and following.message in packet.messages:
                self._named, text = following, ""
            if text:
                x, _ = self._room(to, -side, x, text)
            x = self._arrival_label(packet, side, x)
        self._arrow(packet, sent, x, 1)
        return x

    def _arrival_label(self, packet: Packet, side: int, x: int) -> int:
        """Places the label of a packet no further left than x, and returns where the packet arrives.

        Unlike other labels, it never changes sides: there it would hide its own arrow.
        """
        seat = self._model.seats[packet.to]
        colour = f"f{self._model.colour_of(packet.messages[0])}" if packet.messages else "muted"
        ends = _ends_of(packet)
        room = PACKET_LABEL_WIDTH - width_of(ends, FONT_SIZE)
        text = f"{ends} {cut(packet.label.removesuffix(': empty'), room, FONT_SIZE)}"
        half = width_of(text, FONT_SIZE) // 2 + 2
        # Opposite an earlier label, it would stand at the tip of that label's arrow.
        x = max(x, *(self._free[seat, each] + half + 8 for each in (-1, 1)))
        pointer = f'<path class="{colour}" d="M{x} {self.y_of(seat) + 2 * side}l4 {7 * side}h-8z"/>'
        svg = pointer + self._written(seat, side, x, half, text, colour)
        self.shapes.append(Shape(MARKS, x - half, x + half, f'<g data-step="{self._index}">{svg}</g>'))
        return x

    def _loss(self, packet: Packet, sent: int, x: int) -> int:
        """Draws a lost packet, which ends between two lines and no further left than x. Returns where."""
        source, to = self._model.seats[packet.source], self._model.seats[packet.to]
        # It may never have left a sender that has crashed. To a crashed receiver, it goes nearly all the way.
        part = 0.5 / max(1, abs(to - source))
        if packet.to in self._ends:
            part = 1 - part
        if not packet.is_acknowledgement:
            # The labels of both lines keep their distance, or the eye would read two labels as one phrase.
            above = int(source + part * (to - source))
            x = max(x, self._free[above, 1] + 8, self._free[above + 1, -1] + 8)
            text = f"{_ends_of(packet)} lost"
            half = width_of(text, FONT_SIZE) // 2 + 2
            self._free[above, 1] = self._free[above + 1, -1] = right = x + 2 * half + 16
            svg = _backed(x + half + 8, self.y_of(above) + self.pitch // 2 - 8, half, text, "bad")
            self.shapes.append(Shape(MARKS, x, right, f'<g data-step="{self._index}">{svg}</g>'))
        self._arrow(packet, sent, x, part)
        return x

    def _arrow(self, packet: Packet, x1: int, x2: int, part: float) -> None:
        """Draws this part of the way from the sender's line to the receiver's."""
        y1 = self.y_of(self._model.seats[packet.source])
        y2 = round(y1 + part * (self.y_of(self._model.seats[packet.to]) - y1))
        line, head = "wire", "head"
        if packet.messages:
            colour = self._model.colour_of(packet.messages[0])
            line, head = f"wire s{colour}", f"f{colour}"
            if packet.has_message:
                line += " carries"
        if packet.fate == "in flight":
            line += " dashed"
        gap = 6 / max(1.0, ((x2 - x1) ** 2 + (y2 - y1) ** 2) ** 0.5) if packet.fate == "arrived" else 0
        tip = round(x2 - gap * (x2 - x1)), round(y2 - gap * (y2 - y1))
        svg = tooltip(f"{packet.content or packet.label} from {packet.source} to {packet.to}: {packet.fate}")
        svg += f'<path class="{line}" d="M{x1} {y1}L{tip[0]} {tip[1]}"/>'
        svg += cross(x2, y2, 5) if packet.fate == "lost" else arrowhead((x1, y1), tip, head, 13)
        classes = f"arrow {packet.fate.replace(' ', '-')}"
        if packet.is_acknowledgement:
            classes += " ack"
        self.shapes.append(Shape(ARROWS, x1, x2 + 8, f'<g class="{classes}">{svg}</g>'))

    # -- Marks and labels -----------------------------------------------------------------------

    def _mark(self, item: ServiceEvent | Note | Exclusion, seat: int, x: int, before: Item | None) -> int:
        """Draws an event or a note no further left than x, and returns where."""
        model, y, line = self._model, self.y_of(seat), getattr(item, "line", 0)
        text, message = label_of(item, model), _message_of(item)
        colour = model.colour_of(message) if message else None
        is_cut = isinstance(item, Installed) and self._is_cut(item)
        is_own = isinstance(item, Delivered) and isinstance(before, Multicasted) and before.message == message
        if is_cut or is_own or item is self._named:
            text = ""
        label, left, right = "", x - 12, x + 12
        if text:
            classes = "muted" if colour is None else f"bold f{colour}"
            if isinstance(item, Crashed | Exclusion):
                classes = "bold bad"
            x, label, left, right = self._label(seat, self._side(seat, before), x, text, classes)
        if isinstance(item, Installed) and is_cut:
            x = max(x, self._free[seat, -1] + 4, self._free[seat, 1] + 4)
            self._install(item, seat, x)
        if isinstance(item, Crashed | Exclusion):
            self._ends[item.process] = x
        sentence = str(sentence_of(item, model))
        svg = tooltip(f"line {line}: {sentence}" if line else sentence) + _shape(item, x, y, colour) + label
        event_classes = "event"
        self._taken[seat] = x
        if number := model.marks.get(line):
            event_classes += " marked"
            self._taken[seat] += 22
            svg += f'<circle class="violation" cx="{x}" cy="{y}" r="10"/>'
            svg += f'<circle class="bad" cx="{x + 18}" cy="{y}" r="9"/>'
            svg += text_at(x + 18, y + 5, str(number), "small middle bold paper")
        kind = f'class="{event_classes}" data-line="{line}"' if line else 'class="note"'
        self.shapes.append(Shape(MARKS, left, right + 16, f'<g {kind} data-step="{self._index}">{svg}</g>'))
        return x

    def _side(self, seat: int, arrival: Item | None) -> int:
        """Returns the side of a line on which fewer arrows pass: -1 for above, 1 for below."""
        if isinstance(arrival, Packet):
            return 1 if self._model.seats[arrival.source] < seat else -1
        return 1 if seat > 0 and seat == self._model.seat_count - 1 else -1

    def _room(self, seat: int, side: int, x: int, text: str) -> tuple[int, int]:
        """Returns the first position from x on at which a label fits, and on which side of the line."""
        half = min(LABEL_WIDTH, width_of(text, FONT_SIZE, bold=True)) // 2 + 5
        wanted, other = (max(x, self._free[seat, each] + half) for each in (side, -side))
        # Outside the first and the last line there are no arrows, so that side is worth a longer wait.
        patience = 110 if (seat, side) in ((0, -1), (self._model.seat_count - 1, 1)) else 36
        return (other, -side) if other + patience < wanted else (wanted, side)

    def _label(self, seat: int, side: int, x: int, text: str, classes: str) -> tuple[int, str, int, int]:
        """Places a label no further left than x. Returns its middle, its SVG, and its two ends."""
        x, side = self._room(seat, side, x, text)
        text = cut(text, LABEL_WIDTH, FONT_SIZE, "bold" in classes)
        half = width_of(text, FONT_SIZE, "bold" in classes) // 2 + 2
        return x, self._written(seat, side, x, half, text, classes), x - half, x + half

    def _written(self, seat: int, side: int, x: int, half: int, text: str, classes: str) -> str:
        """Takes the room from `x - half` to `x + half` on one side of a line, and returns a label that fills it."""
        self._free[seat, side] = x + half
        return _backed(x, self.y_of(seat) + (9 if side > 0 else -25), half, text, classes)

    # -- Views ----------------------------------------------------------------------------------

    def _is_cut(self, install: Installed) -> bool:
        return self._model.is_drawn_group(install)

    def _view_label(self, install: Installed) -> str:
        group = install.group if self._model.group is None else ""
        title = cut(f"{group} view {install.view.id or ''}".strip(), LABEL_WIDTH, 13, bold=True)
        whole = f"{title}: {', '.join(install.view.members)}"
        return whole if width_of(whole, 13, bold=True) <= LABEL_WIDTH else title

    def _install(self, install: Installed, seat: int, x: int) -> None:
        points = self._cuts[_view_of(install)]
        points.append((seat, x))
        for side in (-1, 1):  # no label may lie across the cut
            self._free[seat, side] = max(self._free[seat, side], x + 2)
        if len(points) == 1:
            text = self._view_label(install)
            width = width_of(text, 13, bold=True) + 14
            left = max(x - width // 2, self._free[-1, 0] + 4)
            self._free[-1, 0] = left + width
            svg = f'<rect class="ink" x="{left}" y="2" width="{width}" height="18" rx="5"/>'
            svg += text_at(left + width // 2, 15, text, "label small bold middle paper")
            self.shapes.append(Shape(MARKS, left, left + width, f'<g class="view" data-step="{self._index}">{svg}</g>'))
            self.shapes.append(Shape(LINES, x, x, f'<path class="wire" d="M{x} 20V{self.y_of(seat)}"/>'))

    def _cut(self, points: list[tuple[int, int]]) -> None:
        """Draws one line through the installs of a view."""
        ordered, half = sorted((self.y_of(seat), x) for seat, x in points), self.pitch // 2 - 8
        top_y, top_x = ordered[0]
        path = f"M{top_x} {top_y - half}V{top_y + 6}"
        for (y1, x1), (y2, x2) in pairwise(ordered):
            path += f"C{x1} {(y1 + y2) // 2 + 6} {x2} {(y1 + y2) // 2 - 6} {x2} {y2 - 6}v12"
        xs = [x for _, x in ordered]
        self.shapes.append(Shape(ARROWS, min(xs), max(xs), f'<path class="cut" d="{path}v{half - 6}"/>'))

    # -- What lasts: lives, flushes, and waiting messages ---------------------------------------

    def _update_spans(self, present: Present) -> None:
        for seat in sorted(present.changed):
            x, _ = self._last.get(seat, (self._now, None))
            self.begins.setdefault(present.processes[seat].name, x)
            x = self._ends.get(present.processes[seat].name, x)  # packets to it may be lost further to the right
            wanted = self._spans_of(seat, present.processes[seat])
            for kind in ("life", "flush", *STRIPES):
                if (seat, kind) in self._spans and self._spans[seat, kind].message != wanted.get(kind):
                    self._end_span(seat, kind, x)
                if kind in wanted:
                    self._spans.setdefault((seat, kind), _Span(x, wanted[kind]))

    def _spans_of(self, seat: int, state: ProcessState) -> dict[str, str]:
        """Returns the kinds of spans that a process has now; a stripe with its message."""
        if state.has_ended or state.status == "has left":
            return {}
        spans = {"life": "", "flush": ""} if state.is_flushing else {"life": ""}
        waiting = dict.fromkeys(each.message for each in state.inside.waiting)
        for stripe in STRIPES:  # a message keeps its stripe, also if the queue is sorted again
            if (span := self._spans.get((seat, stripe))) and span.message in waiting:
                spans[stripe] = span.message
                del waiting[span.message]
        free = [stripe for stripe in STRIPES if stripe not in spans]
        return spans | dict(zip(free, waiting, strict=False))

    def _end_span(self, seat: int, kind: str, right: int) -> None:
        (left, message), y = self._spans.pop((seat, kind)), self.y_of(seat)
        if kind == "life":
            self.shapes.append(Shape(LINES, left, right, f'<path class="life" d="M{left} {y}H{right}"/>'))
        elif right > left and kind == "flush":
            box = f'x="{left}" y="{y - 8}" width="{right - left}" height="16" rx="4"'
            self.shapes.append(Shape(FLUSHES, left, right, f'<rect class="flush" {box}>{tooltip("flushing")}</rect>'))
        elif right > left:
            box = f'x="{left}" y="{y + STRIPES[kind]}" width="{right - left}" height="4"'
            title = tooltip(f"{message} is held back")
            svg = f'<rect class="hold f{self._model.colour_of(message)}" {box}>{title}</rect>'
            self.shapes.append(Shape(HOLDS, left, right, svg))


def _backed(x: int, top: int, half: int, text: str, classes: str) -> str:
    """Returns a label on a patch of paper, which keeps it legible where arrows pass."""
    backing = f'<rect class="paper" opacity=".85" x="{x - half}" y="{top}" width="{2 * half}" height="16" rx="4"/>'
    return backing + text_at(x, top + 13, text, f"label middle {classes}")


def _ends_of(packet: Packet) -> str:
    return "→".join(cut(name, NAME_WIDTH, FONT_SIZE) for name in (packet.source, packet.to))


def _view_of(install: Installed) -> Hashable:
    """Returns what the installs of one view share. If a log does not number its views, each install stands alone."""
    return install.group, install.view.id or -install.line, install.view.members


def _message_of(item: Item | None) -> str:
    return item.held_back if isinstance(item, Note) else getattr(item, "message", "")


def _shape(item: ServiceEvent | Note | Exclusion, x: int, y: int, colour: int | None) -> str:
    """Returns the mark of an event. Each kind has its own shape."""
    match item:
        case Multicasted():
            return f'<circle class="multicast f{colour}" cx="{x}" cy="{y}" r="7"/>'
        case Delivered():
            return f'<circle class="deliver t{colour} s{colour} outlined" cx="{x}" cy="{y}" r="7.5"/>' + tick(
                x, y, f"s{colour}"
            )
        case Installed():
            return f'<rect class="ink" x="{x - 3}" y="{y - 7}" width="6" height="14" rx="2"/>'
        case Crashed():
            return cross(x, y, 7)
        case Exclusion():
            return f'<g class="faded">{cross(x, y, 7)}</g>'
        case Left():
            return f'<rect class="plain" x="{x - 5}" y="{y - 5}" width="10" height="10"/>'
        case Note():
            fill = "muted" if colour is None else f"f{colour}"
            return f'<circle class="{fill}" cx="{x}" cy="{y}" r="3.5"/>'
    return f'<path class="plain" d="M{x} {y - 7}l7 7l-7 7l-7 -7z"/>'
