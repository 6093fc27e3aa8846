"""TLA+ values: read from TLC's output, and comparable in Python.

Sequences are tuples, sets are frozensets, records and other functions are a ``Function``. Strings and model values are
both text, as no model here uses the same name for both. An empty function is the empty sequence, as in TLA+.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any

from vsync.errors import EngineError

Value = Any
"""``int``, ``bool``, ``str``, ``tuple``, ``frozenset`` or ``Function``, of such values."""

_TOKEN = re.compile(r'<<|>>|\|->|:>|@@|[\[\](){},]|"(?:[^"\\]|\\.)*"|-?\d+|\w+')


class Function(frozenset[tuple[Value, Value]]):
    """A non-empty function, stored as the set of its pairs; it never equals a set."""

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Function) and frozenset.__eq__(self, other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    __hash__ = frozenset.__hash__

    def as_dict(self) -> dict[Value, Value]:
        """The function as a dictionary."""
        return dict(self)


def function(pairs: Mapping[Value, Value]) -> Value:
    """Returns the function with these pairs."""
    return Function(pairs.items()) if pairs else ()


def record(**fields: Value) -> Function:
    """Returns the record with these fields."""
    return Function(fields.items())


def parse(text: str) -> Value:
    """Reads one value. Raises EngineError if TLC would not write it so."""
    tokens = _Tokens(_TOKEN.findall(text))
    value = _value(tokens)
    if tokens.next() is not None:
        raise EngineError(f"{text[:200]!r} is more than one TLA+ value: report this, with the version of TLC")
    return value


def as_text(value: Value) -> str:
    """Returns a value in the notation of TLA+, with the elements of sets and functions sorted by their text."""
    match value:
        case bool():
            return str(value).upper()
        case tuple():
            return f"<<{', '.join(map(as_text, value))}>>"
        case Function():
            return f"[{', '.join(sorted(f'{as_text(key)} |-> {as_text(item)}' for key, item in value))}]"
        case frozenset():
            return f"{{{', '.join(sorted(map(as_text, value)))}}}"
        case _:
            return str(value)


class _Tokens:
    """Iterates over the tokens of a value; after the last one comes None."""

    def __init__(self, tokens: list[str]) -> None:
        self._rest: Iterator[str] = iter(tokens)
        self._back: list[str] = []

    def next(self) -> str | None:
        return self._back.pop() if self._back else next(self._rest, None)

    def back(self, token: str | None) -> None:
        if token is not None:
            self._back.append(token)


def _value(tokens: _Tokens) -> Value:
    token = tokens.next()
    match token:
        case "<<":
            return tuple(_items(tokens, ">>"))
        case "{":
            return frozenset(_items(tokens, "}"))
        case "[":
            return Function(_pairs(tokens, "|->", ",", "]"))
        case "(":
            return Function(_pairs(tokens, ":>", "@@", ")"))
        case "TRUE" | "FALSE":
            return token == "TRUE"
        case None | ">>" | "}" | "]" | ")" | "," | ":>" | "@@" | "|->":
            raise EngineError(f"a TLA+ value cannot begin with {token!r}: report this, with the version of TLC")
        case _ if token[0] == '"':
            return token[1:-1]
        case _ if token.lstrip("-").isdigit():
            return int(token)
        case _:
            return token


def _items(tokens: _Tokens, close: str) -> Iterator[Value]:
    token = tokens.next()
    while token != close:
        if token != ",":
            tokens.back(token)
        yield _value(tokens)
        token = tokens.next()


def _pairs(tokens: _Tokens, arrow: str, comma: str, close: str) -> Iterator[tuple[Value, Value]]:
    token = comma
    while token == comma:
        key = _value(tokens)
        if (found := tokens.next()) != arrow:
            raise EngineError(f"a TLA+ value has {found!r} where {arrow!r} belongs: report this")
        yield key, _value(tokens)
        token = tokens.next() or ""
    if token != close:
        raise EngineError(f"a TLA+ value has {token!r} where {close!r} belongs: report this")
