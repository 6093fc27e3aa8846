"""Reads the lines of a text log, whatever its encoding or compression."""

import contextlib
import sys
from collections.abc import Iterator
from typing import Any, Final

import attrs

from vsync.errors import InputError
from vsync.files.text_files import utf8_text
from vsync.traces.decoding import as_utf8, unreadable
from vsync.traces.files import limited_lines
from vsync.traces.format import STANDARD_STREAM

OWN_LOGS: Final = "For the log that a server writes by itself, write a pattern file (docs/guides/other-systems.md)"
"""What an importer adds if it finds nothing of its client in a log."""

Fields = dict[str, Any]


@attrs.define
class Skipped:
    """How many lines may be events but were left out, and the origin of the first."""

    count: int = 0
    first: str = ""

    def add(self, origin: str) -> None:
        """Counts a line."""
        self.count, self.first = self.count + 1, self.first or origin


def raw_lines_of(log: str) -> Iterator[tuple[str, bytes]]:
    """Yields the origin and the bytes of each line, including its line break if it has one; "-" is standard input."""
    name = "standard input" if log == STANDARD_STREAM else log
    try:
        with contextlib.nullcontext(sys.stdin.buffer) if log == STANDARD_STREAM else open(log, "rb") as file:
            for number, raw in enumerate(limited_lines(as_utf8(file, name), name), start=1):
                yield f"{name}:{number}", raw
    except unreadable() as problem:
        reason = getattr(problem, "strerror", None) or problem
        raise InputError(f"{name}: cannot read the log: {reason}") from None


def lines_of(log: str) -> Iterator[tuple[str, str]]:
    """Yields the same as text."""
    return ((origin, utf8_text(raw)) for origin, raw in raw_lines_of(log))
