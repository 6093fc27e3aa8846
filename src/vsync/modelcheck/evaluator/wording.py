"""Formats the text for a false condition, for two values that differ, and for an error of TLC."""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from itertools import islice, takewhile
from operator import eq
from string import digits
from typing import Any, Final

from vsync.errors import InputError
from vsync.modelcheck.evaluator.messages import GENERATED
from vsync.modelcheck.tla.values import STRING, as_text, differences, on_one_line, read_value
from vsync.modelcheck.tlc.causes import limit_of_tlc
from vsync.modelcheck.tlc.facts import Obstacle, Term

VALUE_LENGTH_MAX: Final = 400
WHOLE_LENGTH_MAX: Final = 120
"""The longest text of a value that a comparison shows in full. For longer values, it shows only the differences."""
SHOWN_MAX: Final = 3
"""The most variables, differences of two values, or enclosing definitions that an explanation shows."""

_LEAD_LENGTH: Final = 40
_PLACE: Final = re.compile(r"[Ll]ine (\d+), col\w* \d+ to line \d+, col\w* \d+ (?:of module|in) (\w+)")
_PREAMBLE: Final = re.compile(r"\A.*?The exception was a [\w.]+\s*:?", re.DOTALL)
_SCALAR: Final = re.compile(rf"(\w+ \|-> )?({STRING}|-?\w+\b(?! \|->))")


def false_condition(obstacle: Obstacle, mentioned: Sequence[str] = ()) -> Iterator[str]:
    """Yields lines that show a false condition, where it is in the specification, and the values that it depends on.

    `mentioned` has the values that the rejected step names. If the condition tests membership in a long set, we show
    only the element that is most similar to those values.
    """
    # The definitions of a Trace module mostly dispatch, so they are named only if the condition is their own.
    within = [name for name in obstacle.within[:-1] if not name.startswith("Trace")] + obstacle.within[-1:]
    where = f" in {' > '.join(within[-SHOWN_MAX:])}" if within else ""
    yield f"This is false{where} ({obstacle.module}.tla, line {obstacle.line}):"
    yield f"    {cut(obstacle.text)}"
    if obstacle.sides:
        left, right = obstacle.sides
        if max(len(left.value), len(right.value), len(right.text)) > WHOLE_LENGTH_MAX and right.text != right.value:
            yield from compared("the left side", left.value, "the right side", right.value)
        else:
            yield from _values(obstacle.sides)
    yield from other_terms(obstacle, mentioned if "\\in" in obstacle.text else ())


def other_terms(obstacle: Obstacle, mentioned: Sequence[str] = ()) -> Iterator[str]:
    """Yields a line for each value that a false condition depends on, except the two sides of its comparison.

    Of a long set, we show only the element that is most similar to the `mentioned` values, if any are given.
    """
    terms = [term for term in obstacle.terms if term.value != f'"{obstacle.variable}"']
    for term in terms:
        others = [each.value for each in terms if each is not term and not each.value.startswith("{")]
        nearest = _nearest_element(term, [*mentioned, *others]) if mentioned else ""
        yield from [nearest] if nearest else _values([term])


def compared(first: str, one: str, second: str, other: str) -> Iterator[str]:
    """Yields lines that contrast two values in TLC's notation. For long values, the lines show only the differences.

    `first` and `second` name the sources of the values `one` and `other`, as in "the specification has 3".
    """
    try:
        found = list(islice(differences(_with_quotes(one), _with_quotes(other)), SHOWN_MAX))
    except InputError:
        found = []
    if not found or max(len(one), len(other)) <= WHOLE_LENGTH_MAX:
        yield from _both(f"  {first}", _tidy(one), f"  {second}", _tidy(other))
        return
    for path, left, right in found:
        at = f"at {''.join(f'[{_text(key)}]' for key in path)}, " if path else ""
        if isinstance(left, frozenset) and isinstance(right, frozenset):
            extras = (first, left - right), (second, right - left)
            yield from (f"  {at}only {who} has {_text(extra)}" for who, extra in extras if extra)
        else:
            texts = ["nothing" if each is None else as_text(each) for each in (left, right)]
            yield from _both(f"  {at}{first}", texts[0], f"  {at}{second}", texts[1])


