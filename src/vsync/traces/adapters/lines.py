"""Reads the lines of a text log, whatever its encoding or compression."""

from collections.abc import Iterator
from typing import Any

from vsync.errors import InputError
from vsync.traces.files import opened, unreadable

Fields = dict[str, Any]


def lines_of(log: str) -> Iterator[tuple[str, str]]:
    """Yields the origin and the text of each line, including its line break if it has one."""
    try:
        with opened(log) as file:
            for number, raw in enumerate(file, start=1):
                yield f"{log}:{number}", raw.decode("utf-8-sig", errors="backslashreplace")
    except unreadable() as problem:
        reason = getattr(problem, "strerror", None) or problem
        raise InputError(f"{log}: cannot read the log: {reason}") from None
