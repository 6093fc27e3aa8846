"""The grades of a class as a CSV file."""

from __future__ import annotations

import csv
import io
import re
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from vsync.learn.course.copies import readable
from vsync.learn.course.grading import Grade
from vsync.learn.course.stages import Assignment

_MONTHS: Final = "jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec"
_CONVERTED: Final = re.compile(rf"(true|false|({_MONTHS})[a-z]*[-/., ]*\d[-/., \d]*)\s*", re.IGNORECASE)
_INNER_SIGN: Final = re.compile(r"(?<=\W)(?!(?<=\w ). )(?=[=+\-@\uff1d\uff0b\uff0d\uff20])")
"""The place before a sign that would start a formula if the character before it were the separator.

A sign that stands alone after a word, as in "Week 1 - Ada", would be a cell by itself, and so starts nothing.
"""


def as_csv(assignment: Assignment, grades: Sequence[Grade], seed: int) -> bytes:
    """Return a row for each grade. The byte order mark tells Excel that the file is in UTF-8."""
    text = io.StringIO()
    rows = csv.writer(text, quoting=csv.QUOTE_NONNUMERIC)
    stages = [f"stage {number + 1}" for number in range(len(assignment.stages))]
    rows.writerow(["name", "points", "of", *stages, "seed", "first failure"])
    for grade in grades:
        points = [grade.points, assignment.points, *map(grade.points_of, grade.stages)]
        rows.writerow([as_text(grade.name), *points, seed, as_text(grade.first_failure)])
    return text.getvalue().encode("utf-8-sig", errors="replace")


def has_other_content(path: Path) -> bool:
    """Return whether this is a file with something other than grades, even as a spreadsheet may have saved them."""
    if not path.is_file():
        return False
    with path.open("rb") as file:
        start = file.read(100)
    return bool(start.strip()) and not re.match(rb"\W*name\W+points\W", start)


def as_text(cell: str) -> str:
    """Put an apostrophe before what a spreadsheet would take for a formula, a number, a date or a truth value.

    Where a spreadsheet splits the rows at another character, as Excel does at semicolons in much of Europe, it ignores
    our quotes. So a sign inside the text gets an apostrophe too.

    A student number stays as it is, since a grade book matches rows by it.
    """
    if cell.isascii() and cell.isdigit():
        return cell
    cell = "".join(character if character.isprintable() else " " for character in readable(cell))
    cell = _INNER_SIGN.sub("'", cell)
    return f"'{cell}" if cell and (not cell[0].isalpha() or _CONVERTED.fullmatch(cell)) else cell
