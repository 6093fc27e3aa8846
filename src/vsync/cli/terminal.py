"""The output of a command: results go to standard output, progress and errors to standard error.

On a terminal, text is wrapped and progress is a bar that disappears at the end. In a pipe or a CI log, text is not
wrapped (unless COLUMNS is set), and progress is an occasional line.
"""

import contextlib
import json
import os
import shutil
import sys
import time
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, TextIO

from rich.console import Console, ConsoleOptions, RenderableType
from rich.progress import BarColumn, MofNCompleteColumn, Progress, SpinnerColumn, TextColumn, TimeElapsedColumn
from rich.segment import Segment
from rich.table import Table
from rich.text import Text

from vsync.cli.layout import is_verbatim, visible

DEFAULT_COLUMNS = 80
"""The width that summaries are laid out for if there is no terminal."""
LOG_TABLE_WIDTH = 150
"""The maximum width of a table if there is no terminal."""
PROGRESS_LINES = 10
"""The largest number of progress lines for one part of the work, if there is no terminal."""
PROGRESS_SECONDS = 15.0
"""The shortest time before each of those lines, except the last. So a quick part has only one."""
REPORT_SECONDS = 50.0
"""The shortest time before a line about a step that is still running, if there is no terminal."""


class Terminal:
    """Where a command writes. With `json`, the report is one object, which `finish` writes."""

    def __init__(self, *, json: bool) -> None:
        self.json = json
        self.began = time.monotonic()  # before the modules of the command are loaded
        self.has_json_lines = False  # whether the items of a list, and then the report, are each a line of their own
        self._listed: int | None = None  # how many items the list of the report has, once it has begun
        self.results = _Console(sys.stdout)
        self.messages = _Console(sys.stderr)
        self.failures: list[str] = []  # see `note_failure`

    def note_failure(self, sentence: str) -> None:
        """Remember a failure as soon as it is certain, without printing it.

        If a signal ends the command before its report, these sentences are printed instead, and the exit code is 1.
        """
        self.failures.append(sentence)

    def results_to_messages(self) -> None:
        """Send results to standard error, because the command writes a file to standard output."""
        self.results = self.messages

    def show(self, *results: RenderableType) -> None:
        """Print results, unless `--json` was given."""
        if not self.json:
            for result in results:
                self.results.show(result)

    def show_lines(self, lines: Iterable[str]) -> None:
        """Like `show`, for any number of plain lines, which are not wrapped."""
        if not self.json:
            self._write("".join(f"{visible(line)}\n" for line in lines))

    def add_to_list(self, field: str, items: Iterable[Mapping[str, Any]]) -> None:
        """With `--json`, write items of the report's first field at once, since there may be too many to keep."""
        if self.json and self.has_json_lines:
            self._write("".join(f"{json.dumps(item)}\n" for item in items))
        elif self.json:
            parts, before = [f"{{\n  {json.dumps(field)}: ["] * (self._listed is None), self._listed or 0
            added = [f"{',' * bool(index)}\n    {json.dumps(item)}" for index, item in enumerate(items, before)]
            self._listed = before + len(added)
            self._write("".join(parts + added))

    def say(self, message: str, style: str = "") -> None:
        """Print a message that is not part of the result."""
        self.messages.show(Text(message, style=style))

    @property
    def is_screen(self) -> bool:
        """Whether results go to a screen and should fit it, rather than to a file or a pipe."""
        return self.results.is_screen

    @property
    def columns(self) -> int:
        """The width to lay out results for."""
        return self.results.width if self.is_screen else DEFAULT_COLUMNS

    def finish(self, fields: Mapping[str, Any]) -> None:
        """Write the JSON object of the command, if `--json` was given."""
        if self.json:
            text = json.dumps(fields, indent=None if self.has_json_lines else 2)
            print(text if self._listed is None else f"\n  ],{text.removeprefix('{')}", file=self.results.file)

    def _write(self, text: str) -> None:
        print(text, end="", file=self.results.file, flush=True)

    @contextlib.contextmanager
    def progress(self, what: str, total: int | None) -> Iterator["Meter"]:
        """Yield a progress meter for `total` steps; `total` is None if their number is unknown."""
        if not self.messages.file.isatty():  # rich's is_terminal is also true if only FORCE_COLOR is set
            yield _LogMeter(self.messages, what, total)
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
            yield _BarMeter(bar, what, total)


class Meter:
    """Shows the progress of a command."""

    def advance(self, steps: int = 1, done: str = "") -> None:
        """Advance by a number of steps; `done` is an optional line about the step that has finished."""
        raise NotImplementedError

    def note(self, doing: str) -> None:
        """Show a note about the current step."""

    def report(self, doing: str) -> None:
        """Like `note`, for a step that can take hours: a log gets an occasional line too."""
        self.note(doing)


class _BarMeter(Meter):
    def __init__(self, bar: Progress, what: str, total: int | None) -> None:
        self._bar = bar
        self._task = bar.add_task(what, total=total, note="")

    def advance(self, steps: int = 1, done: str = "") -> None:
        self._bar.advance(self._task, steps)
        if done:
            self._bar.console.print(Text(done, style="dim"), soft_wrap=True)

    def note(self, doing: str) -> None:
        self._bar.update(self._task, note=doing)


class _LogMeter(Meter):
    def __init__(self, console: Console, what: str, total: int | None) -> None:
        self._console = console
        self._what = what
        self._total = total
        self._completed = 0
        self._written_at = time.monotonic()

    def advance(self, steps: int = 1, done: str = "") -> None:
        before, self._completed = self._completed, self._completed + steps
        if self._total is None:
            return
        tenths = {completed * PROGRESS_LINES // max(1, self._total) for completed in (before, self._completed)}
        is_due = self._completed >= self._total or time.monotonic() - self._written_at >= PROGRESS_SECONDS
        if done or (len(tenths) > 1 and is_due):
            self._written_at = time.monotonic()
            text = f"{self._what}: {self._completed} of {self._total}" + (f": {done}" if done else "")
            self._console.print(Text(text), soft_wrap=True)

    def report(self, doing: str) -> None:
        if time.monotonic() - self._written_at >= REPORT_SECONDS:
            self._written_at = time.monotonic()
            self._console.print(Text(f"{self._what}: {doing}"), soft_wrap=True)


class _Console(Console):
    """A console that makes control characters visible, and leaves a closed pipe to its caller."""

    def __init__(self, stream: TextIO) -> None:
        self.is_screen = stream.isatty() or os.environ.get("COLUMNS", "").lstrip("0").isdecimal()
        width = shutil.get_terminal_size().columns if self.is_screen else LOG_TABLE_WIDTH
        super().__init__(file=stream, width=width, highlight=False, emoji=False)

    def show(self, result: RenderableType) -> None:
        if isinstance(result, Table):
            for column in result.columns:
                column.overflow = "fold"  # the default would replace the end of a name with an ellipsis
            self.print(result)
        else:
            self.print(result, soft_wrap=not self.is_screen or is_verbatim(result))

    def render(self, renderable: RenderableType, options: ConsoleOptions | None = None) -> Iterable[Segment]:
        for segment in super().render(renderable, options):
            yield segment if segment.control else segment._replace(text=visible(segment.text))

    def on_broken_pipe(self) -> None:
        raise BrokenPipeError
