"""What a diagram shows beyond the service events: packets, notes on the protocol, and messages that are held back."""

from typing import Literal

import attrs

Fate = Literal["arrived", "lost", "in flight", "held"]
"""A packet is held if it is in flight on a link that lets nothing pass."""


@attrs.define(kw_only=True, eq=False)
class Packet:
    """A packet between the lines of two processes. It was sent after the step at the index `sent`."""

    source: str
    to: str
    label: str
    sent: int
    fate: Fate = "in flight"
    has_message: bool = False


@attrs.frozen(kw_only=True, eq=False)
class Note:
    """A step of the protocol at a process, in words. A minor one makes sense only beside all packets."""

    process: str
    text: str
    is_minor: bool = False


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
