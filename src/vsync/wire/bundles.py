"""Small packets in bundles: many in one datagram.

A channel that keeps the order may hand over several packets at once.
"""

from __future__ import annotations

from collections import deque
from functools import lru_cache
from typing import Final

from vsync.errors import RemoteProtocolError
from vsync.messages import Bundle, Part, Payload, Vouch
from vsync.wire.codec import decode, encode
from vsync.wire.link_format import FRAGMENT_BYTES_MAX

#: How many bytes a bundle has at most besides its packets: once, and for each of them.
HEAD_BYTES: Final = 6
FRAME_BYTES: Final = 3

#: Decodes equal bytes once for all sites of a simulation; this is safe because messages are immutable.
read_once = lru_cache(maxsize=1024)(decode)


def bundled(waiting: deque[tuple[bytes, bool]]) -> bytes:
    """Take the first encoding out, and as many of the next as fit into a datagram with it; return what to send."""
    first, _ = waiting.popleft()
    if not waiting:
        return first
    taken, room = [first], FRAGMENT_BYTES_MAX - HEAD_BYTES - FRAME_BYTES - len(first)
    while waiting and (room := room - FRAME_BYTES - len(waiting[0][0])) >= 0:
        taken.append(waiting.popleft()[0])
    return first if len(taken) == 1 else encode(Bundle(packets=tuple(taken)))


def unbundled(data: bytes, *, shared: bool = True) -> list[Payload | Part | Vouch]:
    """The packets in what a link has delivered; ``shared`` says that other sites of this program may get the same.

    Errors: ``RemoteProtocolError`` for what no correct site sends.
    """
    read = read_once if shared and len(data) <= FRAGMENT_BYTES_MAX else decode
    whole = read(data)
    if not isinstance(whole, Bundle):
        return [whole]
    packets = [packet for packet in map(read, whole.packets) if not isinstance(packet, Bundle)]
    if len(packets) < len(whole.packets):
        raise RemoteProtocolError("expected packets in a bundle, but a bundle came: drop it")
    return packets
