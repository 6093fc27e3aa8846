"""Links: reliable FIFO channels between sites, over datagrams.

The network may lose, duplicate, reorder, delay, truncate and corrupt datagrams. A link nevertheless delivers every
message exactly once and in order, as long as both of its ends are running. The sender splits a message into numbered
fragments, keeps a window of them in flight, and retransmits those that are not acknowledged. The receiver puts them
back in order. A link never gives up by itself: whether a peer has failed is for the layers above to decide.

- ``machine``: one end of one link (``LinkMachine``): fragments, acknowledgements, retransmission and flow control.
  Begin here.
- ``links``: all links of a site (``Links``), and which incarnations of its peers it ignores.
- ``round_trip``: the retransmission timeout, estimated from measured round trips.

There is no handshake, and both ends count from 1. Suppose that A sends fragment 1, and B delivers it and crashes before
it acknowledges. B restarts and expects fragment 1, A retransmits, and B would deliver the message a second time. So a
link joins two *incarnations*, every datagram names both, and one that is meant for another incarnation is dropped.

Nodes run links over TCP too, because a connection that breaks loses what was in flight. The connections are in
``vsync.node.net``, and the bytes of a datagram in ``vsync.wire.link_format``.

This package is internal.

Spec: Link (over Network with the guarantee "lossy"; it refines Channels with "fifo").
Paper: Birman and Joseph 1987, sections 2.1 and 4.
"""

from vsync.protocols.link.links import Links, fresh
from vsync.protocols.link.machine import (
    ACKNOWLEDGE,
    ACKNOWLEDGE_EVERY,
    ACKNOWLEDGE_MS,
    FRAGMENTS_MAX,
    HEAVY_WINDOW,
    LIGHT_BYTES_MAX,
    MESSAGE_BYTES_MAX,
    QUEUE_MAX,
    REPEATS_MAX,
    RETRANSMIT,
    WIDE_ACKNOWLEDGE_EVERY,
    WINDOW,
    LinkMachine,
    check_size,
    fragments,
    meant,
    within,
)
from vsync.protocols.link.round_trip import TIMEOUT_MS_FIRST, TIMEOUT_MS_MAX, TIMEOUT_MS_MIN, RoundTrip

__all__ = [
    "ACKNOWLEDGE", "ACKNOWLEDGE_EVERY", "ACKNOWLEDGE_MS", "FRAGMENTS_MAX", "HEAVY_WINDOW", "LIGHT_BYTES_MAX",
    "MESSAGE_BYTES_MAX", "QUEUE_MAX", "REPEATS_MAX", "RETRANSMIT", "TIMEOUT_MS_FIRST", "TIMEOUT_MS_MAX",
    "TIMEOUT_MS_MIN", "WIDE_ACKNOWLEDGE_EVERY", "WINDOW", "LinkMachine", "Links", "RoundTrip", "check_size",
    "fragments", "fresh", "meant", "within",
]  # fmt: skip
