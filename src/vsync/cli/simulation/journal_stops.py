"""Stops a replayed application in its own code, for `--until`, and opens pdb there.

The application stops either before a given line, or at the first line that gets a given message or view.
"""

import asyncio
import bdb
import contextlib
import inspect
import os
import pdb
import re
import sys
import traceback
from collections import defaultdict
from collections.abc import Callable, Iterator
from functools import partial
from types import FrameType
from typing import Any, Final, Self
from unittest.mock import patch

from vsync.check.narration.steps import ToldStep
from vsync.files.own_source import is_application
from vsync.jobs.interrupts import Terminated
from vsync.node.client.membership import Membership
from vsync.node.client.stream import Stream
from vsync.node.values.events import View
from vsync.testing.divergence.reading import watch_reads
from vsync.testing.divergence.watching import Comparison
from vsync.testing.players.made_calls import application_frames
from vsync.tools.request_text import body_text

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
            """Note each line that runs, and report the watched one.

            Returning None leaves the frame's trace function as it is, even if a debugger has just set its own.
            """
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


class ReadWatch:
    """Follows a message or a view from its delivery to the first line of the application that has it.

    `reached` gets the step and the frame of that line; or None, if a tool handles the event without the application.
    `module` is that of its `main`, which may be installed like a library.
    """

    def __init__(self, reached: Callable[[ToldStep, FrameType | None], None], module: str) -> None:
        self._reached, self._package = reached, module.partition(".")[0]
        self._unread: defaultdict[object, list[tuple[ToldStep, bool]]] = defaultdict(list)
        self._outer_trace = sys.gettrace()

    @contextlib.contextmanager
    def watching(self) -> Iterator[None]:
        """Watch the streams that are opened in this block."""
        open_stream = Stream.__init__

        def open_and_watch(stream: Stream[Any], *arguments: Any, **keywords: Any) -> None:
            open_stream(stream, *arguments, **keywords)
            watch_reads(stream, partial(self._on_read, stream))

        try:
            with patch.object(Stream, "__init__", open_and_watch):
                yield
        finally:
            sys.settrace(self._outer_trace)

    def delivered(self, step: ToldStep, *, is_target: bool) -> None:
        """Note that a message or a view was delivered, and whether the replay is to stop when the application reads it.

        The other deliveries are noted too, because the target may be a later delivery that looks the same.
        """
        sent = step.source.message
        self._unread[(sent.sender, body_text(sent.body)) if sent else step.source.view].append((step, is_target))

    def unread_target(self) -> ToldStep | None:
        """Return a target that was delivered, and that the application has not read."""
        return next((step for waiting in self._unread.values() for step, is_target in waiting if is_target), None)

    def _on_read(self, stream: Stream[Any], event: Any, body: bytes | None) -> None:
        key: object = None
        if body is not None:
            key = event.sender, body_text(body)
        elif isinstance(event, View) and isinstance(stream, Membership):
            key = stream.name, event.number
        for index, (step, is_target) in enumerate(self._unread.get(key, ())):
            if not isinstance(stream, Membership) or stream._me == step.source.process:
                del self._unread[key][index]
                if is_target:
                    self._trace_to_application(step)
                return

    def _trace_to_application(self, step: ToldStep) -> None:
        """Trace the running code, and stop at the first line of the application that gets the event of `step`.

        The event goes to the task that reads the stream, or to a task that this reader starts for an ``async`` handler.
        """
        reader = asyncio.current_task()
        assert reader is not None
        bystanders = asyncio.all_tasks() - {reader}

        def stop(frame: FrameType | None) -> None:
            if sys.gettrace() is on_call:  # else it has stopped already
                sys.settrace(self._outer_trace)
                self._reached(step, frame)

        def on_call(frame: FrameType, event: str, argument: object) -> Any:
            task = asyncio.current_task(reader.get_loop())
            if task is reader and frame.f_code.co_name in ("__anext__", "at_hand"):  # it asks for the next event
                stop(None)
            elif self._may_handle_events(frame):
                return on_line if task not in bystanders or reader.done() else None
            return None

        def on_line(frame: FrameType, event: str, argument: object) -> None:
            if event == "line":
                stop(frame)

        for frame in application_frames():
            frame.f_trace = on_line
        if any(application_frames()):  # the event returns to these, so whatever is called meanwhile is no handler
            bystanders.add(reader)
        sys.settrace(on_call)

    def _may_handle_events(self, frame: FrameType) -> bool:
        """Return whether a frame may be the application's code for handling an event.

        Not every frame outside vsync is: the tools also call libraries, and the special or generated methods that build
        the body of a message.
        """
        file, name = frame.f_code.co_filename, frame.f_code.co_name
        is_library = "-packages" in file and frame.f_globals.get("__name__", "").partition(".")[0] != self._package
        is_special = file.startswith("<") or (name.startswith("__") and name != "__call__")
        if not is_application(file) or is_library or is_special:
            return False
        callers = (each.f_globals.get("__name__") for each, _ in traceback.walk_stack(frame))
        return Comparison.__module__ not in callers  # it saves the state before each event


