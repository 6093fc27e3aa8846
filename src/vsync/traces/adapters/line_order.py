"""Refuses logs whose lines are not in the order in which they were printed.

The checker assumes that a process's lines are in the order of its events. It would report violations in a correct
system if a log is reversed, if its rotated files are numbered the other way, or if a copy of the log is read as well.
"""

import re
from itertools import pairwise
from typing import Final

import attrs

from vsync.errors import InputError
from vsync.traces.adapters.lines import Fields

FALLS_MIN: Final = 2
"""How often the timestamps must go backwards before a log counts as reversed.

Once is not enough, because the time may have passed midnight, or the clock may have been set.
"""
_DIGITS_TO_ZERO: Final = str.maketrans("123456789", "0" * 9)
_DATED: Final = re.compile(r"\[?\d{4}[-/]\d\d[-/]\d\d")
_JOIN: Final = "join the files from old to new, as with cat"


@attrs.define
class _Lines:
    """What `LineOrder` has seen of one process's lines: their log, the first line's origin, and their timestamps."""

    log: str
    origin: str
    spans: dict[str, tuple[str, str]] = attrs.Factory(dict)
    """The first and the last time in each file."""
    time: str = ""
    falls: int = 0
    has_risen: bool = False


class LineOrder:
    """Tracks the files and timestamps of each process's events, to detect logs that are reversed or given twice."""

    def __init__(self) -> None:
        self._lines: dict[str, _Lines] = {}

    def add(self, event: Fields, log: str) -> None:
        """Records an event that comes from the log `log`.

        Raises InputError if its process also has events in another log.
        """
        process, origin = event["process"], event["origin"]
        if (lines := self._lines.get(process)) is None:
            lines = self._lines[process] = _Lines(log, origin)
        if lines.log != log:
            raise InputError(
                f"{origin}: {process} also has events in another log, from {lines.origin} on, and their order is not "
                f"known: leave out a copy, or {_JOIN}"
            )
        if time := event.get("time"):
            lines.falls += _is_before(time, lines.time)
            lines.has_risen = lines.has_risen or _is_before(lines.time, time)
            lines.time, file = time, origin.rpartition(":")[0]
            lines.spans[file] = lines.spans.get(file, (time,))[0], time

    def refuse_reversed(self) -> None:
        """Raises InputError if a process's timestamps show that its lines, or its files, are ordered from new to
        old.
        """
        for process, lines in self._lines.items():
            for (older, (begin, _)), (newer, (_, end)) in pairwise(lines.spans.items()):
                if _DATED.match(end) and _is_before(end, begin):
                    raise InputError(f"{newer} ends before {older} begins, although its name says it is newer: {_JOIN}")
            if lines.falls >= FALLS_MIN and not lines.has_risen:
                raise InputError(
                    f"{lines.origin}: the timestamps of {process} run backwards from here on: export the log with its "
                    "oldest line first, as journalctl does without --reverse"
                )


def _is_before(time: str, other: str) -> bool:
    """Returns whether the timestamp `time` is earlier than `other`, comparing them as texts.

    The result is False if the two have different formats, that is, if they differ in anything but digits.
    """
    return time < other and time.translate(_DIGITS_TO_ZERO) == other.translate(_DIGITS_TO_ZERO)
