"""Reassembles the files (*parts*) of a node's rotated trace, as far as they still exist.

The header of each part names its log, and gives the part's number. Each part after the first begins with *restated*
lines: a gap, the current views, and another gap. These lines stand in for the earlier parts, and are dropped if the
previous part is present. If no earlier part is present, only the views are kept, and the header says that the beginning
is missing.

Every part declares itself `incomplete`, because rotation removes the oldest parts. But a log that has all its parts
from the first on has no gap. And if a later part is missing, the end marker of the part before it shows that
(`vsync.traces.ends`). So the declaration counts only for a log that lacks a part, or whose parts promise no end
markers, as in early releases.

A missing first part counts as lost only if the header says that the node never removes parts.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import Final

import attrs
import msgspec

from vsync.errors import InputError
from vsync.traces.format import Header, Installed, ServiceEvent, open_trace

ROTATED: Final = "rotated"
"""A key in the header's configuration of a rotated file.

Its value is a `Part`: the log's name and the file's number.
"""
RESTATED: Final = "restated"
"""The field that flags a line at the beginning of a rotated file as only a summary of the earlier files."""
WITH_GAPS: Final = "logs with gaps"
"""A key in the configuration of a trace joined from rotated files.

It lists the processes that lack more than an end.
"""
ENDING_EARLY: Final = "logs ending early"
"""A key in a joined trace's configuration.

It counts the logs that lack a part, or are empty and declared incomplete.
"""
RESTATES: Final = "restates views"
"""A key in an imported trace's configuration.

It is true if the system may log a view again while it is in that view.
"""
LATE_STARTS: Final = "late starts"
"""A key in a joined trace's configuration. It lists a `LateStart` for each rotated log that lacks its first part."""
REMOVES: Final = "removes old logs"
"""A key in a joined trace's configuration. It is true if a node's rotation may have removed whole logs."""


class Part(msgspec.Struct, frozen=True):
    """Identifies one file of a rotated log, by the name of the `log` and the number of the `part`, from 1.

    `keeps_all` is true if the node never removes old parts.
    """

    log: str
    part: int
    keeps_all: bool = False


class LateStart(msgspec.Struct, frozen=True):
    """A rotated log whose first part is missing. `file` is the earliest file that remains.

    `is_lost` is true if the node never removes old parts, so that the earlier files must have been lost.
    """

    file: str
    is_lost: bool


def late_starts(header: Header, name: str) -> tuple[LateStart, ...]:
    """Returns a `LateStart` for each rotated log whose beginning is missing from the trace with this header.

    `name` is the trace's file name. Raises InputError if the header is malformed.
    """
    if LATE_STARTS in header.configuration:
        try:
            return msgspec.convert(header.configuration[LATE_STARTS], tuple[LateStart, ...])
        except msgspec.ValidationError as problem:
            raise InputError(
                f'{name}: "{LATE_STARTS}" in the header is invalid ({problem}): merge the logs again'
            ) from None
    part = part_of(header)
    return (LateStart(name, part.keeps_all),) if part and part.part > 1 else ()


def is_rotated(header: Header) -> bool:
    """Returns whether `header` belongs to one file (part) of a node's rotated trace."""
    return part_of(header) is not None


def has_parts(header: Header) -> bool:
    """Returns whether a header is declared `incomplete` because of rotation.

    That is so for a rotated file, and for a trace that was joined from rotated files with gaps.
    """
    return is_rotated(header) or WITH_GAPS in header.configuration


def restates_views(header: Header) -> bool:
    """Returns whether the trace with this header may have install events that only repeat a process's current view.

    For example, a rotated log file begins with such an event. The process really installed the view earlier, and may
    have delivered messages in it since. So a checker must not take the event for the beginning of the view.
    """
    return has_parts(header) or ENDING_EARLY in header.configuration or RESTATES in header.configuration


def may_lack_logs(header: Header) -> bool:
    """Returns whether rotation may have deleted a whole log of this trace, one that a node wrote before a restart."""
    part = part_of(header)
    return not part.keeps_all if part else REMOVES in header.configuration


