"""Parses EDN into the values of a history, block by block, so that a file never has to fit into memory.

It also accepts what Clojure prints beyond EDN, because Jepsen writes whole exceptions into its histories: namespaced
maps, metadata, ratios, hexadecimal numbers, regular expressions, ``##NaN`` and ``#<objects>``. Any tag is accepted.

The library ``edn_format`` is not used. It needs the whole text at once, is ten times slower, keeps only the last
of two equal keys, and takes ``1`` and ``true`` for the same key.
"""

from __future__ import annotations

import math
import re
from collections.abc import Iterable, Iterator
from decimal import Decimal
from fractions import Fraction
from functools import lru_cache
from typing import Any, Final

from vsync.check.histories.values import SET, hashable, named, shorten
from vsync.files.text_files import KEPT_BYTES
from vsync.traces.limits import FLATTEN_IT, LINE_BYTES_MAX

DEPTH_MAX: Final = 100
_CACHED_MAX: Final = 200_000
_CACHED_LENGTH_MAX: Final = 40

_TOKEN: Final = re.compile(
    r"""
      [^\s,()\[\]{}";\\^\#][^\s,()\[\]{}";\\]*+  # a keyword, number or symbol
    | \[[0-9 ]++\] | \#\{[0-9 ]++\}              # most of a set's history is collections of integers: take them whole
    | [()\[\]{}\n^] | \#[{_]
    | \#?"(?:[^"\\]++|\\.?)*+"?                  # a string, which may continue in the next block
    | \#<(?:[^<>\n]|<[^<>\n]*+>?)*+>?            # an object, as Clojure printed it before 1.7
    | \#[^\s,()\[\]{}";\\]*+                     # a tag
    | \\(?:\w++|[^\n])?                          # a character
    | ;[^\n]*+
    """,
    re.VERBOSE | re.DOTALL,
)
_STRING: Final = re.compile(r'"(?:[^"\\]++|\\.)*+"', re.DOTALL)
_ESCAPE: Final = re.compile(r"\\(u[0-9a-fA-F]{4}|.)", re.DOTALL)
_ESCAPED: Final = {"t": "\t", "r": "\r", "n": "\n", "b": "\b", "f": "\f", "\\": "\\", '"': '"', "/": "/"}
_CHARACTERS: Final = {"newline": "\n", "return": "\r", "space": " ", "tab": "\t", "formfeed": "\f", "backspace": "\b"}
_CONSTANTS: Final = {
    "nil": None,
    "true": True,
    "false": False,
    "##Inf": math.inf,
    "##-Inf": -math.inf,
    "##NaN": math.nan,
}
_NUMBER_START: Final = re.compile(r"[-+.]?[0-9]")
_INTEGER: Final = re.compile(r"[-+]?(?:0|[1-9][0-9]*|0x[0-9a-fA-F]+)N?")
_FLOAT: Final = re.compile(r"[-+]?(?:0|[1-9][0-9]*)(?:\.[0-9]*)?(?:[eE][-+]?[0-9]+)?M?")
_RATIO: Final = re.compile(r"[-+]?[0-9]+/0*[1-9][0-9]*")
_SYMBOL: Final = re.compile(rf"(?:#')?[\w{KEPT_BYTES}.*+!?$%&=<>/-][\w{KEPT_BYTES}.*+!?$%&=<>/:#'-]*")
_TAG: Final = re.compile(rf"#:?(?:[^\W\d_]|[{KEPT_BYTES}])")

_CLOSING: Final = {"[": "]", "(": ")", "{": "}", "#{": "}"}
_CLOSERS: Final = frozenset(_CLOSING.values())
_DISCARD: Final = "#_"
_METADATA: Final = "^"
_OPERATION_TAGS: Final = ("#jepsen.history.Op", "#knossos.op.Op")
_SYNTAX: Final = object()
"""A sentinel in the cache of token values. It stands for a token that is syntax and not a value, such as a bracket."""


class Keyword(str):
    """An EDN keyword, such as ``:read``. Its text includes the colon, and it never equals a plain string."""

    __slots__ = ()
    __hash__ = str.__hash__
    __repr__ = str.__str__

    def __eq__(self, other: object) -> bool:
        return type(other) is Keyword and str.__eq__(self, other)

    def __ne__(self, other: object) -> bool:
        return not self == other


class CutOff(ValueError):
    """Raised if the input ends in the middle of its last line. Everything before that line has been read."""


