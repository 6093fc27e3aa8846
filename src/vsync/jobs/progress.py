"""The progress of a search for a failing run: what the user is shown meanwhile, and what ends the search early.

`vsync conform`, `vsync.testing.search` and `NodesMachine` all make runs until one fails, and then shrink that run.
Either part can take minutes. Each uses a `SearchProgress` in the same way::

    progress = SearchProgress("main", runs=100, time_limit=60, is_shown=True)
    with progress:                      # Ctrl-C or SIGTERM ends the block, and nothing else
        while progress.runs < 100 and not progress.must_stop():
            ...                         # make a run, and call progress.count_runs()
            ...                         # save a failing run, and call progress.found()
    progress.finish(report)             # shows the best so far; only then does a signal have its usual effect
"""

from __future__ import annotations

import _thread
import asyncio
import contextlib
import contextvars
import inspect
import io
import os
import shutil
import signal
import sys
import threading
import time
from collections.abc import Iterator
from types import FrameType
from typing import Any, Final, Self, TextIO

from vsync.errors import InputError

TIME_LIMIT: Final = "the time limit"
"""The value of `stopped_by` if no signal has ended the search."""
SCREEN_SECONDS: Final = (1.0, 0.1)
"""On a terminal: when the status first appears, and how often it is redrawn. A short search shows none."""
LOG_SECONDS: Final = (5.0, 15.0)
"""When standard error is no terminal: the seconds until the first status line, and between further ones."""
PATIENCE_SECONDS: Final = 2.0
"""How long a search may take to end after a signal, before it is interrupted wherever it is."""

_SIGNALS: Final = [getattr(signal, name) for name in ("SIGINT", "SIGTERM", "SIGHUP") if hasattr(signal, name)]
_ERASE_LINE: Final = "\r\x1b[K"


