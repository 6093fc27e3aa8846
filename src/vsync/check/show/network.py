"""Draws the links between the cards of the stage, and finds a place on them for each packet in flight."""

from collections.abc import Iterator, Sequence
from functools import cache, lru_cache
from itertools import combinations
from typing import Final, NamedTuple

from vsync.check.show.labels import SMALL, arrowhead, cross, cut, text_at, tooltip, width_of, wrapped
from vsync.check.show.markup import quoteattr
from vsync.check.show.mechanism import Link, Packet
from vsync.check.show.model import Change, Model, ProcessState, Queue
from vsync.check.show.seating import NARROW, Box, Point, Route, Seating

PACKETS_PER_LINK: Final = 3
"""How many packets of a link are drawn at most. The last of them counts the others."""
IDLE_LINKS_SEATS_MAX: Final = 4
"""Among more processes, only the links that have packets are drawn."""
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


class _Pill(NamedTuple):
    """A packet that is to be drawn, and its place in the queue of its link; that of a lost one is `LOST`."""

    packet: Packet
    place: int
    lines: tuple[str, ...]
    size: Size


class _Use(NamedTuple):
    """How a link is used: all on which its line depends, and the places of its packets and those of other links."""

    ends: Ends
    sizes: tuple[Size, ...]
    is_held: bool
    has_only_acknowledgements: bool


class _Traffic(NamedTuple):
    use: _Use
    pills: list[_Pill]
    in_flight: int


