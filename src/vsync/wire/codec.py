"""The codec: packets between sites as bytes, and back.

An encoding is the byte of the version, and then MessagePack, written and read by msgspec: it follows the types of the
fields, and refuses what does not fit them.  This module adds what types do not say: how addresses and symbol tables
are written, and that each value has one encoding only.  What its fields must say together is in
``vsync.wire.rules``.

``FORMAT.md``, beside this module, says the same to who writes another decoder.  To add a packet is to add its class,
with a tag that no class ever had, to ``vsync.messages`` and to ``Packets`` here, and its line to ``FORMAT.md``.

The machines exchange values.
Paper: Birman and Joseph 1987, section 4.
"""

from __future__ import annotations

from functools import lru_cache
from operator import attrgetter
from typing import Any, Final

import msgspec

from vsync.errors import InputError, LocalProtocolError, RemoteProtocolError
from vsync.messages import Bundle, Part, Payload, Vouch
from vsync.symbol_table import BYTES_CODE, DEPTH_MAX, SYSTEM, TEXT_CODE, Field, FieldType, SymbolTable
from vsync.types import Address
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
"""What sites send each other."""


def encode(value: Any, bytes_max: int = BYTES_MAX) -> bytes:
    """The bytes of a packet, or of a part of one.

    Errors: ``LocalProtocolError`` if it does not travel, or has more than ``bytes_max`` bytes.
    """
    try:
        data = _PREFIX + _ENCODER.encode(value)
    except AttributeError as error:  # neither msgspec knows it, nor is it an address or a symbol table
        raise LocalProtocolError(f"expected something that travels, but {type(error.obj).__name__} came") from None
    except (TypeError, ValueError, OverflowError, RecursionError) as error:
        raise LocalProtocolError(f"expected something that travels, but {error}") from error
    if len(data) > bytes_max:
        raise LocalProtocolError(f"an encoding has at most {bytes_max} bytes; {len(data)} came: send it in parts")
    return data


def decode(data: bytes, bytes_max: int = BYTES_MAX) -> Packets:
    """The packet of these bytes.

    Errors: ``RemoteProtocolError`` unless they are what ``encode`` gives for some packet that keeps all rules.
    """
    body = _body(data, bytes_max)
    packet = _packet(body)
    if rule := broken_rule(packet):
        raise _refusal(f"expected {rule}, but something else came in {type(packet).__name__}")
    if not _encodes(body, packet):
        raise _refusal(f"expected the one encoding of this {type(packet).__name__}, but another came")
    return packet


def _body(data: bytes, bytes_max: int) -> Body:
    if len(data) > bytes_max:
        raise _refusal(f"expected at most {bytes_max} bytes, but {len(data)} came")
    if data[:1] != _PREFIX:
        raise _refusal(f"expected version {VERSION}, but {data[:1].hex() or 'nothing'} came")
    return data[1:] if len(data) < _COPIED_BYTES_MAX else memoryview(data)[1:]


def _packet(body: Body) -> Packets:
    try:
        packet: Packets = _DECODER.decode(body)
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
        raise _refusal(str(error)) from None
    return packet


def _encodes(body: Body, packet: Packets) -> bool:
    """Whether these are the bytes that ``encode`` gives for the packet: no longer form, no other order of a set."""
    again = _ENCODER.encode(packet)
    return len(again) == len(body) and again.startswith(body)  # `==` would compare a view byte by byte


def _refusal(reason: str) -> RemoteProtocolError:
    return RemoteProtocolError(f"{reason}: drop what was received")


# -- Addresses ------------------------------------------------------------------------------------


_KNOWN: Final = 1 << 9  # addresses: the same few come again and again, and others fill no memory


@lru_cache(maxsize=_KNOWN)
def _address(number: object) -> Address:
    if type(number) is not int or not 0 <= number < 1 << 64:
        raise ValueError("expected the number of an address")
    try:
        address = Address.of_bytes(number.to_bytes(8, "big"))
    except InputError as error:
        raise ValueError(str(error)) from None
    if not address.names_something:
        raise ValueError(f"expected the address of a site, a process or a group; {address} came")
    return address


# -- Symbol tables --------------------------------------------------------------------------------


_EMPTY: Final = SymbolTable()


def _table(fields: object, depth: int = 1) -> SymbolTable:
    if type(fields) is not list:
        raise ValueError("expected the fields of a symbol table")
    if not fields:
        return _EMPTY
    if depth > DEPTH_MAX:  # looked for on the way down: a packet may have thousands
        raise ValueError(f"expected symbol tables at most {DEPTH_MAX} deep in each other")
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
        raise ValueError(f"expected no system field, but {name!r} came")
    if not kind.is_list:
        return Field(name, kind, _item(kind, value, depth))
    if not isinstance(value, list):
        raise ValueError(f"expected a list in {name!r}")
    return Field(name, kind, tuple([_item(kind.item, item, depth) for item in value]))


def _is_system(name: Any) -> bool:
    return isinstance(name, str) and name.startswith(SYSTEM)


def _item(kind: FieldType, value: Any, depth: int) -> Any:
    if kind is FieldType.ADDRESS:
        return _address(value)
    return _table(value, depth + 1) if kind is FieldType.TABLE else value


# -- msgspec --------------------------------------------------------------------------------------


def _read(python: type, value: Any) -> Any:
    """The value that this stands for."""
    return _address(value) if python is Address else _table(value)


_PREFIX: Final = bytes([VERSION])
_ENCODER: Final = msgspec.msgpack.Encoder(enc_hook=attrgetter("encodable"), order="deterministic")
_DECODER: Final = msgspec.msgpack.Decoder(Packets, dec_hook=_read)
