"""The stage: the present state of a run, with a card for each process and the packets that travel between them.

The picture of a step consists of *layers*, each a piece of SVG: one for each seat, and one for the network. A step
replaces only the layers that it changes. So a page needs no drawing code of its own, and a long run stays small.
"""

import math
import zlib
from collections.abc import Iterator, Sequence
from functools import cache
from itertools import combinations, islice
from typing import Final, NamedTuple

from vsync.check.show.cards import Content, card, content_of
from vsync.check.show.labels import cross, cut, text_at, tooltip, width_of, wrapped
from vsync.check.show.markup import quoteattr
from vsync.check.show.mechanism import Packet
from vsync.check.show.model import Model, Present, ProcessState
from vsync.check.show.seating import NARROW, Box, Point, Route, Seating, card_width

NETWORK: Final = "network"
PACKETS_PER_LINK: Final = 3
"""How many packets of a link are drawn at most. The last of them counts the others."""
IDLE_LINKS_SEATS_MAX: Final = 4
"""Among more processes, only the links that have packets are drawn."""
LABEL_WIDTH: Final = 176
TIGHT_LABEL_WIDTH: Final = 116
TWO_LABELS_WIDTH: Final = 210
"""If the first two packets of a link have wider labels than this, they fit on it only with two lines each."""
PILL_HEIGHT: Final = 26
LINE: Final = 15
LOST: Final = -1
PAUSE_SIGN_AT: Final = 0.1
_PARTS_OF_THE_WAY: Final = [part / 40 for part in range(35, 1, -1)]

Layers = dict[str, str]
Size = tuple[int, int]


class _Pill(NamedTuple):
    """A packet that is to be drawn, and its place in the queue of its link; that of a lost one is `LOST`."""

    packet: Packet
    place: int
    lines: list[str]
    size: Size

    @property
    def is_lost(self) -> bool:
        return self.place == LOST


