"""Building blocks of the output: counts, commands to copy, and the height of a text on the screen."""

import io
from collections.abc import Iterator, Mapping
from typing import Final

import attrs
from rich.cells import cell_len
from rich.console import Console, ConsoleOptions, RenderableType
from rich.text import Text

from vsync.files.shell import command as command

ROWS_MAX = 22
"""The height limit of a summary: with the command and the next prompt, it fills a terminal of 24 rows."""
_CONTROL_PICTURES: Final = {code: 0x2400 + code for code in range(0x20) if chr(code) not in "\n\t"} | dict.fromkeys(
    (0x7F, *range(0x80, 0xA0), *range(0x202A, 0x202F), *range(0x2066, 0x206A)), 0xFFFD
)


def visible(text: str) -> str:
    """Replace each character that would move the cursor or reverse the line with a visible symbol."""
    return text.translate(_CONTROL_PICTURES)


def counted(number: int, noun: str) -> str:
    """Return a number with its noun in the singular or plural."""
    if number != 1:
        noun = f"{noun[:-1]}ies" if noun.endswith("y") else f"{noun}es" if noun.endswith(("s", "sh")) else f"{noun}s"
    return f"{number} {noun}"


def suggested(commands: Mapping[str, str], width: int) -> Text:
    """Return commands to run next, each with its description. They are never wrapped, so they can be copied."""
    longest = max(map(cell_len, commands))
    fits = longest + max(map(len, commands.values())) + 6 <= width
    text = Text(no_wrap=True)
    for typed, description in commands.items():
        gap = " " * (longest - cell_len(typed) + 4) if fits else "\n      "
        text.append(f"  {typed}", style="bold").append(f"{gap}{description}\n", style="dim")
    text.rstrip()
    return text


@attrs.frozen
class Hanging:
    """A text with a hanging indent. Unlike a grid, it has no trailing spaces and stays one line in a log."""

    prefix: Text | str
    text: Text

    @property
    def plain(self) -> str:
        """The text with its prefix, unwrapped and without styles."""
        return f"{self.prefix}{self.text}"

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> Iterator[Text]:
        indent = cell_len(str(self.prefix))
        lines = [self.text] if options.no_wrap else self.text.wrap(console, max(1, options.max_width - indent))
        for number, line in enumerate(lines):
            line.rstrip()
            yield Text.assemble(" " * indent if number else self.prefix, line)


def is_verbatim(renderable: RenderableType) -> bool:
    """Return whether the renderable is a text that only the terminal may wrap."""
    return isinstance(renderable, Text) and bool(renderable.no_wrap)


def rows(renderable: RenderableType, width: int) -> int:
    """Return the number of rows that a renderable takes on a screen of this width."""
    screen = io.StringIO()
    Console(file=screen, width=width, color_system=None).print(renderable, soft_wrap=is_verbatim(renderable))
    return sum(max(1, -(-cell_len(line) // width)) for line in screen.getvalue().splitlines())
