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
"""The advice that a built-in importer adds to its error if a log has no output of the client program that it
expects.
"""

Fields = dict[str, Any]


@attrs.define
class Skipped:
    """Counts the lines that an import has left out although they may be events. `first` is the first one's origin."""

    count: int = 0
    first: str = ""

    def add(self, origin: str) -> None:
        """Counts one skipped line. `origin` is its file and line number."""
        self.count, self.first = self.count + 1, self.first or origin


def raw_lines_of(log: str) -> Iterator[tuple[str, bytes]]:
    """Yields each line of a log file as (origin, bytes), where the origin is a text such as "a.log:12".

    The bytes include the line break, if there is one. The file name "-" means standard input.
    """
    name = "standard input" if log == STANDARD_STREAM else log
    try:
        with contextlib.nullcontext(sys.stdin.buffer) if log == STANDARD_STREAM else open(log, "rb") as file:
            for number, raw in enumerate(limited_lines(as_utf8(file, name), name), start=1):
                yield f"{name}:{number}", raw
    except unreadable() as problem:
        reason = getattr(problem, "strerror", None) or problem
        raise InputError(f"{name}: cannot read the log: {reason}") from None


def lines_of(log: str) -> Iterator[tuple[str, str]]:
    """Yields each line of a log file as (origin, text), where the origin is the file and line number."""
    return ((origin, utf8_text(raw)) for origin, raw in raw_lines_of(log))
