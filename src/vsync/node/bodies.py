"""The bodies of an application's messages as bytes: MessagePack, in which an address stands as its text.

Bodies travel in parcels. A parcel is an array of them, so all can be decoded in one call.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import lru_cache
from typing import Any, Final

import msgspec

from vsync.errors import InputError, LocalProtocolError
from vsync.types import Address
from vsync.wire.sizes import CALL_BYTES_MAX

BODY_BYTES_MAX: Final = CALL_BYTES_MAX - 64
EVENT_BYTES: Final = 256
"""About how much memory an event takes besides its content."""
ROOM_IN_CALLS: Final = 4
"""How many times as much may be unread while the reader itself waits in a call."""
UNENCODABLE: Final = (TypeError, ValueError, OverflowError, RecursionError)
UNREADABLE: Final = (msgspec.DecodeError, TypeError, ValueError, RecursionError)

_SHORT_ARRAYS: Final = [first.to_bytes() for first in range(0x90, 0xA0)]
_COUNT_BYTES: Final = {0xDC: 2, 0xDD: 4}
_NO_BODY: Final = b"\xc1"


def parcel_of(bodies: list[bytes]) -> bytes:
    """The parcel with these encoded bodies."""
    count = len(bodies)
    head = _SHORT_ARRAYS[count] if count < len(_SHORT_ARRAYS) else b"\xdd" + count.to_bytes(4)
    return b"".join([head, *bodies])


def count_of(parcel: bytes) -> int:
    """How many bodies a parcel has.  Errors: ``LocalProtocolError`` if it is none."""
    first = parcel[0] if parcel else 0
    count = first - 0x90 if 0x90 <= first < 0xA0 else int.from_bytes(parcel[1 : 1 + _COUNT_BYTES.get(first, 0)])
    if not 0 < count < len(parcel):
        raise LocalProtocolError(f"expected a MessagePack array with one or more bodies; {parcel[:16]!r} came")
    return count


def weight_of(parcel: bytes) -> int:
    """About how many bytes the events of a parcel take."""
    return count_of(parcel) * EVENT_BYTES + len(parcel)


def bodies_in(parcel: bytes) -> list[bytes]:
    """The encoded bodies of a parcel; if it is damaged, one that nobody can read."""
    try:
        return list(map(bytes, decoder_of(list[msgspec.Raw])(parcel)))
    except UNREADABLE:
        return [_NO_BODY]


def _decoder_of(messages: Any) -> Callable[[Any], Any]:
    """The function that reads a body of this type."""
    return msgspec.msgpack.Decoder(messages, dec_hook=_read).decode


def _write(value: object) -> str:
    if not isinstance(value, Address):
        raise TypeError(f"expected what msgspec can encode; {type(value).__name__} came")
    return str(value)


def _read(kind: type, value: Any) -> Address:
    if kind is not Address:
        raise TypeError(f"expected a type that msgspec can decode; {kind.__name__} came")
    try:
        return Address.parse(value)
    except InputError as error:
        raise ValueError(str(error)) from None


decoder_of: Final[Callable[[Any], Callable[[Any], Any]]] = lru_cache(maxsize=256)(_decoder_of)
encoded: Final = msgspec.msgpack.Encoder(enc_hook=_write).encode
