"""Draws the links between the cards of the stage, and finds a place on them for each packet in flight."""

from collections.abc import Sequence
from functools import cache, lru_cache
from itertools import combinations
from typing import Final

from msgspec import Struct

from vsync.check.show.labels import SMALL, arrowhead, cross, cut_among, text_at, tooltip, width_of, wrapped
from vsync.check.show.markup import quoteattr
from vsync.check.show.mechanism import Link, Packet
from vsync.check.show.model import Model, ProcessState, Queue
from vsync.check.show.seating import NARROW, Box, Point, Route, Seating
from vsync.check.show.steps import Step

PACKETS_PER_LINK: Final = 3
"""The greatest number of packets that are drawn on one link. The last drawn packet has a badge that counts the rest."""
IDLE_LINKS_SEATS_MAX: Final = 4
"""With up to this many processes, links are drawn even if they have no packets."""
LABEL_WIDTH: Final = 190
TIGHT_LABEL_WIDTH: Final = 126
TWO_LABELS_WIDTH: Final = 224
"""If the first two packets of a link have wider labels than this, they fit on it only with two lines each."""
PILL_HEIGHT: Final = 26
LINE: Final = 17
LOST: Final = -1
PAUSE_SIGN_AT: Final = 0.1
_PARTS_OF_THE_WAY: Final = [part / 40 for part in range(35, 1, -1)]

Layers = dict[str, str]
Size = tuple[int, int]
Ends = tuple[int, int]
"""The seats of a sender and a receiver."""


_LinkUse = tuple[Ends, tuple[Size, ...], bool, bool]
"""The properties of a link that determine the layout.

They are the seats at its ends, the sizes of its packets' labels, whether it is paused, and whether it has only
acknowledgements.
"""


class _Pill(Struct, frozen=True):
    """The rounded label that represents a packet on the stage: its CSS classes, its SVG around the origin, and its
    size.
    """

    classes: str
    svg: str
    size: Size


class _Traffic(Struct):
    """The packets that are drawn on one link.

    Each comes with its index in the link's queue (or `LOST`), and its pill.
    """

    use: _LinkUse
    link: str  # as the value of an attribute
    packets: list[tuple[Packet, int, _Pill]]
    in_flight: int


class _Layout(Struct):
    """The layout of all links at one step.

    `lines` is the SVG of the links themselves. `places` has, for each link, the SVG of its pause sign (or ""), and the
    SVG attributes that position each of its packets.
    """

    lines: str
    places: list[tuple[Ends, tuple[str, list[str]]]]


