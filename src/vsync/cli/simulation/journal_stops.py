"""Stops a replayed application in its own code, for `--until`: it watches for a line, and opens the debugger."""

import bdb
import contextlib
import os
import pdb
import re
import sys
from collections.abc import Callable, Iterator
from types import FrameType
from typing import Any, Final, Self

from vsync.testing.players.made_calls import is_application

NEAREST_LINES: Final = 4
"""How many lines an error offers in place of one that does not run."""


class LineWatch:
    """Watches for a line such as `app.py:15`, with Python's trace function, in one replay after the other."""

    def __init__(self, file: str, line: int) -> None:
        self._file, self._line = file, line
        self._whole_path, self._ending = os.path.realpath(file), os.sep + os.path.normpath(file)
        self._lines_run: set[int] = set()
        self._was_displaced = False  # Python has one trace function, and a debugger removes it when it continues

    @classmethod
    def named_by(cls, words: str) -> Self | None:
        """Return the watch for these words of `--until`; None if they name no line."""
        named = re.fullmatch(r"(.+\.py):(\d+)", words.strip())
        return cls(named[1], int(named[2])) if named else None

    @contextlib.contextmanager
    def watching(self, reached: Callable[[FrameType], None]) -> Iterator[None]:
        """Call a function whenever the line is about to run in this block."""

        def on_call(frame: FrameType, event: str, argument: object) -> Any:
            file = frame.f_code.co_filename
            is_named = file == self._whole_path or file.endswith(self._ending)
            return on_line if is_named and is_application(file) else None

        def on_line(frame: FrameType, event: str, argument: object) -> None:
            """Returning None leaves the frame's trace function as it is, also if a debugger has just set its own."""
            if event == "line":
                self._lines_run.add(frame.f_lineno)
                if frame.f_lineno == self._line:
                    reached(frame)

        before = sys.gettrace()
        sys.settrace(on_call)
        try:
            yield
        finally:
            self._was_displaced |= sys.gettrace() is not on_call
            sys.settrace(before)

    def why_not_reached(self) -> str:
        """Return the error for replays that have all ended without the line."""
        if self._was_displaced:
            return f"another debugger has ended the watch for line {self._line}: remove breakpoint() from your program"
        if not self._lines_run:
            return f"no code of {self._file} runs in the replay: name a file of your program, as in app.py:15"
        others = sorted(self._lines_run - {self._line}, key=lambda line: (abs(line - self._line), line))
        nearest = ", ".join(map(str, sorted(others[:NEAREST_LINES])))
        return f"line {self._line} of {self._file} does not run in the replay: the nearest lines that do are {nearest}"


class Debugger(pdb.Pdb):
    """A debugger that opens in a frame of the application, even if that is in the middle of a call to vsync.

    It stays closed once the replay `is_over`, when the application only runs because it is being shut down.
    """

    def __init__(self, frame: FrameType, on_quit: Callable[[], None], is_over: Callable[[], bool]) -> None:
        super().__init__(nosigint=True)
        self._first: FrameType | None = frame
        self._on_quit, self._is_over = on_quit, is_over

    def break_at(self, frame: FrameType) -> None:
        """Open before the line that a frame is about to run, and again whenever it is reached. For a trace function."""
        self.set_break(frame.f_code.co_filename, frame.f_lineno)
        self.set_trace(frame)
        self.trace_dispatch(frame, "line", None)

    def interaction(self, frame: FrameType | None, traceback: Any) -> None:
        """Take the user's commands."""
        frame, self._first = self._first or frame, None
        if not self._is_over():
            super().interaction(frame, traceback)

    def user_exception(self, frame: FrameType, exc_info: Any) -> None:
        """Each `await` of vsync's code ends with a `StopIteration`, at which `next` would stop."""
        if is_application(frame.f_code.co_filename) and exc_info[0] is not StopIteration:
            super().user_exception(frame, exc_info)

    def set_quit(self) -> None:
        """End the replay. pdb would raise an exception in vsync's code, which may take it for a failed request."""
        self.clear_all_breaks()
        self.set_continue()
        self._on_quit()


def is_quit(error: BaseException) -> bool:
    """Whether the user has quit the debugger of a `breakpoint()`."""
    if isinstance(error, BaseExceptionGroup):
        return any(map(is_quit, error.exceptions))
    return isinstance(error, bdb.BdbQuit)
