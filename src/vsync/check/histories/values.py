"""The values in a history: how they are copied, compared and written, so that different values stay different.

A recorded value is a copy, since the application may change the original. JSON values, bytes, NaN and the keys of
dicts stay what they are, and a tuple is a list. Any other value takes the form that it has in JSON, and keeps the name
of its type: a dataclass ``Point`` becomes a subclass of ``dict`` named ``Point``. So a model can read it without
importing its class, and the checkers can still tell it from a dict, or from another class with the same fields.
"""

from __future__ import annotations

import base64
import contextlib
import enum
import math
from collections.abc import Hashable
from functools import cache
from typing import Any, Final

import attrs
import msgspec

SET: Final = "set"
_TEXT_MAX: Final = 100
_BINARY: Final = (bytes, bytearray, memoryview)
_SIMPLE: Final = frozenset({str, int, bytes, type(None)})


class _Named:
    """The base of the classes that stand in for a user's types in a history.

    Each such class also derives from dict, list, str or a number type, and has the name of the type that it replaces.
    """

    def __repr__(self) -> str:
        return f"{type(self).__name__}({_unnamed(self)!r})"

    def __str__(self) -> str:
        return str(_unnamed(self))

    def __reduce_ex__(self, protocol: object) -> tuple[Any, ...]:
        return named, (type(self).__name__, _unnamed(self))


@attrs.frozen(repr=False)
class _Typed:
    """A hashable value tagged with the name of its type (``kind``), so that values of different types are never
    equal.
    """

    kind: str
    value: Hashable

    def __repr__(self) -> str:
        return str(self.value) if self.kind in ("bool", "float") else f"{self.kind}({self.value!r})"


def recorded(value: Any) -> Any:
    """Return a deep copy of a value in the form in which a history stores it.

    Raises ``TypeError`` if the value cannot be converted to JSON.
    """
    if type(value) in _SIMPLE or type(value) in (bool, float):
        return value
    match value:
        case _Named():
            return named(type(value).__name__, recorded(_unnamed(value)))
        case enum.Enum():
            is_extensible = value.value is not None and not isinstance(value.value, bool)
            return named(type(value).__name__, _unnamed(recorded(value.value)) if is_extensible else value.name)
        case list() | tuple():
            return [*map(recorded, value)]
        case dict():
            return {_as_key(key): recorded(item) for key, item in value.items()}
        case set() | frozenset():
            return named(SET, sorted(map(recorded, value), key=repr))
        case bytearray() | memoryview():
            return bytes(value)
        case str():
            return named(type(value).__name__, str.__str__(value))
        case msgspec.Raw():
            return msgspec.json.decode(value)
    form = msgspec.to_builtins(value, builtin_types=_BINARY)
    if isinstance(form, dict):  # the fields themselves, whose types the conversion has lost
        fields = msgspec.structs.fields(value) if isinstance(value, msgspec.Struct) else ()
        names = {field.encode_name: field.name for field in fields}
        form |= dict.fromkeys(attrs.fields_dict(type(value)) if attrs.has(type(value)) else ())  # private ones too
        form = {key: getattr(value, names.get(key) or key, item) for key, item in form.items()}
    return named(type(value).__name__, recorded(form))


def named(kind: str, form: Any) -> Any:
    """Return a copy of the dict, list, text or number ``form`` whose class has the name ``kind``.

    This is how a history represents a value of a type that JSON lacks, such as a dataclass or a set.
    """
    base: type = type(form)
    return _class_named(kind, base)(form)


def same(one: Any, other: Any) -> bool:
    """Return whether two values have the same types and content: True, 1 and 1.0 all differ, and NaN is NaN."""
    if type(one) in _SIMPLE:
        return type(one) is type(other) and one == other
    return one is other or hashable(one) == hashable(other)


def describes(result: Any, value: Any) -> bool:
    """Return whether ``result``, which a user's model has returned, matches the recorded ``value``.

    This is more lenient than ``same``: the model may also return the value's JSON form, such as a dict in place of a
    dataclass.
    """
    if same(result, value):
        return True
    if type(value) is bytes:
        return bool(result == base64.b64encode(value).decode())
    if type(value) in _SIMPLE or isinstance(result, _Named):
        return False
    form = _unnamed(value)
    if isinstance(result, list | tuple | set | frozenset) and isinstance(form, list):
        if type(value).__name__ == SET:
            return len(result) == len(form) and all(any(describes(a, b) for a in result) for b in form)
        return isinstance(result, list | tuple) and len(result) == len(form) and all(map(describes, result, form))
    if isinstance(result, dict) and isinstance(form, dict):
        if isinstance(value, _Named):  # JSON leaves out private attributes
            form = {key: item for key, item in form.items() if key in result or not str(key).startswith("_")}
        if any(isinstance(key, _Named) for key in form):  # the model may have the originals, such as enums
            with contextlib.suppress(TypeError):
                result = {_as_key(key): item for key, item in result.items()}
        keys = {key: key if key in result else str(key) for key in form}
        return len(keys) == len(result) == len(result.keys() & keys.values()) and all(
            describes(result[keys[key]], item) for key, item in form.items()
        )
    try:
        return same(result, form) or same(recorded(result), value)
    except TypeError:
        return False


