"""The history: a space-time diagram with a line for each process, and time running to the right.

A packet is a straight arrow from its sending to its arrival. A view is a *cut*: a thick line across the lines of its
members. Everything stands as far to the left as it can: after the previous step, after the sending of its packet, and
where its label overlaps no other label. The result is a list of shapes with their extents, so any horizontal range (a
*window*) of a long run can be drawn alone.

A packet is labelled where it is sent, once for all its receivers. The packets of the voting on a view are *folded* into
one symbol, "view agreed". A lost packet is still drawn separately. So are all the packets if the voting has no result,
or if the run has no multicast, so that the voting itself is of interest.

All positions are in pixels. A *seat* is the index of a process's line. A *side* of a line is -1 for above and 1 for
below.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Collection, Hashable, Sequence
from itertools import pairwise
from typing import Final

from vsync.check.show.captions import Mark, label_of, sentence_of
from vsync.check.show.labels import LARGE, SMALL, cut, cut_among, text_at, tooltip, width_of
from vsync.check.show.mechanism import Note, Packet
from vsync.check.show.model import Model
from vsync.check.show.seating import WIDE
from vsync.check.show.shapes import Strips, arrow, backed, beside, mark
from vsync.check.show.spans import ARROWS, LINES, MARKS, Shape, Spans
from vsync.check.show.steps import Exclusion, Item, Sending, Step, process_of
from vsync.traces.format import Crashed, Delivered, Installed, JoinAsked, Left, Marked, Multicasted, Stated, ToldSafe

TOP: Final = 50
"""The y position of the first process's line. Above it are that line's labels, and the labels of the views."""
BOTTOM: Final = 28
LEFT: Final = 13
STEP: Final = 22
"""The least horizontal distance between two steps, before stretching."""
NEXT: Final = 17
"""The least horizontal distance between two events on one process's line."""
SLANT: Final = 44
"""The least horizontal length of an arrow between neighbouring lines, before stretching."""
PITCH_MIN, PITCH_MAX = 52, 150
"""The bounds on the vertical distance between the lines of two processes."""
STRETCH_MIN, STRETCH_MAX = 0.2, 4.5
FITTED_STEPS_MAX: Final = 80
FITTED_WIDTH_MAX: Final = 1100
"""A history that can be made as narrow as this is shown whole, scaled down if it is wider than the stage."""
LABEL_WIDTH: Final = 200
CALL_WIDTH: Final = 560
"""The greatest width of a label in the run of an application, whose labels are calls with their arguments."""
OVERHANG: Final = 50
"""How far the lines run on after the last step. The messages that are still in flight end there."""
AGREED: Final = "view agreed"
_OF_A_FLUSH: Final = re.compile(r" for (site )?view \d+|: empty$")
"""Matches the parts of a flush packet's label that the diagram omits: the next view's number, and ": empty"."""
_ENDS: Final = (Crashed, Exclusion)
_LABELLED: Final = (Note, Multicasted, Delivered, ToldSafe, Stated, Left, Crashed, JoinAsked, Marked)
_LOOSE_SHAPES_MAX: Final = 2000
_BUSY_NOWHERE: Final[Collection[int]] = ()


def history_of(model: Model, shown: Collection[int] | None = None, height: int = 240) -> "History":
    """Lays out the space-time diagram of a run, with a height of about `height` pixels.

    A short diagram is stretched or compressed to the width of the stage. If `shown` is given, only the steps with these
    indexes are drawn, and a gap replaces the others.
    """
    if len(model.steps if shown is None else shown) <= FITTED_STEPS_MAX:
        best = History(model, shown, height, STRETCH_MIN)
        if best.margin + best.end <= FITTED_WIDTH_MAX:
            # The width grows ever faster with the stretch, so interpolation never overshoots by much.
            room, widest = WIDE - best.margin, History(model, shown, height, STRETCH_MAX)
            for _ in range(2 if best.end < room < widest.end else 0):
                stretch = best.stretch + (STRETCH_MAX - best.stretch) * (room - best.end) / max(
                    1, widest.end - best.end
                )
                best = History(model, shown, height, stretch)
            return widest if widest.end <= room else best
    return History(model, shown, height, 1)