class Stage:
    """Draws the steps from `first` to `last` of a run, for a stage of this width."""

    def __init__(self, model: Model, width: int, first: int, last: int) -> None:
        self._model, self._first, self._last = model, first, last
        # Both depend only on their arguments and on the seating, which never changes. Most steps repeat earlier ones.
        self._places = cache(self._find_places)
        self._wire = cache(self._draw_wire)
        # The heights of the cards decide where they stand, so their contents have to be known first.
        self._contents: dict[tuple[int, int], Content] = {
            (index, seat): content_of(present.processes[seat], model, card_width(model.seat_count, width))
            for index, present in self._presents()
            for seat in (present.processes if index == first else present.changed)
        }
        heights = [0] * model.seat_count
        for (_, seat), content in self._contents.items():
            heights[seat] = max(heights[seat], content.height)
        self.seating = Seating(heights, width)

    def changes(self) -> Iterator[Layers]:
        """Yields the layers that each step changes. For the first, these are all."""
        last_network = None
        for index, present in self._presents():
            layers = {}
            network = self._network(present)
            if network != last_network:
                layers[NETWORK] = last_network = network
            seats = present.processes if index == self._first else sorted(present.changed)
            for seat in seats:
                layers[str(seat)] = self._card(seat, present.processes[seat], self._contents[index, seat])
            yield layers

    def _presents(self) -> Iterator[tuple[int, Present]]:
        return islice(enumerate(self._model.presents()), self._first, self._last + 1)

    def _card(self, seat: int, state: ProcessState, content: Content) -> str:
        box = self.seating.boxes[seat]
        return (
            f'<g class="process" data-process={quoteattr(state.name)} transform="translate({box.left} {box.top})">'
            f"{card(state, content, box.right - box.left, box.bottom - box.top)}</g>"
        )

    # -- The network ----------------------------------------------------------------------------

    def _network(self, present: Present) -> str:
        """Returns the links that have packets or are held, with the packets on them."""
        seats, held = self._model.seats, present.step.held
        queues = {link: self._pills([*islice(packets, 20)]) for link, packets in present.in_flight.items() if packets}
        for item in present.step.items:
            if isinstance(item, Packet) and item.fate == "lost":
                queues.setdefault((item.source, item.to), []).append(self._pill(item, LOST))
        for link in sorted(held):
            if link[0] in seats and link[1] in seats:
                queues.setdefault(link, [])
        links = [link for link in queues if seats[link[0]] != seats[link[1]]]
        wanted = tuple((seats[a], seats[b], tuple(pill.size for pill in queues[a, b])) for a, b in links)
        places = self._places(wanted, tuple((seats[a], seats[b]) for a, b in links if (a, b) in held))
        wires, packets = list[str](), list[str]()
        if len(present.processes) <= IDLE_LINKS_SEATS_MAX:
            running = sorted(seat for seat, state in present.processes.items() if state.status == "member")
            busy = {(seats[a], seats[b]) for a, b in links}
            wires += (self._idle(a, b) for a, b in combinations(running, 2) if not busy & {(a, b), (b, a)})
        for link, points in zip(links, places, strict=True):
            pills, ends = queues[link], (seats[link[0]], seats[link[1]])
            is_hidden = bool(pills) and link not in held and all(pill.packet.is_acknowledgement for pill in pills)
            wires.append(self._wire(*ends, link in held, is_hidden))
            in_flight = len(present.in_flight.get(link, ()))
            shown = [pill for pill, _ in zip(pills, points, strict=False) if not pill.is_lost]
            for pill, point in zip(pills, points, strict=False):
                more = in_flight - len(shown) if shown and pill is shown[-1] else 0
                packets.append(self._packet(pill, point, self.seating.route(*ends), more, is_held=link in held))
        return "".join((*wires, *packets))

    def _pills(self, packets: Sequence[Packet]) -> list[_Pill]:
        # Hidden acknowledgements must not take the room of the packets that the reader sees.
        places = sorted(range(len(packets)), key=lambda place: packets[place].is_acknowledgement)
        places = sorted(places[:PACKETS_PER_LINK])
        is_tight = sum(width_of(packets[place].label, 14, bold=True) for place in places[:2]) > TWO_LABELS_WIDTH
        return [self._pill(packets[place], place, is_tight=is_tight) for place in places]

    def _pill(self, packet: Packet, place: int, *, is_tight: bool = False) -> _Pill:
        room = TIGHT_LABEL_WIDTH if is_tight or self.seating.width == NARROW else LABEL_WIDTH
        lines_max = 3 if packet.topic == "flush" else 2  # a Flush names its view before its messages
        label = f"{packet.label} (lost)" if place == LOST else packet.label
        lines = wrapped(label, room, 14, bold=True, lines_max=lines_max) or [""]
        if self.seating.width == NARROW:  # the arcs lie too close together to tell on which of them a packet is
            lines.append(cut(f"{packet.source} → {packet.to}", room, 14, bold=True))
        width = max(width_of(line, 14, bold=True) for line in lines) + 20
        return _Pill(packet, place, lines, (width, PILL_HEIGHT + LINE * (len(lines) - 1)))

    def _find_places(
        self, links: tuple[tuple[int, int, tuple[Size, ...]], ...], held: tuple[tuple[int, int], ...]
    ) -> list[list[Point]]:
        """Returns where packets of these sizes stand on these links. Those that find no room have no place.

        The first packet of each link chooses first, because it is the next to arrive. It always gets a place.
        """
        taken, places = [*self.seating.boxes], [list[Point]() for _ in links]
        taken += (_around(self.seating.route(*ends).at(PAUSE_SIGN_AT), 9) for ends in held)
        reached = [1.0] * len(links)  # for each link: the part of the way at which its last placed packet stands
        for turn in range(max((len(sizes) for _, _, sizes in links), default=0)):
            for number, (source, to, sizes) in enumerate(links):
                if turn >= len(sizes) or turn > len(places[number]):
                    continue
                route, parts = self.seating.route(source, to), [p for p in _PARTS_OF_THE_WAY if p < reached[number]]
                if len(sizes) == 1:  # near the middle; but that is where the links of four or more cards cross
                    parts.sort(key=lambda part: abs(part - (0.72 if len(self.seating.boxes) > 3 else 0.55)))
                tries = [(part, 0) for part in parts]
                if turn == 0:
                    tries += [(0.55, sign * shift) for shift in range(6, self.seating.height, 6) for sign in (1, -1)]
                boxes = ((part, self._box_at(route, part, shift, sizes[turn])) for part, shift in tries)
                free = ((part, box) for part, box in boxes if self._is_free(box, route, taken))
                found = next(free, None if turn else (0.55, self._box_at(route, 0.55, 0, sizes[turn])))
                if found:
                    reached[number], box = found
                    taken.append(box)
                    places[number].append(((box.left + box.right) // 2, (box.top + box.bottom) // 2))
        return places

    def _box_at(self, route: Route, part: float, shift: int, size: Size) -> Box:
        (x, y), half, half_height = route.at(part), size[0] // 2 + 3, size[1] // 2 + 2
        if self.seating.width == NARROW:  # the arcs are closer to the cards than half a packet is wide
            x = max(x, self.seating.boxes[0].right + half + 2)
        x = max(half, min(x, self.seating.width - half))
        return Box(x - half, y + shift - half_height, x + half, y + shift + half_height)

    def _is_free(self, box: Box, route: Route, taken: Sequence[Box]) -> bool:
        is_on_stage = box.top >= 0 and box.bottom <= self.seating.height
        return is_on_stage and not box.meets(_around(route.end, 12)) and not any(map(box.meets, taken))

    def _idle(self, source: int, to: int) -> str:
        return f'<path class="rule" d="{self.seating.route(source, to).path}"/>'

    def _draw_wire(self, source: int, to: int, is_held: bool, is_hidden: bool) -> str:
        route = self.seating.route(source, to)
        wire = "wire dashed" if is_held else "wire"
        parts = f'<path class="{wire}" d="{route.path}"/>'
        parts += arrowhead(route.control, route.end, "head", 12)
        if is_held:
            x, y = route.at(PAUSE_SIGN_AT)
            parts += (
                f'<g>{tooltip("This link is held: its packets wait.")}<circle class="plain" cx="{x}" cy="{y}" r="9"/>'
                f'<path class="life" d="M{x - 2.5} {y - 4}v8m5 0v-8"/></g>'
            )
        link = "link ack" if is_hidden else "link"
        return f'<g class="{link}">{parts}</g>'

    def _packet(self, pill: _Pill, point: Point, route: Route, more: int, *, is_held: bool) -> str:
        packet, (width, height) = pill.packet, pill.size
        half, top = width // 2, -(height // 2)
        colour = self._model.colour_of(packet.messages[0]) if packet.messages else None
        if pill.is_lost:
            shape, letters = "plain dashed", "bad"
        elif colour is None:
            shape, letters = "plain", "ink"
        elif packet.has_message:
            shape, letters = f"f{colour}", "paper"
        else:
            shape, letters = f"paper s{colour} outlined", f"f{colour}"
        fate = "held" if is_held else "in flight"
        classes = "packet ack" if packet.is_acknowledgement else "packet"
        if pill.is_lost:
            fate, classes = "lost", f"{classes} lost"
        parts = [
            tooltip(f"{packet.content or packet.label} from {packet.source} to {packet.to}: {fate}"),
            f'<rect class="{shape}" x="{-half}" y="{top}" width="{width}" height="{height}" rx="13"/>',
            *(text_at(0, top + 18 + LINE * k, line, f"middle bold {letters}") for k, line in enumerate(pill.lines)),
        ]
        if pill.is_lost:
            parts.append(cross(half - 3, top + 2, 5))
        if more:
            text = f"{more:,} more"
            badge = width_of(text, 13) + 12
            parts.append(f'<rect class="ink" x="{half - badge}" y="{top - 12}" width="{badge}" height="16" rx="8"/>')
            parts.append(text_at(half - badge // 2, top, text, "small middle paper"))
        # By this key the viewer knows a packet again in the next step, and in a run that a student has continued.
        key = zlib.crc32(ascii((packet.sent, packet.source, packet.to, packet.label)).encode())
        ends = " ".join(str(coordinate) for each in (route.start, point, route.end) for coordinate in each)
        return (
            f'<g class="{classes}" '
            f'data-key="{key}" data-way="{ends}" '
            f'data-link={quoteattr(f"{packet.source}>{packet.to}")} data-place="{pill.place}" '
            f'transform="translate({point[0]} {point[1]})">{"".join(parts)}</g>'
        )


def _around(point: Point, distance: int) -> Box:
    return Box(point[0] - distance, point[1] - distance, point[0] + distance, point[1] + distance)


def arrowhead(towards: Point, tip: Point, classes: str, length: int) -> str:
    """Returns the head of an arrow that comes from the direction of a point. Not every program draws SVG's markers."""
    scale = length / (math.dist(towards, tip) or 1)
    dx, dy = (tip[0] - towards[0]) * scale, (tip[1] - towards[1]) * scale
    corners = f"l{-dx + 0.4 * dy:.1f} {-dy - 0.4 * dx:.1f}l{-0.8 * dy:.1f} {0.8 * dx:.1f}"
    return f'<path class="{classes}" d="M{tip[0]} {tip[1]}{corners}z"/>'


def stacked(layers: Layers) -> str:
    """Returns the picture of a step from all its layers. The network lies on top of the cards."""
    return "".join(layers[name] for name in sorted(layers))
