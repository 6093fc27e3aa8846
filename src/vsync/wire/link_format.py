"""The format of the datagrams between sites, and a strict decoder.

A datagram is a header of 40 bytes and up to 4096 bytes of a message; numbers are unsigned, with
the most significant byte first.

    offset  bytes  field
    0       1      version of the format: 1
    1       1      type: 1 acknowledgement; 2 fragment, more of its message follow; 3 last fragment
    2       2      length: how many bytes follow the header; 0 to 4096
    4       8      source: the address of the site that sends, with its incarnation
    12      8      destination: the address of the receiving site, with its incarnation
    20      8      number of the fragment, from 1; 0 in an acknowledgement
    28      8      acknowledgement: the number up to which all fragments have arrived
    36      4      CRC-32 of all other bytes, before and after it
    40             a part of a message

Every datagram carries an acknowledgement. Every fragment but the last has 4096 bytes, so a message can be split in only
one way. A pure acknowledgement has no message bytes. Source and destination are different sites. The decoder rejects
everything else: each packet has one encoding, and each encoding stands for one packet.

The address of a site ends in four zero bytes. If its incarnation is above 65,535, they are the three upper bytes of the
incarnation, with 255 in the place of the kind.

Version 2 is the same with fragments of 64,000 bytes, for links over streams. A datagram has version 2 if and only if
its length is more than 4096.

The fragment numbers of a link never wrap around: 64 bits last longer than any incarnation.

Spec: Link!Packet.
Paper: Birman and Joseph 1987, section 4 (addresses, fragments of 4 kB).
"""

from __future__ import annotations

import struct
import zlib
from collections.abc import Callable
from functools import cache, lru_cache
from typing import Any

from msgspec import Struct

from vsync.errors import InputError, RemoteProtocolError
from vsync.types import Address, Kind

VERSION = 1
FRAGMENT_BYTES_MAX = 4096
WIDE_VERSION = 2
WIDE_BYTES_MAX = 64_000
NUMBER_MAX = 2**64 - 1

ACKNOWLEDGEMENT, FRAGMENT, LAST_FRAGMENT = 1, 2, 3

_WIDE_KIND = 255
_HEADER = struct.Struct(">BBHQQQQ")
_CRC = struct.Struct(">I")
_READ = struct.Struct(">BBH16sQQI").unpack_from  # reads the header and the CRC, with both addresses as one field
_CRC_AT = _HEADER.size
HEADER_BYTES = _CRC_AT + _CRC.size
DATAGRAM_BYTES_MAX = HEADER_BYTES + FRAGMENT_BYTES_MAX


class Fragment(Struct, frozen=True, kw_only=True, gc=False):
    """A part of a message, and whether it is the last one.  Spec: Link!Fragments."""

    part: bytes | memoryview  # a large fragment is a memoryview, to avoid copying it
    last: bool

    def as_json(self) -> dict[str, Any]:
        """The value as it appears in a trace."""
        return {"part": shown(self.part), "last": self.last}


class LinkPacket(Struct, frozen=True, kw_only=True, gc=False):
    """The content of one datagram. A pure acknowledgement has ``number`` 0 and ``fragment`` None.

    Spec: Link!Packet.
    """

    source: Address
    to: Address
    number: int
    fragment: Fragment | None
    acknowledgement: int

    def as_json(self) -> dict[str, Any]:
        """The value as it appears in a trace."""
        return {
            "source": str(self.source),
            "to": str(self.to),
            "number": self.number,
            "fragments": [] if self.fragment is None else [self.fragment.as_json()],
            "acknowledgement": self.acknowledgement,
        }


def shown(part: bytes | memoryview) -> str:
    """A part of a message as it appears in a trace: its length and its CRC-32."""
    return f"{len(part)}:{zlib.crc32(part):08x}"


def encode(packet: LinkPacket) -> bytes:
    """Encode a packet as a datagram."""
    return datagram(packet.source, packet.to, packet.number, packet.fragment, packet.acknowledgement)