class Network:
    """Follows the steps of a run, and draws what each of them changes between the cards."""

    def __init__(self, model: Model, seating: Seating) -> None:
        self._model, self.seating = model, seating
        # These depend only on their arguments and on the seating, which never changes. Most steps repeat earlier ones.
        self._layout, self._route = cache(self._lay_out), cache(seating.route)
        self._queues: dict[Link, Queue] = {}
        self._traffic: dict[Ends, _Traffic] = {}  # of the links that have packets or are held
        self._points: dict[Ends, list[Point]] = {}  # where those packets are drawn
        self._lost: dict[Link, list[Packet]] = {}  # in the last step
        self._held: frozenset[Link] = frozenset()
        self._lines = ""

    def layers_of(self, change: Change, processes: dict[int, ProcessState]) -> Layers:
        """Returns the layers that the next step changes, after which the seats have these processes."""
        layers: Layers = {}
        for ends in self._update(change):
            self._points[ends], layers[_name(ends)] = [], ""
        traffic = self._traffic
        uses = tuple([traffic[ends].use for ends in sorted(traffic)])
        places, lines = self._layout(uses, self._running(processes))
        for ends, points in places:
            if points != self._points[ends] or not points:
                self._points[ends] = points
                layers[_name(ends)] = "".join(self._packets(traffic[ends], points))
        if lines != self._lines:
            layers["(links)"] = self._lines = lines
        return layers

    def _update(self, change: Change) -> list[Ends]:
        """Takes the next step, and returns the links on which it changes anything."""
        seats, held, queues = self._model.seats, change.step.held, self._queues
        lost: dict[Link, list[Packet]] = {}
        for item in change.step.items:
            if type(item) is Packet and item.fate == "lost":
                lost.setdefault((item.source, item.to), []).append(item)
        queues |= change.queues
        changed: dict[Ends, _Traffic | None] = {}
        for link in (*self._lost, *sorted(held ^ self._held), *change.queues):
            if link[0] not in seats or link[1] not in seats or seats[link[0]] == seats[link[1]]:
                continue
            ends, is_held = (seats[link[0]], seats[link[1]]), link in held
            packets, in_flight = queues.get(link, ((), 0))
            if packets or is_held or link in lost:
                pills = self._pills(packets, lost.get(link, ()))
                is_minor = not is_held and all(pill.packet.is_acknowledgement for pill in pills)
                use = _Use(ends, tuple([pill.size for pill in pills]), is_held, is_minor)
                changed[ends] = _Traffic(use, pills, in_flight)
            else:
                changed.setdefault(ends, None)  # an earlier occupant of the seat must not clear the link
        self._lost, self._held = lost, held
        for ends, traffic in changed.items():
            if traffic:
                self._traffic[ends] = traffic
            else:
                self._traffic.pop(ends, None)
        return [*changed]

    def _running(self, processes: dict[int, ProcessState]) -> tuple[int, ...]:
        """Returns the seats between which links are drawn even without packets."""
        if len(processes) > IDLE_LINKS_SEATS_MAX:
            return ()
        guests = self._model.mechanism.hosts
        return tuple(sorted(seat for seat, p in processes.items() if p.status == "member" and p.name not in guests))

    def _pills(self, packets: Sequence[Packet], lost: Sequence[Packet]) -> list[_Pill]:
        if len(packets) == 1 and not lost:
            return [self._pill(packets[0], 0)]
        # Hidden acknowledgements must not take the room of the packets that the reader sees.
        places = sorted(range(len(packets)), key=lambda place: packets[place].is_acknowledgement)
        places = sorted(places[:PACKETS_PER_LINK])
        is_tight = sum(width_of(packets[place].label, SMALL, bold=True) for place in places[:2]) > TWO_LABELS_WIDTH
        pills = [self._pill(packets[place], place, is_tight=is_tight) for place in places]
        return pills + [self._pill(packet, LOST) for packet in lost]

    def _pill(self, packet: Packet, place: int, *, is_tight: bool = False) -> _Pill:
        is_narrow = self.seating.width == NARROW
        label = f"{packet.label} (lost)" if place == LOST else packet.label
        # On a narrow stage, the arcs lie too close together to tell on which of them a packet is.
        ends = f"{packet.source} → {packet.to}" if is_narrow else ""
        lines_max = 3 if packet.topic == "flush" else 2  # a Flush names its view before its messages
        room = TIGHT_LABEL_WIDTH if is_tight or is_narrow else LABEL_WIDTH
        return _Pill(packet, place, *_lines(label, ends, room, lines_max))

    def _lay_out(self, uses: tuple[_Use, ...], running: tuple[int, ...]) -> tuple[list[tuple[Ends, list[Point]]], str]:
        """Returns the places of the packets of each link, and the lines of all links."""
        places = zip((use.ends for use in uses), self._find_places(uses), strict=True)
        return [*places], self._draw_links(uses, running)

    def _find_places(self, uses: tuple[_Use, ...]) -> list[list[Point]]:
        """Returns where packets of these sizes stand on these links. Those that find no room have no place.

        The first packet of each link chooses first, because it is the next to arrive. It always gets a place.
        """
        taken, places = [*self.seating.boxes], [list[Point]() for _ in uses]
        taken += (_around(self._route(*use.ends).at(PAUSE_SIGN_AT), 9) for use in uses if use.is_held)
        reached = [1.0] * len(uses)  # for each link: the part of the way at which its last placed packet stands
        for turn in range(max((len(use.sizes) for use in uses), default=0)):
            for number, (ends, sizes, _, _) in enumerate(uses):
                if turn >= len(sizes) or turn > len(places[number]):
                    continue
                route, parts = self._route(*ends), [p for p in _PARTS_OF_THE_WAY if p < reached[number]]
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

    def _draw_links(self, uses: tuple[_Use, ...], running: tuple[int, ...]) -> str:
        busy = {tuple(sorted(use.ends)) for use in uses}
        idle = (self._route(*ends).path for ends in combinations(running, 2) if ends not in busy)
        return "".join((*(f'<path class="rule" d="{path}"/>' for path in idle), *map(self._link, uses)))

    def _link(self, use: _Use) -> str:
        route = self._route(*use.ends)
        (x, y), wire = route.end, "wire dashed" if use.is_held else "wire"
        head = arrowhead(x - route.control[0], y - route.control[1], 12)
        parts = f'<path class="{wire}" d="{route.path}"/><path class="head" d="M{x} {y}{head}"/>'
        link = "link ack" if use.has_only_acknowledgements else "link"
        return f'<g class="{link}">{parts}</g>'

    def _packets(self, traffic: _Traffic, points: Sequence[Point]) -> Iterator[str]:
        """Yields the pause sign, and the pills that have a place. The last in flight tells of those that have none."""
        (x1, y1), _, (x2, y2) = route = self._route(*traffic.use.ends)
        if traffic.use.is_held:
            x, y = route.at(PAUSE_SIGN_AT)
            yield (
                f'<g>{tooltip("This link is held: its packets wait.")}<circle class="plain" cx="{x}" cy="{y}" r="9"/>'
                f'<path class="life" d="M{x - 2.5} {y - 4}v8m5 0v-8"/></g>'
            )
        shown = min(len(points), traffic.in_flight, PACKETS_PER_LINK)
        for number, ((packet, place, lines, size), (x, y)) in enumerate(zip(traffic.pills, points, strict=False), 1):
            classes = "packet ack" if packet.is_acknowledgement else "packet"
            fate = "held" if traffic.use.is_held else "in flight"
            if place == LOST:
                fate, classes = "lost", f"{classes} lost"
            colour = self._model.colour_of(packet.messages[0]) if packet.messages else None
            more = _more(traffic, shown) if number == shown else ""
            # By its link, its sending and its words, the viewer knows a packet again in the next step.
            link = quoteattr(f"{packet.source}>{packet.to}")
            title = tooltip(f"{packet.content or packet.label}: {fate}")
            yield (
                f'<g class="{classes}" data-link={link} data-sent="{packet.sent}" data-place="{place}" '
                f'data-way="{x1} {y1} {x} {y} {x2} {y2}" transform="translate({x} {y})">{title}'
                f"{_body(lines, size, colour, packet.has_message, place == LOST, more)}</g>"
            )


