"""How a log ends: the end mark, and what its absence means.

A reader cannot tell from the events whether a log is whole. So a writer promises in its header (`marks_end`) that its
last line will be an *end mark*, or a mark that the log continues in a next part. That gives three cases:

- The log has its end mark, and is whole. If it made no promise, it is checked as it stands, but it does not *show its
  end*, so a violation that further lines would explain is undecided (`vsync.check.cut_logs`).
- The promised mark is missing. The writer was killed, or the file was copied while it grew. The log *ends early*:
  events may be missing, and their absence violates nothing.
- Something shows that there was more: half a line, half a compressed stream, or a mark without the next part. The log
  ends early and has *lost* events, so the check is undecided as well.

This module finds out which case applies. `vsync.check.normalized` works out what the missing events may explain.
"""

from collections.abc import Collection
from typing import Any, Final

import msgspec

from vsync.errors import InputError
from vsync.traces.format import END_OF_LOG, NEXT_PART, Header, TraceReader

EARLY_ENDS: Final = "early ends"
"""In the configuration of a trace that is made of several logs: an `EarlyEnd` for each of those that ends early."""
WITHOUT_MARKS: Final = "logs without end marks"
"""In the configuration of a trace that is made of several logs: the running processes of those that promise no mark."""
ORIGIN: Final = "origin"
"""The field of an event that was taken from another log. The end mark of its file says nothing about that log."""
SITE: Final = "site"
"""In the configuration of a node's log: its site. The name of each of its processes begins with that of the site."""
NODE: Final = "node"
"""In the configuration of a node's log: its address, which stays the same when it restarts or forms a new cluster."""


class EarlyEnd(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """A log whose last events may be missing.

    Attributes:
        log: The name of its file. It is empty for the file that is being checked.
        processes: Its processes that were still running at its end. None stands for all processes of the trace.
        site: The site that wrote it, if a node did.
        lost: A phrase that says what is missing, if the log is known to have lost events.
        truncated: Whether the file stops in the middle of a line or of its compressed stream.
        clock: The logical time of its last line, if it has protocol steps.
    """

    log: str = ""
    processes: tuple[str, ...] | None = None
    site: str = ""
    lost: str = ""
    truncated: bool = False
    clock: int = 0

    def would_have(self, process: str) -> bool:
        """Says whether the events of a process belong into this log, even if it ends before the first of them."""
        return bool(self.site) and process.startswith(f"{self.site}.")


def end_mark(process: str | int = "log", *, is_continued: bool = False) -> dict[str, Any]:
    """Returns the last line of a log. It has the form of an ordinary mark."""
    return {"event": "mark", "process": process, "label": NEXT_PART if is_continued else END_OF_LOG}


def end_of(reader: TraceReader, log: str = "", *, is_last: bool = True) -> EarlyEnd | None:
    """Returns how a log that has been read to its end falls short, or None if it is whole.

    `log` is its name. `is_last` is false if another log follows in the same file, so that it is the one that is cut.
    """
    of_log = f" of {log}" if log else ""
    truncated = is_last and reader.truncated
    if truncated and reader.is_stream_cut:
        lost = f"the compressed data{of_log} is cut off"
    elif truncated:
        lost = f"the last line{of_log} is cut off"
    elif reader.end_label == NEXT_PART:
        lost = f"the next part{of_log} is missing"
    elif reader.header.marks_end and reader.end_label != END_OF_LOG:
        lost = ""
    else:
        return None
    return EarlyEnd(log=log, site=str(reader.header.configuration.get(SITE, "")), lost=lost, truncated=truncated)


def listed_ends(header: Header, name: str) -> tuple[EarlyEnd, ...]:
    """Returns the early ends that the header of the trace `name` lists. Raises InputError if they are malformed."""
    try:
        return msgspec.convert(header.configuration.get(EARLY_ENDS, ()), tuple[EarlyEnd, ...])
    except msgspec.ValidationError as problem:
        raise InputError(f'{name}: "{EARLY_ENDS}" in the header is invalid ({problem}): merge the logs again') from None


def without_marks(header: Header) -> Collection[str] | None:
    """Returns the processes that a joined trace lists as having logs without end marks; None if it has no such list."""
    names = header.configuration.get(WITHOUT_MARKS)
    return {*map(str, names)} if isinstance(names, list) else None


def listing(ends: list[EarlyEnd]) -> dict[str, Any]:
    """Returns the part of a configuration that lists these ends."""
    return {EARLY_ENDS: msgspec.to_builtins(ends)} if ends else {}
