"""What a picture shows beyond the service events: packets, notes on the protocol, and the state inside each process."""

from collections.abc import Mapping
from typing import Literal

import attrs

Fate = Literal["arrived", "lost", "in flight"]
Topic = Literal["", "voting", "decision", "flush", "agreement"]
"""The part of the protocol that a packet or a note belongs to: the voting on a view, its result, the flush, or another
agreement, such as that on the number of an ABCAST."""
Link = tuple[str, str]
"""The way from one process to another."""


@attrs.define(kw_only=True, eq=False)
class Packet:
    """A packet between two processes. It was sent after the entry at the index `sent`.

    It has the colour of the first of the `messages` that it carries or is about. Its `content` is shown to a reader
    who points at it. No picture uses `is_redundant`, but the `recorded.json` of a lesson has it.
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
    """A step of the protocol at a process, in words. One with a topic makes sense only beside its packets."""

    process: str
    text: str
    details: tuple[str, ...] = ()
    topic: Topic = ""
    held_back: str = ""
    """The message that begins to wait here, if any."""
    label: str | None = None
    """What the history writes beside it, if `text` is too long for that."""
    predicate: str = ""
    """What a caption says after the name of the process, if `text` does not fit there."""


@attrs.frozen(kw_only=True)
class Waiting:
    """A message that a process has but holds back, with its place in the order of ABCASTs and what it waits for."""

    message: str
    number: str = ""
    reason: str = ""


@attrs.frozen(kw_only=True)
class Round:
    """Answers that a process collects, such as each survivor's `Flush`: who has to answer, and whether it has."""

    name: str
    answers: tuple[tuple[str, bool], ...]
    topic: Topic = ""


@attrs.frozen(kw_only=True)
class Inside:
    """The state of the protocols at one process. `waiting` is in the order in which it would deliver."""

    waiting: tuple[Waiting, ...] = ()
    rounds: tuple[Round, ...] = ()
    flushes_for: int = 0
    """The view for which it is flushing, or 0."""
    is_site_view: bool = False
    """Whether that is a view of the sites, whose number may differ from that of the group's next view."""
    unstable: tuple[str, ...] = ()
    """The delivered messages of which it keeps a copy, because others may lack them."""
    suspects: tuple[str, ...] = ()
    facts: tuple[tuple[str, str], ...] = ()


@attrs.frozen(kw_only=True)
class Move:
    """The entries up to the index `end` that one input causes, and the state afterwards.

    `insides` needs only the processes that have changed. `held` are the links that let nothing pass. A `caption`
    replaces the one that would be made from the entries.
    """

    end: int
    caption: str = ""
    insides: Mapping[str, Inside] = attrs.field(factory=dict)
    held: frozenset[Link] = frozenset()


Entry = int | Note | Packet | None
"""The line of a service event; a note; the end of a packet; or something that is not drawn.

The packets that are still in flight come last.
"""


@attrs.frozen(kw_only=True)
class Mechanism:
    """All that happens in a run, in its real order.

    Attributes:
        entries: What happens.
        moves: The parts into which the entries fall. Each becomes a step of the viewer.
        details: Further words about an event, by its line.
        facts: What the process of an event shows from that line on, such as its vector clock.
        stamps: What is written on a message, by its name.
        hosts: For a process that shares a computer, the process on whose card the packets of that computer arrive.
        numbers: The number of each move among the steps of the run, unless they count from 1.
    """

    entries: list[Entry] = attrs.field(factory=list)
    moves: list[Move] = attrs.field(factory=list)
    details: dict[int, tuple[str, ...]] = attrs.field(factory=dict)
    facts: dict[int, dict[str, str]] = attrs.field(factory=dict)
    stamps: dict[str, str] = attrs.field(factory=dict)
    hosts: dict[str, str] = attrs.field(factory=dict)
    numbers: list[int | None] = attrs.field(factory=list)
