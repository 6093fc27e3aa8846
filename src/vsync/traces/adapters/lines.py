"""The lines of a log in text, however it is saved."""

from collections.abc import Iterator
from typing import Any

from vsync.errors import InputError
from vsync.traces.saved import opened, unreadable

Fields = dict[str, Any]


def lines_of(log: str) -> Iterator[tuple[str, str]]:
    """Each line with its origin, and with its end if it has one."""
    try:
        with opened(log) as file:
            for number, raw in enumerate(file, start=1):
                yield f"{log}:{number}", raw.decode("utf-8-sig", errors="backslashreplace")
    except unreadable() as problem:
        reason = getattr(problem, "strerror", None) or problem
        raise InputError(f"{log}: expected a log that can be read, but: {reason}: name another") from None
