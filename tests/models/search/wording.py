"""Puts the values and the steps of a failing run into a few words.

A run checks thousands of rules and fails at most one. So rules and steps are given as a sentence with ``{}`` and its
values, which are put together only for the report.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator, Mapping, Sequence, Set
from typing import Any, Final

import attrs
import msgspec

VALUE_CHARACTERS_MAX: Final = 110
STEPS_SHOWN: Final = 14
_BYTES_SHOWN: Final = 12


class History:
    """The last steps of a run."""

    def __init__(self) -> None:
        self._steps: deque[tuple[str, tuple[object, ...]]] = deque(maxlen=STEPS_SHOWN)

    def add(self, sentence: str, *values: object) -> None:
        """Remember a step, as in ``add("{} crashes", site)``. The values must not change afterwards."""
        self._steps.append((sentence, values))

    def lines(self) -> list[str]:
        """A sentence for each step, oldest first."""
        return [filled(sentence, values) for sentence, values in self._steps]


def filled(sentence: str, values: Sequence[object]) -> str:
    """The sentence with these values in place of its ``{}``."""
    return sentence.format(*map(described, values)) if values else sentence


def described(value: object) -> str:
    """A short form of a value: sets are sorted, fields with their default are left out, and a long text is cut."""
    text = _whole(value)
    return text if len(text) <= VALUE_CHARACTERS_MAX else f"{text[: VALUE_CHARACTERS_MAX - 3]}..."


def differences(found: object, due: object, name: str = "") -> Iterator[str]:
    """A line for each innermost field in which two values differ. ``name`` is what both are called."""
    if found == due:
        return
    prefix = f"{name}: " if name else ""
    if isinstance(found, Mapping) and isinstance(due, Mapping):
        for key in {**found, **due}:
            inner = f"{name}[{described(key)}]" if name else described(key)
            yield from differences(found.get(key, "nothing"), due.get(key, "nothing"), inner)
    elif type(found) is type(due) and (fields := _fields(found)):
        for field in fields:
            yield from differences(getattr(found, field), getattr(due, field), f"{name or type(due).__name__}.{field}")
    elif isinstance(found, Set | list | tuple) and isinstance(due, Set | list | tuple):
        extra = [each for each in found if each not in due]
        missing = [each for each in due if each not in found]
        if len(extra) == len(missing) == 1:
            yield from differences(extra[0], missing[0], name)
        elif extra or missing:
            yield from (f"{prefix}has {described(each)}, which is not due" for each in extra)
            yield from (f"{prefix}lacks {described(each)}" for each in missing)
        else:
            yield f"{prefix}{described(found)} instead of {described(due)}"
    else:
        yield f"{prefix}{described(found)} instead of {described(due)}"


def _whole(value: object) -> str:
    if isinstance(value, bytes | memoryview) and len(value) > _BYTES_SHOWN:
        return f"{len(value)} bytes"
    if isinstance(value, type):
        return value.__name__
    if fields := _fields(value):
        shown = [name for name, default in fields.items() if getattr(value, name) != default]
        return f"{type(value).__name__}({', '.join(f'{name}={_whole(getattr(value, name))}' for name in shown)})"
    if isinstance(value, Mapping):
        return "{" + ", ".join(f"{_whole(key)}: {_whole(each)}" for key, each in value.items()) + "}"
    if isinstance(value, Set):
        return "{" + ", ".join(sorted(map(_whole, value))) + "}"
    if type(value) in (list, tuple, deque):
        return "[" + ", ".join(map(_whole, value)) + "]"  # type: ignore[call-overload]
    return str(value)


def _fields(value: Any) -> dict[str, object]:
    """The fields of a record, with their defaults. A record with a text of its own, such as a message id, has none."""
    kind: Any = type(value)
    if kind.__str__ is not object.__str__:
        return {}
    if attrs.has(kind):
        return {field.name: field.default for field in attrs.fields(kind) if field.repr}
    if isinstance(value, msgspec.Struct):
        return {field.name: field.default for field in msgspec.structs.fields(value)}
    return dict.fromkeys(getattr(kind, "_fields", ()), attrs.NOTHING)
