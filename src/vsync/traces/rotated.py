"""Puts the parts of a node's rotated trace together again, as far as they are still there.

The header of each part names its log and its number. A further part begins with *restated* lines: a gap, the current
views, and another gap. They stand in for the earlier parts, and are left out if the previous part is there.
If no earlier part is, only the views are kept: the header says that the beginning is missing.

Every part is declared `incomplete`, because rotation removes the oldest ones. But a log that has its parts from the
first on has no gap, and a missing later part shows in the end mark of the one before it (`vsync.traces.ends`). So the
declaration counts only for a log that lacks a part, or whose parts promise no end marks, as in early releases.
A missing first part is known to be lost only if the header says that the node removes none.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import Final

import attrs
import msgspec

from vsync.errors import InputError
from vsync.traces.format import Header, Installed, ServiceEvent, open_trace

ROTATED: Final = "rotated"
"""In the configuration of a part: the name of its `log`, and the number of the `part`."""
RESTATED: Final = "restated"
"""The field that marks a restated line."""
WITH_GAPS: Final = "logs with gaps"
"""In the configuration of a trace that is joined from `incomplete` parts: the processes that lack more than an end."""
ENDING_EARLY: Final = "logs ending early"
"""In the configuration of a joined trace: how many logs lack a part, or are declared incomplete and have no events."""
RESTATES: Final = "restates views"
"""In the configuration of an imported trace: true if the system logs a view again while it is in that view."""
LATE_STARTS: Final = "late starts"
"""In the configuration of a trace that is joined from parts: a `LateStart` for each log that lacks its first part."""
REMOVES: Final = "removes old logs"
"""In the configuration of a trace that is joined from parts: true if a node may have removed whole logs."""


class Part(msgspec.Struct, frozen=True):
    """The name of a log, and the number of one of its parts. `keeps_all` says that the node removes no old parts."""

    log: str
    part: int
    keeps_all: bool = False


class LateStart(msgspec.Struct, frozen=True):
    """The first `file` that is left of a rotated log. `is_lost` says that its node did not remove the earlier ones."""

    file: str
    is_lost: bool


def late_starts(header: Header, name: str) -> tuple[LateStart, ...]:
    """Returns the logs of the trace `name` that lack their first part. Raises InputError if the header is malformed."""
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
    """Says whether this is the header of a part."""
    return part_of(header) is not None


def has_parts(header: Header) -> bool:
    """Says whether an `incomplete` header is that of a part, or of a trace that is joined from parts."""
    return is_rotated(header) or WITH_GAPS in header.configuration


def restates_views(header: Header) -> bool:
    """Says whether a log that begins late may begin with a view that its process has installed some time before."""
    return has_parts(header) or ENDING_EARLY in header.configuration or RESTATES in header.configuration


def may_lack_logs(header: Header) -> bool:
    """Says whether rotation may have removed a whole log, which a node wrote before it was restarted."""
    part = part_of(header)
    return not part.keeps_all if part else REMOVES in header.configuration


def as_declared(header: Header, *, is_joined: bool = False) -> Header:
    """Returns a header without its `incomplete`, if it is that of a part whose losses show in another way.

    The end marks show what follows a part. What precedes it is nothing for the first, and known if it `is_joined`.
    """
    part = part_of(header)
    if part and header.incomplete is True and header.marks_end and (part.part == 1 or is_joined):
        return attrs.evolve(header, incomplete=None)
    return header


def logs_with_gaps(header: Header) -> tuple[str, ...] | None:
    """Returns the processes whose logs may lack more than their end, given an `incomplete` header; None for all."""
    if WITH_GAPS in header.configuration:
        try:
            return msgspec.convert(header.configuration[WITH_GAPS], tuple[str, ...])
        except msgspec.ValidationError:
            return None
    return () if (part := part_of(header)) and part.part == 1 else None


def in_order(files: Sequence[tuple[str, Path]]) -> list[tuple[str, Path]]:
    """Returns the named files with the parts of each log in order. Files that are no parts keep their order."""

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
    """Follows the parts of all logs, and says which of their events are new."""

    def __init__(self) -> None:
        self._parts: dict[tuple[str | None, str], int] = {}  # by run and log
        self._views: dict[tuple[str, str], int] = {}
        self._continues = self._begins = False
        self._log: str | None = None  # of the current file, if it is a part
        self._log_of: dict[str, str] = {}  # by process
        self._lacking_parts: set[str] = set()

    def is_next(self, header: Header) -> bool:
        """Says whether this is the header of the part that directly follows the last one of its log."""
        part = part_of(header)
        return part is not None and part.part == self._parts.get((header.run, part.log), 0) + 1

    def begin(self, header: Header, *, after_loss: bool) -> None:
        """Takes the header of the next file; `after_loss` says that events of its log are missing before it.

        Raises InputError if it is a part that comes again, or too late.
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
        """Takes the next event, and says whether the earlier parts lack it."""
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
        """How many logs lack a part before their last one."""
        return len(self._lacking_parts)

    def with_gaps(self) -> list[str]:
        """Returns the processes of the logs that lack a part before their last one."""
        return [process for process, log in self._log_of.items() if log in self._lacking_parts]


def part_of(header: Header) -> Part | None:
    """Returns which part has this header, if it is that of a part."""
    try:
        return msgspec.convert(header.configuration.get(ROTATED), Part)
    except msgspec.ValidationError:
        return None
