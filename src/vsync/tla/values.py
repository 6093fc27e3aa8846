"""Turns Python's values into those of TLA+, and back."""

import dataclasses
import enum
import types
import typing
from collections import deque
from collections.abc import Callable, Iterable, Mapping, Sequence, Set
from contextlib import suppress
from functools import lru_cache, partial
from typing import Any, Final

import attrs
import msgspec

from vsync.errors import InputError
from vsync.modelcheck.evaluator import packed_values
from vsync.modelcheck.evaluator.packed_values import INTEGERS, NESTING_MAX, NULL, Named, Packed

_CLASSES_MAX: Final = 1_000
_MISFIT: Final = (msgspec.ValidationError, TypeError)


class Record(dict[Any, Any]):
    """A record or function from TLA+. It can be in a set, and `m.type` is `m["type"]`.

    A field hides the dict's method of its name, such as `items`. `dict(m)` has all of those.
    """

    def __hash__(self) -> int:  # type: ignore[override]
        return hash(frozenset(dict.items(self)))

    def __getattribute__(self, name: str) -> Any:
        return self[name] if name in self else super().__getattribute__(name)

    def __getattr__(self, name: str) -> Any:
        raise AttributeError(f"the record has no field {name}, only {', '.join(map(str, self))}")

    def __reduce__(self) -> tuple[Any, ...]:
        return Record, (dict(self),)  # otherwise `copy` and `pickle` would call `items`


def packed(value: Any, depth: int = 0) -> Packed:
    """Returns a value as the evaluator takes it. Raises InputError if TLC has no such value."""
    if type(value) is str or (type(value) is int and value in INTEGERS):
        return value
    if (pack_scalar := _scalar_packer(value.__class__)) is not None:
        return pack_scalar(value)
    if depth > NESTING_MAX:
        raise InputError(f"a value is nested more than {NESTING_MAX} deep: give a flatter one")
    return _container_packer(value.__class__)(value, depth + 1)


def named(given: Mapping[str, Any]) -> Named:
    """Returns the packed form of each value, with its name."""
    return tuple([(name, packed(given[name])) for name in given])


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
        return Record((unpacked(key), unpacked(item)) for key, item in packed_values.sorted_pairs(content))
    return None if value == NULL else content


def converted(value: Any, kind: Any) -> Any:
    """Returns an unpacked value as the type `kind`. Raises msgspec.ValidationError or TypeError if it is none.

    For some types, msgspec expects another form than `packed` gives them: the value of an enum, a list for a named
    tuple, a tag in a union. So what it refuses is taken apart here, and each part is converted in the same way.
    """
    try:
        return msgspec.convert(value, kind)
    except _MISFIT as error:
        misfit = error
    origin, parts = typing.get_origin(kind) or kind, typing.get_args(kind)
    if origin is typing.Annotated:
        return msgspec.convert(converted(value, parts[0]), kind)
    if origin in (typing.Union, types.UnionType):
        found = _alternatives(value, parts)
    elif origin is typing.Literal:
        found = [each for each in parts if packed(each) == packed(value)]
    elif not isinstance(origin, type):  # an alias from `type` or `NewType` only names another type
        meant = getattr(origin, "__value__", None) or getattr(origin, "__supertype__", None)
        found = [converted(value, meant)] if meant else []
    elif issubclass(origin, enum.Enum):
        found = [member for member in origin if packed(member) == value][:1]
    elif isinstance(value, dict) and (_field_names(origin) or typing.is_typeddict(origin)):
        found = [_instance(dict(value), origin, parts)]
    else:
        found = _collections(value, origin, parts)
    if not found:
        raise misfit
    if len(found) > 1:
        raise TypeError(f"it could be {found[0]!r} or {found[1]!r}: tell them apart with a field of type Literal")
    return found[0]


def in_python(value: Packed, *, is_hashed: bool = False) -> str:
    """Returns an expression for a value. A record is a dict, or a `Record` where it must be hashable."""
    if not isinstance(value, tuple) or value[0] in ("bool", "model"):
        return repr(unpacked(value))
    tag, content = value
    if tag == "sequence":
        items = [in_python(each, is_hashed=is_hashed) for each in content]
        return f"({', '.join(items)}{',' * (len(items) == 1)})"
    if tag == "set":
        elements = ", ".join(in_python(each, is_hashed=True) for each in sorted(content, key=packed_values.rank))
        if not content:
            return "frozenset()"
        return f"frozenset({{{elements}}})" if is_hashed else f"{{{elements}}}"
    pairs = packed_values.sorted_pairs(content)
    text = ", ".join(f"{in_python(key, is_hashed=True)}: {in_python(item, is_hashed=is_hashed)}" for key, item in pairs)
    return f"Record({{{text}}})" if is_hashed else f"{{{text}}}"


# -- From Python. All variables are packed after each step, so a class is examined only once.