class Network:
    """Draws the links and the packets between the cards, step by step. It redraws only what each step changes."""

    def __init__(self, model: Model, seating: Seating) -> None:
        self._model, self.seating, self._route = model, seating, cache(seating.route)
        self._layouts: dict[object, _Layout] = {}  # a cache, since most steps repeat an earlier layout
        self._queues: dict[Link, Queue] = {}
        self._traffic: dict[Ends, _Traffic] = {}  # of the links that have packets or are held
        self._places: dict[Ends, object] = {}  # where those packets are drawn
        self._lost: dict[Link, list[Packet]] = {}  # the packets that were lost in the previous step
        self._held: frozenset[Link] = frozenset()
        self._lines = ""

    def layers_of(self, step: Step, new_queues: dict[Link, Queue], processes: dict[int, ProcessState]) -> Layers:
        """Advances to the next step, and returns the SVG of the links and packets that have changed, by the name of the
        layer.

        `new_queues` has the packets in flight on each link that the step changes. `processes` has the state of each
        process after the step, by seat.
        """
        layers: Layers = {}
        for ends, traffic in self._update(step, new_queues).items():
            self._places[ends] = None
            if traffic:
                self._traffic[ends] = traffic
            elif self._traffic.pop(ends, None):
                layers[_name(ends)] = ""
        key = frozenset([traffic.use for traffic in self._traffic.values()]), self._seats_with_idle_links(processes)
        if (layout := self._layouts.get(key)) is None:
            layout = self._layouts[key] = self._lay_out(sorted(key[0]), key[1])
        for ends, places in layout.places:
            if places != self._places[ends]:
                self._places[ends] = places
                layers[_name(ends)] = _packets(self._traffic[ends], *places)
        if layout.lines != self._lines:
            layers["(links)"] = self._lines = layout.lines
        return layers

    def _update(self, step: Step, new_queues: dict[Link, Queue]) -> dict[Ends, _Traffic | None]:
        """Advances to the next step, and returns what to draw on each link that has changed, or None for an idle
        link.
        """
        seats, held, queues = self._model.seats, step.held, self._queues
        lost: dict[Link, list[Packet]] = {}
        for item in step.items:
            if type(item) is Packet and item.fate == "lost":
                lost.setdefault((item.source, item.to), []).append(item)
        queues |= new_queues
        changed: dict[Ends, _Traffic | None] = {}
        for link in (*self._lost, *sorted(held ^ self._held), *new_queues):
            ends = seats.get(link[0], -1), seats.get(link[1], -1)
            if -1 in ends or ends[0] == ends[1]:
                continue
            packets, in_flight = queues.get(link) or ((), 0)
            if packets or link in held or link in lost:
                changed[ends] = self._traffic_of(link, ends, packets, in_flight, lost.get(link, ()), link in held)
            elif ends not in changed:  # an earlier occupant of the seat must not clear the link
                changed[ends] = None
        self._lost, self._held = lost, held
        return changed

    def _seats_with_idle_links(self, processes: dict[int, ProcessState]) -> tuple[int, ...]:
        """Returns the seats of the members whose links are drawn even when idle.

        With many processes, the result is empty.
        """
        if len(processes) > IDLE_LINKS_SEATS_MAX:
            return ()
        guests = self._model.mechanism.hosts
        return tuple(sorted(seat for seat, p in processes.items() if p.status == "member" and p.name not in guests))

    def _traffic_of(
        self, link: Link, ends: Ends, packets: Sequence[Packet], in_flight: int, lost: Sequence[Packet], is_held: bool
    ) -> _Traffic:
        if len(packets) == 1 and not (lost or is_held):  # as on most links of a long run
            pill = self._pill(packets[0], "in flight", False)
            use = ends, (pill.size,), False, packets[0].is_acknowledgement
            return _Traffic(use, quoteattr(">".join(link)), [(packets[0], 0, pill)], in_flight)
        places: Sequence[int] = range(len(packets))
        is_tight = False
        if len(packets) > 1:  # hidden acknowledgements must not take the room of the packets that the reader sees
            places = sorted(sorted(places, key=lambda place: packets[place].is_acknowledgement)[:PACKETS_PER_LINK])
            is_tight = sum(width_of(packets[place].label, SMALL, bold=True) for place in places[:2]) > TWO_LABELS_WIDTH
        fate = "held" if is_held else "in flight"
        drawn, sizes, is_minor = [], [], not is_held
        for place in (*places, *range(-len(lost), 0)):
            packet = lost[place] if place < 0 else packets[place]
            pill = self._pill(packet, "lost" if place < 0 else fate, is_tight and place >= 0)
            drawn.append((packet, max(place, LOST), pill))
            sizes.append(pill.size)
            is_minor = is_minor and packet.is_acknowledgement
        return _Traffic((ends, tuple(sizes), is_held, is_minor), quoteattr(">".join(link)), drawn, in_flight)

    def _pill(self, p: Packet, fate: str, is_tight: bool) -> _Pill:
        # On a narrow stage, the arcs lie too close together to tell on which of them a packet is.
        ends = f"{self._end(p.source)} → {self._end(p.to)}" if self.seating.width == NARROW else ""
        colour = self._model.colour_of(p.messages[0]) if p.messages else None
        room = TIGHT_LABEL_WIDTH if is_tight or ends else LABEL_WIDTH
        return _pill(p.label, p.content, p.topic, p.has_message, p.is_acknowledgement, colour, fate, ends, room)

    def _end(self, name: str) -> str:
        """Shortens the name of a packet's sender or receiver, so that the name and an arrow fit on one line of its
        label.
        """
        return cut_among(name, self._model.seats, TIGHT_LABEL_WIDTH - width_of(" →", SMALL, bold=True), SMALL)

    def _lay_out(self, uses: Sequence[_LinkUse], running: tuple[int, ...]) -> _Layout:
        places = []
        for (ends, _, is_held, _), points in zip(uses, self._find_places(uses), strict=True):
            (x1, y1), _, (x2, y2) = route = self._route(*ends)
            ways = [f'data-way="{x1} {y1} {x} {y} {x2} {y2}" transform="translate({x} {y})"' for x, y in points]
            places.append((ends, (_pause_sign(*route.at(PAUSE_SIGN_AT)) if is_held else "", ways)))
        busy = {tuple(sorted(ends)) for ends, _, _, _ in uses}
        idle = (self._route(*ends).path for ends in combinations(running, 2) if ends not in busy)
        lines = (*(f'<path class="rule" d="{path}"/>' for path in idle), *map(self._link, uses))
        return _Layout("".join(lines), places)

    def _find_places(self, uses: Sequence[_LinkUse]) -> list[list[Point]]:
        """Chooses positions along the links for the labels of the packets, and returns the centres for each link.

        The first packet of each link is placed first, because it is the next to arrive, and it always gets a position.
        A later packet is left out if there is no room for it.
        """
        taken, places = [*self.seating.boxes], [list[Point]() for _ in uses]
        taken += (_around(self._route(*ends).at(PAUSE_SIGN_AT), 9) for ends, _, is_held, _ in uses if is_held)
        reached = [1.0] * len(uses)  # for each link: the part of the way at which its last placed packet stands
        for turn in range(max((len(sizes) for _, sizes, _, _ in uses), default=0)):
            for number, (ends, sizes, _, _) in enumerate(uses):
                if turn >= len(sizes) or turn > len(places[number]):
                    continue
                route, parts = self._route(*ends), [p for p in _PARTS_OF_THE_WAY if p < reached[number]]
                if len(sizes) == 1:  # near the middle; but that is where the links of four or more cards cross
                    parts.sort(key=lambda part: abs(part - (0.72 if len(self.seating.boxes) > 3 else 0.55)))
                tries = [(part, 0) for part in parts]
                if turn:  # a little beside the link is better than out of sight
                    tries += [(part, sign * shift) for shift in (12, 24, 36) for sign in (1, -1) for part in parts]
                else:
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

    def _link(self, use: _LinkUse) -> str:
        ends, _, is_held, has_only_acknowledgements = use
        _, control, (x, y) = route = self._route(*ends)
        return (
            f'<g class="link{" ack" * has_only_acknowledgements}">'
            f'<path class="wire{" dashed" * is_held}" d="{route.path}"/>'
            f'<path class="head" d="M{x} {y}{arrowhead(x - control[0], y - control[1], 12)}"/></g>'
        )


