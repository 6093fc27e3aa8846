"""Checks the keys of one table in a list of models, for TLC's `models.toml` and for `apalache.toml` alike."""

import difflib
from collections.abc import Mapping, Sequence
from typing import Any

import attrs

from vsync.errors import InputError


@attrs.frozen(kw_only=True)
class TableKeys:
    """The keys that one kind of table may have. Every number in a table must be above 0.

    Attributes:
        types: The types that the value of each key may have.
        required: The keys that must be there, and must not be empty.
        choices: For some of the required keys, the only values that they may have.
        checked_elsewhere: Further allowed keys, whose values this class does not check.
    """

    types: Mapping[str, tuple[type, ...]]
    required: Sequence[str]
    choices: Mapping[str, Sequence[str]]
    checked_elsewhere: Sequence[str] = ()

    def check(self, name: str, table: Mapping[str, Any]) -> None:
        """Raises InputError, with the name of the table, for a key that is unknown, missing, or has a wrong value."""
        for key, value in table.items():
            if key in self.types:
                self._check_value(name, key, value)
            elif key not in self.checked_elsewhere:
                raise InputError(f"{name}: unknown key {key!r}: did you mean {one_of(self._similar_to(key))}?")
        for key in self.required:
            if table.get(key, "") == "":
                raise InputError(f"{name}: the key {key} is missing or empty: add it")
        for key, allowed in self.choices.items():
            if table[key] not in allowed:
                raise InputError(f"{name}: unknown {key} {table[key]!r}: choose {one_of(allowed)}")

    def _check_value(self, name: str, key: str, value: Any) -> None:
        # With isinstance, `true` would pass for a number.
        if type(value) not in self.types[key]:
            wanted = one_of([kind.__name__ for kind in self.types[key]])
            raise InputError(f"{name}: {key} is {value!r}, but must be of type {wanted}")
        if type(value) in (int, float) and value <= 0:
            raise InputError(f"{name}: {key} is {value!r}, but must be above 0")

    def _similar_to(self, key: str) -> list[str]:
        """Returns the keys to suggest in place of an unknown key.

        This is the closest known key. If none is close, it is all known keys except the sections of a TLC
        configuration.
        """
        known = [*self.types, *self.checked_elsewhere]
        sections = [each for each in known if each.isupper()]
        if similar := difflib.get_close_matches(key.upper(), sections, n=1, cutoff=0.8):
            return similar
        return difflib.get_close_matches(key, known, n=1) or sorted(set(known) - set(sections))


def one_of(words: Sequence[str]) -> str:
    """Returns alternatives as a phrase, such as "a, b or c"."""
    if len(words) == 1:
        return words[0]
    return f"{', '.join(words[:-1])} or {words[-1]}"
