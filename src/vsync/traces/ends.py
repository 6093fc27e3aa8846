"""Finds out whether a log is complete, by its end marker.

The events alone do not show whether a log is complete. So a writer can promise in its header (`marks_end`) that its
last line will be an *end marker*, or a marker that says that the log continues in a next part. There are four cases:

- The log has its end marker, and is complete.
- The log has promised no marker. It is checked as it stands, but a violation that further lines would explain is
  undecided (`vsync.check.cut_logs`).
- The promised marker is missing. The writer was killed, or the file was copied while it grew. The log *ends early*:
  events may be missing, and their absence violates nothing.
- Something shows that there was more: half a line, half a compressed stream, or a marker without the next part. The log
  ends early and has *lost* events, so the check is undecided as well.

This module finds out which case applies. `vsync.check.normalized` works out what the missing events may explain.
"""

from collections.abc import Collection
from typing import Any, Final

import msgspec

from vsync.errors import InputError
from vsync.traces.format import END_OF_LOG, NEXT_PART, Header, TraceReader

EARLY_ENDS: Final = "early ends"
"""A key in the header's configuration of a joined trace. It lists an `EarlyEnd` for each log that ends early."""
WITHOUT_MARKS: Final = "logs without end marks"
"""A key in a joined trace's configuration. It lists the running processes whose logs promise no end marker."""
ORIGIN: Final = "origin"
"""The field that gives the original file and line of an event that was copied or imported from another log.

The end marker of the new file does not show that the original log was complete.
"""
SITE: Final = "site"
"""A key in the configuration of a node's log. It names the site, which is also the prefix of its processes' names."""
NODE: Final = "node"
"""A key in the configuration of a node's log. It gives the node's address, which survives restarts and new clusters."""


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
        """Returns whether `process` belongs to the site that wrote this log, even if the log has none of its events."""
        return bool(self.site) and process.startswith(f"{self.site}.")


def end_mark(process: str | int = "log", *, is_continued: bool = False) -> dict[str, Any]:
    """Returns the JSON object of an end marker, the last line of a log, which has the form of an ordinary `mark` event.

    With `is_continued`, the marker says that the log continues in the next rotated file.
    """
    return {"event": "mark", "process": process, "label": NEXT_PART if is_continued else END_OF_LOG}


def end_of(reader: TraceReader, log: str = "", *, is_last: bool = True) -> EarlyEnd | None:
    """Returns an `EarlyEnd` if the log that `reader` has just finished is truncated or lacks its promised end marker.

    Otherwise the result is None. `log` is the name of the log, for messages. Pass `is_last=False` if another log
    follows in the same file, because a truncation of the file then affects only that later log.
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
    """Returns the logs that end early, as the header of a joined trace lists them.

    Raises InputError, which mentions the trace's `name`, if the list is malformed.
    """
    try:
        return msgspec.convert(header.configuration.get(EARLY_ENDS, ()), tuple[EarlyEnd, ...])
    except msgspec.ValidationError as problem:
        raise InputError(f'{name}: "{EARLY_ENDS}" in the header is invalid ({problem}): merge the logs again') from None


def without_marks(header: Header) -> Collection[str] | None:
    """Returns the processes whose logs promised no end marker, according to the header of a joined trace.

    Returns None if the header has no such list.
    """
    names = header.configuration.get(WITHOUT_MARKS)
    return {*map(str, names)} if isinstance(names, list) else None


def listing(ends: list[EarlyEnd]) -> dict[str, Any]:
    """Returns the entry for a header's `configuration` that lists these early ends, or an empty dict if there are
    none.
    """
    return {EARLY_ENDS: msgspec.to_builtins(ends)} if ends else {}