def datagram(source: Address, to: Address, number: int, fragment: Fragment | None, acknowledgement: int) -> bytes:
    """The datagram of the packet with these fields."""
    start, end = source if source < 1 << 64 else _folded(source), to if to < 1 << 64 else _folded(to)
    if fragment is None:
        header = _HEADER.pack(VERSION, ACKNOWLEDGEMENT, 0, start, end, number, acknowledgement)
        return header + _CRC.pack(zlib.crc32(header))
    part, kind = fragment.part, LAST_FRAGMENT if fragment.last else FRAGMENT
    version, crc32 = (VERSION, zlib.crc32) if len(part) <= FRAGMENT_BYTES_MAX else (WIDE_VERSION, fast_crc32())
    header = _HEADER.pack(version, kind, len(part), start, end, number, acknowledgement)
    return header + _CRC.pack(crc32(part, crc32(header))) + part


def decode(data: bytes) -> LinkPacket:
    """Decode a datagram.

    No allocation is larger than ``data``.

    Raises:
        RemoteProtocolError: If ``data`` is not exactly what ``encode`` returns for some packet.
    """
    size = len(data) - HEADER_BYTES
    is_wide = size > FRAGMENT_BYTES_MAX and data[0] == WIDE_VERSION
    most = WIDE_BYTES_MAX if is_wide else FRAGMENT_BYTES_MAX
    if size < 0 or size > most:
        raise RemoteProtocolError(f"a datagram has {HEADER_BYTES} to {HEADER_BYTES + most} bytes, not {len(data)}")
    version, kind, length, ends, number, acknowledgement, crc = _READ(data)
    if version != VERSION and not is_wide:
        raise RemoteProtocolError(f"the datagram has version {version}, not {VERSION}")
    if length != size:
        raise RemoteProtocolError(f"{length} bytes should follow the header, not {size}")
    part, crc32 = (memoryview(data)[HEADER_BYTES:], fast_crc32()) if is_wide else (data[HEADER_BYTES:], zlib.crc32)
    if crc != (expected := crc32(part, crc32(data[:_CRC_AT]))):
        raise RemoteProtocolError(f"the CRC of this datagram is {expected:#010x}, but its header says {crc:#010x}")
    source, to = _ends(ends)
    if kind == LAST_FRAGMENT or (kind == FRAGMENT and size == most):
        fragment = Fragment(part=part, last=kind == LAST_FRAGMENT)
    elif kind == ACKNOWLEDGEMENT and not size:
        fragment = None
    else:
        raise RemoteProtocolError(f"no datagram has type {kind} and {size} bytes of a message")
    if (number == 0) != (fragment is None):
        raise RemoteProtocolError(f"wrong number {number}: fragments count from 1, and an acknowledgement has 0")
    return LinkPacket(source=source, to=to, number=number, fragment=fragment, acknowledgement=acknowledgement)


@cache
def fast_crc32() -> Callable[..., int]:
    """Return the function ``crc32`` of the faster library zlib-ng, or that of zlib if zlib-ng is missing, as in a
    browser.
    """
    try:
        from zlib_ng import zlib_ng
    except ImportError:
        return zlib.crc32
    return zlib_ng.crc32


@lru_cache(maxsize=1 << 9)  # the same few pairs recur
def _ends(both: bytes) -> tuple[Address, Address]:
    source, to = _site(both[:8]), _site(both[8:])
    if source.site == to.site:
        raise RemoteProtocolError(f"the datagram goes from {source} to {to}, not from one site to another")
    return source, to


def _folded(site: Address) -> int:
    """Pack the address of a site whose incarnation is above 65,535 into the 64 bits that the header has for it."""
    upper = site >> 64
    return site & NUMBER_MAX | upper >> 8 << 16 | _WIDE_KIND << 8 | upper & 0xFF


def _site(data: bytes) -> Address:
    try:
        address = Address.of_bytes(data[4:6] + data[7:] + data[:4] + bytes(4) if data[6] == _WIDE_KIND else data)
    except InputError as error:
        raise RemoteProtocolError(f"the datagram does not name two sites: {error}") from error
    if address.kind is not Kind.SITE or address.incarnation == 0:
        raise RemoteProtocolError(f"the ends of a link are sites of incarnation 1 or more, not {address}")
    return address
