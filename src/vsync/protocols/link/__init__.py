"""Links: reliable FIFO channels between sites, over datagrams.

The network may lose, duplicate, reorder, delay, truncate and corrupt datagrams. A link nevertheless delivers every
message exactly once and in order, as long as both of its ends are running.

- ``machine``: one end of one link (``LinkMachine``): fragments, acknowledgements, retransmission and flow control;
- ``links``: all links of a site (``Links``), and which incarnations of its peers it ignores;
- ``round_trip``: the retransmission timeout.

Only the names that ``vsync.public`` lists are public.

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
