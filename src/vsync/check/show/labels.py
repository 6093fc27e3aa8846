"""The words of a diagram, and how they are broken into lines that fit a column."""

import math
import unicodedata
from typing import Final

from vsync.traces.format import (
    CBCAST,
    Crashed,
    Delivered,
    Installed,
    JoinAsked,
    Left,
    Marked,
    Multicasted,
    ServiceEvent,
    Stated,
    ToldSafe,
)

LINES_MAX: Final = 4
_WIDTHS: Final = {
    letter: width
    for letters, width in (
        ("iljI.,:;'| ", 4.1),
        ("tfr()[]-/", 5),
        ("cszkvxy", 7.1),
        ("mwMW@%…", 12),
        ("+=<>*#^~", 10.1),
    )
    for letter in letters
}
"""The widths of letters at 12 pixels in DejaVu Sans, the widest of the fonts, rounded up."""


def words_of(event: ServiceEvent, *, is_first_install: bool, group: str | None) -> tuple[str, tuple[str, ...]]:
    """Returns the label of an event, and its details."""
    match event:
        case Installed():
            where = f"{event.group} " if event.group and event.group != group else ""
            joins = ", joins" if is_first_install and event.view.id > 1 else ""
            return f"{where}view {event.view.id}{joins}", (", ".join(event.view.members),)
        case Multicasted():
            return f"{'multicast' if event.primitive == CBCAST else event.primitive} {event.message}", ()
        case Delivered():
            return f"deliver {event.message}", ()
        case ToldSafe():
            return f"safe {event.message}", ()
        case Stated():
            return f"state {event.state}", ()
        case Left():
            return f"leave {event.group}".strip(), ()
        case Crashed():
            return "crash", ()
        case JoinAsked():
            return f"asks to join {event.group}".strip(), ()
        case Marked(label=[heading, *details]):
            return str(heading), (*map(str, details[:12]), *["…"] * (len(details) > 12))
        case Marked():
            return f"mark {event.label}", ()


def width_of(text: str) -> int:
    """Returns the width that a text has at most, in pixels."""
    return math.ceil(sum(map(_letter_width, text)))


def wrapped(text: str, width: int) -> list[str]:
    """Returns a text in a few lines of at most this width. What does not fit is replaced by an ellipsis."""
    lines: list[str] = []
    for word in text[: LINES_MAX * width].split():
        if lines and width_of(f"{lines[-1]} {word}") <= width:
            lines[-1] += f" {word}"
        elif width < width_of(word) < 3 * width // 2:
            half = word.find("-", 1) if "-" in word[1:-1] else len(word) // 2
            lines += (cut(f"{word[:half]}-", width), cut(word[half:].removeprefix("-"), width))
        else:
            lines.append(cut(word, width))
    return lines if len(lines) <= LINES_MAX else [*lines[: LINES_MAX - 1], "…"]


def cut(text: str, width: int) -> str:
    """Returns a text of at most this width; the middle of a wider one is left out."""
    short, letters = text, min(len(text), width // 4)
    while width_of(short) > width and letters > 1:
        letters -= 1
        short = f"{text[: letters - letters // 3]}…{text[len(text) - letters // 3 :]}"
    return short


def _letter_width(letter: str) -> float:
    if letter in _WIDTHS:
        return _WIDTHS[letter]
    return 15 if unicodedata.east_asian_width(letter) in "WF" else 9.5 if letter.isupper() else 7.7