def _packets(traffic: _Traffic, pause_sign: str, ways: Sequence[str]) -> str:
    """Returns the SVG of one link's packets, at the positions that `ways` gives as SVG attributes.

    If some packets in flight have no position, the last drawn one gets a badge such as "3 more".
    """
    svg, shown = pause_sign, min(len(ways), traffic.in_flight, PACKETS_PER_LINK)
    for number, way in enumerate(ways):
        packet, place, pill = traffic.packets[number]
        badge = _badge(traffic, shown) if number + 1 == shown < traffic.in_flight else ""
        # The viewer recognizes a packet in the next step by its link, its `data-sent` and its title.
        svg += (
            f'<g class="{pill.classes}" data-link={traffic.link} data-sent="{packet.sent}" data-place="{place}" {way}>'
            f"{pill.svg}{badge}</g>"
        )
    return svg


def _badge(traffic: _Traffic, shown: int) -> str:
    hidden, (width, height) = traffic.in_flight - shown, traffic.packets[shown - 1][2].size
    text = f"{hidden:,} more"
    if hidden == 1 and shown < PACKETS_PER_LINK and width_of(label := traffic.packets[shown][0].label, SMALL) < 70:
        text = f"and {label}"
    own, right, top = width_of(text, SMALL) + 12, width // 2, -(height // 2)
    shape = f'<rect class="ink" x="{right - own}" y="{top - 16}" width="{own}" height="18" rx="9"/>'
    return shape + text_at(right - own // 2, top - 2, text, "small middle paper")


@lru_cache(maxsize=256)
def _pill(
    label: str, content: str, topic: str, has_message: bool, is_acknowledgement: bool,
    colour: int | None, fate: str, ends: str, room: int,
) -> _Pill:  # fmt: skip
    """Builds the rounded label (pill) that represents a packet on the stage.

    Its width is rounded to one of a few values, so that more steps of a run can share a cached layout.
    """
    is_lost, lines_max = fate == "lost", 3 if topic == "flush" else 2  # a Flush names its view before its messages
    lines = wrapped(f"{label} (lost)" if is_lost else label, room, SMALL, bold=True, lines_max=lines_max) or [""]
    if ends:
        lines += wrapped(ends, room, SMALL, bold=True)
    width = max([width_of(line, SMALL, bold=True) for line in lines]) // 4 * 4 + 18
    height = PILL_HEIGHT + LINE * (len(lines) - 1)
    half, top = width // 2, -(height // 2)
    if is_lost:
        shape, letters = "plain dashed", "bad"
    elif colour is None:
        shape, letters = "plain", "ink"
    elif has_message:
        shape, letters = f"f{colour}", "paper"
    else:
        shape, letters = f"paper s{colour} outlined", f"f{colour}"
    svg = tooltip(f"{content or label}: {fate}")
    svg += f'<rect class="{shape}" x="{-half}" y="{top}" width="{width}" height="{height}" rx="13"/>'
    for number, line in enumerate(lines):
        svg += text_at(0, top + 18 + LINE * number, line, f"small middle bold {letters}")
    if is_lost:
        svg += cross(half - 3, top + 2, 5)
    return _Pill(f"packet{' ack' * is_acknowledgement}{' lost' * is_lost}", svg, (width, height))


def _pause_sign(x: int, y: int) -> str:
    return (
        f'<g>{tooltip("This link is held: its packets wait.")}<circle class="plain" cx="{x}" cy="{y}" r="9"/>'
        f'<path class="life" d="M{x - 2.5} {y - 4}v8m5 0v-8"/></g>'
    )


@cache
def _name(ends: Ends) -> str:
    return f"packets {ends[0]} {ends[1]}"


def _around(point: Point, distance: int) -> Box:
    return Box(point[0] - distance, point[1] - distance, point[0] + distance, point[1] + distance)
