"""What a picture shows beyond the service events: packets, notes on the protocol, and the state inside each process."""

from collections.abc import Mapping
from typing import Literal

import attrs

Fate = Literal["arrived", "lost", "in flight"]
Topic = Literal["", "voting", "decision", "flush", "agreement"]
"""The part of the protocol that a packet or a note belongs to: the voting on a view, its result, the flush, or another
agreement, such as that on the number of an ABCAST."""
Link = tuple[str, str]
"""The one-way connection between two processes: the names of the sender and of the receiver."""


@attrs.define(kw_only=True, eq=False)
class Packet:
    """A packet between two processes, as the pictures show it.

    `sent` is the index, in `Mechanism.entries`, of the entry after which the packet was sent. `messages` names the
    messages that the packet carries or is about, and the first one gives the packet its colour. `content` is the text
    of its tooltip. No picture uses `is_redundant`, but the `recorded.json` of a lesson has it.
    """

    source: str
    to: str
    label: str
    sent: int
    content: str = ""
    fate: Fate = "in flight"
    messages: tuple[str, ...] = ()
    has_message: bool = False
    is_redundant: bool = False
    is_acknowledgement: bool = False
    topic: Topic = ""


@attrs.frozen(kw_only=True, eq=False)
class Note:
    """A text that describes an internal step of the protocol at one process, such as holding back a message.

    A note that has a `topic` makes sense only if the packets of that topic are shown too.
    """

    process: str
    text: str
    details: tuple[str, ...] = ()
    topic: Topic = ""
    held_back: str = ""
    """The name of the message that the process begins to hold back in this step, if any."""
    label: str | None = None
    """A shorter text for the space-time diagram, if `text` is too long. If it is empty, the note is not drawn."""
    predicate: str = ""
    """What a caption says after the name of the process, if `text` does not fit there."""


@attrs.frozen(kw_only=True)
class Waiting:
    """A message that a process has received, but holds back from delivery.

    `number` is its sequence number, if it is an ABCAST. `reason` says what the message waits for.
    """

    message: str
    number: str = ""
    reason: str = ""


@attrs.frozen(kw_only=True)
class Round:
    """A round in which a process collects one answer from each of several processes, such as each survivor's `Flush`.

    `answers` has the name of each process that must answer, and whether its answer has arrived.
    """

    name: str
    answers: tuple[tuple[str, bool], ...]
    topic: Topic = ""


@attrs.frozen(kw_only=True)
class Inside:
    """The internal state of the protocols at one process, as its card shows it.

    `waiting` has the held-back messages, in the order in which the process would deliver them.
    """

    waiting: tuple[Waiting, ...] = ()
    rounds: tuple[Round, ...] = ()
    flushes_for: int = 0
    """The number of the view for which the process is flushing, or 0 if it is not flushing."""
    is_site_view: bool = False
    """Whether `flushes_for` numbers a view of the sites. That number may differ from that of the group's next view."""
    unstable: tuple[str, ...] = ()
    """The delivered messages of which the process retains a copy, because other processes may lack them."""
    suspects: tuple[str, ...] = ()
    facts: tuple[tuple[str, str], ...] = ()


@attrs.frozen(kw_only=True)
class Move:
    """One input to a process, such as the arrival of a packet, with its effects. It becomes one step of the viewer.

    The move's entries in `Mechanism.entries` begin after those of the previous move, and end before the index `end`.
    `insides` has the new protocol state of each process whose state has changed. `held` has the links that are paused,
    so that their packets wait. A `caption`, if given, replaces the caption that would be generated from the entries.
    """

    end: int
    caption: str = ""
    insides: Mapping[str, Inside] = attrs.field(factory=dict)
    held: frozenset[Link] = frozenset()


Entry = int | Note | Packet | None
"""One thing that happens in a run, as an element of `Mechanism.entries`.

An int is the line of a service event in the trace. A `Packet` stands for its arrival or its loss, and None for
something that is not drawn. The packets that are still in flight come at the end of the list.
"""


@attrs.frozen(kw_only=True)
class Mechanism:
    """Everything that happens in a run, in its real order, including the packets and internal steps of the protocols.

    Attributes:
        entries: The service events, notes and packets, in order.
        moves: The division of the entries into inputs with their effects. Each move becomes a step of the viewer.
        details: Additional phrases for the description of an event, by the event's line.
        facts: By the line of an event: what the card of its process shows from then on, such as a vector clock.
        stamps: By the name of a message: a text to write beside that name.
        hosts: For a process that shares a computer, the process on whose card the packets of that computer arrive.
        numbers: The step number to display for each move. If the list is empty, the steps count from 1.
    """

    entries: list[Entry] = attrs.field(factory=list)
    moves: list[Move] = attrs.field(factory=list)
    details: dict[int, tuple[str, ...]] = attrs.field(factory=dict)
    facts: dict[int, dict[str, str]] = attrs.field(factory=dict)
    stamps: dict[str, str] = attrs.field(factory=dict)
    hosts: dict[str, str] = attrs.field(factory=dict)
    numbers: list[int | None] = attrs.field(factory=list)
