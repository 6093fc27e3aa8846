"""The records of a run: the steps of the nodes, and the moves of the harness."""

from __future__ import annotations

from typing import Any, Final

import attrs
from msgspec import Struct, field

from vsync.conform import protocol
from vsync.conform.moves import Move
from vsync.conform.protocol import Misbehaviour, Output, Packet

MOMENTS: Final[dict[type, str]] = {
    Packet: "send",
    protocol.Deliver: "deliver",
    protocol.Install: "install",
    protocol.Store: "store",
    protocol.Apply: "deliver",
    protocol.Snapshot: "install",
}


class Step(Struct):
    """One step of a node: an input, and the outputs that the node wrote in response.

    If the node crashed in this step, the outputs include packets that the crash kept from being sent.
    """

    at_ms: int
    node: str
    line: bytes
    outputs: list[Output]
    sent_in: int = -1
    """If the input is a packet, the index of the step that sent it."""
    first_event: int = 0
    event_count: int = 0
    arrivals: list[tuple[int, ...]] = field(default_factory=list)
    """For each packet among the outputs, the times at which it is due; none if it is lost."""

    @property
    def events(self) -> range:
        """The indexes of the service events of this step."""
        return range(self.first_event, self.first_event + self.event_count)

    @property
    def source_and_body(self) -> tuple[str, bytes]:
        """The sender of the step's input, and the JSON body of the input."""
        return self.line.split(b'"', 4)[3].decode(), self.line.partition(b'"body":')[2][:-2]

    @property
    def moments(self) -> set[str]:
        """The kinds of outputs that the step has, out of `send`, `deliver`, `install` and `store`."""
        return {MOMENTS[type(output)] for output in self.outputs if type(output) in MOMENTS}

    def has(self, kind: str) -> bool:
        """Return whether the step matches the ``kind`` of an `Until` move.

        It matches if ``kind`` is one of its `moments`, or if the kind of one of its packets has all the words of
        ``kind``.
        """
        packets = (each for each in self.outputs if type(each) is Packet)
        return kind in self.moments or any({*kind.split()} <= {*each.kind.split()} for each in packets)


class Sent(Struct):
    """A packet that a node has sent, with the index of its step and its position among the packets of that step."""

    packet: Packet
    step: int
    place: int


class Taken(Struct):
    """A TLA+ action that has occurred in a run, recorded for trace validation.

    A node or the harness has reported it.
    """

    action: protocol.Action
    node: str | None
    step: int
    """The index of the run's latest step at the time of the action. That step may be another node's."""
    events_before: int

    def as_line(self) -> dict[str, Any]:
        """Return the action as a line of a trace."""
        action = self.action
        fields = {"process": self.node, "arguments": action.arguments, "variables": action.variables}
        return {"action": action.action} | {name: value for name, value in fields.items() if value}


class BadNode(Exception):
    """A node has broken the protocol; `line` is its last input."""

    def __init__(self, node: str, line: bytes, cause: Misbehaviour) -> None:
        super().__init__(f"{node} {cause}")
        self.node, self.line, self.is_costly, self.has_died = node, line, cause.is_costly, cause.has_died


@attrs.frozen
class Made:
    """A move that took effect, with its time, and the message or node that it created."""

    at_ms: int
    move: Move
    created: str = ""
    reactions: list[tuple[int, str]] = attrs.field(factory=list)
    """What else the harness did before the next move, each with its time."""
    first_event: int = 0
    """How many events the run had before this move."""
    has_waited_in_vain: bool = False
    """Whether the move is an `Until` whose step never came."""
