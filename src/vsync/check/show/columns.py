"""The columns of a diagram: each has the line of its process, lanes for arrows on both sides, and a zone for labels.

An arrow runs down in a lane beside its sender, and crosses to its receiver in a row of its own. So it meets no label.
"""

from collections import defaultdict
from collections.abc import Hashable, Mapping, Sequence
from typing import Final, NamedTuple

from vsync.check.show.diagram import MARGIN

ZONE_MAX, ZONE_MIN = 160, 66
LANES: Final = ((13, 5), (8, 3))
"""The distance from a line to its first lane, and between lanes: if there is room, and if not."""
ROOMY_ZONE: Final = 110
LANES_MAX: Final = 24
"""Beyond so many lanes on one side, arrows share them. They share fewer if the diagram would be too wide."""


class Route(NamedTuple):
    """The processes at the ends of an arrow, and the rows that it spans. Arrows with one `trunk` share a lane."""

    trunk: Hashable
    source: str
    to: str
    first: int
    last: int


class Columns:
    """The x positions for these processes and arrows. With `width`, the zones shrink to fit it, down to a minimum."""

    def __init__(self, names: Sequence[str], routes: Sequence[Route], width: int | None) -> None:
        self.names = names
        self._places = {name: place for place, name in enumerate(names)}
        self._lanes: dict[tuple[Hashable, int], int] = {}
        for lanes_max in (LANES_MAX, 6, 4, 3, 2, 1):
            strips, room = self._fit(self._assign_lanes(routes, lanes_max), width)
            if room >= ZONE_MIN:
                break
        self.zone_width = min(ZONE_MAX, max(ZONE_MIN, room))
        self.left: dict[str, int] = {}
        self.line: dict[str, int] = {}
        self.zone: dict[str, int] = {}
        x = MARGIN
        for name in names:
            self.left[name], self.line[name] = x, x + strips[name, -1]
            self.zone[name] = self.line[name] + strips[name, 1]
            x = self.zone[name] + self.zone_width
        self.width = max(x, ZONE_MAX) + MARGIN

    def side(self, source: str, to: str) -> int:
        """Returns 1 if an arrow goes to the right, else -1."""
        return 1 if self._places[to] > self._places[source] else -1

    def lane(self, route: Route) -> int:
        """Returns the x position at which an arrow runs down."""
        side = self.side(route.source, route.to)
        return self.line[route.source] + side * (self._first_lane + self._lane_width * self._lanes[route.trunk, side])

    def zone_before(self, source: str, to: str) -> int:
        """Returns the last zone that an arrow passes on its way."""
        return self.zone[self.names[self._places[to] - 1] if self.side(source, to) == 1 else to]

    def _fit(self, counts: Mapping[tuple[str, int], int], width: int | None) -> tuple[dict[tuple[str, int], int], int]:
        """Chooses the distances of so many lanes; returns the width on each side of each line, and that of a zone."""
        names = self.names
        for self._first_lane, self._lane_width in LANES:
            strips = {(name, side): self._strip(counts.get((name, side), 0)) for name in names for side in (-1, 1)}
            room = (width - 2 * MARGIN - sum(strips.values())) // max(1, len(names)) if width else ZONE_MAX
            if room >= ROOMY_ZONE:
                break
        return strips, room

    def _strip(self, lanes: int) -> int:
        """Returns the width on one side of a line that has so many lanes."""
        return self._first_lane + 4 + self._lane_width * max(0, lanes - 1) if lanes else 11

    def _assign_lanes(self, routes: Sequence[Route], lanes_max: int) -> Mapping[tuple[str, int], int]:
        """Gives each trunk the innermost lane that is free; returns the number of lanes on each side of each line."""
        spans: dict[tuple[Hashable, int], tuple[int, int, str]] = {}
        for route in routes:
            key = route.trunk, self.side(route.source, route.to)
            rows = (*spans.get(key, (route.first, route.last))[:2], route.first, route.last)
            spans[key] = min(rows), max(rows), route.source
        busy_until: defaultdict[tuple[str, int], list[int]] = defaultdict(list)
        for key, (first, last, source) in sorted(spans.items(), key=lambda item: (item[1][0], -item[1][1])):
            lanes = busy_until[source, key[1]]
            lane = min(next((k for k, until in enumerate(lanes) if until < first), len(lanes)), lanes_max - 1)
            lanes[lane : lane + 1] = [max([last, *lanes[lane : lane + 1]])]
            self._lanes[key] = lane
        return {side: len(lanes) for side, lanes in busy_until.items()}
