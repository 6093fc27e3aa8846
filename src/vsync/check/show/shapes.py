"""The symbols, labels and arrows of the space-time diagram, and the `Strips` in which the diagram stores them.

Each shape is drawn at the origin, so that it can be cached: a long run has the same shapes many times.
"""

import marshal
import math
import zlib
from collections import defaultdict
from collections.abc import Iterable
from functools import cache, lru_cache
from typing import Final

from vsync.check.show.labels import SMALL, arrowhead, cross, cut, text_at, tick, width_of
from vsync.check.show.mechanism import Fate, Note
from vsync.check.show.spans import Shape
from vsync.check.show.steps import Exclusion
from vsync.traces.format import Crashed, Delivered, Installed, Left, Multicasted

STRIP_WIDTH: Final = 2048


class Strips:
    """Stores the shapes of a diagram in vertical strips, so that the shapes in a range of x positions are quick to
    find.

    The shapes are compressed. As objects, they would take a third of all the memory that the page of a long run needs.
    """

    def __init__(self) -> None:
        self._count = 0
        self._packed: defaultdict[int, list[bytes]] = defaultdict(list)  # by strip: its shapes, by their numbers
        self._unpacked: dict[bytes, dict[int, Shape]] = {}  # a cache for `between`, whose next range overlaps the last

    def add(self, shapes: Iterable[Shape]) -> None:
        """Stores further shapes, each in every strip that it touches."""
        strips: defaultdict[int, dict[int, Shape]] = defaultdict(dict)
        for shape in shapes:
            self._count += 1
            for strip in range(shape[1] // STRIP_WIDTH, shape[2] // STRIP_WIDTH + 1):
                strips[strip][self._count] = shape
        for strip, own in strips.items():
            self._packed[strip].append(zlib.compress(marshal.dumps(own), 1))

    def between(self, left: int, right: int) -> list[Shape]:
        """Returns the shapes that overlap the x positions from `left` to `right`, in the order in which they were
        added.
        """
        strips = range(left // STRIP_WIDTH, right // STRIP_WIDTH + 1)
        packed = [each for strip in strips for each in self._packed.get(strip, ())]
        self._unpacked = {each: self._unpacked.get(each) or marshal.loads(zlib.decompress(each)) for each in packed}
        near: dict[int, Shape] = {}
        for shapes in self._unpacked.values():
            near |= shapes
        return [shape for shape in map(near.__getitem__, sorted(near)) if shape[1] <= right and shape[2] >= left]


@cache
def mark(kind: type, colour: int | None) -> str:
    """Returns the SVG of the symbol for an event or a note of the class `kind`, centred on the origin."""
    shapes = {
        Multicasted: f'<circle class="multicast f{colour}" r="7"/>',
        Delivered: f'<circle class="deliver t{colour} s{colour} outlined" r="7.5"/>{tick(0, 0, f"s{colour}")}',
        Installed: '<rect class="ink" x="-3" y="-7" width="6" height="14" rx="2"/>',
        Crashed: cross(0, 0, 7),
        Exclusion: f'<g class="faded">{cross(0, 0, 7)}</g>',
        Left: '<rect class="plain" x="-5" y="-5" width="10" height="10"/>',
        Note: f'<circle class="{"muted" if colour is None else f"f{colour}"}" r="3.5"/>',
    }
    diamond = '<path class="plain" d="M0 -7l7 7l-7 7l-7 -7z"/>'
    return next((shapes[each] for each in kind.__mro__ if each in shapes), diamond)


@lru_cache(maxsize=256)
def beside(text: str, room: int, classes: str, side: int, reach: int | None) -> tuple[str, int, int]:
    """Returns the SVG of a label for a symbol at the origin, and the x positions of the label's left and right ends.

    `side` is -1 for above the symbol and 1 for below. The text is shortened to `room` pixels. The label is centred if
    `reach` is None, and otherwise extends `reach` pixels to the left.
    """
    text = cut(text, room, SMALL, "bold" in classes)
    width = width_of(text, SMALL, "bold" in classes) // 2 * 2 + 2
    left = -(width // 2 if reach is None else min(reach, width - 2))
    return backed(left, 9 if side > 0 else -26, width, text, classes), left, left + width


def backed(left: int, top: int, width: int, text: str, classes: str) -> str:
    """Returns the SVG of a label on a rectangle in the background colour, which keeps it legible where arrows cross
    it.
    """
    backing = f'<rect class="patch" x="{left}" y="{top}" width="{width}" height="17"/>'
    return backing + text_at(left + width // 2, top + 13, text, f"label small middle {classes}")


@lru_cache(maxsize=8192)
def arrow(dx: int, dy: int, colour: int | None, fate: Fate, has_message: bool, is_minor: bool) -> tuple[str, str]:
    """Returns the CSS classes and the SVG of a packet's arrow from the origin to (`dx`, `dy`).

    The arrow of a packet that arrives stops a little short, to leave room for the symbol at its tip.
    """
    line, head = "wire", "head"
    if colour is not None:
        line, head = f"wire s{colour}{' carries' * has_message}", f"f{colour}"
    if fate == "in flight":
        line += " dashed"
    part = 1 - 6 / max(1.0, math.hypot(dx, dy)) if fate == "arrived" else 1
    x, y = round(part * dx), round(part * dy)
    tip = cross(x, y, 5) if fate == "lost" else f'<path class="{head}" d="M{x} {y}{arrowhead(x, y, 11)}"/>'
    return f"arrow {fate.replace(' ', '-')}{' ack' * is_minor}", f'<path class="{line}" d="M0 0L{x} {y}"/>{tip}'
