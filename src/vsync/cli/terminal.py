"""Output of commands: results go to standard output, progress and errors to standard error.

On a terminal, progress is a bar that vanishes at the end. Elsewhere, as in the log of a build, it is a line from time
to time. If standard output is not a terminal, tables are as wide as they need to be, unless COLUMNS is set.
"""

import contextlib
import json
import os
import shutil
import sys
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, TextIO

from rich.console import Console, ConsoleOptions, RenderableType
from rich.progress import (
    BarColumn,
    MofNCompleteColumn,
    Progress,
    SpinnerColumn,
    TextColumn,
    TimeElapsedColumn,
)
from rich.segment import Segment
from rich.table import Table
from rich.text import Text

from vsync.cli.layout import fit, visible, wrapped

COLUMNS = 80
"""The assumed width of the screen if it is unknown."""
WIDTH_ELSEWHERE = 150
"""The largest width of a table if there is no terminal."""
LINES_OF_PROGRESS = 10
"""The number of progress lines without notes if there is no terminal."""


class Terminal:
    """The output of a command.

    With `json` results are not shown to people: only `finish` writes to standard output.
    """

    def __init__(self, *, json: bool) -> None:
        self.json = json
        self.results = _console(sys.stdout)
        self.messages = _console(sys.stderr)

    def results_to_messages(self) -> None:
        """Sends results to standard error, because standard output is needed for something else."""
        self.results = self.messages

    def show(self, *results: RenderableType) -> None:
        """Prints results, unless `--json` was given."""
        if not self.json:
            for result in results:
                _print(self.results, result)

    def say(self, message: str, style: str = "") -> None:
        """Prints a message that is not part of the result."""
        _print(self.messages, Text(message, style=style))

    @property
    def is_screen(self) -> bool:
        """Whether results go to a screen and must fit it, not to a file or a log."""
        return _is_screen(self.results)

    @property
    def columns(self) -> int:
        """The width for results."""
        return self.results.width if _is_screen(self.results) else COLUMNS

    def finish(self, fields: Mapping[str, Any]) -> None:
        """Writes the JSON object of a command, if `--json` was given."""
        if self.json:
            print(json.dumps(fields, indent=2), file=self.results.file)

    @contextlib.contextmanager
    def progress(self, what: str, total: int | None) -> Iterator["Meter"]:
        """Yields a progress meter with `total` steps, or None if their number is unknown."""
        if not self.messages.file.isatty():  # is_terminal is also true where somebody only forces colours
            yield _Lines(self.messages, what, total)
            return
        columns = (
            SpinnerColumn(),
            TextColumn("{task.description}"),
            BarColumn(bar_width=30),
            MofNCompleteColumn(),
            TimeElapsedColumn(),
            TextColumn("{task.fields[note]}", markup=False),
        )
        with Progress(*columns, console=self.messages, transient=True) as bar:
            yield _Bar(bar, what, total)


class Meter:
    """Shows the progress of a command."""

    def advance(self, steps: int = 1, done: str = "") -> None:
        """Advances by a number of steps; `done` is a line about the finished step, if it deserves one."""
        raise NotImplementedError

    def note(self, doing: str) -> None:
        """Shows a note about the present step."""


class _Bar(Meter):
    def __init__(self, bar: Progress, what: str, total: int | None) -> None:
        self._bar = bar
        self._task = bar.add_task(what, total=total, note="")

    def advance(self, steps: int = 1, done: str = "") -> None:
        self._bar.advance(self._task, steps)
        if done:
            self._bar.console.print(Text(done, style="dim"), soft_wrap=True)

    def note(self, doing: str) -> None:
        self._bar.update(self._task, note=doing)


class _Lines(Meter):
    def __init__(self, console: Console, what: str, total: int | None) -> None:
        self._console = console
        self._what = what
        self._total = total
        self._reached = 0

    def advance(self, steps: int = 1, done: str = "") -> None:
        before, self._reached = self._reached, self._reached + steps
        if self._total is None:
            return
        tenths = [reached * LINES_OF_PROGRESS // max(1, self._total) for reached in (before, self._reached)]
        if done or tenths[0] != tenths[1]:
            text = f"{self._what}: {self._reached} of {self._total}" + (f": {done}" if done else "")
            self._console.print(Text(text), soft_wrap=True)


class _Console(Console):
    """A console that shows control characters as visible signs, and lets its caller handle a closed pipe."""

    def render(self, renderable: RenderableType, options: ConsoleOptions | None = None) -> Iterable[Segment]:
        """Yields the parts of a result, with visible signs for control characters in its texts."""
        for segment in super().render(renderable, options):
            yield segment if segment.control else segment._replace(text=visible(segment.text))

    def on_broken_pipe(self) -> None:
        raise BrokenPipeError


def _print(console: Console, result: RenderableType) -> None:
    """Prints a result without cutting names."""
    if isinstance(result, Table):
        fit(result, console)
        console.print(result, crop=False)
        return
    if not isinstance(result, Text) or not _is_screen(console):
        console.print(result, soft_wrap=True)
        return
    for line in wrapped(result, console.width):
        console.print(line, soft_wrap=True)


def _is_screen(console: Console) -> bool:
    """Says whether lines must be broken: on a terminal, or if COLUMNS is set."""
    return console.file.isatty() or _columns_asked() is not None


def _console(stream: TextIO) -> Console:
    width = _columns_asked() or (shutil.get_terminal_size().columns if stream.isatty() else WIDTH_ELSEWHERE)
    return _Console(file=stream, width=width, highlight=False, emoji=False)


def _columns_asked() -> int | None:
    """Returns the width in COLUMNS, or None if it is not set or 0."""
    columns = os.environ.get("COLUMNS", "")
    return int(columns) if columns.isascii() and columns.isdigit() and int(columns) else None
