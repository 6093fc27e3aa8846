"""Measures, cuts and wraps text without a browser, and writes it as SVG."""

import math
import re
import string
import unicodedata
from collections import Counter, defaultdict
from collections.abc import Iterable
from functools import cache, lru_cache
from itertools import takewhile
from typing import Final

from vsync.check.show.markup import escape

SMALL, NORMAL, LARGE, HUGE = 15, 16, 18, 24
"""The font sizes in pixels. They must match the CSS classes in `style`."""
LETTERS_MAX: Final = 400
"""Only this many characters of a text are measured, so that a huge name costs no time. No label is that long."""
_WIDTHS: Final = {
    letter: width
    for letters, width in (
        ("iljI.,:;'| ", 0.29),
        ("tfr()[]-/!", 0.37),
        ("cszkvxy", 0.52),
        ("mwMW@%…→", 0.9),
        ("+=<>*#^~", 0.76),
    )
    for letter in letters
}
"""The widths of letters, as fractions of the font size, in the widest of the fonts that `style` names."""
_BOLD: Final = 1.12
_WORD: Final = re.compile(r"view \d\S*|\S+")
"""Matches a unit that is never split across lines. "view 3" is one unit, since a lone 3 could mean something else."""


# A long run measures and writes the same few labels at every step. Hence this cache, and that of `text_at`.
@lru_cache(maxsize=8192)
def width_of(text: str, size: int, bold: bool = False) -> int:
    """Estimates the width of a text in pixels, at the font size `size`."""
    return math.ceil(size * (_BOLD if bold else 1) * sum(map(_letter_width, text[:LETTERS_MAX])))


def cut(text: str, width: int, size: int, bold: bool = False) -> str:
    """Shortens a text to at most `width` pixels, by replacing its middle with an ellipsis if necessary."""
    if width_of(text, size, bold) <= width:
        return text
    short, letters = text, min(len(text), 3 * width // size)
    while width_of(short, size, bold) > width and letters > 1:
        letters -= 1
        short = f"{text[: letters - letters // 3]}…{text[len(text) - letters // 3 :]}"
    return short


def cut_among(name: str, names: Iterable[str], width: int, size: int) -> str:
    """Shortens `name` to at most `width` pixels in bold type, so that it still differs from the other shortened
    `names`.
    """
    return name if width_of(name, size, True) <= width else _labels((*names,), width, size)[name]


@lru_cache(maxsize=16)
def _labels(names: tuple[str, ...], width: int, size: int) -> dict[str, str]:
    """Returns a distinct shortened label for each name.

    If several names would look alike when shortened, their common leading words are dropped. If that is not enough, the
    labels are numbered.
    """
    alike = defaultdict[str, list[str]](list)
    for name in names:
        alike[cut(name, width, size, True)].append(name)
    labels: dict[str, str] = {}
    for label, group in alike.items():
        columns = takewhile(lambda letters: len({*letters}) == 1, zip(*group, strict=False))
        shared = len("".join(letters[0] for letters in columns).rstrip(string.ascii_letters + string.digits))
        rests = {name: cut(f"…{name[shared:]}", width, size, True) for name in group}
        labels |= rests if len(group) > 1 and shared else dict.fromkeys(group, label)
    uses = Counter(labels.values())
    for number, name in enumerate(names, start=1):
        if uses[labels[name]] > 1:
            labels[name] = f"{cut(name, width - width_of(f' #{number}', size, True), size, True)} #{number}"
    return labels


def wrapped(text: str, width: int, size: int, *, bold: bool = False, lines_max: int = 1000) -> list[str]:
    """Wraps a text into lines of at most `width` pixels. An ellipsis replaces whatever exceeds `lines_max` lines."""
    lines: list[str] = []
    for word in _WORD.findall(text):
        if lines and width_of(f"{lines[-1]} {word}", size, bold) <= width:
            lines[-1] += f" {word}"
        elif len(lines) == lines_max:
            lines[-1] = cut(f"{lines[-1]} …", width, size, bold)
            break
        else:
            lines.append(cut(word, width, size, bold))
    return lines


@lru_cache(maxsize=1024)
def text_at(x: int, y: int, text: str, classes: str) -> str:
    """Returns the SVG element for one line of text, with its baseline at `y`."""
    return f'<text class="{classes}" x="{x}" y="{y}">{escape(text)}</text>'


@lru_cache(maxsize=256)
def tooltip(text: str) -> str:
    """Returns an SVG `<title>` element, which browsers show as a tooltip of its parent element."""
    return f"<title>{escape(text)}</title>"


def tick(x: int, y: int, classes: str) -> str:
    """Returns a check mark around a point. It is a path, because not every font has one."""
    return f'<path class="tick {classes}" d="M{x - 4} {y}l3 3.5l5.5 -7"/>'


def cross(x: int, y: int, radius: int) -> str:
    """Returns the SVG of a cross centred on a point, which is the symbol of a crash or a lost packet."""
    side = 2 * radius
    return f'<path class="cross" d="M{x - radius} {y - radius}l{side} {side}m0 -{side}l-{side} {side}"/>'


def arrowhead(dx: int, dy: int, length: int) -> str:
    """Returns the SVG path data of an arrowhead that points in the direction (`dx`, `dy`), relative to its tip.

    SVG's own markers are not used, because not every program draws them.
    """
    scale = length / (math.hypot(dx, dy) or 1)
    x, y = dx * scale, dy * scale
    return f"l{-x + 0.4 * y:.1f} {-y - 0.4 * x:.1f}l{-0.8 * y:.1f} {0.8 * x:.1f}z"


@cache
def _letter_width(letter: str) -> float:
    if letter in _WIDTHS:
        return _WIDTHS[letter]
    if unicodedata.east_asian_width(letter) in "WF":
        return 1.2
    return 0.68 if letter.isupper() else 0.575