def hashable(value: Any) -> Hashable:
    """Return a hashable form of a value, in which equal values of different types, such as 1 and True, stay
    different.
    """
    if type(value) in _SIMPLE:
        pass
    elif isinstance(value, _Named):
        return _Typed(type(value).__name__, hashable(_unnamed(value)))
    elif isinstance(value, bool | float):
        return _Typed(type(value).__name__, "nan" if math.isnan(value) else value)
    elif isinstance(value, list | tuple):
        return tuple(map(hashable, value))
    elif isinstance(value, dict):
        return _Typed("dict", frozenset((hashable(key), hashable(item)) for key, item in value.items()))
    elif isinstance(value, set | frozenset):
        return frozenset(map(hashable, value))
    plain: Hashable = value
    return plain


def hashable_in_order(value: Any) -> Hashable:
    """Return a hashable form of a value, like ``hashable``, but one that also depends on the order of each dict's
    keys.
    """
    if isinstance(value, _Named):
        return _Typed(type(value).__name__, hashable_in_order(_unnamed(value)))
    if isinstance(value, dict):
        return _Typed("dict", tuple(map(hashable_in_order, value.items())))
    return tuple(map(hashable_in_order, value)) if isinstance(value, list | tuple) else hashable(value)


def shorten(value: Any) -> str:
    """Return the ``repr`` of a value, without its middle if it is long."""
    text = repr(value)
    return text if len(text) <= _TEXT_MAX else f"{text[: _TEXT_MAX // 2]} ... {text[-_TEXT_MAX // 2 :]}"


# -- In files -------------------------------------------------------------------------------------


def as_json(value: Any) -> Any:
    """Convert a recorded value to plain dicts, lists and scalars, dropping the names of its original types.

    Values such as bytes and NaN are left for the JSON encoder to convert.
    """
    form = _unnamed(value)
    if isinstance(form, list):
        return [*map(as_json, form)]
    return {as_json(key): as_json(item) for key, item in form.items()} if isinstance(form, dict) else form


def is_json(value: Any) -> bool:
    """Return whether a recorded value can be written as plain JSON without losing any information."""
    if type(value) is list:
        return all(map(is_json, value))
    if type(value) is dict:
        return all(type(key) is str and is_json(item) for key, item in value.items())
    return value is None or type(value) in (str, int, bool) or (type(value) is float and math.isfinite(value))


def with_types(value: Any) -> Any:
    """Encode a recorded value as JSON data that preserves its types, such as ``{"bytes": "AA=="}`` for bytes."""
    match value:
        case _Named():
            return {"named": [type(value).__name__, with_types(_unnamed(value))]}
        case list():
            return [*map(with_types, value)]
        case dict():
            return {"dict": [[with_types(key), with_types(item)] for key, item in value.items()]}
        case bytes():
            return {"bytes": base64.b64encode(value).decode()}
    return value if is_json(value) else {"float": repr(value)}


def from_types(form: Any) -> Any:
    """Decode a value that ``with_types`` has encoded. Malformed input raises ``ValueError`` or ``TypeError``."""
    match form:
        case list():
            return [*map(from_types, form)]
        case {"named": [str(kind), inner]}:
            return named(kind, _unnamed(from_types(inner)))
        case {"dict": list(items)}:
            return {from_types(key): from_types(item) for key, item in items}
        case {"bytes": str(text)}:
            return base64.b64decode(text, validate=True)
        case {"float": str(text)}:
            return float(text)
        case dict():
            raise ValueError(f"{shorten(form)} names no known type")
    return form


def _as_key(key: Any) -> Any:
    if isinstance(copy := recorded(key), list | dict):
        raise TypeError(f"{shorten(key)} cannot be the key of a dict in a history: use text or a number")
    return copy


def _unnamed(value: Any) -> Any:
    """Convert a value that ``named`` has made back to a plain dict, list, text or number.

    Return other values unchanged.
    """
    if not isinstance(value, _Named):
        return value
    base = type(value).__bases__[1]
    return str.__str__(value) if base is str else base(value)


@cache
def _class_named(kind: str, base: type) -> type:
    """Return a subclass of ``base`` with the name ``kind``.

    It is cached, so that all values of one kind share a class.
    """
    return type(kind, (_Named, base), {})
