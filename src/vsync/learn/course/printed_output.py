"""Keeps what a student's store prints, on either stream, for the report of a failing run."""

from __future__ import annotations

import contextlib
import io
import sys
from collections.abc import Iterator
from typing import Any, Final

from vsync.conform.processes import STDERR_BYTES_MAX


class _Recorder(io.RawIOBase):
    """Keeps the end of what is written, and passes it on to the grader, which shows it if the worker is killed."""

    def __init__(self) -> None:
        self.kept = bytearray()
        self.passes_on = True

    def writable(self) -> bool:
        return True

    def fileno(self) -> int:
        return 2

    def write(self, data: Any) -> int:
        self.kept += data
        del self.kept[:-STDERR_BYTES_MAX]
        if self.passes_on:
            with open(self.fileno(), "wb", closefd=False) as errors:
                errors.write(data)
        return len(data)


_RECORDER: Final = _Recorder()
_STREAM: Final = io.TextIOWrapper(_RECORDER, "utf-8", "backslashreplace", line_buffering=True)  # type: ignore[type-var]
"""It is the same for all runs and stages, since a handler of `logging` keeps the stream that it has found at first."""


@contextlib.contextmanager
def recording() -> Iterator[None]:
    """Record standard output and standard error during the block."""
    take_printed()
    _RECORDER.passes_on = True
    with contextlib.redirect_stdout(_STREAM), contextlib.redirect_stderr(_STREAM):
        yield


def take_printed() -> str:
    """Return what was printed since the last call."""
    _STREAM.flush()
    text = _RECORDER.kept.decode(errors="replace")
    _RECORDER.kept.clear()
    return text


def print_last(*lines: str) -> None:
    """Give the grader these lines, and nothing after them in this block, so that a loop that prints hides nothing."""
    _RECORDER.passes_on = False
    print(*lines, sep="\n", file=sys.__stderr__, flush=True)
