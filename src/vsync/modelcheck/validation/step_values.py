"""Turns the values that TLC has for a recorded step back into those of the trace, and puts them into words.

TLC has numbers for sites and processes (`recorded.numbering`), and pairs for messages and for the ends of links.

Spec: the Trace modules.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import islice
from typing import Any, Final

import attrs

from vsync.check.narration import Names, listed
from vsync.errors import InputError
from vsync.modelcheck.stories.value_words import ValueWords
from vsync.modelcheck.tla.values import Function, Value, differences, read_value
from vsync.modelcheck.tlc.facts import Obstacle
from vsync.modelcheck.validation.recorded.numbering import with_names
from vsync.modelcheck.validation.recorded.writing import Steps

DIFFERENCES_MAX: Final = 3
VALUE_LENGTH_MAX: Final = 160
"""The most characters of a value that a sentence shows. A longer value is cut, or left to the report's details."""

#: The expressions and fields in which a name with a number is a message. Elsewhere it may be a site with a view.
_OF_MESSAGES: Final = re.compile(r"\b(?:ids?|Ids|Recalled|received|released|e\.m)\b")
#: The expressions and fields in which a pair of numbers is a message's fragments, and not the endpoint of a link.
_OF_PARTS: Final = re.compile(r"\b(?:partial|message|accepted|delivered|m)\b")


@attrs.define
class StepValues:
    """Translates the values that TLC prints during the replay of one trace back into the addresses of that trace.

    TLC has numbers for sites and processes, and pairs of numbers for messages and for the endpoints of links.
    """

    steps: Steps
    _pairs: dict[tuple[int, int], str] = attrs.field(factory=dict, init=False)  # the pairs translated so far

    def value(self, text: str, expression: str = "") -> Value:
        """Parses the TLA+ value `text`, and replaces the numbers and pairs that stand for addresses by those addresses.

        `expression` is the expression that has this value. It decides what a pair of numbers stands for.
        """
        try:
            return self._named(read_value(text), expression)
        except InputError:  # a set that TLC has not enumerated
            return with_names(text, self.steps.names)

    def words(self, text: str, expression: str = "") -> str:
        """Returns the TLA+ value `text` in a readable form for a sentence, with addresses in place of TLC's numbers.

        `expression` is the expression that has this value. It decides what a pair of numbers stands for.
        """
        return words_for(self.value(text, expression))

    def renamed(self, line: str, obstacle: Obstacle) -> str:
        """Returns a `line` of the report on a false condition, with the trace's addresses in place of TLC's numbers.

        The values in `obstacle`, which is that condition, show which pairs of numbers stand for addresses.
        """
        self._pairs.clear()
        for side in obstacle.sides:
            self.value(side.value, obstacle.variable or obstacle.text)
        for term in obstacle.terms:
            self.value(term.value, term.text)
        for (first, second), address in self._pairs.items():
            line = line.replace(f"<<{first}, {second}>>", address)
        return with_names(line, self.steps.names)

    def _named(self, value: Value, expression: str) -> Value:
        names = self.steps.names
        match value:
            case bool() | str():
                return value
            case int():  # state transfer has names such as "2.1.1 since 3", for a process in one of its memberships
                name = with_names(str(value), names)
                return value if name == str(value) else name.partition(" since ")[0]
            case (int(), int()) if value in self.steps.ends and not _OF_PARTS.search(expression):
                return self._pairs.setdefault(value, self.steps.ends[value])
            case (int(sender), int(number)) if sender in names.values() and _OF_MESSAGES.search(expression):
                return self._pairs.setdefault(value, f"{with_names(str(sender), names)}:{number}")
            case (tuple() as first, second) if not self.steps.ends:  # only a message is the first half of a pair
                return self._named(first, "id"), self._named(second, expression)
            case tuple() | frozenset():
                return type(value)(self._named(part, expression) for part in value)
        return Function((self._named(key, ""), self._named(part, str(key))) for key, part in value.items())


class _Words(ValueWords):
    """Formats values as the explanation of a counterexample does, but shows a message only by its id."""

    def of(self, value: Any) -> str:
        return str(value["id"]) if _is_message(value) else super().of(value)


def words_for(value: Value) -> str:
    """Formats a result of `StepValues.value` for use in a sentence."""
    return _Words(Names()).of(value)


def contrast(one: Value, other: Value, first: str = "the trace", second: str = "the specification") -> str:
    """Describes in English where two TLA+ values differ, and what each value has there.

    `first` and `second` say where the values come from, as in "the trace has 3, where the specification has 4".
    """
    parts = []
    for path, left, right in islice(_differences(one, other), DIFFERENCES_MAX):
        keys = map(words_for, path)
        place = "".join(f".{key}" if re.fullmatch("[a-zA-Z]{2,}", key) else f"[{key}]" for key in keys)
        at = f"at `{place.removeprefix('.')}`, " if path else ""
        if isinstance(left, frozenset) and isinstance(right, frozenset):
            only = ((first, left - right, second), (second, right - left, first))
            lacks = (f"{a} has {listed(sorted(map(_cut, extra)))}, which {b} lacks" for a, extra, b in only if extra)
            parts.append(at + ", and ".join(lacks))
        else:
            parts.append(f"{at}{first} has {_cut(left)}, where {second} has {_cut(right)}")
    return "; ".join(parts) or f"{first} and {second} differ"


def _differences(one: Value, other: Value, above: tuple[Value, ...] = ()) -> Iterator[tuple[Value, Value, Value]]:
    """Yields each path at which two values differ, with what each value has there.

    Unlike `differences`, this reports two short tuples whole even at the top level. And if two sets differ in only one
    record each, it compares the fields of those two records, provided that they have the same id.
    """
    if type(one) is type(other) is tuple and len(words_for(one) + words_for(other)) <= VALUE_LENGTH_MAX:
        yield above, one, other
        return
    for path, left, right in differences(one, other, above):
        if isinstance(left, frozenset) and isinstance(right, frozenset) and len(left - right) == len(right - left) == 1:
            (left,), (right,) = left - right, right - left
            if isinstance(left, Function) and isinstance(right, Function) and left.get("id") == right.get("id"):
                yield from _differences(left, right, (*path, left["id"]) if "id" in left else path)
                continue
        yield path, left, right


def _is_message(value: Any) -> bool:
    return isinstance(value, Function) and isinstance(value.get("id"), str) and "view" in value


def _cut(value: Value) -> str:
    words = "nothing" if value in (None, ()) else words_for(value)
    return words if len(words) <= VALUE_LENGTH_MAX else f"{words[:VALUE_LENGTH_MAX].rpartition(' ')[0]} ..."