def reason_in(message: str, stack: str = "") -> str:
    """Extracts the reason from an error message of TLC, and returns it on one line.

    If the reason has no source position, we append the innermost position in the user's modules from TLC's call
    `stack`.
    """
    places = [found for found in _PLACE.finditer(stack) if found[2] not in GENERATED]
    reason = limit_of_tlc(message) or _PREAMBLE.sub("", message)
    reason = _PLACE.sub(lambda found: "" if found[2] in GENERATED else f"({found[2]}.tla, line {found[1]})", reason)
    reason = cut(on_one_line(reason), 2 * VALUE_LENGTH_MAX).rstrip(". ")
    return f"{reason} ({places[-1][2]}.tla, line {places[-1][1]})" if places and ".tla, line" not in reason else reason


def cut(text: str, length: int = VALUE_LENGTH_MAX) -> str:
    """Truncates a text that is longer than `length`, and appends "...".

    The cut never falls inside a number, because the number would then look smaller.
    """
    return text if len(text) <= length else f"{text[:length].rstrip(digits)}..."


def _both(first: str, one: str, second: str, other: str) -> Iterator[str]:
    """Yields the lines "<first> has <one>" and "<second> has <other>". A long common prefix of the texts is elided."""
    alike = sum(takewhile(bool, map(eq, one, other)))
    start = alike - _LEAD_LENGTH if alike > WHOLE_LENGTH_MAX else 0
    for who, text in (first, one), (second, other):
        yield f"{who} has {'...' * bool(start)}{cut(text[start:])}"


def _with_quotes(text: str) -> Any:
    """Parses a value in TLC's notation, but leaves the quotes on its strings.

    The quotes distinguish strings from model values. Strings that are keys of a function lose their quotes, like the
    field names of a record.
    """
    return read_value(re.sub(rf"({STRING})( :>)?", lambda found: found[0] if found[2] else _quoted(found[1]), text))


def _quoted(string: str) -> str:
    return f'"\\{string[:-1]}\\""'


def _values(terms: Iterable[Term]) -> Iterator[str]:
    for term in terms:
        if term.text != term.value:
            since = f", since line {term.since}" if term.since else ""
            yield f"  {cut(term.text)} is {cut(_tidy(term.value))}{since}"


def _nearest_element(term: Term, mentioned: Sequence[str]) -> str:
    """Returns a line that shows the element of a long set that is most similar to the `mentioned` values.

    Returns an empty string if the term's value is not a long set, or if no element has anything in common with them.
    """
    if len(term.value) <= WHOLE_LENGTH_MAX or not term.value.startswith("{"):
        return ""
    elements, wanted = _elements(_tidy(term.value)), _scalars(" ".join(mentioned))
    nearest = max(elements, key=lambda element: (_scalars(element) & wanted).total())
    if len(elements) < 2 or not _scalars(nearest) & wanted:
        return ""
    return f"  {cut(term.text)} has {len(elements):,} elements, of which the nearest is {cut(nearest)}"


def _elements(text: str) -> list[str]:
    """Returns the texts of the elements of a set."""
    elements, start, depth = [], 1, 0
    for mark in re.finditer(rf"{STRING}|<<|>>|[][(){{}},]", text):
        depth += (mark[0] in ("<<", "[", "(", "{")) - (mark[0] in (">>", "]", ")", "}"))
        if depth == 0 or (depth == 1 and mark[0] == ","):
            elements.append(text[start : mark.start()].strip())
            start = mark.end()
    return elements


def _scalars(text: str) -> Counter[str]:
    """Counts the strings, numbers and names in the text of a value, as a basis for measuring similarity.

    An item in a record is counted a second time together with its field name.
    """
    return Counter(each for found in _SCALAR.finditer(text) for each in {found[0], found[2]})


def _tidy(text: str) -> str:
    """Removes the spaces that TLC puts inside the brackets of a long value."""
    return re.sub("(" + STRING + r")|(<<|[\[{(]) | (>>|[\]})])", r"\1\2\3", text)


def _text(value: Any) -> str:
    return cut(as_text(value))