class SearchProgress:
    """Counts the runs of one search, shows its status, and knows when and why it must stop.

    Args:
        name: What is searched, for the beginning of each line.
        runs: How many runs are planned.
        time_limit: The seconds of real time for searching and shrinking together, or None for no limit.
        is_shown: Whether to show the progress, on standard error.

    Attributes:
        began: The value of `time.monotonic` from which the time limit counts.
        runs: How many runs were made, without those of shrinking.
        aimed_runs: How many of those were steered into a rare situation. `vsync conform` adds `aimed_runs_planned`.
        validated_runs: How many of them TLC has validated; None if it is not to validate them.
        stopped_by: What has ended the search or the shrinking early: `TIME_LIMIT`, "Ctrl-C", "SIGTERM" or "SIGHUP".
            It is empty if nothing has.

    Raises:
        InputError: The time limit is not a positive number.
    """

    def __init__(self, name: str, runs: int, time_limit: float | None, *, is_shown: bool) -> None:
        if time_limit is not None and not (isinstance(time_limit, int | float) and time_limit > 0):
            raise InputError(f"the time limit must be a positive number of seconds, but is {time_limit!r}")
        self.runs = 0
        self.runs_planned = runs
        self.aimed_runs = 0
        self.aimed_runs_planned = 0
        self.validated_runs: int | None = None
        self.time_limit = time_limit
        self.stopped_by = ""
        self._name = name
        self.began = time.monotonic()
        self._status = StatusLine(is_shown=is_shown)
        self._shrink_runs = 0
        self._best = ""  # the size of the smallest failing run, in words
        self._signal: int | None = None
        self._signalled_at = 0.0
        self._reminder: threading.Timer | None = None
        self._handlers: dict[int, Any] = {}  # those that the block has replaced

    @property
    def seconds(self) -> float:
        """The time since the search began."""
        return time.monotonic() - self.began

    @property
    def is_interrupted(self) -> bool:
        """Whether a signal has arrived."""
        return self._signal is not None

    @property
    def tried(self) -> str:
        """How many of the planned runs were made, in words."""
        runs = f"{self.runs - self.aimed_runs:,} of {self.runs_planned:,} runs"
        if not self.aimed_runs_planned:
            return runs
        return f"{runs} and {self.aimed_runs:,} of {self.aimed_runs_planned:,} aimed runs"

    def count_runs(self, runs: int = 1, *, are_aimed: bool = False) -> None:
        """Count runs of the search."""
        self.runs += runs
        if are_aimed:
            self.aimed_runs += runs
        self.show_status()

    def count_shrink_run(self) -> None:
        """Count an attempt to make the failing run smaller."""
        self._shrink_runs += 1
        self.show_status()

    @property
    def is_status_due(self) -> bool:
        """Whether `show_status` would show anything. Asking is much cheaper than making the text."""
        return self._status.is_due

    def show_status(self, detail: str = "") -> None:
        """Show the status if it is due. A `detail` says why the count stands still."""
        doing = f"shrinking ({self._best}), attempt {self._shrink_runs:,}" if self._best else self.tried
        limit = "" if self.time_limit is None else f" of {self.time_limit:g}"
        self._status.update(f"{self._name}: {doing}, {self.seconds:.0f}{limit} s{detail and f'; {detail}'}")

    def found(self, size: str, saved: str, *, will_shrink: bool = True) -> None:
        """Note a failing run, or a smaller one. The first is announced.

        Args:
            size: Its size in words, such as "faults: 3".
            saved: What has become of it, such as "saved at run.jsonl"; empty if it is not saved.
            will_shrink: Whether smaller runs will be tried.
        """
        if not self._best:
            news = ", ".join(filter(None, [f"found a failure in run {self.runs:,}", saved]))
            self.say(f"{news}; shrinking" if will_shrink else news)
        self._best = size

    def say(self, text: str) -> None:
        """Show a message that stays."""
        self._status.say(f"{self._name}: {text}")

    def must_stop(self, reserve_seconds: float = 0.0) -> bool:
        """Return whether the search must stop, because at most `reserve_seconds` of its time limit are left.

        Call this only if there is more to do, because a result of True is reported as an early end. Raises
        KeyboardInterrupt if a signal has arrived.
        """
        self.raise_if_interrupted()
        if self.time_limit is not None and self.seconds + reserve_seconds >= self.time_limit:
            self.stopped_by = TIME_LIMIT
        return bool(self.stopped_by)

    def raise_if_interrupted(self) -> None:
        """Raise KeyboardInterrupt if a signal has arrived. Call this before trusting the outcome of a run.

        The code under test may have caught the first KeyboardInterrupt, or failed because of it. Such a failure would
        be no bug.
        """
        if self.is_interrupted:
            raise KeyboardInterrupt

    def how_far(self) -> str:
        """Return a sentence that says what has ended the search early, and how much was tried by then."""
        cause = f"The time limit of {self.time_limit:g} s" if self.stopped_by == TIME_LIMIT else self.stopped_by
        if self._best:
            return f"{cause} ended the shrinking, so a smaller run may fail too."
        ended = f"{cause} ended the search after {self.tried}."
        if self.validated_runs is not None and self.validated_runs < self.runs:
            return f"{ended} TLC had validated only {self.validated_runs:,} of them, so the others have no verdict."
        return f"{ended} None of them has failed."

    def finish(self, failure: str = "") -> None:
        """Report how the search ended, if necessary. Then deliver a delayed signal, which may end this process.

        Args:
            failure: The report of the failing run, if there is one. It is shown only after a signal, because the
                caller then gets no chance to raise it.
        """
        if failure and self.is_interrupted:
            self.say(f"stopped by {self.stopped_by}. The smallest failing run so far:\n{failure}")
        elif self.stopped_by and not failure:
            self.say(self.how_far())
        elif self._status.is_logged and not (failure or self._best):  # else a log would end with "4 of 10 runs"
            self.say(f"finished after {self.runs:,} runs, {self.seconds:.0f} s")
        if self._signal is not None:
            with contextlib.suppress(OSError, ValueError):
                sys.stdout.flush()  # the default effect of SIGTERM would drop what is buffered
            signal.raise_signal(self._signal)

    def __enter__(self) -> Self:
        """Take over the signals that would end the process. Only the main thread can."""
        if threading.current_thread() is threading.main_thread():
            for number in _SIGNALS:
                if signal.getsignal(number) not in (signal.SIG_IGN, None):
                    self._handlers[number] = signal.signal(number, self._interrupt)
        return self

    def __exit__(self, *error: object) -> bool:
        """Restore the signal handlers. If a signal has arrived, suppress the exception that has ended the block."""
        if self._reminder:
            self._reminder.cancel()
        for number, handler in self._handlers.items():
            signal.signal(number, handler)
        self._status.erase()
        return self.is_interrupted

    def _interrupt(self, number: int, frame: FrameType | None) -> None:
        """Handle a signal by raising KeyboardInterrupt, now or at the next safe point.

        SystemExit would not do, because Hypothesis would count it as a failing test.
        """
        if self.is_interrupted:
            if self.seconds >= self._signalled_at + PATIENCE_SECONDS:
                raise KeyboardInterrupt
            return  # `timeout` and other wrappers send a signal twice, which must not end the clean-up
        self._signal, self._signalled_at = number, self.seconds
        self.stopped_by = "Ctrl-C" if number == signal.SIGINT else signal.Signals(number).name
        loop = asyncio._get_running_loop()
        # Hypothesis would take the exception for a flaky test, or lose it in its callback of the garbage collector.
        is_in_hypothesis = frame is not None and frame.f_globals.get("__name__", "").startswith("hypothesis")
        if loop is None and not is_in_hypothesis:
            raise KeyboardInterrupt
        if loop:  # in a task of the simulation, the exception would be logged as that task's error
            loop.call_soon(self.raise_if_interrupted, context=contextvars.Context())
        # The code under test may be in an endless loop, and never get to a safe place.
        self._reminder = threading.Timer(PATIENCE_SECONDS, _thread.interrupt_main, [number])
        self._reminder.start()


