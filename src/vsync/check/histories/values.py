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
    """A dict, list, text or number that stands for a value of another type, after which its class is named."""

    def __repr__(self) -> str:
        return f"{type(self).__name__}({_unnamed(self)!r})"

    def __str__(self) -> str:
        return str(_unnamed(self))

    def __reduce_ex__(self, protocol: object) -> tuple[Any, ...]:
        return named, (type(self).__name__, _unnamed(self))


@attrs.frozen(repr=False)
class _Typed:
    """A hashable value that equals only those of the same kind."""

    kind: str
    value: Hashable

    def __repr__(self) -> str:
        return str(self.value) if self.kind in ("bool", "float") else f"{self.kind}({self.value!r})"


def recorded(value: Any) -> Any:
    """Return the copy of a value that a history keeps. Raises ``TypeError`` if it has no form in JSON."""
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
    """Return a dict, list, text or number as one that stands for a value of this kind."""
    base: type = type(form)
    return _class_named(kind, base)(form)


def same(one: Any, other: Any) -> bool:
    """Return whether two values have the same types and content: True, 1 and 1.0 all differ, and NaN is NaN."""
    if type(one) in _SIMPLE:
        return type(one) is type(other) and one == other
    return one is other or hashable(one) == hashable(other)


def describes(result: Any, value: Any) -> bool:
    """Return whether the result of a user's model is a recorded value. It may be that value's form in JSON."""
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
    """Return a value in a form that can be a member of a set, and that keeps its types apart."""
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
    """Return a value as ``hashable`` does, but keep dicts apart whose keys are in different orders."""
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
    """Return a recorded value without the names of its types. The JSON encoder changes what else it must."""
    form = _unnamed(value)
    if isinstance(form, list):
        return [*map(as_json, form)]
    return {as_json(key): as_json(item) for key, item in form.items()} if isinstance(form, dict) else form


def is_json(value: Any) -> bool:
    """Return whether JSON can hold a recorded value as it is."""
    if type(value) is list:
        return all(map(is_json, value))
    if type(value) is dict:
        return all(type(key) is str and is_json(item) for key, item in value.items())
    return value is None or type(value) in (str, int, bool) or (type(value) is float and math.isfinite(value))


def with_types(value: Any) -> Any:
    """Return a recorded value as JSON in which each object names a type."""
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
    """Undo ``with_types``. Raises ``ValueError`` or ``TypeError`` for anything else."""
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
    """Return the plain dict, list, text or number behind a named value; any other value as it is."""
    if not isinstance(value, _Named):
        return value
    base = type(value).__bases__[1]
    return str.__str__(value) if base is str else base(value)


@cache
def _class_named(kind: str, base: type) -> type:
    """Return the class that stands for a kind. The cache makes it one class, and not one for each value."""
    return type(kind, (_Named, base), {})
