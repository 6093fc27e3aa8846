"""Bundles: several small packets in one message of a link. Nodes of release 0.1.0 send them, so they are read."""

from __future__ import annotations

from vsync.errors import RemoteProtocolError
from vsync.messages import Bundle, Part, Payload, Vouch
from vsync.wire.codec import decode_any_form


def unbundled(data: bytes) -> list[Payload | Part | Vouch]:
    """Decode what a link has delivered. Raises ``RemoteProtocolError`` for what no correct site sends."""
    whole = decode_any_form(data)
    if not isinstance(whole, Bundle):
        return [whole]
    packets = [packet for packet in map(decode_any_form, whole.packets) if not isinstance(packet, Bundle)]
    if len(packets) < len(whole.packets):
        raise RemoteProtocolError("a bundle contains another bundle: drop it")
    return packets
