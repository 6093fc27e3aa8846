"""Takes a saved state apart. An application saves bytes in any format, so this tries the usual ones."""

from __future__ import annotations

import ast
import contextlib
import io
import json
import pickle
import re
from collections import deque
from collections.abc import Callable
from typing import Any, Final, NamedTuple, Self

import msgspec

Path = tuple[object, ...]
"""The keys and indexes that lead to a value."""
Fields = dict[Path, str]

_PICKLE: Final = re.compile(rb"\x80[\x02-\x05]")
_SETS: Final = ("set", "frozenset")
KEY_DEPTH: Final = 3
"""How deeply a key that has parts is spelled out in a path."""
PATHS_PER_VALUE: Final = 4
"""A shared value has several paths, and one in a cycle has endless ones. Beyond this average, each gets only one."""


class _Value(NamedTuple):
    """A value in a state: its text or its type, and the indexes of its parts. A dict has each key before its value."""

    label: str
    parts: list[int]


def fields_of(state: bytes) -> Fields:
    """Return each value in a state. Those of an unknown format are its words."""
    values = _graph([state], (_unpickled, json.loads, msgspec.msgpack.decode, _evaluated, _words))

    def text(index: int, depth: int = KEY_DEPTH) -> str:
        label, parts = values[index]
        texts = [text(part, depth - 1) for part in parts] if depth else []
        return f"{label}({', '.join(sorted(texts) if label in _SETS else texts)})" if texts else label

    fields: Fields = {}
    paths_max = PATHS_PER_VALUE * sum(len(value.parts) for value in values)
    visited: set[int] = set()
    waiting = deque[tuple[Path, int]]([((), 0)])
    while waiting:
        path, index = waiting.popleft()
        label, parts = values[index]
        fields[path] = label
        if index in visited and len(fields) + len(waiting) > paths_max:
            continue
        visited.add(index)
        if label in _SETS:
            fields |= {(*path, text(part)): "present" for part in parts}
        elif label == "dict":
            waiting += [((*path, text(key)), part) for key, part in zip(parts[::2], parts[1::2], strict=True)]
        else:
            waiting += [((*path, place), part) for place, part in enumerate(parts)]
    return fields


def differing(one: Fields, other: Fields) -> set[Path]:
    """Return the paths at which two states have different values."""
    return {path for path, _ in one.items() ^ other.items()}


def are_equal(one: bytes, other: bytes) -> bool:
    """Return whether two states are the same. The bytes of a pickle also depend on which strings are one object."""
    if one == other or not _PICKLE.search(one):
        return one == other
    values = _graph([one, other], (_unpickled, msgspec.msgpack.decode))  # a service wraps its items in MessagePack
    # Objects may refer to each other, so this is partition refinement, as for the states of an automaton: all values
    # begin in one class, which is split by their labels and the classes of their parts until nothing changes.
    classes, count = [0] * len(values), 0
    while classes[0] == classes[1]:
        numbers: dict[object, int] = {}
        refined = []
        for label, parts in values:
            of_parts = [classes[part] for part in parts]
            signature = label, *(sorted(of_parts) if label in _SETS else of_parts)
            refined.append(numbers.setdefault(signature, len(numbers)))
        if len(numbers) == count:
            return True
        classes, count = refined, len(numbers)
    return False


def _graph(states: list[bytes], formats: tuple[Callable[[bytes], object], ...]) -> list[_Value]:
    """Return the states, and then all values in them. An object is there once, however many others refer to it."""
    objects: list[object] = [*states]
    indexes: dict[int, int] = {}
    values = []
    for each in objects:  # the list grows meanwhile
        label, parts = _taken_apart(_decoded(each, formats) if isinstance(each, bytes) else each)
        for part in parts:
            if id(part) not in indexes:
                indexes[id(part)] = len(objects)
                objects.append(part)
        values.append(_Value(label, [indexes[id(part)] for part in parts]))
    return values


def _taken_apart(value: object) -> tuple[str, list[object]]:
    match value:
        case dict():
            return "dict", [part for pair in value.items() for part in pair]
        case list() | tuple() | set() | frozenset():
            return type(value).__name__, [*value]
        case _Pickled():
            return type(value).__name__, [value.state, *value.arguments, value.elements, value.entries]
    return repr(value), []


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

    state: object = None
    arguments: tuple[object, ...]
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
