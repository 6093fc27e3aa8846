"""Takes a saved state apart. An application saves bytes in any format, so this tries the usual ones."""

from __future__ import annotations

import ast
import contextlib
import io
import json
import pickle
import re
from collections.abc import Callable, Iterator
from typing import Any, Final, Self

import msgspec

Path = tuple[object, ...]
"""The keys and indexes that lead to a value."""
Fields = dict[Path, str]

_PICKLE: Final = re.compile(rb"\x80[\x02-\x05]")


def fields_of(state: bytes) -> Fields:
    """Return each value in a state. Those of an unknown format are its words."""
    try:
        return dict(_leaves(state, (), (_unpickled, json.loads, msgspec.msgpack.decode, _evaluated, _words)))
    except RecursionError:
        return {(): repr(state)}


def differing(one: Fields, other: Fields) -> set[Path]:
    """Return the paths at which two states have different values."""
    return {path for path, _ in one.items() ^ other.items()}


def are_equal(one: bytes, other: bytes) -> bool:
    """Return whether two states are the same. The bytes of a pickle also depend on which strings are one object."""
    if one == other or not _PICKLE.search(one):
        return one == other
    formats = _unpickled, msgspec.msgpack.decode  # a service wraps the states of its items in MessagePack
    try:
        return [*_leaves(one, (), formats)] == [*_leaves(other, (), formats)]
    except RecursionError:
        return False


def _leaves(
    value: object, path: Path, formats: tuple[Callable[[bytes], object], ...], parents: tuple[int, ...] = ()
) -> Iterator[tuple[Path, str]]:
    def as_text(key: object) -> str:
        return repr(key if isinstance(key, str | int) else [*_leaves(key, (), (), parents)])

    if id(value) in parents:  # as in a tree whose nodes know their parents
        yield path, f"the value at depth {parents.index(id(value))}"
        return
    if isinstance(value, bytes):
        value = _decoded(value, formats)
    parents = (*parents, id(value))
    children: list[tuple[object, object]]
    match value:
        case dict():
            children = [(as_text(key), each) for key, each in value.items()]
        case list() | tuple():
            children = [*enumerate(value)]
        case set() | frozenset():
            children = [(key, None) for key in sorted(map(as_text, value))]
        case _Pickled():
            children = [*vars(value).items()]
        case _:
            yield path, repr(value)
            return
    yield path, type(value).__name__
    for key, child in children:
        yield from _leaves(child, (*path, key), formats, parents)


def _decoded(data: bytes, formats: tuple[Callable[[bytes], object], ...]) -> object:
    for decode in formats:
        with contextlib.suppress(Exception):  # each has its own errors for bytes of another format
            return decode(data)
    return data


def _evaluated(data: bytes) -> object:
    return ast.literal_eval(data.decode())


def _words(data: bytes) -> list[str]:
    return re.findall(r"\w+|\S", data.decode("latin-1"))


def _unpickled(data: bytes) -> list[object]:
    """Return the value of each pickle. A state that is saved in chunks has several."""
    if not _PICKLE.match(data):
        raise ValueError("not a pickle")
    stream, values = io.BytesIO(data), []
    while stream.tell() < len(data):
        values.append(_Unpickler(stream).load())
    return values


class _Unpickler(pickle.Unpickler):
    """Imports and runs nothing that a pickle names, since a state may come from somebody else's journal."""

    def find_class(self, module: str, name: str) -> type:
        return type(f"{module}.{name}", (_Pickled,), {})


class _Pickled:
    """Stands for an object in a pickle, and keeps all from which that would be built."""

    arguments: object
    elements: list[object]
    entries: dict[object, object]

    def __new__(cls, *arguments: object, **keywords: object) -> Self:
        self = super().__new__(cls)
        self.arguments, self.elements, self.entries = (arguments, keywords), [], {}
        return self

    def __setstate__(self, state: Any) -> None:
        self.state = state

    def __setitem__(self, key: object, value: object) -> None:
        self.entries[key] = value

    def append(self, element: object) -> None:
        self.elements.append(element)
