"""Puts rotated files back together, oldest first: `a.log.2.gz`, `a.log.1`, `a.log`.

A number after `.log` counts backwards in time, as with logrotate and Docker. A date, before or after `.log`, counts
forwards, and so does a number after the date.
"""

import re
from collections.abc import Sequence
from itertools import pairwise
from typing import Final, NamedTuple

from vsync.errors import InputError

_COMPRESSED: Final = re.compile(r"\.(gz|zst|bz2|xz)$", re.IGNORECASE)
_DATE: Final = r"[-._](?P<date>(?:19|20)\d\d-?[01]\d-?[0-3]\d(?:[-._T]?\d{1,12}){0,5})"
_DATED: Final = re.compile(rf"(?P<stem>.+?){_DATE}(?P<suffix>\.[A-Za-z]+)?")
_NUMBERED: Final = re.compile(r"(?P<stem>.+\.[A-Za-z]+)\.(?P<number>\d{1,6})")


class LogFile(NamedTuple):
    """One file of a rotated log. `after_gap` is true if the files' numbers show that the previous file is missing."""

    path: str
    after_gap: bool = False


class _SortKey(NamedTuple):
    """The sort key of a rotated file, derived from its name. Older files sort first."""

    is_undated: bool
    date: tuple[int, ...]
    age: int
    """The negated number of the file, such as -2 for `a.log.2`.

    It is 1 for the current file, and 0 for a dated file.
    """


def series_of(paths: Sequence[str]) -> list[list[LogFile]]:
    """Groups rotated files by the log that they belong to, and sorts each group from old to new.

    Raises InputError if two files are the same part of a log, such as `a.log.1` and `a.log.1.gz`.
    """
    logs: dict[str, list[tuple[_SortKey, str]]] = {}
    for path in dict.fromkeys(paths):
        name, place = _parsed(path)
        logs.setdefault(name, []).append((place, path))
    series = []
    for files in map(sorted, logs.values()):
        series.append([LogFile(files[0][1])])
        for (before, older), (place, path) in pairwise(files):
            if before == place:
                raise InputError(f"{older} and {path} are the same part of a log: leave one of them out")
            series[-1].append(LogFile(path, after_gap=before.is_undated and min(place.age, 0) - before.age > 1))
    return series


def unrotated(path: str) -> str:
    """Returns the name that a file had before it was rotated and compressed."""
    return _parsed(path)[0]


def _parsed(path: str) -> tuple[str, _SortKey]:
    name = _COMPRESSED.sub("", path)
    if dated := _DATED.fullmatch(name):
        return dated["stem"] + (dated["suffix"] or ""), _SortKey(
            False, (*map(int, re.findall(r"\d+", dated["date"])),), 0
        )
    if numbered := _NUMBERED.fullmatch(name):
        return numbered["stem"], _SortKey(True, (), -int(numbered["number"]))
    return name, _SortKey(True, (), 1)