class History:
    """The laid-out shapes of a space-time diagram. The distances between its steps are multiplied by `stretch`.

    Attributes:
        times: The x position of the end of each step.
        begins: The x position at which each process first appears.
        end: The x position at which the last label or arrow ends.
        margin: The width that the names of the processes need, to the left of the history.
    """

    def __init__(self, model: Model, shown: Collection[int] | None, height: int, stretch: float) -> None:
        self._model, self._seats, self.stretch = model, model.seats, stretch
        self._label_width = CALL_WIDTH if model.names.by_node else LABEL_WIDTH
        self.pitch = max(PITCH_MIN, min(PITCH_MAX, (height - TOP - BOTTOM) // max(1, model.seat_count - 1)))
        self._ys = [TOP + seat * self.pitch for seat in range(model.seat_count)]  # the y position of each line
        self.height = self._ys[model.seat_count - 1] + BOTTOM
        self.shapes: list[Shape] = []  # the shapes that have not yet been moved to `_strips`
        self._strips = Strips()  # all earlier shapes, compressed
        self.times: list[int] = []
        self.begins: dict[str, int] = {}
        self.margin = 10 + min(110, max((width_of(name, LARGE, bold=True) for name in model.seats), default=0))
        self._now = LEFT
        self._last: dict[int, tuple[int, Item]] = {}  # by seat: the x of the last item of this step, and that item
        self._free: defaultdict[tuple[int, int], int] = defaultdict(int)  # by seat and side: where the labels end
        self._sent: dict[Packet, int] = {}  # by packet in flight: the x of its sending
        self._origins: dict[tuple[int, str], int] = {}  # by seat and label: where this step has sent such packets
        self._spans = Spans(self.shapes, model.colour_of)
        self._cuts: defaultdict[Hashable, list[tuple[int, int]]] = defaultdict(list)  # by view: each seat, and its x
        self._taken: defaultdict[int, int] = defaultdict(lambda: -NEXT)  # by seat: the x of its last symbol or number
        self._ends: dict[str, int] = {}  # by process: the x of its crash
        # The last lost packet: the length of `shapes` after it, its sender, the seat above its cross, and its receivers
        self._last_loss = 0, "", 0, list[str]()
        self._calls: set[str] = set()  # the application's calls whose labels have been drawn
        self._state: str | None = None  # the state in the last `Stated` event that was drawn
        self._folded, self._results = _votings(model.steps) if model.knows_packets else (set(), {})
        self._occupants: dict[int, str] = {}  # by seat: the process that was last named on its line
        self._newcomers: dict[int, str] = {}  # by seat: a new process whose name has yet to be drawn
        left_out = 0
        for self._index, (step, processes) in enumerate(model.changes):
            self._last, self._origins, self._place = {}, {}, model.places[self._index]
            left_out += model.omitted_before(self._index)
            for seat, state in processes.items():
                if self._occupants.setdefault(seat, state.name) != state.name:
                    self._newcomers[seat] = state.name
            if shown is None or self._index in shown:
                self._gap(left_out)
                left_out = 0
                self._name_newcomers()
                self._step(step)
            else:
                left_out += len(step.events)
                self._skip(step)
            for seat, state in processes.items():
                x = self._last[seat][0] if seat in self._last else self._now
                self.begins.setdefault(state.name, x)
                self._spans.update(self._ends.get(state.name, x) if state.has_ended else x, self._ys[seat], state)
            self.times.append(self._now)
            if len(self.shapes) > max(_LOOSE_SHAPES_MAX, self._last_loss[0]):  # the next loss may join the last one
                self._store_shapes()
        self._gap(left_out)
        self._finish()

    @property
    def is_fitted(self) -> bool:
        """Whether the diagram is narrow enough to be shown whole, without scrolling."""
        return self.margin + self.width <= FITTED_WIDTH_MAX

    def name_of(self, seat: int, name: str) -> str:
        """Returns the SVG of a process's name, for the margin to the left of its line in the diagram."""
        size, classes = (LARGE, "large bold end") if len(name) < 6 else (SMALL, "small bold end")
        label = cut_among(name, self._seats, self.margin - 8, size)
        text = text_at(self.margin - 6, self._ys[seat] + 6, label, classes)
        return f'<g class="name">{tooltip(name)}{text}</g>'

    def window(self, left: int, right: int) -> tuple[str, str]:
        """Returns the SVG of the diagram between two x positions, as a lower and an upper layer.

        The lower layer has the lines and arrows. The upper layer has the symbols of the events, and the labels.
        """
        layers: list[list[str]] = [[] for _ in range(MARKS + 1)]
        rules = "".join(f"M{left} {self._ys[seat]}H{right}" for seat in range(self._model.seat_count))
        layers[LINES].append(f'<path class="rule" d="{rules}"/>')
        for shape in self._strips.between(left, right):
            layers[shape[0]] += shape[3:]
        return "".join(map("".join, layers[:MARKS])), "".join(layers[MARKS])

    # -- Steps ----------------------------------------------------------------------------------

    def _step(self, step: Step) -> None:
        items = [item for item in step.items if not self._is_folded(item)] if self._folded else step.items
        self._items, kinds = items, set(map(type, items))
        is_minor = kinds <= {Note} or (kinds <= {Packet, Sending} and step.is_only_acknowledgements)
        start = self._now + round((STEP // 4 if is_minor else STEP) * self.stretch)
        installs = [i for i in items if isinstance(i, Installed) and self._model.is_drawn_group(i)]
        if installs and _view_of(installs[0]) not in self._cuts:  # leave room for the label above the cut
            start = max(start, self._free[-1, 0] + 16)
        elif installs and len(installs) == len(items):  # keep the cut as straight as the order of the steps allows
            start = min(start, self._now + NEXT)
        if len(installs) > 1:  # the installs are simultaneous, so all move right until each has room
            for seat in (self._seats[install.process] for install in installs):
                start = max(start, self._free[seat, -1] + 4, self._free[seat, 1] + 4, self._taken[seat] + NEXT)
        if self._place == 0:
            start = LEFT
        if voters := self._results.get(self._index):
            start = self._agreement(voters, start + NEXT // 2) + NEXT
        for item, following in pairwise([*items, None]):
            assert item is not None
            self._item(item, following, start)
        for seat, (x, _) in self._last.items():
            start = max(start, x, self._taken[seat])
        self._now = start

    def _name_newcomers(self) -> None:
        """Labels each line that a new process has taken over from an ended one, since the margin has room for only one
        name.
        """
        for seat, name in self._newcomers.items():
            x, label, left, right = self._label(seat, None, self._now + NEXT, f"from here: {name}", "bold", ())
            self.shapes.append((MARKS, left, right, f'<g transform="translate({x} {self._ys[seat]})">{label}</g>'))
            self._now = self.begins[name] = x
        self._occupants |= self._newcomers
        self._newcomers = {}

    def _skip(self, step: Step) -> None:
        for item in step.items:
            if isinstance(item, Packet):
                self._sent.pop(item, None)
            elif isinstance(item, Sending) and self._model.knows_packets and not self._is_folded(item):
                self._sent[item.packet] = self._now

    def _is_folded(self, item: Item) -> bool:
        return (item.packet if isinstance(item, Sending) else item) in self._folded

    def _is_undrawn_note(self, item: Item | None) -> bool:
        """Returns whether `item` is a note that appears only in the caption, and is not drawn in the diagram.

        That is so if its label is empty. It is also so for a note about a held-back message if outgoing arrows need the
        room, because a stripe on the line already shows the wait.
        """
        if not isinstance(item, Note):
            return False
        return item.label == "" or bool(item.held_back and self._sending_sides(item.process))

    def _item(self, item: Item, following: Item | None, start: int) -> None:
        seat = self._seats[process_of(item)]
        x, before = self._last.get(seat) or (start, None)
        if type(item) is Sending:
            at = self._sending(item.packet, seat, x, before)
            if at != x or not before:
                self._last[seat] = at, item
            return
        if type(item) is Note and self._is_undrawn_note(item):
            return
        # What an arrival causes at once stands at the tip of its arrow.
        if not (type(before) is Packet and before.fate == "arrived" and type(item) not in (Packet, Installed)):
            x = max(x + NEXT if before else x, self._taken[seat] + NEXT)
        if isinstance(item, Packet):
            self._last[seat] = self._end_of_packet(item, following, x), item
        elif not isinstance(item, Sending):
            self._last[seat] = self._mark(item, seat, x, before), item

    def _gap(self, events: int) -> None:
        if events:
            text = "1 event left out" if events == 1 else f"{events:,} events left out"
            left = max(self._now + STEP, *self._free.values(), 0)
            self._now = right = left + width_of(text, SMALL) + 16
            svg = f'<rect class="floor" x="{left}" width="{right - left}" height="{self.height}"/>'
            svg += text_at((left + right) // 2, self.height // 2, text, "small middle muted")
            self.shapes.append((MARKS, left, right, svg))
            self._free = defaultdict(lambda: right)

    def _finish(self) -> None:
        overhang = round(OVERHANG * max(1, self.stretch / 2))
        self.end = max(self._now + (overhang if self._sent else NEXT), *self._free.values(), 0) + 4
        self.width = max(self.end, WIDE - self.margin)
        ahead = Counter[str]()  # by receiver: the arrows in flight so far; each ends earlier, to keep the heads apart
        for packet, x in self._sent.items():
            if packet.fate == "in flight":
                # A message can be overtaken, which its arrow has to show. For other packets, a short one is clearer.
                end = x + overhang
                if packet.has_message:
                    end = self._now + max(20, overhang - 18 * ahead[packet.to])
                    ahead[packet.to] += 1
                self._arrow(packet, x, end, 1 - 0.35 / max(1, abs(self._seats[packet.to] - self._seats[packet.source])))
        self._spans.end_all(self.width)
        for points in self._cuts.values():
            self._cut(points)
        self._store_shapes()

    def _store_shapes(self) -> None:
        self._strips.add(self.shapes)
        self.shapes.clear()
        self._last_loss = 0, "", 0, []

    # -- Packets --------------------------------------------------------------------------------

    def _sending(self, packet: Packet, seat: int, x: int, before: Item | None) -> int:
        """Records where a packet leaves its sender's line, at `x` or to the right of it, and draws the packet's label
        there.

        No label is drawn for an acknowledgement, or if an equal label or the multicast's own label is already there.
        Returns the x position from which the line continues.
        """
        is_named = not self._model.knows_packets or (
            isinstance(before, Multicasted) and packet.has_message and packet.label.startswith(before.message)
        )
        if is_named or packet.is_acknowledgement:
            self._sent[packet] = x
            return x
        text = _OF_A_FLUSH.sub("", packet.label)
        if (seat, text) not in self._origins:
            colour = f"f{self._model.colour_of(packet.messages[0])}" if packet.messages else "muted"
            x = max(x, self._taken[seat] + NEXT)
            x, label, left, right = self._label(seat, before, x, text, colour, self._sending_sides(packet.source))
            self._taken[seat] = self._origins[seat, text] = x
            place = f'data-step="{self._place}" transform="translate({x} {self._ys[seat]})"'
            svg = f'<g class="sending" {place}><circle class="{colour}" r="3.5"/>{label}</g>'
            self.shapes.append((MARKS, left, right, svg))
        self._sent[packet] = self._origins[seat, text]
        return x

    def _sending_sides(self, process: str) -> Collection[int]:
        """Returns the sides of a process's line (-1 above, 1 below) towards which it sends packets in the current
        step.
        """
        sides, own = set(), self._seats[process]
        for item in self._items:
            if type(item) is Sending and item.packet.source == process and not item.packet.is_acknowledgement:
                sides.add(1 if self._seats[item.packet.to] > own else -1)
        return sides

    def _end_of_packet(self, packet: Packet, following: Item | None, x: int) -> int:
        """Draws the arrow of a packet that arrives or is lost, and returns the x position of its tip, which is at least
        `x`.
        """
        if (sent := self._sent.pop(packet, None)) is None:
            return x
        to = self._seats[packet.to]
        slant = round((SLANT + 10 * (abs(to - self._seats[packet.source]) - 1)) * max(0.5, self.stretch))
        x = max(x, sent + (NEXT if packet.is_acknowledgement else slant))
        if packet.fate == "lost":
            return self._loss(packet, sent, x)
        # The event's symbol that will stand at the tip of the arrow needs room for its label.
        if isinstance(following, _LABELLED) and following.process == packet.to and not self._is_undrawn_note(following):
            x, _, _ = self._find_room(to, packet, x, self._label_of(following), _BUSY_NOWHERE)
        self._arrow(packet, sent, x, 1)
        return x

    def _loss(self, packet: Packet, sent: int, x: int) -> int:
        """Draws the arrow of a lost packet, which ends in a cross between two lines, and returns the cross's x
        position.

        The arrow begins at the x position `sent`, and ends at `x` or to the right of it.
        """
        source, to = self._seats[packet.source], self._seats[packet.to]
        # The arrow normally stops early, since the packet may never have left a sender that has crashed. If the
        # receiver has crashed, the arrow goes nearly all the way.
        part = 0.5 / max(1, abs(to - source))
        if packet.to in self._ends:
            part = 1 - part
        if not packet.is_acknowledgement:
            above, receivers = int(source + part * (to - source)), [packet.to]
            if self._last_loss[:3] == (len(self.shapes), packet.source, above):  # one cross does for losses in a row
                x, receivers = self.shapes.pop(-2)[1], [*dict.fromkeys((*self._last_loss[3], packet.to))]
            else:  # the labels of both lines keep their distance, or the eye would read two labels as one phrase
                x = max(x, self._free[above, 1] + 8, self._free[above + 1, -1] + 8)
            text = "lost" if packet.to in self._ends else f"lost (to {cut(', '.join(receivers), 120, SMALL)})"
            width = width_of(text, SMALL) + 4
            right = max(x + width + 10, self._free[above, 1], self._free[above + 1, -1])
            self._free[above, 1] = self._free[above + 1, -1] = right
            svg = backed(x + 8, self._ys[above] + self.pitch // 2 - 8, width, text, "bad")
            self.shapes.append((MARKS, x, right, f'<g data-step="{self._place}">{svg}</g>'))
            self._last_loss = len(self.shapes) + 1, packet.source, above, receivers
        self._arrow(packet, sent, x, part)
        return x

    def _agreement(self, voters: Collection[str], x: int) -> int:
        """Draws the symbol "view agreed", which replaces the packets of the voting on a view, across the lines of
        `voters`.

        Returns the symbol's x position, which is at least `x`.
        """
        seats, width = sorted(self._seats[name] for name in voters), width_of(AGREED, SMALL) + 12
        for seat in range(seats[0], seats[-1] + 1):
            x = max(x, self._taken[seat] + NEXT, self._free[seat, -1] + 8, self._free[seat, 1] + 8)
        left = max(x - width // 2, self._free[-1, 0] + 4)
        x = max(x, left + 10)
        self._free[-1, 0] = left + width
        for seat in range(seats[0], seats[-1] + 1):
            self._free[seat, -1] = self._free[seat, 1] = x + 8
        top, bottom = self._ys[seats[0]] - 10, self._ys[seats[-1]] + 10
        svg = (
            tooltip(f"{', '.join(sorted(voters))} agree on the next view")
            + f'<rect class="plain" x="{x - 6}" y="{top}" width="12" height="{bottom - top}" rx="6"/>'
            + "".join(f'<circle class="muted" cx="{x}" cy="{self._ys[seat]}" r="3.5"/>' for seat in seats)
            + f'<rect class="plain" x="{left}" y="2" width="{width}" height="20" rx="10"/>'
            + text_at(left + width // 2, 17, AGREED, "label small middle muted")
        )
        self.shapes.append((LINES, x, x, f'<path class="rule" d="M{x} 22V{top}"/>'))
        self.shapes.append((MARKS, left, left + width, f'<g class="agreement" data-step="{self._place}">{svg}</g>'))
        return x

    def _arrow(self, packet: Packet, x1: int, x2: int, part: float) -> None:
        """Draws the arrow of a packet from `x1` to `x2`.

        It covers the fraction `part` of the way to the receiver's line.
        """
        y1 = self._ys[self._seats[packet.source]]
        rise = round(part * (self._ys[self._seats[packet.to]] - y1))
        colour = self._model.colour_of(packet.messages[0]) if packet.messages else None
        classes, svg = arrow(x2 - x1, rise, colour, packet.fate, packet.has_message, packet.is_acknowledgement)
        title = packet.label
        if self._model.knows_packets:
            title = f"{packet.content or title} from {packet.source} to {packet.to}: {packet.fate}"
        place = f'<g class="{classes}" transform="translate({x1} {y1})">'
        self.shapes.append((ARROWS, x1, x2 + 8, place, tooltip(title), svg, "</g>"))

    # -- Symbols and labels---------------------------------------------------------------------

    def _label_of(self, item: Mark) -> str:
        """Returns the label of an event or a note in the diagram.

        The delivery of an application's call gets an empty label. The call is already written at its multicast, and its
        colour and arrows identify the deliveries.
        """
        return "" if type(item) is Delivered and item.message in self._calls else label_of(item, self._model)

    def _mark(self, item: Mark, seat: int, x: int, before: Item | None) -> int:
        """Draws the symbol and the label of an event or a note, and returns its x position, which is at least `x`."""
        model, line, busy = self._model, getattr(item, "line", 0), _BUSY_NOWHERE
        colour: int | None
        if type(item) is Delivered:  # the most common case; the caption has the full sentence
            title, colour = item.message, model.colour_of(item.message)
            text = "" if type(before) is Multicasted and before.message == item.message else self._label_of(item)
        else:
            text = label_of(item, model)
            message = item.held_back if isinstance(item, Note) else getattr(item, "message", "")
            title = text if isinstance(item, Multicasted) else str(sentence_of(item, model))
            colour = model.colour_of(message) if message else None
            if isinstance(item, Multicasted):
                busy = self._sending_sides(item.process)
                if model.names.by_node and not model.has_trace:
                    self._calls.add(item.message)
            elif isinstance(item, Stated):  # the members of a view have one state, which is written once
                is_repeated = item.state == self._state and not isinstance(before, Packet)
                text, self._state = "" if is_repeated else text, item.state
            elif isinstance(item, Installed) and model.is_drawn_group(item):
                x, text = max(x, self._free[seat, -1] + 4, self._free[seat, 1] + 4), ""
                if earlier := self._cuts.get(_view_of(item)):
                    x = max(x, earlier[0][1])
                elif self._cuts:  # its label has to be above it
                    x = max(x, self._free[-1, 0] + 14)
                self._install(item, seat, x)
        label, left, right, is_end = "", x - 12, x + 12, isinstance(item, _ENDS)
        if text:
            classes = "bold bad" if is_end else "muted" if colour is None else f"bold f{colour}"
            x, label, left, right = self._label(seat, before, x, text, classes, busy)
        if is_end:
            self._ends[item.process] = x
        of_kind: type = type(item)
        end, kind = "</g>", "event" if line else "note"
        self._taken[seat] = x
        if number := model.marks.get(line):
            kind += " marked"
            self._taken[seat] += 22
            rings = '<circle class="violation" r="10"/><circle class="bad" cx="18" r="9"/>'
            end = rings + text_at(18, 5, str(number), "small middle bold paper") + end
        place = f'data-line="{line}" data-step="{self._place}" transform="translate({x} {self._ys[seat]})"'
        pieces = f'<g class="{kind}" {place}>', tooltip(title), mark(of_kind, colour), label, end
        self.shapes.append((MARKS, left, right + 16, *pieces))
        return x

    def _find_room(
        self, seat: int, before: Item | None, x: int, text: str, busy: Collection[int]
    ) -> tuple[int, int, int]:
        """Finds room for a label beside the line `seat`, at `x` or to the right of it.

        Returns the x position, the side of the line (-1 above, 1 below), and how far the label extends to the left of
        that position.

        A label is normally centred. `busy` has the sides on which arrows leave the line, and a label there must end at
        the x position.
        """
        width, free = min(self._label_width, width_of(text, SMALL, True)), self._free
        if seat == 0 or seat == len(self._ys) - 1:  # prefer the outer side, which has no arrows, even if it costs width
            side, patience = 1 if seat else -1, 110
        elif type(before) is Packet:
            side, patience = 1 if self._seats[before.source] < seat else -1, 36
        else:
            side, patience = 1 if -1 in busy and 1 not in busy else -1, 36
        reach = width - 2 if side in busy else width // 2
        if (wanted := free[seat, side] + reach + 6) <= x:
            return x, side, reach
        other_reach = width - 2 if -side in busy else width // 2
        other = max(x, free[seat, -side] + other_reach + 6)
        if other + patience * min(1, self.stretch) < wanted:
            return other, -side, other_reach
        return wanted, side, reach

    def _label(
        self, seat: int, before: Item | None, x: int, text: str, classes: str, busy: Collection[int]
    ) -> tuple[int, str, int, int]:
        """Reserves room for a label beside the line `seat`, at `x` or to the right of it, and builds the label's SVG.

        Returns the chosen x position, the SVG relative to that position, and the x positions of the label's left and
        right ends.
        """
        x, side, reach = self._find_room(seat, before, x, text, busy)
        svg, left, right = beside(text, self._label_width, classes, side, reach if side in busy else None)
        self._free[seat, side] = x + right
        return x, svg, x + left, x + right

    # -- Views ----------------------------------------------------------------------------------

    def _view_label(self, install: Installed) -> str:
        group = install.group if self._model.group is None else ""
        title = cut(f"{group} view {install.view.id or ''}".strip(), LABEL_WIDTH, SMALL, bold=True)
        whole = f"{title}: {', '.join(install.view.members)}"
        later = (i for i in self._items if isinstance(i, Installed) and i.group == install.group)
        is_passing = any(each.view.id > install.view.id for each in later)  # the same step installs the next
        return title if is_passing or width_of(whole, SMALL, bold=True) > LABEL_WIDTH else whole

    def _install(self, install: Installed, seat: int, x: int) -> None:
        points = self._cuts[_view_of(install)]
        points.append((seat, x))
        for side in (-1, 1):  # no label may lie across the cut
            self._free[seat, side] = max(self._free[seat, side], x + 2)
        if len(points) == 1:
            text = self._view_label(install)
            width = width_of(text, SMALL, bold=True) + 8
            left = max(x - width // 2, self._free[-1, 0] + 4)
            self._free[-1, 0] = left + width
            svg = f'<rect class="ink" x="{left}" y="2" width="{width}" height="20" rx="5"/>'
            svg += text_at(left + width // 2, 17, text, "label small bold middle paper")
            self.shapes.append((MARKS, left, left + width, f'<g class="view" data-step="{self._place}">{svg}</g>'))
            self.shapes.append((LINES, x, x, f'<path class="rule" d="M{x} 22V{self._ys[seat]}"/>'))

    def _cut(self, points: list[tuple[int, int]]) -> None:
        """Draws a view as one thick line through all of its installs.

        `points` has the seat and the x position of each.
        """
        ordered, half = sorted((self._ys[seat], x) for seat, x in points), 18
        top_y, top_x = ordered[0]
        path = f"M{top_x} {top_y - half}V{top_y + 6}"
        for (y1, x1), (y2, x2) in pairwise(ordered):
            path += f"C{x1} {(y1 + y2) // 2 + 6} {x2} {(y1 + y2) // 2 - 6} {x2} {y2 - 6}v12"
        xs = [x for _, x in ordered]
        self.shapes.append((ARROWS, min(xs), max(xs), f'<path class="cut" d="{path}v{half - 6}"/>'))


def _votings(steps: Sequence[Step]) -> tuple[set[Packet], dict[int, set[str]]]:
    """Finds the packets of each voting on a view, which the diagram replaces with one symbol "view agreed".

    Returns the set of replaced packets, and a dict from the step index of each symbol to the processes that took part.
    """
    folded, results = set[Packet](), dict[int, set[str]]()
    if not any(isinstance(item, Multicasted) for step in steps for item in step.items):
        return folded, results
    votes: list[Packet] = []
    voters: set[str] | None = None  # the voters of the last symbol, while its result is still being passed on
    for index, step in enumerate(steps):
        for item in step.items:
            if isinstance(item, Installed):
                folded.update(votes)
                votes, voters = [], None
            elif isinstance(item, Crashed):
                voters = None
            elif isinstance(item, Sending) and item.packet.topic == "voting" and item.packet.fate != "lost":
                votes.append(item.packet)
            elif isinstance(item, Sending) and item.packet.topic == "decision" and item.packet.fate == "arrived":
                voters = results.setdefault(index, set()) if voters is None else voters
                voters |= {item.packet.source, item.packet.to}
                folded.update(votes, [item.packet])
                votes = []
    return folded, results


def _view_of(install: Installed) -> Hashable:
    """Returns a key that is equal for all installs of one view.

    If views have no numbers, each install has its own key.
    """
    return install.group, install.view.id or -install.line, install.view.members
