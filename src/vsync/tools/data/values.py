"""Values as they are stored: bytes, whose type only their writers and readers check.

Members may belong to two releases of an application, with different types. If they checked types, an update could raise
at some of them only, and those would be excluded. So they check only what no release of the application can change.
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
    """Return the encoding of a value. Raises ``Refused`` if it is too large, or does not have the caller's type."""
    _check_size(what, data := bytes(raw(value)))
    decoded(what, data, decode)
    return data


def check_encoded(what: str, data: bytes) -> None:
    """The check of a member: raise ``Refused`` if a value is too large, or is not an encoding at all."""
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
    """Whether two values are equal without a type. The order of a dict does not count, and no bool equals a number."""
    try:
        return one == other or _comparable(decoder_of(Any)(one)) == _comparable(decoder_of(Any)(other))
    except UNREADABLE:
        return False


def is_plain(data: bytes, decode: Callable[[bytes], Any]) -> bool:
    """Whether a value reads the same with a type as without. The ``==`` of an application's class is never called."""
    return _is_builtin(value := decode(data)) and bool(value == decoder_of(Any)(data))


def reads_as(stored: bytes, expected: bytes, decode: Callable[[bytes], Any]) -> bool:
    """Whether a stored value is the expected one for a type, and has nothing that this type ignores.

    Only the type tells a set from a list, and knows the default of a field that an earlier program did not write.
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
    """A form of a value whose ``==`` looks at all its fields, whatever its class defines."""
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
