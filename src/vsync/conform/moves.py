"""Scenarios: the moves that the harness makes in a run.

Moves take no time, except `Wait` and `Settle`. A fault ends by itself after its `ms`, and a move that does not apply,
such as a multicast of a crashed node, is skipped. So any part of a scenario is a scenario, which shrinking relies on.
"""

from __future__ import annotations

from typing import Annotated, Final, Literal

from msgspec import Meta, Struct

from vsync.conform.levels import NODES_MAX
from vsync.conform.protocol import HARNESS

ANY: Final = "*"
"""In place of the name of a node: every node."""
MOVES_MAX: Final = 1_000

Ms = Annotated[int, Meta(ge=1, le=60_000)]
"""A duration in milliseconds, from 1 to 60,000."""
Moment = Literal["now", "send", "deliver", "install"]
"""When a node crashes: at once, or in its next step that sends, delivers or installs something."""


class _Move(Struct, frozen=True, tag_field="move", tag=str.lower, forbid_unknown_fields=True):
    """A move. Its `str` is a sentence about it."""


class Multicast(_Move, frozen=True):
    """The application at a node multicasts the next message."""

    node: str
    primitive: Literal["cbcast", "abcast", "uniform", "gbcast"] = "cbcast"

    def __str__(self) -> str:
        return f"{self.node} multicasts ({self.primitive})"


class Flush(_Move, frozen=True):
    """The application at a node asks to be told when its multicasts so far are stable."""

    node: str

    def __str__(self) -> str:
        return f"{self.node} asks when its multicasts are stable"


class Join(_Move, frozen=True):
    """The next node starts, and joins."""

    def __str__(self) -> str:
        return "a new node joins"


class Leave(_Move, frozen=True):
    """The application at a node leaves the group."""

    node: str

    def __str__(self) -> str:
        return f"{self.node} asks to leave"


class Wait(_Move, frozen=True):
    """Time passes. A packet takes one millisecond."""

    ms: Ms

    def __str__(self) -> str:
        return f"time passes for {self.ms} ms"


class Settle(_Move, frozen=True):
    """Time passes until the faults so far have ended, and the group has done all that it was asked for."""

    def __str__(self) -> str:
        return "the group settles"


class _OnLink(_Move, frozen=True):
    source: str
    dest: str
    ms: Ms

    @property
    def _link(self) -> str:
        source = "" if self.source == ANY else f" from {self.source}"
        return source + ("" if self.dest == ANY else f" to {self.dest}")


class Delay(_OnLink, frozen=True):
    """What is sent on a link within `ms` arrives at the end of that time, in order."""

    def __str__(self) -> str:
        if self.source == HARNESS:
            return f"views and suspicions for {self.dest} are held back for {self.ms} ms"
        return f"packets{self._link} are held back for {self.ms} ms"


class Lose(_OnLink, frozen=True):
    """What is sent on a link within `ms` is lost."""

    def __str__(self) -> str:
        return f"packets{self._link} are lost for {self.ms} ms"


class Reorder(_OnLink, frozen=True):
    """The next packet on a link takes `ms` longer, and others overtake it."""

    def __str__(self) -> str:
        return f"the next packet{self._link} is {self.ms} ms late"


class Duplicate(_OnLink, frozen=True):
    """The next packet on a link arrives a second time, `ms` later."""

    def __str__(self) -> str:
        return f"the next packet{self._link} arrives again after {self.ms} ms"


class Partition(_Move, frozen=True):
    """Nothing passes between these nodes and the others for `ms`. The two sides may suspect each other meanwhile."""

    side: tuple[str, ...]
    ms: Ms
    suspected: bool = False

    def __str__(self) -> str:
        noticed = ", and the sides suspect each other" if self.suspected else ""
        return f"a partition separates {', '.join(self.side)} for {self.ms} ms{noticed}"


class Crash(_Move, frozen=True):
    """A node crashes: now, or in its next step that sends, delivers or installs something.

    Of the packets of that step, only those to the nodes in `reaching` get out. The crash is detected after `ms`.
    """

    node: str
    when: Moment = "now"
    reaching: tuple[str, ...] = ()
    ms: Ms = 1

    def __str__(self) -> str:
        detected = f"; that is detected after {self.ms} ms" if self.ms > 1 else ""
        if self.when == "now":
            return f"{self.node} crashes{detected}"
        packets = f"reach only {', '.join(self.reaching)}" if self.reaching else "are not sent"
        return f"{self.node} will crash in its next step that {self.when}s, whose packets {packets}{detected}"


class Suspect(_Move, frozen=True):
    """A running node is suspected for `ms`, by one node or by all.

    Where the views are given, the next one excludes it, and it runs for `ms` more.
    """

    node: str
    ms: Ms
    by: str = ANY

    def __str__(self) -> str:
        return f"{self.node} is wrongly suspected{'' if self.by == ANY else f' by {self.by}'} for {self.ms} ms"


LinkFault = Delay | Lose | Reorder | Duplicate
Move = Multicast | Flush | Join | Leave | Wait | Settle | LinkFault | Partition | Crash | Suspect
"""Any move."""

FAULT_OF: Final[dict[type, str]] = {
    Delay: "delay",
    Lose: "loss",
    Reorder: "reorder",
    Duplicate: "duplicate",
    Partition: "partition",
    Crash: "crash",
    Suspect: "suspicion",
}
"""The name of the fault that each kind of move needs."""


class Scenario(Struct, frozen=True, forbid_unknown_fields=True):
    """The number of nodes in the first view, and the moves. It determines the run of a deterministic program."""

    nodes: Annotated[int, Meta(ge=2, le=NODES_MAX)]
    moves: Annotated[tuple[Move, ...], Meta(max_length=MOVES_MAX)]


def node_names(count: int) -> tuple[str, ...]:
    """Return the names of the first nodes."""
    return tuple(f"n{number}" for number in range(1, count + 1))