class Debugger(pdb.Pdb):
    """A debugger that opens in a frame of the application, even if that is in the middle of a call to vsync.

    It stays closed once the replay `is_over`, when the application only runs because it is being shut down.
    """

    def __init__(self, frame: FrameType, on_quit: Callable[[], None], is_over: Callable[[], bool]) -> None:
        super().__init__(nosigint=True)
        self._first: FrameType | None = frame
        self._on_quit, self._is_over = on_quit, is_over
        self._waiting: list[FrameType] = []
        self._awaiting: list[FrameType] = []  # the application's frames that wait for the one in which the user steps

    def break_at(self, frame: FrameType) -> None:
        """Open the debugger before the frame's next line, and set a breakpoint there.

        Call this from a trace function.
        """
        self.set_break(frame.f_code.co_filename, frame.f_lineno)
        self.open_at(frame)

    def open_at(self, frame: FrameType) -> None:
        """Open the debugger before the frame's next line. Call this from a trace function."""
        self.set_trace(frame)
        self.trace_dispatch(frame, "line", None)

    def open_in_waiting(self, frames: list[FrameType]) -> None:
        """Open in a task that waits. These are its frames, the innermost first. `next` stops when it goes on."""
        self.reset()
        self.botframe, self._waiting = frames[-1], frames
        self.interaction(frames[0], None)
        self._waiting = []
        is_returning = self.stopframe is not self.botframe
        if self.breaks or self.stoplineno >= 0 or is_returning:  # else the user has continued or quit
            for frame in frames:
                frame.f_trace = self.trace_dispatch
            sys.settrace(self.trace_dispatch)

    def get_stack(self, f: FrameType | None, t: Any) -> tuple[list[tuple[FrameType, int]], int]:
        """Return the stack that pdb shows. For a waiting task, build it from the frames given to `open_in_waiting`.

        The frames of a waiting task do not refer to their callers, so pdb's `up` would not find the callers.
        """
        if not self._waiting:
            return super().get_stack(f, t)
        return [(frame, frame.f_lineno) for frame in reversed(self._waiting)], len(self._waiting) - 1

    def interaction(self, frame: FrameType | None, traceback: Any) -> None:
        """Take the user's commands."""
        frame, self._first = self._first or frame, None
        self._awaiting = []
        if not self._is_over():
            super().interaction(frame, traceback)

    def cmdloop(self, intro: Any = None) -> None:
        """Quit at SIGTERM. pdb would take it for Ctrl-C, and only show a new prompt."""
        try:
            super().cmdloop(intro)
        except Terminated:
            self.set_quit()

    def dispatch_return(self, frame: FrameType, arg: Any) -> Any:
        """Let `next` and `return` continue in the caller of an `async def`.

        pdb ignores the return of a coroutine, because it looks like a suspension. But the callers run their next line
        only when the coroutine has ended, so that line is the place to stop.
        """
        if frame is self.stopframe and frame.f_code.co_flags & inspect.CO_COROUTINE:
            self._awaiting = [each for each in application_frames() if each is not frame]
            for caller in self._awaiting:
                caller.f_trace = self.trace_dispatch
        return super().dispatch_return(frame, arg)

    def stop_here(self, frame: FrameType) -> bool:
        """Return whether to stop in a frame."""
        return frame in self._awaiting or super().stop_here(frame)

    def user_exception(self, frame: FrameType, exc_info: Any) -> None:
        """Let pdb stop at an exception only in the application's code, and never at `StopIteration`.

        Each `await` of vsync's code ends with a `StopIteration`, at which `next` would otherwise stop.
        """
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
