"""Lays out the stage: the position of each process's card, and the curve that packets follow between two cards.

On a wide stage, three processes form a triangle, and any other number two rows. On a narrow stage, for a phone or for
two runs side by side, they form one column, with the links as arcs to its right.
"""

from collections.abc import Sequence
from typing import Final, NamedTuple

WIDE: Final = 880
NARROW: Final = 390
MARGIN: Final = 12
CROWD: Final = 5
"""From this number of seats on, the cards are smaller."""
CARD_HEIGHTS_MIN: Final = {WIDE: 100, NARROW: 84}

Point = tuple[int, int]


class Box(NamedTuple):
    """A rectangle."""

    left: int
    top: int
    right: int
    bottom: int

    def meets(self, other: "Box") -> bool:
        """Says whether this box overlaps another."""
        is_beside = self.right <= other.left or other.right <= self.left
        return not (is_beside or self.bottom <= other.top or other.bottom <= self.top)


class Route(NamedTuple):
    """A quadratic Bézier curve from the edge of the sender's card to that of the receiver's."""

    start: Point
    control: Point
    end: Point

    @property
    def path(self) -> str:
        """The curve in the notation of SVG."""
        return "M{} {}Q{} {} {} {}".format(*self.start, *self.control, *self.end)

    def at(self, part: float) -> Point:
        """Returns the point on the curve at the fraction `part`, where 0 is the start and 1 is the end."""
        weights = (1 - part) ** 2, 2 * part * (1 - part), part**2
        x, y = (sum(weight * point[axis] for weight, point in zip(weights, self, strict=True)) for axis in (0, 1))
        return round(x), round(y)


def card_width(count: int, width: int) -> int:
    """Returns the width of one card, if `count` cards share a stage whose `width` is `WIDE` or `NARROW`."""
    if width == NARROW:
        return 234
    return 250 if count >= CROWD else 276


class Seating:
    """The positions of the cards on the stage.

    `needed` has the height that each card needs, and `width` is `WIDE` or `NARROW`. A wide stage grows beyond that
    width if its rows of cards need more room.
    """

    def __init__(self, needed: Sequence[int], width: int) -> None:
        count, heights = len(needed), [max(height, CARD_HEIGHTS_MIN[width]) for height in needed]
        self.width, self.card_width, self.card_height = width, card_width(count, width), max(heights)
        if width == WIDE:
            heights = [self.card_height] * count
        # Four tall cards in a square would have to be scaled down, so they stand in one row.
        self._has_rows = width == WIDE and (count >= CROWD or (count == 4 and self.card_height > 230))
        left, right = MARGIN, width - MARGIN - self.card_width
        if width == NARROW:
            corners = [(4, MARGIN // 2 + sum(heights[:seat]) + 36 * seat) for seat in range(count)]
        elif count == 3:
            drop = max(134, min(170, 290 - self.card_height))  # the room for packets below the upper cards
            corners = [(left, MARGIN), (right, MARGIN), ((left + right) // 2, MARGIN + drop)]
        elif self._has_rows:
            columns = count if count < CROWD else (count + 1) // 2
            self.width = max(width, columns * (self.card_width + MARGIN) + MARGIN)
            pitch = (self.width - 2 * MARGIN - self.card_width) // (columns - 1)
            rows = (MARGIN, MARGIN + self.card_height + 130)
            corners = [(left + seat % columns * pitch, rows[seat // columns]) for seat in range(count)]
        else:
            pitch = self.card_height + max(60, min(110, 330 - 2 * self.card_height))
            corners = [((left, right)[seat % 2], MARGIN + seat // 2 * pitch) for seat in range(count)]
        self.boxes = [
            Box(x, y, x + self.card_width, y + height) for (x, y), height in zip(corners, heights, strict=True)
        ]
        self.height = max(box.bottom for box in self.boxes) + MARGIN + 9  # a lesson has buttons below each card
        if self._has_rows and count < CROWD:
            self.height += 110

    def route(self, source: int, to: int) -> Route:
        """Returns the curve that packets follow from the card at the seat `source` to the card at the seat `to`.

        The curve for the opposite direction runs beside it.
        """
        if source > to:
            return Route(*reversed(self._route(to, source, is_back=True)))
        return self._route(source, to, is_back=False)

    def _route(self, first: int, second: int, *, is_back: bool) -> Route:
        one, other, count = self.boxes[first], self.boxes[second], len(self.boxes)
        if self.width == NARROW:
            return self._arc(first, second, one.right, 170 + 50 * (second - first - 1) - 90 * is_back, is_back)
        if self._has_rows:
            return self._between_rows(one, other, is_back)
        if count == 3 and second == 2:
            # From the bottom of an upper card round to the side of the lower one.
            inset, y = (150, other.bottom - 66) if is_back else (44, other.bottom - 20)
            x, side = (one.left + inset, other.left) if first == 0 else (one.right - inset, other.right)
            return Route((x, one.bottom), (x, y), (side, y))
        if one.left == other.left:
            x = one.left + (200 if is_back else 72)
            return _straight((x, one.bottom), (x, other.top))
        sides = (one.right, other.left) if one.left < other.left else (one.left, other.right)
        shift = 46 if is_back else 0
        if one.top != other.top:
            return _straight((sides[0], one.bottom - 52 + shift), (sides[1], other.top + 6 + shift))
        y = one.bottom - 68 + shift if count == 4 and first > 0 else one.top + 22 + shift
        if count <= 2:
            y = (one.top + one.bottom) // 2 + (26 if is_back else -26)
        return _straight((sides[0], y), (sides[1], y))

    def _between_rows(self, one: Box, other: Box, is_back: bool) -> Route:
        """Returns the curve between two cards that stand in rows: straight between rows, and a bow within one row."""
        middles = [(box.left + box.right) // 2 for box in (one, other)]
        if one.top != other.top:
            shift, lean = 55 if is_back else -55, max(-50, min(50, (middles[1] - middles[0]) // 8))
            return _straight((middles[0] + shift + lean, one.bottom), (middles[1] + shift - lean, other.top))
        y, direction = (one.bottom, 1) if one.top == MARGIN else (one.top, -1)
        inset, depth = (80, 50) if is_back else (20, 115)
        return Route((middles[0] + inset, y), (sum(middles) // 2, y + direction * depth), (middles[1] - inset, y))

    def _arc(self, first: int, second: int, x: int, depth: int, is_back: bool) -> Route:
        """Returns a curve between two cards of one column. Longer arcs enclose shorter ones."""
        one, other = self.boxes[first], self.boxes[second]
        outwards = 12 * (second - first) - 16 * is_back
        top = max(one.top + 14, (one.top + one.bottom) // 2 + 12 - outwards)
        bottom = min(other.bottom - 14, (other.top + other.bottom) // 2 - 12 + outwards)
        depth = min(depth, 2 * (self.width - x) - 10)
        return Route((x, top), (x + depth, (top + bottom) // 2), (x, bottom))


def _straight(start: Point, end: Point) -> Route:
    return Route(start, ((start[0] + end[0]) // 2, (start[1] + end[1]) // 2), end)
