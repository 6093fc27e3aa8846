"""Large packets: splitting them into parts, and omitting contents that the receiver already has.

A packet may contain every message that its sender holds, or all groups. Two things keep it from blocking a link:

- A message that the receiver has had before is sent without its content, which the receiver restores from its own copy.
  If the receiver has already forgotten the message, the content is no longer needed.
- A large encoding is sent in parts, each of which the link takes when it has room.

Both need FIFO links. They are invisible to the protocols and the specification.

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
from vsync.wire.codec import PACKET_BYTES_MAX, decode_any_form, encode

PART_BYTES: Final = 1_024_000
"""How many bytes of an encoding are sent at once: more than a full batch, and less than a link accepts."""

OMITTED: Final = Omitted()


def held_in(packet: Any) -> tuple[Message, ...]:
    """The messages that a packet forwards, and that the receiver may therefore already have."""
    return packet.carried if type(packet) is Data else messages_in(packet)


def abridged(packet: Packet, had: Collection[MessageId]) -> Packet:
    """Return the packet with a placeholder for the content of each forwarded message whose id is in ``had``.

    ``had`` names the messages that the receiver has already received.
    """
    if not had:
        return packet
    return _holding(packet, tuple(replace(m, payload=OMITTED) if m.id in had else m for m in held_in(packet)))


def completed(packet: Packet, received: Mapping[MessageId, Message]) -> Packet:
    """Restore the contents that the sender has omitted from a packet, from the receiver's own copies in ``received``.

    The placeholder stays if the receiver no longer has that message.
    """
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
    """Split an encoded packet into encoded parts, or return it as the only item if it is small."""
    if len(data) <= PART_BYTES:
        return [data]
    starts = range(0, len(data), PART_BYTES)
    return [encode(Part(data=data[at : at + PART_BYTES], last=at + PART_BYTES >= len(data))) for at in starts]


class Parts:
    """The parts of a packet that have arrived from one site."""

    def __init__(self) -> None:
        self.received: list[bytes] = []
        self.bytes = 0

    def joined(self, part: Part) -> Payload | None:
        """Add a part, and return the packet if it is complete.

        Raises:
            RemoteProtocolError: If the parts do not form a valid packet. They are dropped.
        """
        self.received.append(part.data)
        self.bytes += len(part.data)
        if not part.last and self.bytes <= PACKET_BYTES_MAX:
            return None
        data = b"".join(self.received)
        self.received, self.bytes = [], 0
        packet = decode_any_form(data, PACKET_BYTES_MAX)
        if isinstance(packet, Part | Bundle | Vouch):
            kind = type(packet).__name__.lower()
            raise RemoteProtocolError(f"invalid packet: a {kind} cannot be sent in parts")
        return packet