class StatusLine:
    """A line of standard error that is redrawn in place on a terminal, and written from time to time in a log."""

    def __init__(self, *, is_shown: bool) -> None:
        self.is_logged = False  # whether a status was written as a line that stays
        self._is_shown = is_shown
        self._pytest = _pytest_config() if is_shown else None
        self._is_screen = False
        with self._standard_error() as file:
            is_shared = hasattr(self._pytest, "workerinput")  # the workers of pytest-xdist would overwrite each other
            self._is_screen = file.isatty() and os.environ.get("TERM") != "dumb" and not is_shared
        delay, self._period = SCREEN_SECONDS if self._is_screen else LOG_SECONDS
        self._due = time.monotonic() + delay
        self._is_drawn = False
        self._has_own_line = self._pytest is None  # pytest leaves the cursor behind the name of the test

    @property
    def is_due(self) -> bool:
        """Whether it is time for a new status."""
        return time.monotonic() >= self._due

    def update(self, text: str) -> None:
        """Show this status, if one is due."""
        if not self.is_due:
            return
        self._due = time.monotonic() + self._period
        if self._is_screen:
            self._is_drawn = True
            self._write(_ERASE_LINE + text[: shutil.get_terminal_size().columns - 1])  # a wrapped line cannot be erased
        else:
            self.is_logged = True
            self._write(f"{text}\n")

    def say(self, text: str) -> None:
        """Show a message that stays."""
        self.erase()
        self._write(f"{text}\n")

    def erase(self) -> None:
        """Take the status off a terminal."""
        if self._is_drawn:
            self._is_drawn = False
            self._write(_ERASE_LINE)

    def _write(self, text: str) -> None:
        if self._is_shown:
            with self._standard_error() as file, contextlib.suppress(OSError):  # a closed pipe ends no search
                file.write(text if self._has_own_line else f"\n{text}")
                file.flush()
            self._has_own_line = True

    @contextlib.contextmanager
    def _standard_error(self) -> Iterator[TextIO]:
        """Yield standard error, with pytest's capture suspended. pytest would show the output only when the test has
        ended.
        """
        capture = self._pytest.pluginmanager.getplugin("capturemanager") if self._pytest else None
        with capture.global_and_fixture_disabled() if capture else contextlib.nullcontext():
            yield sys.stderr or io.StringIO()  # a program without a console has none


def _pytest_config() -> Any:
    """Return the configuration of the pytest run that has called this function, or None, by searching the stack.

    A pytest plugin could get the configuration directly, but pytest would load that plugin in every project that has
    vsync installed.
    """
    frame = inspect.currentframe()
    while frame:
        if frame.f_code.co_name == "pytest_runtest_call" and "item" in frame.f_locals:
            return frame.f_locals["item"].config
        frame = frame.f_back
    return None
