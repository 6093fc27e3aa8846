"""Turns Python's values into those of TLA+, and back."""

import dataclasses
import enum
import typing
from collections.abc import Mapping, Sequence, Set
from typing import Any

import attrs
import msgspec

from vsync.errors import InputError
from vsync.modelcheck.evaluator import values
from vsync.modelcheck.evaluator.values import INTEGERS, NULL, Named, Packed


class Record(dict[Any, Any]):
    """A record or function from TLA+. It can be in a set, and `m.type` is `m["type"]`."""

    def __hash__(self) -> int:  # type: ignore[override]
        return hash(frozenset(self.items()))

    def __getattr__(self, name: str) -> Any:
        if name not in self:
            raise AttributeError(f"the record has no field {name}, only {', '.join(map(str, self))}")
        return self[name]


def packed(value: Any) -> Packed:
    """Returns a value as the evaluator takes it. Raises InputError if TLC has no such value."""
    if type(value) is str:
        return value
    if value is None:
        return NULL
    if isinstance(value, bool):
        return values.boolean(value)
    if isinstance(value, int):
        if int(value) not in INTEGERS:
            raise InputError(f"{value} does not fit TLC's integers of 32 bits: give a smaller one, or a string")
        return int(value)
    if isinstance(value, enum.Enum):
        return value.value if isinstance(value.value, str) else value.name
    if isinstance(value, str):
        return str.__str__(value)
    if isinstance(value, Mapping):
        return _function(value)
    if isinstance(value, Set | range):
        return values.set_of(map(packed, value))
    if (fields := _fields_of(value)) is not None:
        return _function(fields)
    if isinstance(value, Sequence):
        return values.sequence(map(packed, value))
    raise InputError(f"TLA+ has nothing like {value!r}: give a string, an integer, a set, a list or a dict for it")


def named(given: Mapping[str, Any]) -> Named:
    """Returns the packed form of each value, with its name."""
    return tuple((name, packed(value)) for name, value in given.items())


def unpacked(value: Packed) -> Any:
    """Returns a value of the evaluator as a str, an int, a bool, None, a frozenset, a tuple or a `Record`."""
    if not isinstance(value, tuple):
        return value
    tag, content = value
    if tag == "set":
        return frozenset(map(unpacked, content))
    if tag == "sequence":
        return tuple(map(unpacked, content))
    if tag == "function":
        return Record((unpacked(key), unpacked(item)) for key, item in values.sorted_pairs(content))
    return None if value == NULL else content


def converted(value: Any, kind: Any) -> Any:
    """Returns an unpacked value as the type `kind`. Raises msgspec.ValidationError or TypeError if it is none."""
    origin = typing.get_origin(kind) or kind
    if isinstance(origin, type):
        # For these, msgspec expects another form than `packed` gives them.
        if issubclass(origin, enum.Enum):
            return next((member for member in origin if packed(member) == value), None) or msgspec.convert(value, kind)
        if issubclass(origin, Mapping) and isinstance(value, tuple):
            value = dict(enumerate(value, start=1))
        elif hasattr(origin, "_fields") and isinstance(value, dict):
            value = [value[name] for name in origin._fields if name in value]
    return msgspec.convert(value, kind)


def in_python(value: Packed, *, is_hashed: bool = False) -> str:
    """Returns an expression for a value. A record is a dict, or a `Record` where it must be hashable."""
    if not isinstance(value, tuple) or value[0] in ("bool", "model"):
        return repr(unpacked(value))
    tag, content = value
    if tag == "sequence":
        items = [in_python(each, is_hashed=is_hashed) for each in content]
        return f"({', '.join(items)}{',' * (len(items) == 1)})"
    if tag == "set":
        elements = ", ".join(in_python(each, is_hashed=True) for each in sorted(content, key=values.rank))
        if not content:
            return "frozenset()"
        return f"frozenset({{{elements}}})" if is_hashed else f"{{{elements}}}"
    pairs = values.sorted_pairs(content)
    text = ", ".join(f"{in_python(key, is_hashed=True)}: {in_python(item, is_hashed=is_hashed)}" for key, item in pairs)
    return f"Record({{{text}}})" if is_hashed else f"{{{text}}}"


def _function(mapping: Mapping[Any, Any]) -> Packed:
    pairs = {packed(key): packed(item) for key, item in mapping.items()}
    if len(pairs) < len(mapping):
        raise InputError(f"{mapping!r} has one key twice in TLA+, such as an enum and its name: keep one of them")
    return values.function(pairs)


def _fields_of(value: Any) -> Mapping[str, Any] | None:
    """Returns the fields of a dataclass, an attrs class, a msgspec Struct or a named tuple."""
    if dataclasses.is_dataclass(value):
        return {each.name: getattr(value, each.name) for each in dataclasses.fields(value)}
    if attrs.has(type(value)):
        return attrs.asdict(value, recurse=False)
    if isinstance(value, msgspec.Struct):
        return msgspec.structs.asdict(value)
    return value._asdict() if isinstance(value, tuple) and hasattr(value, "_asdict") else None