def _more(traffic: _Traffic, shown: int) -> str:
    """Returns the words for the packets of a link that have found no room."""
    hidden = traffic.in_flight - shown
    if hidden == 1 and shown < PACKETS_PER_LINK and width_of(label := traffic.pills[shown].packet.label, SMALL) < 70:
        return f"and {label}"
    return f"{hidden:,} more" if hidden else ""


@lru_cache(maxsize=256)
def _lines(label: str, ends: str, room: int, lines_max: int) -> tuple[tuple[str, ...], Size]:
    """Returns the lines of a pill, and its size. Widths come in steps, so that more steps share their places."""
    lines = wrapped(label, room, SMALL, bold=True, lines_max=lines_max) or [""]
    if ends:
        lines.append(cut(ends, room, SMALL, bold=True))
    width = max(width_of(line, SMALL, bold=True) for line in lines) // 4 * 4 + 18
    return tuple(lines), (width, PILL_HEIGHT + LINE * (len(lines) - 1))


@lru_cache(maxsize=256)
def _body(lines: tuple[str, ...], size: Size, colour: int | None, has_message: bool, is_lost: bool, more: str) -> str:
    """Returns a pill around the origin."""
    width, height = size
    half, top = width // 2, -(height // 2)
    if is_lost:
        shape, letters = "plain dashed", "bad"
    elif colour is None:
        shape, letters = "plain", "ink"
    elif has_message:
        shape, letters = f"f{colour}", "paper"
    else:
        shape, letters = f"paper s{colour} outlined", f"f{colour}"
    parts = [f'<rect class="{shape}" x="{-half}" y="{top}" width="{width}" height="{height}" rx="13"/>']
    parts += (text_at(0, top + 18 + LINE * k, line, f"small middle bold {letters}") for k, line in enumerate(lines))
    if is_lost:
        parts.append(cross(half - 3, top + 2, 5))
    if more:
        badge = width_of(more, SMALL) + 12
        parts.append(f'<rect class="ink" x="{half - badge}" y="{top - 16}" width="{badge}" height="18" rx="9"/>')
        parts.append(text_at(half - badge // 2, top - 2, more, "small middle paper"))
    return "".join(parts)


@cache
def _name(ends: Ends) -> str:
    return f"packets {ends[0]} {ends[1]}"


def _around(point: Point, distance: int) -> Box:
    return Box(point[0] - distance, point[1] - distance, point[0] + distance, point[1] + distance)
