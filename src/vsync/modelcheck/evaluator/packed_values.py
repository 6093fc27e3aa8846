"""Defines *packed* values, the form in which TLA+ values pass between the evaluator's two processes.

A packed value is an int, a str, or a pair of a tag and its content, such as `("set", frozenset({1, 2}))`. Packed values
are hashable, and two are equal exactly if they are equal in TLA+. Plain Python values would not do: `True == 1`, and
`{1: "a"}` differs from `("a",)`.
"""

from collections.abc import Iterable, Mapping, Set
from typing import Any, Final

from vsync.errors import InputError
from vsync.modelcheck.tla.values import escaped

Packed = Any
Named = tuple[tuple[str, Packed], ...]
"""Values with their names, such as the arguments of an action."""

NULL: Final = ("model", "Null")
INTEGERS: Final = range(-(2**31), 2**31)
"""The range of TLC's integers."""
NESTING_MAX: Final = 50
"""How deep a value may be nested. Each level takes several of Python's frames, in both processes."""
MODEL_VALUE: Final = "Vsync_Value_"
"""The prefix of the constant that stands for a model value in a generated module. The model value's name follows it."""


def boolean(truth: bool) -> Packed:
    """Returns the packed form of TRUE or FALSE."""
    return "bool", truth


def set_of(elements: Iterable[Packed]) -> Packed:
    """Returns the set with these elements."""
    return "set", frozenset(elements)


def sequence(items: Iterable[Packed]) -> Packed:
    """Returns the sequence with these items."""
    return "sequence", tuple(items)


def function(pairs: Mapping[Packed, Packed]) -> Packed:
    """Returns the function or record with these pairs. If it is empty or has the domain 1..n, it is a sequence."""
    places = range(1, len(pairs) + 1)
    for place in places:
        if place not in pairs:
            return "function", frozenset(pairs.items())
    return sequence(pairs[place] for place in places)


def rank(value: Packed) -> tuple[int, Any]:
    """Returns a sort key for a packed value, so that every process orders the elements of a set in the same way.

    The iteration order of a frozenset would depend on the process's hash seed.
    """
    if isinstance(value, int):
        return 0, value
    if isinstance(value, str):
        return 1, value
    tag, content = value
    if tag == "sequence":
        return 2, [rank(each) for each in content]
    if tag == "set":
        return 3, sorted(map(rank, content))
    if tag == "function":
        return 4, sorted([(rank(key), rank(item)) for key, item in content])
    return 5, value


def sorted_pairs(pairs: Iterable[tuple[Packed, Packed]]) -> list[tuple[Packed, Packed]]:
    """Returns the pairs of a function in the order of their keys."""
    return sorted(pairs, key=lambda pair: rank(pair[0]))


def is_record(keys: Set[Packed], model_values: Set[str], fields: Set[str]) -> bool:
    """Returns whether a dict with these keys stands for a TLA+ record, as opposed to another function.

    A record's keys are all strings. But a string with the name of one of the `model_values` normally stands for that
    model value. The exception is that all keys are among `fields`, the field names that the modules use for records.
    Raises InputError if the keys fit both readings.
    """
    if not all(isinstance(key, str) for key in keys):
        return False
    if keys <= fields and keys <= model_values:
        raise InputError(
            f"a dict with the keys {', '.join(sorted(keys))} could be a record, or a function on the model values of "
            "those names: give the constant with those model values other values, through `constants`"
        )
    return keys <= fields or keys.isdisjoint(model_values)


def in_tla(
    value: Packed, model_values: Set[str] = frozenset(), fields: Set[str] = frozenset(), prefix: str = MODEL_VALUE
) -> str:
    """Returns a packed value as a TLA+ expression, for use in a generated module.

    A string in `model_values` stands for that model value, and is written as `prefix` followed by the name.
    """
    if isinstance(value, int):
        return str(value) if value >= 0 else f"({value + 1} - 1)"  # the smallest has no literal
    if isinstance(value, str):
        return prefix + value if value in model_values else '"' + escaped(value).replace('"', '\\"') + '"'

    def inner(each: Packed) -> str:
        return in_tla(each, model_values, fields, prefix)

    tag, content = value
    if tag == "set":
        return f"{{{', '.join(map(inner, sorted(content, key=rank)))}}}"
    if tag == "sequence":
        return f"<<{', '.join(map(inner, content))}>>"
    if tag == "function":
        of_key = in_tla if is_record({key for key, _ in content}, model_values, fields) else inner
        return _merged([f"{of_key(key)} :> {inner(item)}" for key, item in sorted_pairs(content)])
    return str(content).upper() if tag == "bool" else prefix + content


def _merged(pairs: list[str]) -> str:
    """Joins texts of the form `key :> value` into one TLA+ function, with a balanced tree of `@@` operators.

    In a linear chain of `@@`, TLC would copy all earlier pairs for each further pair.
    """
    if len(pairs) == 1:
        return f"({pairs[0]})"
    middle = len(pairs) // 2
    return f"({_merged(pairs[:middle])} @@ {_merged(pairs[middle:])})"