@lru_cache(1000)
def keyword(name: str) -> Keyword:
    """Return the keyword with this name. A history repeats a few keywords, which the cache lets its entries share."""
    return Keyword(f":{name}")


class Parser:
    """An EDN parser. It can parse many texts, and caches the values of tokens between them."""

    def __init__(self) -> None:
        self._values = _Values()

    def forms(self, blocks: Iterable[str], *, unwrap: bool, line: int = 1) -> Iterator[tuple[int, Any]]:
        """Parse an EDN text, and yield each top-level value as (number of its first line, value).

        ``blocks`` are the successive chunks of the text, and ``line`` is the number of its first line. With ``unwrap``,
        the elements of a top-level vector or list are yielded one by one, in place of the collection.

        Raises ``CutOff`` if the last line is incomplete. Any other syntax error raises a ``ValueError`` that names the
        line.
        """
        values = self._values
        # `opening` is the bracket or prefix of the innermost unfinished value, or "" at the top level. `items` has the
        # values that have followed it.
        opening, items = "", list[Any]()
        enclosing: list[tuple[str, list[Any]]] = []
        wrapper, first_line = "", line
        try:
            for tokens, is_last in _tokens(blocks):
                if is_last and opening in _CLOSING and tokens[0] not in _CLOSERS:
                    break  # the end of the text may have cut this token, and its value is unfinished in any case
                for token in tokens:
                    if not opening:
                        first_line = line
                    value = values[token]
                    if value is not _SYNTAX:
                        pass
                    elif token == "\n":
                        line += 1
                        continue
                    elif token == _CLOSING.get(opening):
                        value = _collection(opening, items)
                        opening, items = enclosing.pop()
                    elif token in _CLOSERS:
                        if opening or token != _CLOSING.get(wrapper):
                            raise ValueError(f"{token} closes no bracket")
                        wrapper = ""
                        continue
                    elif token[0] == ";":
                        continue
                    elif token[-1] == '"':  # a string of several lines
                        value = _atom(token)
                        line += token.count("\n")
                    elif unwrap and not opening and not wrapper and token in ("[", "("):
                        wrapper = token
                        continue
                    else:
                        if len(enclosing) >= DEPTH_MAX:
                            raise ValueError(f"values are nested more than {DEPTH_MAX} deep: {FLATTEN_IT}")
                        enclosing.append((opening, items))
                        opening, items = token, []
                        continue
                    items.append(value)
                    # Apply the prefixes (such as tags) that were waiting for this value. Yield a top-level value.
                    while items and opening not in _CLOSING:
                        if not opening:
                            yield first_line, items.pop()
                        elif opening == _METADATA and len(items) == 1:
                            break
                        else:
                            prefix, value = opening, items[-1]
                            opening, items = enclosing.pop()
                            if prefix != _DISCARD:
                                items.append(_prefixed(prefix, value))
        except (ValueError, ArithmeticError) as error:
            raise ValueError(f"line {line}: {error}") from None
        # An earlier value that lacks a bracket has swallowed the lines after it. They must not pass for a cut-off end.
        if opening and first_line < line:
            raise ValueError(f"line {first_line}: a bracket is not closed: is the file cut off?")
        if opening or wrapper:
            raise CutOff(f"line {line} is cut off")


def _tokens(blocks: Iterable[str]) -> Iterator[tuple[list[str], bool]]:
    """Split a text that arrives in chunks into tokens, and yield (tokens, is_last) for each chunk.

    A token that reaches the very end of the text may be truncated. It is yielded alone, with ``is_last`` true.
    """
    rest = ""
    for block in blocks:
        if len(rest) > LINE_BYTES_MAX:
            raise ValueError(f"a string is longer than {LINE_BYTES_MAX:,} characters: is a quotation mark missing?")
        text = rest + block
        tokens = _TOKEN.findall(text)
        rest = ""
        if tokens and tokens[-1] != "\n" and text.endswith(tokens[-1]):  # it may continue in the next block
            rest = tokens.pop()
        yield tokens, False
    if rest:
        yield [rest], True


class _Values(dict[str, Any]):
    """A cache of each token's value. It saves time, and most of the memory that the reads of a set would take.

    All occurrences of a token share one value, so a token that is a whole list or set is never stored.
    """

    def __missing__(self, token: str) -> Any:
        if token.isdigit() and token.isascii() and token[0] != "0":
            value: Any = int(token)
        elif token.startswith(("[", "#{")) and token[-1] in _CLOSERS:
            integers = [*map(self.__getitem__, token.strip("#{}[]").split())]
            return integers if token[0] == "[" else _collection("#{", integers)
        elif _is_syntax(token):
            value = _SYNTAX
        else:
            value = _atom(token)
        if len(self) >= _CACHED_MAX:  # each entry has a new time, so the cache would grow with the file
            self.clear()
        if len(token) <= _CACHED_LENGTH_MAX:
            self[token] = value
        return value


