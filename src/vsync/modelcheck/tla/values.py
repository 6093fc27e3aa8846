"""Python values for TLA+ values, and a reader for TLC's notation.

Sequences and tuples are tuples, sets are frozensets, and functions and records are a `Function`. Strings, numbers and
truth values are those of Python, and a model value is its name. Equal TLA+ values are equal in Python, and all are
hashable.

TLC writes states in the notation of TLA+, which `read_state` reads. Apalache writes JSON: see
`vsync.modelcheck.apalache.itf`.

The notation is that of Lamport, *Specifying Systems* (2002), chapter 14.
"""

import re
from collections.abc import Hashable, Iterator, Mapping
from typing import Any, Final, NoReturn

from vsync.errors import InputError

Value = Any
"""An `int`, `bool` or `str`, or a `tuple`, `frozenset` or `Function` of values."""


class Function(dict[Hashable, Any]):
    """A function or a record: an immutable, hashable mapping."""

    def __hash__(self) -> int:  # type: ignore[override]
        return hash(frozenset(self.items()))


_VARIABLE: Final = re.compile(r"^/\\ (\w+) = ", re.MULTILINE)
_WORD: Final = re.compile(r'\s*(?:"((?:[^"\\]|\\.)*)"|(-?\d+)|(<<|>>|\|->|:>|@@|\.\.|[][{}(),])|(\w+))')
_ESCAPED: Final = {"t": "\t", "n": "\n", "f": "\f", "r": "\r", "\\": "\\"}
"""What these characters stand for after a backslash in a string."""
_ESCAPES: Final = {ord(character): f"\\{letter}" for letter, character in _ESCAPED.items()}
STRING: Final = r'"(?:[^"\\]|\\.)*"'
"""A regular expression for a string. Whatever rewrites the text of a value has to skip these."""
_SPACES: Final = re.compile(rf"({STRING})|\s+")
_GLANCE_MAX: Final = 100
_NESTING_MAX: Final = 150
"""The deepest nesting that we parse. Each level takes up to four stack frames, and Python allows a thousand."""
_CLOSES: Final = {"<<": ">>", "{": "}", "[": "]", "(": ")"}


def function(pairs: Mapping[Value, Value]) -> Value:
    """Returns the Python value for the TLA+ function with these pairs of argument and result.

    This is a tuple if the domain is empty or 1..n, because such a function is a sequence. Otherwise it is a `Function`.
    """
    if set(pairs) == set(range(1, len(pairs) + 1)):
        return tuple(pairs[place] for place in range(1, len(pairs) + 1))
    return Function(pairs)


def record(**fields: Value) -> Function:
    """Returns the record with these fields."""
    return Function(fields.items())


def as_text(value: Value) -> str:
    """Formats a value for a message, much as TLA+ would.

    The elements of sets and functions are sorted by their text.
    """
    match value:
        case bool():
            return str(value).upper()
        case tuple():
            return f"<<{', '.join(map(as_text, value))}>>"
        case Function():
            return f"[{', '.join(sorted(f'{as_text(key)} |-> {as_text(item)}' for key, item in value.items()))}]"
        case frozenset():
            return f"{{{', '.join(sorted(map(as_text, value)))}}}"
        case _:
            return escaped(str(value))


def escaped(string: str) -> str:
    """Escapes newlines, tabs and backslashes in a string as TLA+ does, but adds no quotes."""
    return string.translate(_ESCAPES)


def on_one_line(text: str) -> str:
    """Returns a text in TLA+ with single spaces between its words. Strings stay as they are."""
    return _SPACES.sub(lambda found: found[1] or " ", text).strip()


def differences(one: Value, other: Value, path: tuple[Value, ...] = ()) -> Iterator[tuple[Value, Value, Value]]:
    """Yields `(path, part of one, part of other)` for each position at which two nested values differ.

    The path has the keys and 1-based indices that lead to the position. A part is None if that value lacks the
    position. Short nested sequences are reported whole, and not element by element, because they can be read at a
    glance.
    """
    if one == other:
        return
    are_functions = isinstance(one, Function | tuple) and isinstance(other, Function | tuple)
    is_short = path and type(one) is type(other) is tuple and len(as_text(one) + as_text(other)) <= _GLANCE_MAX
    if not are_functions or is_short:
        yield path, one, other
        return
    ones, others = (each if isinstance(each, Function) else dict(enumerate(each, 1)) for each in (one, other))
    for key in dict.fromkeys([*ones, *others]):
        yield from differences(ones.get(key), others.get(key), (*path, key))