def as_declared(header: Header, *, is_joined: bool = False) -> Header:
    """Returns `header`, but without the flag `incomplete` if a rotated file has that flag only as a precaution.

    Every rotated file is declared incomplete. The flag is not needed if missing files would be detected anyway. A
    missing later file is detected by the end marker. An earlier file cannot be missing if this is the first, and is
    detected by the caller if `is_joined` is true.
    """
    part = part_of(header)
    if part and header.incomplete is True and header.marks_end and (part.part == 1 or is_joined):
        return attrs.evolve(header, incomplete=None)
    return header


def logs_with_gaps(header: Header) -> tuple[str, ...] | None:
    """Returns the processes whose logs may lack events at their beginning or in their middle, and not only at their
    end.

    `header` must be declared `incomplete`. None means that this may apply to all processes.
    """
    if WITH_GAPS in header.configuration:
        try:
            return msgspec.convert(header.configuration[WITH_GAPS], tuple[str, ...])
        except msgspec.ValidationError:
            return None
    return () if (part := part_of(header)) and part.part == 1 else None


def in_order(files: Sequence[tuple[str, Path]]) -> list[tuple[str, Path]]:
    """Sorts (name, path) pairs so that the rotated files of each log come in the order of their part numbers.

    Files that are not rotated keep their relative order.
    """

    def number(file: tuple[str, Path]) -> int:
        if not file[1].is_file():  # a pipe can be read only once
            return 1
        try:
            with open_trace(file[1]) as reader:
                part = part_of(reader.header)
        except InputError:  # the error comes again when the file is read
            return 1
        return part.part if part else 1

    return sorted(files, key=number)


class Continuity:
    """Tracks the rotated files (parts) of all logs while they are joined, to find missing parts and repeated events."""

    def __init__(self) -> None:
        self._parts: dict[tuple[str | None, str], int] = {}  # by run and log
        self._views: dict[tuple[str, str], int] = {}
        self._continues = self._begins = False
        self._log: str | None = None  # of the current file, if it is a part
        self._log_of: dict[str, str] = {}  # by process
        self._lacking_parts: set[str] = set()

    def is_next(self, header: Header) -> bool:
        """Returns whether `header` belongs to the part that directly follows the last part read of the same rotated
        log.
        """
        part = part_of(header)
        return part is not None and part.part == self._parts.get((header.run, part.log), 0) + 1

    def begin(self, header: Header, *, after_loss: bool) -> None:
        """Processes the header of the next file. `after_loss` says that the end of the log's previous part is missing.

        Raises InputError if the file is a part of a rotated log that comes twice, or out of order.
        """
        self._continues = self._begins = False
        self._log = None
        if part := part_of(header):
            previous = self._parts.get((header.run, part.log), 0)
            if part.part <= previous:
                raise InputError(
                    f"part {part.part} of a rotated trace comes after its part {previous}: "
                    "name each part once, as a file of its own"
                )
            self._continues, self._begins = self.is_next(header) and not after_loss, not previous
            self._log, self._parts[header.run, part.log] = part.log, part.part
            if not self._continues:
                self._lacking_parts.add(part.log)

    def is_new(self, event: ServiceEvent, *, restated: bool) -> bool:
        """Processes the next event, and returns whether it belongs in the joined trace.

        `restated` is true for a line with which a rotated file summarizes the earlier files. Such a line is dropped if
        it adds nothing to the files that were already read.
        """
        if self._log is not None:
            self._log_of[event.process] = self._log
        if restated and self._continues:
            return False
        if isinstance(event, Installed):
            if restated and self._views.get((event.process, event.group)) == event.view.id:
                return False
            self._views[event.process, event.group] = event.view.id
            return True
        return not (restated and self._begins)

    @property
    def logs_lacking_parts(self) -> int:
        """The number of rotated logs that lack events before their last file, for example because a file is missing."""
        return len(self._lacking_parts)

    def with_gaps(self) -> list[str]:
        """Returns the processes of the rotated logs that lack events before their last file."""
        return [process for process, log in self._log_of.items() if log in self._lacking_parts]


def part_of(header: Header) -> Part | None:
    """Returns the log and the part number from the header of a rotated file, or None if the file is not rotated."""
    try:
        return msgspec.convert(header.configuration.get(ROTATED), Part)
    except msgspec.ValidationError:
        return None
