"""A space-time diagram after its layout: the position of everything that is drawn, in pixels."""

from typing import Final

import attrs

from vsync.check.show.mechanism import Fate
from vsync.traces.format import ServiceEvent

TOP: Final = 44
"""The height of the column headings."""
MARGIN: Final = 4


@attrs.frozen(kw_only=True)
class Label:
    """A line of text, with its left end, its baseline and its greatest width."""

    text: str
    x: int
    y: int
    width: int
    is_detail: bool = False


@attrs.frozen(kw_only=True)
class Spot:
    """An event, or without one a note on the protocol."""

    event: ServiceEvent | None
    x: int
    y: int
    labels: tuple[Label, ...]
    mark: int = 0
    """The number of the event among the marked ones, from 1; 0 if it is not marked."""
    foreign: bool = False
    """Whether the event belongs to another group."""


@attrs.frozen(kw_only=True)
class Arrow:
    """The way of a packet, or of a message to a delivery: from `start` to the `lane`, down, and across to `end`."""

    title: str
    start: tuple[int, int]
    lane: int
    end: tuple[int, int]
    labels: tuple[Label, ...] = ()
    fate: Fate = "arrived"
    lines: tuple[int, int] | None = None
    """For a message: the lines of its multicast and its delivery."""
    marked: bool = False
    has_message: bool = True


@attrs.frozen(kw_only=True)
class Band:
    """The part of a column in which the process is in one view."""

    view: int
    x: int
    width: int
    top: int
    bottom: int
    note: Label | None
    """The name of the view, if the band begins above the drawn part."""


@attrs.frozen(kw_only=True)
class Line:
    """The line of a process, with the parts in which it flushes or holds a message back."""

    process: str
    name: Label
    x: int
    top: int
    bottom: int
    ends: bool
    site_bottom: int
    """Where the last packet of its site comes or goes. The site may outlive the process."""
    flushes: tuple[tuple[int, int], ...]
    holds: tuple[tuple[int, int], ...]
    excluded_by: int = 0
    """The view at which the line ends, if the process recorded no crash but that view excludes it; else 0."""
    labels: tuple[Label, ...] = ()


@attrs.frozen(kw_only=True)
class Gap:
    """Rows that are left out."""

    y: int
    sentence: str


@attrs.frozen(kw_only=True)
class Diagram:
    """A whole diagram. `stops` has the bottom of each row: a player shows the diagram down to one of them."""

    group: str
    width: int
    height: int
    lines: tuple[Line, ...]
    bands: tuple[Band, ...]
    arrows: tuple[Arrow, ...]
    spots: tuple[Spot, ...]
    notes: tuple[Spot, ...]
    gaps: tuple[Gap, ...]
    stops: tuple[int, ...]
