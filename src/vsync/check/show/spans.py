"""Draws the intervals (*spans*) along a process's line: its lifetime, its flushes, and the waits of held-back
messages.
"""

from collections import defaultdict
from collections.abc import Callable
from typing import Final, NamedTuple

from vsync.check.show.labels import tooltip
from vsync.check.show.model import ProcessState

FLUSHES, HOLDS, LINES, ARROWS, MARKS = range(5)
"""The layers of the history, from the bottom up."""
STRIPES: Final = {"stripe 1": -5, "stripe 2": 1, "stripe 3": -9, "stripe 4": 5}
"""The vertical offsets, from a process's line, of the stripes that show held-back messages.

If more messages are held back than there are stripes, only the process's card shows the rest.
"""

Shape = tuple[int, int, int, *tuple[str, ...]]
"""One shape of the diagram: its layer, the x positions of its left and right ends, and then its pieces of SVG.

The SVG is split into pieces so that many shapes can share the same strings.
"""


class _Span(NamedTuple):
    left: int
    message: str  # empty, except for a stripe


class Spans:
    """Tracks the intervals along each process's line, such as a flush, and appends each to `shapes` when it ends."""

    def __init__(self, shapes: list[Shape], colour_of: Callable[[str], int]) -> None:
        self._shapes, self._colour_of = shapes, colour_of
        self._open: defaultdict[int, dict[str, _Span]] = defaultdict(dict)  # by the height of the line, and by kind
        self._causes: dict[int, object] = {}  # by line: the part of the last state on which its spans depend

    def update(self, x: int, y: int, state: ProcessState) -> None:
        """Records that the process whose line is at the height `y` has `state` from `x` on.

        This opens and closes intervals.
        """
        if (cause := (state.status, state.is_flushing, state.inside.waiting)) == self._causes.get(y):
            return
        self._causes[y], spans, wanted = cause, self._open[y], self._wanted(y, state)
        for kind in [kind for kind, span in spans.items() if span.message != wanted.get(kind)]:
            self._end(y, kind, x)
        for kind, message in wanted.items():
            spans.setdefault(kind, _Span(x, message))

    def end_all(self, x: int) -> None:
        """Closes all intervals that are still open, at the x position where the diagram ends."""
        for y, spans in self._open.items():
            for kind in [*spans]:
                self._end(y, kind, x)

    def _wanted(self, y: int, state: ProcessState) -> dict[str, str]:
        """Returns the intervals that should be open for a process in `state`: "life", "flush" and stripes.

        Each stripe maps to the name of its held-back message, and the other kinds map to "".
        """
        if state.is_gone:
            return {}
        spans = {"life": "", "flush": ""} if state.is_flushing else {"life": ""}
        waiting = dict.fromkeys(each.message for each in state.inside.waiting)
        for stripe in STRIPES:  # a message keeps its stripe, also if the queue is sorted again
            if (span := self._open[y].get(stripe)) and span.message in waiting:
                spans[stripe] = span.message
                del waiting[span.message]
        free = [stripe for stripe in STRIPES if stripe not in spans]
        return spans | dict(zip(free, waiting, strict=False))

    def _end(self, y: int, kind: str, right: int) -> None:
        left, message = self._open[y].pop(kind)
        if kind == "life":
            self._shapes.append((LINES, left, right, f'<path class="life" d="M{left} {y}H{right}"/>'))
        elif right > left and kind == "flush":
            box = f'x="{left}" y="{y - 8}" width="{right - left}" height="16" rx="4"'
            self._shapes.append((FLUSHES, left, right, f'<rect class="flush" {box}>{tooltip("flushing")}</rect>'))
        elif right > left:
            box = f'x="{left}" y="{y + STRIPES[kind]}" width="{right - left}" height="4"'
            title = tooltip(f"{message} is held back")
            svg = f'<rect class="hold f{self._colour_of(message)}" {box}>{title}</rect>'
            self._shapes.append((HOLDS, left, right, svg))
