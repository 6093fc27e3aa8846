"""What a diagram shows beyond the service events: packets, notes on the protocol, and messages that are held back."""

from typing import Literal

import attrs

Fate = Literal["arrived", "lost", "in flight", "held"]
"""A packet is held if it is in flight on a link that lets nothing pass."""
Topic = Literal["", "agreement", "flush"]
"""The part of the protocol that a packet or a note belongs to: agreeing on views or on numbers, or the flush."""


@attrs.define(kw_only=True, eq=False)
class Packet:
    """A packet between the lines of two processes. It was sent after the step at the index `sent`.

    It `is_redundant` if it passes on only messages that its receiver has delivered. Its `content` is shown to a
    reader who points at it.
    """

    source: str
    to: str
    label: str
    sent: int
    content: str = ""
    fate: Fate = "in flight"
    has_message: bool = False
    is_redundant: bool = False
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


@attrs.define(kw_only=True)
class Hold:
    """A message waits at a process from the step at the index `first` to that at `last`, or to the end."""

    process: str
    first: int
    last: int | None = None


Step = int | Note | Packet | None
"""The line of a service event; a note; the end of a packet; or a step that is not drawn."""


@attrs.frozen(kw_only=True)
class Mechanism:
    """The steps of a run in their real order, the waiting messages, and further words for the events, by line."""

    steps: list[Step] = attrs.field(factory=list)
    holds: list[Hold] = attrs.field(factory=list)
    details: dict[int, tuple[str, ...]] = attrs.field(factory=dict)
