"""Large packets in parts, and no content twice.

A packet may contain every message that its sender holds, or all groups. Two things keep it from holding up a link:

- a message that the receiver has had before goes without its content, which the receiver puts in again. If the receiver
  has forgotten the message, then nobody needs the content;
- a large encoding is sent in parts, each of which a link takes when it has room.

Both need links that keep the order. The protocols above do not notice.

There, a packet is a set of messages, and a message has no content.
Paper: Birman and Joseph 1987, section 4 (fragments).
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any, Final

from msgspec.structs import replace

from vsync.errors import RemoteProtocolError
from vsync.messages import (
    Bundle,
    Close,
    Data,
    Flush,
    Handover,
    Message,
    Omitted,
    Packet,
    Part,
    Payload,
    Vouch,
    messages_in,
)
from vsync.types import MessageId
from vsync.wire.codec import PACKET_BYTES_MAX, decode, encode

PART_BYTES: Final = 1 << 18
"""How many bytes of an encoding are sent at once."""

OMITTED: Final = Omitted()


def held_in(packet: Any) -> tuple[Message, ...]:
    """The messages that a packet passes on: those in it that may have been sent before."""
    return packet.carried if type(packet) is Data else messages_in(packet)


def abridged(packet: Packet, had: Collection[MessageId]) -> Packet:
    """The packet without the contents of the messages that its receiver has had."""
    if not had:
        return packet
    return _holding(packet, tuple(replace(m, payload=OMITTED) if m.id in had else m for m in held_in(packet)))


def completed(packet: Packet, received: Mapping[MessageId, Message]) -> Packet:
    """The packet with the contents that its sender has left out, as far as the receiver still holds them."""
    held = held_in(packet)
    if not held or Omitted not in [type(m.payload) for m in held]:
        return packet
    return _holding(packet, tuple(_completed(m, received.get(m.id)) for m in held))


def _completed(m: Message, own: Message | None) -> Message:
    return replace(m, payload=own.payload) if own is not None and m.payload == OMITTED else m


def _holding(packet: Packet, held: tuple[Message, ...]) -> Packet:
    match packet:
        case Data():
            return replace(packet, carried=held)
        case Flush():
            return replace(packet, unstable=held)
        case Close() | Handover():
            return replace(packet, messages=held)
        case _:
            assert not held
            return packet


def in_parts(data: bytes) -> list[bytes]:
    """What to send, one after the other, for a packet with this encoding: the encoding itself if it is small."""
    if len(data) <= PART_BYTES:
        return [data]
    starts = range(0, len(data), PART_BYTES)
    return [encode(Part(data=data[at : at + PART_BYTES], last=at + PART_BYTES >= len(data))) for at in starts]


class Parts:
    """The parts of a packet that have come from one site."""

    def __init__(self) -> None:
        self.came: list[bytes] = []
        self.bytes = 0

    def joined(self, part: Part) -> Payload | None:
        """The packet, if this is its last part.

        Errors: ``RemoteProtocolError`` for what no correct site sends; what has come is then dropped.
        """
        self.came.append(part.data)
        self.bytes += len(part.data)
        if not part.last and self.bytes <= PACKET_BYTES_MAX:
            return None
        data = b"".join(self.came)
        self.came, self.bytes = [], 0
        packet = decode(data, PACKET_BYTES_MAX)
        if isinstance(packet, Part | Bundle | Vouch):
            kind = type(packet).__name__.lower()
            raise RemoteProtocolError(f"expected the parts of a packet, but a part of a {kind} came: drop it")
        return packet