def texts_of_state(text: str) -> dict[str, str]:
    """Returns the value of each variable in a state of TLC, as text."""
    pieces = _VARIABLE.split(text if text.startswith("/\\ ") else f"/\\ {text}")
    return dict(zip(pieces[1::2], map(str.strip, pieces[2::2]), strict=True))


def read_state(text: str) -> dict[str, Any]:
    """Parses a state that TLC has printed, and returns the value of each variable.

    TLC prints a large set as a formula, such as `SUBSET 1..20`. A value that contains such a formula, or that nests too
    deeply, is returned as text.
    """
    state: dict[str, Any] = {}
    for name, value in texts_of_state(text).items():
        try:
            state[name] = read_value(value)
        except InputError:
            state[name] = on_one_line(value)
    return state


def read_value(text: str) -> Any:
    """Parses a value in TLC's notation into a Python value. Raises InputError if the text cannot be parsed."""
    return _Reader(text).whole()


class _Reader:
    """A recursive-descent parser for one value in TLC's notation."""

    def __init__(self, text: str) -> None:
        self._text = text
        self._depth = 0
        self._words = self._split()
        self._next = next(self._words, None)

    def _split(self) -> Iterator[tuple[str, Any]]:
        """Yields each token as a pair of its kind and its content.

        The kind is "mark" for punctuation, or else "value".
        """
        position, end = 0, len(self._text.rstrip())
        while position < end:
            word = _WORD.match(self._text, position)
            if word is None:
                self._refuse()
            position = word.end()
            string, number, mark, name = word.groups()
            if mark is not None:
                yield "mark", mark
            elif number is not None:
                yield "value", int(number)
            elif string is not None:
                yield "value", re.sub(r"\\(.)", lambda escape: _ESCAPED.get(escape[1], escape[1]), string)
            else:
                yield "value", {"TRUE": True, "FALSE": False}.get(name, name)

    def whole(self) -> Any:
        value = self._value()
        if self._next is not None:
            self._refuse()
        return value

    def _value(self) -> Any:
        """Parses a value, which may be a function in the notation `a :> 1 @@ b :> 2`."""
        self._depth += 1
        if self._depth > _NESTING_MAX:
            raise InputError(f"TLC's value {self._text[:100]!r} nests more than {_NESTING_MAX} levels deep: flatten it")
        value = self._operand()
        if self._takes(":>"):
            pairs = {value: self._operand()}
            while self._takes("@@"):
                argument = self._operand()
                self._expect(":>")
                pairs[argument] = self._operand()
            value = function(pairs)
        self._depth -= 1
        return value

    def _operand(self) -> Any:
        """Reads a single value or a range, which binds more tightly than `:>`."""
        value = self._single()
        if self._takes(".."):
            return frozenset(range(value, self._single() + 1))
        return value

    def _single(self) -> Any:
        kind, word = self._take()
        if kind == "value":
            return word
        if word not in _CLOSES:
            self._refuse()
        if word == "(":
            value = self._value()
            self._expect(")")
            return value
        if word == "[":
            return self._record()
        elements = list(self._elements(_CLOSES[word]))
        return tuple(elements) if word == "<<" else frozenset(elements)

    def _record(self) -> Function:
        fields = {}
        while not self._takes("]"):
            name = self._take()[1]
            self._expect("|->")
            fields[name] = self._value()
            self._takes(",")
        return Function(fields)

    def _elements(self, closes: str) -> Iterator[Any]:
        while not self._takes(closes):
            yield self._value()
            self._takes(",")

    def _take(self) -> tuple[str, Any]:
        if self._next is None:
            self._refuse()
        word, self._next = self._next, next(self._words, None)
        return word

    def _takes(self, mark: str) -> bool:
        """Consumes the next token if it is this punctuation mark, and returns whether it did."""
        if self._next != ("mark", mark):
            return False
        self._take()
        return True

    def _expect(self, mark: str) -> None:
        if not self._takes(mark):
            self._refuse()

    def _refuse(self) -> NoReturn:
        raise InputError(f"cannot parse TLC's value {self._text[:100]!r}: report this with the model")
