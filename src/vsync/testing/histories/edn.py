"""Reads EDN into the values of a history.

The library ``edn_format`` reads the tokens. Its parser is not used: it keeps only the last of two equal keys, takes
``1`` and ``true`` for the same key, fails at the tags that Jepsen writes for exceptions, and knows no line numbers.
"""

from __future__ import annotations

import re
from bisect import bisect_left
from collections.abc import Iterator
from decimal import Decimal
from fractions import Fraction
from functools import cache, lru_cache
from itertools import accumulate
from typing import Any, Final, NamedTuple

from edn_format import Char, EDNDecodeError, Symbol, edn_lex  # type: ignore[import-untyped]

from vsync.testing.histories.values import SET, hashable, named, shorten

DEPTH_MAX: Final = 100
_CLOSING: Final = {
    "VECTOR_START": "VECTOR_END",
    "LIST_START": "LIST_END",
    "MAP_START": "MAP_OR_SET_END",
    "SET_START": "MAP_OR_SET_END",
}
_ENDS: Final = frozenset(_CLOSING.values())
_PREFIXES: Final = frozenset({"TAG", "DISCARD_TAG", "MAP_NAMESPACE_TAG", "CARET"})
_NUMBERS: Final = frozenset({"INTEGER", "HEX_INTEGER", "FLOAT", "RATIO"})
_MORE_OF_A_WORD: Final = re.compile(r"[\w.+/:'-]")
_OPERATION_TAG: Final = "jepsen.history.Op"
_NAMES: Final = {Symbol: "symbol", Char: "character", Decimal: "decimal", Fraction: "ratio"}


class Keyword(str):
    """A keyword. Its text begins with the colon, but it equals no other text."""

    __slots__ = ()
    __hash__ = str.__hash__
    __repr__ = str.__str__

    def __eq__(self, other: object) -> bool:
        return type(other) is Keyword and str.__eq__(self, other)

    def __ne__(self, other: object) -> bool:
        return not self == other


class Form(NamedTuple):
    """A value, and the line in which it begins."""

    line: int
    value: Any


def forms_in(text: str, *, unwrap: bool) -> list[Form]:
    """Return the values in a text; with ``unwrap``, those in its vectors and lists. Raises ``ValueError``."""
    return _Reader(text).forms(unwrap)


@lru_cache(1000)
def keyword(name: str) -> Keyword:
    """Return the keyword with this name."""
    return Keyword(f":{name}")


class _Reader:
    def __init__(self, text: str) -> None:
        self._text = text
        self._lexer = _lexer().clone()
        self._lexer.input(text)
        self._tokens: Iterator[Any] = iter(self._lexer.token, None)

    def forms(self, unwrap: bool) -> list[Form]:
        placed: list[tuple[int, Any]] = []
        try:
            for token in self._tokens:
                is_wrapper = unwrap and token.type in ("VECTOR_START", "LIST_START")
                for each in self._inside(token) if is_wrapper else (token,):
                    if each.type == "DISCARD_TAG":
                        self._next(1)
                    else:
                        placed.append((each.lexpos, self._value(each, 1)))
        except EDNDecodeError:
            problem = f"{self._text[self._lexer.lexpos :][:20]!r} is not EDN"
        except (ValueError, ArithmeticError) as error:
            problem = str(error)
        else:
            breaks = [*accumulate(len(line) + 1 for line in self._text.split("\n"))]
            return [Form(bisect_left(breaks, place + 1) + 1, value) for place, value in placed]
        line = self._text.count("\n", 0, min(self._lexer.lexpos, len(self._text) - 1)) + 1
        raise ValueError(f"line {line}: {problem}")

    def _inside(self, opening: Any) -> Iterator[Any]:
        """Yield the first token of each value in a collection."""
        closing = _CLOSING[opening.type]
        for token in self._tokens:
            if token.type == closing:
                return
            yield token
        raise ValueError("a bracket is not closed: is the file cut off?")

    def _next(self, depth: int) -> Any:
        _limit(depth)
        for token in self._tokens:
            if token.type != "DISCARD_TAG":
                return self._value(token, depth + 1)
            self._next(depth + 1)
        raise ValueError("a tag has no value: is the file cut off?")

    def _value(self, token: Any, depth: int) -> Any:
        kind, value = token.type, token.value
        if kind == "KEYWORD":
            return keyword(value.name)
        if kind in _CLOSING:
            return self._collection(token, depth + 1)
        if kind in _PREFIXES:
            return self._prefixed(token, depth)
        if kind in _ENDS:
            raise ValueError(f"{value} closes no bracket")
        if kind in _NUMBERS and _MORE_OF_A_WORD.match(self._text, self._lexer.lexpos):  # 007 would be three numbers
            raise ValueError(f"{self._text[token.lexpos : token.lexpos + 20].split()[0]!r} is not a number")
        if kind == "STRING" and not value.isascii():  # the library keeps the two escapes of an emoji apart
            return value.encode("utf-16", "surrogatepass").decode("utf-16")
        return named(_NAMES[type(value)], str(value)) if type(value) in _NAMES else value

    def _prefixed(self, token: Any, depth: int) -> Any:
        value = self._next(depth)
        if token.type == "CARET":  # metadata, which is no part of the value
            return self._next(depth)
        if token.value == _OPERATION_TAG:
            return value
        return named(f"#{':' * (token.type == 'MAP_NAMESPACE_TAG')}{token.value}", [value])

    def _collection(self, opening: Any, depth: int) -> Any:
        _limit(depth)
        items = []
        for token in self._inside(opening):
            if token.type == "DISCARD_TAG":
                self._next(depth)
            else:
                items.append(self._value(token, depth))
        if opening.type == "SET_START":
            return named(SET, sorted(_distinct(items, "set"), key=repr))
        if opening.type != "MAP_START":
            return items
        if len(items) % 2:
            raise ValueError("a map has a key without a value")
        keys = items[::2]
        if {*map(type, keys)} != {Keyword} or len({*keys}) < len(keys):
            keys = [*map(hashable, _distinct(keys, "map"))]
        return dict(zip(keys, items[1::2], strict=True))


def _limit(depth: int) -> None:
    if depth > DEPTH_MAX:
        raise ValueError(f"values are nested more than {DEPTH_MAX} deep")


def _distinct(values: list[Any], where: str) -> list[Any]:
    seen = set()
    for value in values:
        if (key := hashable(value)) in seen:
            raise ValueError(f"a {where} has {shorten(value)} twice: remove one")
        seen.add(key)
    return values


@cache
def _lexer() -> Any:
    return edn_lex.lex()
