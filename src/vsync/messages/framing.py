"""Packets that carry encoded packets: a part of a large one, or several small ones. The protocols never see them."""

from __future__ import annotations

from vsync.types import WireStruct


class Part(WireStruct, frozen=True, kw_only=True, tag=0x2D):
    """A part of the encoding of a packet that is too large to be sent at once; ``last`` marks the final part."""

    data: bytes
    last: bool


class Bundle(WireStruct, frozen=True, kw_only=True, tag=0x2E):
    """The encodings of several packets in one datagram, in order.

    Nodes no longer send bundles. They occur only in recordings made with release 0.1.0.
    """

    packets: tuple[bytes, ...]
