"""Checks and compares stored values. A value is stored as bytes, and only its writers and readers check its type.

Members may run two releases of an application, with different types. If members checked types, an update could raise at
only some of them, and those would be excluded. So members check only what no release of the application can change.
"""

from __future__ import annotations

import dataclasses
from collections import Counter
from collections.abc import Callable, Hashable, Iterator
from typing import Any, Final, TypeVar

import attrs
from msgspec import Raw, Struct

from vsync.node import Refused
from vsync.node.values.bodies import UNREADABLE, decoder_of, encoded
from vsync.tools.rpc.envelopes import raw

VALUE_BYTES_MAX: Final = 1 << 19

R = TypeVar("R")


def checked_value(what: str, value: object, decode: Callable[[bytes], Any]) -> bytes:
    """Encode ``value`` for storage.

    Raises ``Refused`` if the value is too large, or if ``decode``, the decoder for the caller's type, rejects it.
    ``what`` names the value in the error message.
    """
    _check_size(what, data := bytes(raw(value)))
    decoded(what, data, decode)
    return data


def check_encoded(what: str, data: bytes) -> None:
    """Raise ``Refused`` if the encoded value ``data`` is too large or malformed. Members run this check on updates."""
    _check_size(what, data)
    check_well_formed(what, data)


def check_well_formed(what: str, data: bytes) -> None:
    """Raise ``Refused`` if these bytes are not one encoded value."""
    try:
        decoder_of(Raw)(data)
    except UNREADABLE as error:
        raise Refused(f"{what} is malformed: {error}") from None


def decoded(what: str, data: Any, decode: Callable[[Any], R]) -> R:
    """Decode a value. Raises ``Refused`` if it has another type."""
    try:
        return decode(data)
    except UNREADABLE as error:
        raise Refused(f"{what} has another type: {error}") from None


def are_equal(one: bytes, other: bytes) -> bool:
    """Return whether two encoded values are equal when they are decoded without a type.

    The order of a dict's keys does not matter, and a bool never equals a number.
    """
    try:
        return one == other or _comparable(decoder_of(Any)(one)) == _comparable(decoder_of(Any)(other))
    except UNREADABLE:
        return False


def is_plain(data: bytes, decode: Callable[[bytes], Any]) -> bool:
    """Return whether ``data`` decodes to the same built-in value with the typed ``decode`` as without a type.

    Members, which do not know the type, can compare such a value correctly. This never calls the ``==`` of an
    application's class.
    """
    return _is_builtin(value := decode(data)) and bool(value == decoder_of(Any)(data))


def reads_as(stored: bytes, expected: bytes, decode: Callable[[bytes], Any]) -> bool:
    """Return whether two encoded values are equal when both are decoded with the typed ``decode``.

    The type matters because only it distinguishes a set from a list, and supplies the default of a field that an older
    program did not write. The result is False if ``stored`` has extra data that the type would ignore.
    """
    try:
        value = decode(stored)
        is_complete = Counter(_scalars(decoder_of(Any)(stored))) <= Counter(_scalars(decoder_of(Any)(encoded(value))))
        return is_complete and _comparable(value) == _comparable(decode(expected))
    except UNREADABLE:
        return False


def _is_builtin(value: Any) -> bool:
    if type(value) in (list, dict):
        return all(map(_is_builtin, [*value, *value.values()] if type(value) is dict else value))
    return value is None or type(value) in (bool, int, float, str, bytes)


def _comparable(value: Any) -> Hashable:
    """Convert ``value`` to a hashable form that compares all its fields, whatever ``==`` its class defines."""
    match value:
        case set() | frozenset():
            return set, frozenset(map(_comparable, value))
        case list() | tuple():
            return list, *map(_comparable, value)
        case dict():
            return dict, frozenset(map(_comparable, value.items()))
        case Struct():
            names = list(value.__struct_fields__)
        case _ if dataclasses.is_dataclass(value):
            names = [field.name for field in dataclasses.fields(value)]
        case _ if attrs.has(type(value)):
            names = [field.name for field in attrs.fields(type(value))]
        case _:
            return value if type(value) in (int, float) else encoded(value)
    return type(value), *(_comparable(getattr(value, name)) for name in names)


def _scalars(value: Any) -> Iterator[Hashable]:
    if isinstance(value, dict | list | tuple):
        for each in value.items() if isinstance(value, dict) else value:
            yield from _scalars(each)
    else:
        yield _comparable(value)


def _check_size(what: str, data: bytes) -> None:
    if len(data) > VALUE_BYTES_MAX:
        raise Refused(f"{what} has {len(data)} bytes, but the limit is {VALUE_BYTES_MAX}: store it in parts")
