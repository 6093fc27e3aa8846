"""The codec: packets between sites as bytes, and back.

An encoding is one version byte followed by MessagePack. msgspec derives the MessagePack from the types of the fields,
and rejects what does not fit them. A class is an array of its tag, if it has one, and its fields in order. This module
adds how addresses and symbol tables are encoded, and that each value has one canonical encoding. Constraints that span
several fields are in ``vsync.wire.rules``.

To add a packet, add its class to the module of its protocol in ``vsync.messages``, with a tag that no class has ever
had, and to the union at the end of that module. A site rejects whatever it does not know, so for rolling upgrades:

- Within a ``VERSION``, the encoding and the meaning of a packet never change. To change its fields, give it a new tag.
  The exception is a last field that is left out while it is empty (``trimmed``).
- A site may send a new tag or field only to nodes whose wire version has it (``vsync.node.values.frames``).
- A decoder knows only one ``VERSION``, so sites that differ in it cannot work together.

Paper: Birman and Joseph 1987, section 4.
"""

from __future__ import annotations

from functools import lru_cache
from operator import attrgetter
from typing import Any, Final, get_args

import msgspec
from msgspec.structs import astuple, replace

from vsync.errors import InputError, LocalProtocolError, RemoteProtocolError
from vsync.messages import Bundle, Change, Part, Payload, Proposal, ViewsMessage, Vouch
from vsync.symbol_table import BYTES_CODE, DEPTH_MAX, SYSTEM, TEXT_CODE, Field, FieldType, SymbolTable
from vsync.types import Address, SiteView
from vsync.wire.rules import broken_rule

VERSION: Final = 2
"""The first byte of every encoding."""
BYTES_MAX: Final = 1 << 24
"""The largest encoding, 16 MiB, unless the caller allows another size."""
PACKET_BYTES_MAX: Final = 1 << 30
"""The largest encoding that sites send each other, 1 GiB; they send large ones in parts."""

_COPIED_BYTES_MAX: Final = 1 << 12

Body = bytes | memoryview
Packets = Payload | Part | Bundle | Vouch
"""Everything that ``decode`` can return."""


def encode(value: Any, bytes_max: int = BYTES_MAX) -> bytes:
    """Encode a packet, or a value that a packet can contain.

    Args:
        value: The packet or value.
        bytes_max: The largest allowed size of the result.

    Returns:
        The version byte, followed by the MessagePack of the value.

    Raises:
        LocalProtocolError: If the value cannot be encoded, or the result would be larger than ``bytes_max``.
    """
    try:
        data = _PREFIX + _ENCODER.encode(trimmed(value) if type(value) in _WITH_LISTS else value)
    except AttributeError as error:  # unknown to msgspec, and neither an address nor a symbol table
        raise LocalProtocolError(f"cannot encode a value of type {type(error.obj).__name__}") from None
    except (TypeError, ValueError, OverflowError, RecursionError) as error:
        raise LocalProtocolError(f"cannot encode the value: {error}") from error
    if len(data) > bytes_max:
        raise LocalProtocolError(f"the encoding has {len(data)} bytes, but the limit is {bytes_max}: send it in parts")
    return data


def decode(data: bytes, bytes_max: int = BYTES_MAX) -> Packets:
    """Decode and validate a packet.

    Args:
        data: The bytes that were received.
        bytes_max: The largest allowed size of ``data``.

    Returns:
        The packet.

    Raises:
        RemoteProtocolError: If ``data`` is not exactly what ``encode`` returns for a valid packet.
    """
    packet = decode_any_form(data, bytes_max)
    if not _is_canonical(_body(data, bytes_max), packet):
        raise _invalid(f"this is not the canonical encoding of a {type(packet).__name__}")
    return packet


def decode_any_form(data: bytes, bytes_max: int = BYTES_MAX) -> Packets:
    """Decode and validate a packet like ``decode``, but also accept an encoding that is not canonical.

    Sites use this function, because the check in ``decode`` has to encode each packet again.
    """
    packet = _packet(_body(data, bytes_max))
    if rule := broken_rule(packet):
        raise _invalid(f"in {type(packet).__name__}, {rule}")
    return packet


def _body(data: bytes, bytes_max: int) -> Body:
    if len(data) > bytes_max:
        raise _invalid(f"it has {len(data)} bytes, but the limit is {bytes_max}")
    if data[:1] != _PREFIX:
        raise _invalid(f"it has version {data[0]} of the format, not {VERSION}" if data else "it is empty")
    return data[1:] if len(data) < _COPIED_BYTES_MAX else memoryview(data)[1:]