@lru_cache(maxsize=_CLASSES_MAX)
def _scalar_packer(kind: type) -> Callable[[Any], Packed] | None:
    if kind is types.NoneType:
        return lambda _: NULL
    if kind is bool:
        return packed_values.boolean
    if issubclass(kind, int):
        return _integer
    if issubclass(kind, enum.Enum):
        return lambda member: member.value if isinstance(member.value, str) else member.name
    return str.__str__ if issubclass(kind, str) else None


@lru_cache(maxsize=_CLASSES_MAX)
def _container_packer(kind: type) -> Callable[[Any, int], Packed]:
    if issubclass(kind, Mapping):
        return _function
    if issubclass(kind, Set | range):
        return lambda elements, depth: packed_values.set_of([packed(each, depth) for each in elements])
    if (names := _field_names(kind)) is not None:
        return partial(_record, names)
    if issubclass(kind, Sequence):
        return lambda items, depth: packed_values.sequence([packed(each, depth) for each in items])
    return _refuse


def _integer(number: int) -> Packed:
    if int(number) not in INTEGERS:
        raise InputError(f"{number} does not fit TLC's integers of 32 bits: give a smaller one, or a string")
    return int(number)


def _function(mapping: Mapping[Any, Any], depth: int) -> Packed:
    items = dict.items(mapping) if isinstance(mapping, Record) else mapping.items()
    pairs = {packed(key, depth): packed(item, depth) for key, item in items}
    if len(pairs) < len(mapping):
        raise InputError(
            f"{mapping!r} has two keys that are equal in TLA+, such as an enum and its name: keep one of them"
        )
    return packed_values.function(pairs)


def _record(names: Iterable[str], value: Any, depth: int) -> Packed:
    return packed_values.function({name: packed(getattr(value, name), depth) for name in names})


def _refuse(value: Any, depth: int) -> typing.NoReturn:
    raise InputError(
        f"{value!r} has no equivalent in TLA+: convert it to a string, an integer, a set, a list or a dict"
    )


def _field_names(kind: Any) -> tuple[str, ...] | None:
    """Returns the fields of a dataclass, an attrs class, a msgspec Struct or a named tuple."""
    if dataclasses.is_dataclass(kind):
        return tuple(each.name for each in dataclasses.fields(kind))
    if attrs.has(kind):
        return tuple(each.name for each in attrs.fields(kind))
    if issubclass(kind, msgspec.Struct):
        return tuple(kind.__struct_fields__)
    return getattr(kind, "_fields", None) if issubclass(kind, tuple) else None


# -- To an annotated type


def _alternatives(value: Any, kinds: Iterable[Any]) -> list[Any]:
    """Return the value converted to each of the types in `kinds` that it fits.

    If some conversions lose no information, only those are returned.
    """
    fitting = []
    for kind in kinds:
        with suppress(*_MISFIT):
            fitting.append(converted(value, kind))
    return [each for each in fitting if len(fitting) > 1 and packed(each) == packed(value)] or fitting


def _instance(fields: Mapping[str, Any], kind: Any, parts: Sequence[Any]) -> Any:
    """Returns an object of a class with fields, whose type variables stand for the `parts`."""
    hints, given = _hints(kind), dict(zip(getattr(kind, "__parameters__", ()), parts, strict=False))
    keywords = {}
    for name, keyword in _keywords(kind).items():
        if name in fields:
            hint = hints.get(name, Any)
            keywords[keyword] = converted(fields[name], given.get(hint, hint))
    return kind(**keywords)


@lru_cache(maxsize=_CLASSES_MAX)
def _hints(kind: type) -> Mapping[str, Any]:
    return typing.get_type_hints(kind, include_extras=not typing.is_typeddict(kind))


def _keywords(kind: Any) -> Mapping[str, str]:
    """Returns the parameter of the constructor for each field that has one."""
    if dataclasses.is_dataclass(kind):
        return {each.name: each.name for each in dataclasses.fields(kind) if each.init}
    if attrs.has(kind):
        return {each.name: each.alias for each in attrs.fields(kind) if each.init}
    return {name: name for name in _field_names(kind) or _hints(kind)}


def _collections(value: Any, kind: type, parts: Sequence[Any]) -> list[Any]:
    """Returns a list with the value as a mapping, a set or a sequence of these types, if it is one."""
    if issubclass(kind, Mapping) and isinstance(value, dict | tuple):
        of_keys, of_items = parts if len(parts) == 2 else (Any, Any)
        pairs = dict.items(value) if isinstance(value, dict) else enumerate(value, start=1)
        return [msgspec.convert({converted(key, of_keys): converted(item, of_items) for key, item in pairs}, kind)]
    if not isinstance(value, tuple | frozenset) or not parts:
        return []
    kinds = parts if kind is tuple and parts[-1] is not Ellipsis else [parts[0]] * len(value)
    if len(kinds) != len(value):
        return []
    items = list(map(converted, value, kinds))
    return [deque(items) if kind is deque else msgspec.convert(items, kind)]
