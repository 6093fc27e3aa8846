"""Frames: what nodes say to each other over a connection.

A frame is its length in four bytes, most significant first, and then a MessagePack map whose ``type`` names its class.
Unknown keys are passed over, so that a later release can say more.

Spec: Discovery (``Hello``); Network, with the guarantee "lossy" (``Datagrams``).
"""

from __future__ import annotations

import struct
from collections.abc import Callable
from typing import Annotated, Any, Final

import msgspec

from vsync.errors import RemoteProtocolError
from vsync.node.bodies import decoder_of, encoded
from vsync.node.calls import Piece
from vsync.types import SITE_MAX, Address, SiteView

VERSIONS = (4, 5)
"""The oldest and the newest version that this release speaks with other nodes."""
LEASES_VERSION: Final = 5
"""The version that adds leases, watermarks, flow control by destination and streamed states."""

LENGTH_BYTES: Final = 4
BYTES_MAX: Final = 1 << 25
_COPIED_BYTES_MAX: Final = 1 << 12
_COUNT: Final = struct.Struct(">I")
_BYTES: Final = struct.Struct(">BI")  # MessagePack: what stands before bytes
_DATAGRAMS: Final = b"\x82\xa4type\xa9datagrams\xa9datagrams\xdd"  # and before the number of the datagrams

Number = Annotated[int, msgspec.Meta(ge=1, le=SITE_MAX)]


class _Frame(msgspec.Struct, frozen=True, tag=str.lower):
    pass


class Remembered(msgspec.Struct, frozen=True):
    """The ended sites of a node for which it has witnesses, and the last view that one of them knew."""

    system: str
    sites: tuple[Address, ...]
    view: SiteView | None


class Hello(_Frame, frozen=True, kw_only=True):
    """Who a node is; the first frame of its connection, and sent again when something in it changes.

    ``system`` is empty while it seeks one; ``incarnation`` is 0 until it is a site. ``grants`` has a life and an
    incarnation for some nodes; ``sites`` are those of its view, if it grants them. It is ``done`` if its
    application has ended. While it seeks, ``unreached`` are the nodes with which a connection is missing or silent.

    From version 5 on: ``lease_ms`` is the length of its leases; ``watermarks`` are those that it has stored, as of
    this ``view`` of the sites; ``congested`` are the destinations that have a slow reader there; ``awaiting`` are its
    processes that wait for a state, each with the name of the group.
    """

    versions: tuple[int, int]
    cluster: str
    number: Number
    life: str
    new: bool
    system: str
    incarnation: Annotated[int, msgspec.Meta(ge=0, le=SITE_MAX)]
    grants: dict[Number, tuple[str, Number]]
    sites: tuple[tuple[Number, Number], ...]
    done: bool = False
    remembered: Remembered | None = None
    unreached: tuple[Number, ...] = ()
    lease_ms: int = 0
    view: int = 0
    watermarks: dict[str, int] = {}
    congested: tuple[Address, ...] = ()
    awaiting: tuple[tuple[str, Address], ...] = ()


class Datagrams(_Frame, frozen=True):
    """Datagrams of a link."""

    datagrams: list[bytes]


class Ping(_Frame, frozen=True):
    """The connection works. A node that records its steps sends one before each frame, with its ``Clock``."""

    clock: int = 0


class Summons(_Frame, frozen=True):
    """What a site asks a witness, encoded."""

    system: str
    site: Address
    witness: Address
    data: bytes


class Testimony(Summons, frozen=True):
    """What the witness answers."""


class WriteOff(_Frame, frozen=True):
    """An operator says to go on without these sites. The same frame is the answer, with a ``refusal`` if it is no."""

    sites: tuple[Address, ...]
    refusal: str = ""


class Bulk(_Frame, frozen=True):
    """This connection brings so many blocks of a group's state for a process. The same frame is the answer."""

    system: str
    process: str
    group: str
    blocks: int


class Block(_Frame, frozen=True):
    """The encoding of a ``StateBlock``."""

    data: bytes


class LeaseRequest(_Frame, frozen=True):
    """A site of this view asks for a lease of this length; ``asked_ms`` is the time on its own clock."""

    system: str
    site: Address
    view: int
    asked_ms: int
    lease_ms: int


class LeaseGrant(_Frame, frozen=True):
    """A site grants a request."""

    granter: Address
    request: LeaseRequest


class LeaseReturn(_Frame, frozen=True):
    """A site has ended, and needs its lease no more."""

    system: str
    site: Address


class Fetch(_Frame, frozen=True):
    """The first frame of a connection on which a joiner gets a state; in ``chunks``, if it can load those."""

    system: str
    group: str
    view: int
    donor: Address
    joiner: Address
    chunks: bool


class StatePiece(_Frame, frozen=True):
    """The next piece of that state."""

    piece: Piece


class Credit(_Frame, frozen=True):
    """The joiner has room for so many pieces, counted from the first."""

    pieces: int


class Evict(_Frame, frozen=True):
    """An operator excludes a process. The same frame is the answer, with a ``refusal`` if it is no."""

    process: Address
    refusal: str = ""


class RaiseWatermark(_Frame, frozen=True):
    """An operator raises a watermark. The same frame is the answer, with a ``refusal`` if it is no."""

    name: str
    value: int
    refusal: str = ""


class Status(_Frame, frozen=True):
    """Without fields, the question how a node is; with them, its answer."""

    fields: dict[str, Any] | None = None


LeaseFrame = LeaseRequest | LeaseGrant | LeaseReturn
Frame = (
    Hello | Datagrams | Ping | Bulk | Block | Status | Summons | Testimony | WriteOff | LeaseFrame | Fetch | StatePiece
    | Credit | Evict | RaiseWatermark
)  # fmt: skip

decoded: Final = decoder_of(Frame)


def framed(frame: object) -> bytes:
    """The bytes of a frame."""
    if type(frame) is Datagrams:
        return _framed_datagrams(frame.datagrams)
    body = encoded(frame)
    return len(body).to_bytes(LENGTH_BYTES) + body


def frame_at(
    data: bytes | bytearray | memoryview, start: int, decode: Callable[[Any], Any], bytes_max: int
) -> tuple[Any, int]:
    """The frame that begins here, and where it ends; None and its start if it is not complete.

    Errors: ``RemoteProtocolError`` for anything but a frame.
    """
    body = start + LENGTH_BYTES
    if len(data) < body:
        return None, start
    end = body + _COUNT.unpack_from(data, start)[0]
    if end - start > bytes_max:
        raise RemoteProtocolError("expected the length of a frame, but other bytes came: has only one end a key?")
    if len(data) < end:
        return None, start
    try:
        return decode(data[body:end] if end - body < _COPIED_BYTES_MAX else memoryview(data)[body:end]), end
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
        raise RemoteProtocolError(f"expected a frame of vsync, but: {error}") from None


def _framed_datagrams(datagrams: list[bytes]) -> bytes:
    """Datagrams are most of what nodes say. This copies them once; the encoder would do it twice or more."""
    pieces, size = [b""], len(_DATAGRAMS) + _COUNT.size
    for data in datagrams:
        pieces += (_BYTES.pack(0xC6, len(data)), data)
        size += _BYTES.size + len(data)
    pieces[0] = _COUNT.pack(size) + _DATAGRAMS + _COUNT.pack(len(datagrams))
    return b"".join(pieces)