def _packet(body: Body) -> Packets:
    try:
        packet: Packets = _DECODER.decode(body)
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
        raise _invalid(str(error)) from None
    return packet


def _is_canonical(body: Body, packet: Packets) -> bool:
    """Whether this is the canonical encoding of the packet, with numbers in their shortest form and sorted sets."""
    again = _ENCODER.encode(trimmed(packet) if type(packet) in _WITH_LISTS else packet)
    return len(again) == len(body) and again.startswith(body)  # `==` would compare a memoryview byte by byte


def _invalid(reason: str) -> RemoteProtocolError:
    return RemoteProtocolError(f"invalid packet: {reason}")


# -- Lists of nodes -------------------------------------------------------------------------------


_WITH_LISTS: Final = frozenset({*get_args(ViewsMessage), Proposal, Change, SiteView})


def trimmed(value: Any) -> Any:
    """Prepare a value for encoding: a view or a change without a list of nodes omits that field.

    Releases that do not know the field can then read it.
    """
    if type(value) in (SiteView, Change):
        return value if value.nodes else astuple(value)[:-1]
    if type(value) in _WITH_LISTS:
        return replace(value, **{name: trimmed(getattr(value, name)) for name in value.__struct_fields__})
    return tuple(map(trimmed, value)) if type(value) is tuple else value


# -- Addresses ------------------------------------------------------------------------------------


_CACHED_ADDRESSES: Final = 1 << 9  # the same few addresses recur; the bound keeps a peer from filling memory


@lru_cache(maxsize=_CACHED_ADDRESSES)
def _address(number: object) -> Address:
    if type(number) is int and 0 <= number < 1 << 64:
        data = number.to_bytes(8, "big")
    elif type(number) is bytes and len(number) > 8:
        data = number
    else:
        raise ValueError("an address must be an unsigned 64-bit integer, or bytes if it is longer")
    try:
        address = Address.of_bytes(data)
    except InputError as error:
        raise ValueError(str(error)) from None
    if not address.names_something:
        raise ValueError(f"{address} is not the address of a site, a process or a group")
    return address


# -- Symbol tables --------------------------------------------------------------------------------


_EMPTY: Final = SymbolTable()


def _table(fields: object, depth: int = 1) -> SymbolTable:
    if type(fields) is not list:
        raise ValueError("a symbol table must be a list of fields")
    if not fields:
        return _EMPTY
    if depth > DEPTH_MAX:  # checked before recursing: a packet may have thousands of levels
        raise ValueError(f"symbol tables are nested more than {DEPTH_MAX} deep")
    match fields:
        case [["data", code, data]] if code == BYTES_CODE and type(data) is bytes:
            return SymbolTable.of_bytes(data)
        case [["text", code, text]] if code == TEXT_CODE and type(text) is str:
            return SymbolTable.of_text(text)
    try:
        return SymbolTable(_fields(fields, depth))
    except (LocalProtocolError, TypeError) as error:
        raise ValueError(str(error)) from None


def _fields(fields: list[Any], depth: int) -> tuple[Field, ...]:
    return tuple([_field(depth, *each) for each in fields])


def _field(depth: int, name: Any, code: Any, value: Any) -> Field:
    kind = FieldType(code)
    if _is_system(name):
        raise ValueError(f"{name!r} is a system field, which cannot be sent")
    if not kind.is_list:
        return Field(name, kind, _item(kind, value, depth))
    if not isinstance(value, list):
        raise ValueError(f"field {name!r} must be a list")
    return Field(name, kind, tuple([_item(kind.item, item, depth) for item in value]))


def _is_system(name: Any) -> bool:
    return isinstance(name, str) and name.startswith(SYSTEM)


def _item(kind: FieldType, value: Any, depth: int) -> Any:
    if kind is FieldType.ADDRESS:
        return _address(value)
    return _table(value, depth + 1) if kind is FieldType.TABLE else value


# -- msgspec --------------------------------------------------------------------------------------


def decoding_hook(python: type, value: Any) -> Any:
    """The decoder's hook for the types that msgspec does not know."""
    return _address(value) if python is Address else _table(value)


_PREFIX: Final = bytes([VERSION])
_ENCODER: Final = msgspec.msgpack.Encoder(enc_hook=attrgetter("encodable"), order="deterministic")
_DECODER: Final = msgspec.msgpack.Decoder(Packets, dec_hook=decoding_hook)
