"""Fits lines and tables to the width of the screen: lines are broken between words, and names are never cut.

A name that is longer than a line stays whole, and the terminal breaks it, so it can still be copied.
"""

import os
import re
import shlex
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from rich.cells import cell_len
from rich.console import Console
from rich.measure import Measurement
from rich.table import Table
from rich.text import Text

ROWS_MAX = 22
"""The largest number of rows of an answer: with the command and the next prompt, it fills a terminal of 24 rows."""
SIGNS: Final = {code: 0x2400 + code for code in range(0x20) if chr(code) not in "\n\t"} | dict.fromkeys(
    (0x7F, *range(0x80, 0xA0), *range(0x202A, 0x202F), *range(0x2066, 0x206A)), 0xFFFD
)
"""The visible signs for control characters: their pictures in Unicode, or U+FFFD."""
BESIDE = "  "
"""The separator of columns in a line. A broken line continues below its last column."""


def command(*words: object) -> str:
    """Returns a command to type, with quotes around names that need them."""
    typed = [str(word) for word in words]
    return subprocess.list2cmdline(typed) if os.name == "nt" else shlex.join(typed)


def visible(text: str) -> str:
    """Returns the text with a visible sign for each character that would move the cursor or reverse the line."""
    return text.translate(SIGNS)


def counted(number: int, what: str) -> str:
    """Returns a number with its noun in the singular or plural."""
    if number != 1:
        what = f"{what[:-1]}ies" if what.endswith("y") else f"{what}es" if what.endswith(("s", "sh")) else f"{what}s"
    return f"{number} {what}"


def models_as_expected(wrong: Sequence[str], number: int) -> str:
    """Returns a sentence that names the models with a wrong result, or says that all are as expected."""
    if wrong:
        return f"Not as expected: {', '.join(wrong)} ({len(wrong)} of {counted(number, 'model')})."
    return "The model is as expected." if number == 1 else f"All {number} models are as expected."


def wrapped(text: Text, width: int) -> Iterator[Text]:
    """Yields the lines of a text, broken between words to fit the width, unless the text must not be broken."""
    if text.no_wrap:
        yield text
        return
    for line in text.split("\n", allow_blank=True):
        yield from _broken(line, width)


def rows(text: Text, width: int) -> int:
    """Returns the number of rows that the text takes on a screen."""
    lines = (line for piece in wrapped(text, width) for line in piece.plain.split("\n"))
    return sum(max(1, -(-cell_len(line) // width)) for line in lines)


def suggested(commands: Mapping[str, str], width: int) -> Text:
    """Returns commands to type, each with a description beside it, or below it if the command is long."""
    longest = max(map(cell_len, commands))
    fits = all(len(BESIDE) + longest + 2 * len(BESIDE) + len(what) <= width for what in commands.values())
    text = Text(no_wrap=True)
    for typed, what in commands.items():
        text.append(f"{BESIDE}{typed}", style="bold")
        gap = " " * (longest - cell_len(typed)) + 2 * BESIDE if fits else f"\n{3 * BESIDE}"
        text.append(f"{gap}{what}\n", style="dim")
    text.rstrip()
    return text


def _broken(line: Text, width: int) -> Iterator[Text]:
    if cell_len(line.plain) <= width:
        yield line
        return
    indent = _indent(line.plain, width)
    ends: list[int] = []
    start, room, last = 0, width, 0
    for word in re.finditer(r"\S+", line.plain):
        if last > start and cell_len(line.plain[start : word.end()]) > room and word.start() > indent:
            ends += [last, word.start()]
            start, room = word.start(), width - indent
        last = word.end()
    pieces = line.divide(ends)
    yield pieces[0]
    yield from (Text(" " * indent).append_text(piece) for piece in pieces[2::2])


def _indent(plain: str, width: int) -> int:
    """Returns the column at which a broken line continues."""
    start = len(plain) - len(plain.lstrip())
    if plain[start : start + 2] in ("- ", "* "):
        return start + 2
    columns = [found.end() for found in re.finditer(r"\S {2,}(?=\S)", plain) if found.end() <= width // 2]
    return columns[-1] if columns else start and start + len(BESIDE)


def fit(table: Table, console: Console) -> None:
    """Sets the widths of a table's columns: each is at least as wide as its longest word."""
    room = console.options.update(width=10_000)
    ranges = [
        Measurement(max(each.minimum for each in cells), max(each.maximum for each in cells))
        for cells in (
            [Measurement.get(console, room, cell) for cell in (column.header, *column.cells)]
            for column in table.columns
        )
    ]
    beside = len(ranges) + 1 if table.box else 0
    padding = sum(table.padding[place] for place in (1, 3)) * len(ranges)
    widths = _shared(ranges, console.width - beside - padding)
    for column, width in zip(table.columns, widths, strict=True):
        column.width = width
    table.width = sum(widths) + beside + padding


def _shared(ranges: Sequence[Measurement], room: int) -> list[int]:
    """Returns widths that fit the room if possible; spare room goes to the columns that lack most."""
    widths = [each.minimum for each in ranges]
    left = room - sum(widths)
    while left > 0:
        lacking = [place for place, each in enumerate(ranges) if widths[place] < each.maximum]
        if not lacking:
            break
        narrowest = min(lacking, key=lambda place: widths[place])
        widths[narrowest] += 1
        left -= 1
    return widths