def _is_syntax(token: str) -> bool:
    if token in _CLOSING or token in _CLOSERS or token in ("\n", _DISCARD, _METADATA):
        return True
    return token[0] == ";" or bool(_TAG.match(token)) or ("\n" in token and token[-1] == '"')


def _atom(token: str) -> Any:
    if token in _CONSTANTS:
        return _CONSTANTS[token]
    if token[0] == ":" and token[1:]:
        return keyword(token[1:])
    if token[0] == '"':
        return _string(token)
    if token[0] == "\\" and token[1:]:
        return named("character", _character(token[1:]))
    if _NUMBER_START.match(token):
        return _number(token)
    if token.startswith(('#"', "#<")):
        return named("object", token)
    if _SYMBOL.fullmatch(token):
        return named("symbol", token)
    raise ValueError(f"{shorten(token)} is not EDN")


def _number(token: str) -> Any:
    if _INTEGER.fullmatch(token):
        return int(token.removesuffix("N"), 0)
    if _RATIO.fullmatch(token):
        return named("ratio", str(Fraction(token)))
    if not _FLOAT.fullmatch(token):
        raise ValueError(f"{shorten(token)} is not a number")
    if token[-1] == "M":
        return named("decimal", str(Decimal(token[:-1])))
    return float(token)


def _string(token: str) -> str:
    if not _STRING.fullmatch(token):
        raise ValueError("a string is not closed")
    if "\\" not in token:
        return token[1:-1]
    text = _ESCAPE.sub(_unescaped, token[1:-1])
    return text.encode("utf-16", "surrogatepass").decode("utf-16", "surrogatepass")  # an emoji has two escapes


def _unescaped(escape: re.Match[str]) -> str:
    if escape[1][1:]:
        return chr(int(escape[1][1:], 16))
    return _ESCAPED.get(escape[1], escape[0])


def _character(name: str) -> str:
    if len(name) == 1:
        return name
    if name in _CHARACTERS:
        return _CHARACTERS[name]
    if re.fullmatch("u[0-9a-fA-F]{4}", name):
        return chr(int(name[1:], 16))
    raise ValueError(f"there is no character named {shorten(name)}")


def _collection(opening: str, items: list[Any]) -> Any:
    if opening == "{":
        if len(items) % 2:
            raise ValueError("a map has a key without a value")
        return _map(items[::2], items[1::2])
    if opening != "#{":
        return items
    # Equal sets must become equal lists.
    if {*map(type, items)} == {int} and len({*items}) == len(items):
        return named(SET, sorted(items))
    return named(SET, sorted(_distinct(items, "set"), key=repr))


def _map(keys: list[Any], values: list[Any]) -> dict[Any, Any]:
    if {*map(type, keys)} != {Keyword} or len({*keys}) < len(keys):
        keys = [*map(hashable, _distinct(keys, "map"))]
    return dict(zip(keys, values, strict=True))


def _distinct(values: list[Any], where: str) -> list[Any]:
    seen = set()
    for value in values:
        if (key := hashable(value)) in seen:
            raise ValueError(f"a {where} has {shorten(value)} twice: remove one")
        seen.add(key)
    return values


def _prefixed(prefix: str, value: Any) -> Any:
    if prefix == _METADATA or prefix in _OPERATION_TAGS:
        return value
    if not prefix.startswith("#:"):
        return named(prefix, [value])
    if type(value) is not dict:
        raise ValueError(f"{shorten(prefix)} must be followed by a map")
    return _map([_qualified(key, prefix[2:]) for key in value], [*value.values()])


def _qualified(key: Any, namespace: str) -> Any:
    """Return a key of a namespaced map in its long form: ``#:a{:b 1, :c/d 2, :_/e 3}`` has :a/b, :c/d and :e."""
    is_symbol = getattr(key, "kind", None) == "symbol"  # `hashable` has wrapped a symbol in an object with a `kind`
    if not is_symbol and type(key) is not Keyword:
        return key
    name = key.value if is_symbol else key[1:]
    if name.startswith("_/"):
        name = name[2:]
    elif "/" not in name:
        name = f"{namespace}/{name}"
    return named("symbol", name) if is_symbol else keyword(name)
