"""Runs a command: handles the signals that end it, and reports its errors."""

import contextlib
import os
import signal
import sys
import threading
import traceback
from collections.abc import Iterator, Sequence
from importlib import import_module
from types import FrameType

from vsync.cli.commands import module_of
from vsync.cli.layout import visible
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.parser import asks_for_json, parser_of
from vsync.cli.terminal import Terminal
from vsync.errors import VsyncError
from vsync.jobs.interrupts import ended_by_signals


def run_command(name: str, words: Sequence[str]) -> int:
    """Runs the command with these arguments, and returns the exit code."""
    code: int = Exit.NOT_JUDGED
    try:
        with _one_interrupt(), ended_by_signals():
            code = _run(name, words)
            sys.stdout.flush()
            return code
    except BrokenPipeError:
        pass  # the reader has closed the pipe
    except (KeyboardInterrupt, MemoryError, OSError) as error:
        code = Exit.NOT_JUDGED  # the answer may not have been written
        _complain(_in_words(error))
    except SystemExit as end:
        code = end.code if isinstance(end.code, int) else Exit.NOT_JUDGED
    except Exception:
        _report_defect()
    _abandon_output()
    return code


def _run(name: str, words: Sequence[str]) -> int:
    in_json = asks_for_json(words)
    terminal = Terminal(json=in_json)
    try:
        module = import_module(module_of(name))
        outcome: Outcome = module.run(parser_of(name, module).parse_args(words), terminal)
    except (VsyncError, KeyboardInterrupt, MemoryError, OSError) as error:
        if isinstance(error, BrokenPipeError) or (isinstance(error, OSError) and not in_json):
            raise  # it may be standard output that cannot be written to
        _complain(_in_words(error))
        outcome = Outcome(exit=Exit.NOT_JUDGED, error=_in_words(error))
    except Exception as error:
        _report_defect()
        outcome = Outcome(exit=Exit.NOT_JUDGED, error=f"a defect of vsync itself: {type(error).__name__}: {error}")
    terminal.finish(outcome.as_json(name))
    return outcome.exit


def _report_defect() -> None:
    """Says that the present exception is no fault of the user, and where it comes from."""
    _complain("this is a defect of vsync itself, and nothing is known; please report it with these lines:")
    traceback.print_exc()


def _in_words(error: BaseException) -> str:
    """Returns the message for an error: what was expected, what came, and what to do."""
    if isinstance(error, KeyboardInterrupt):
        return "stopped by Ctrl-C: nothing is known of what was not finished"
    if isinstance(error, MemoryError):
        return "expected enough memory, but there is no more: use fewer cores, or smaller input"
    if isinstance(error, OSError):
        where = f"{error.filename}: " if error.filename else ""
        what = error.strerror or str(error)
        return f"{where}expected to read and write, but: {what}: make room, or name another place"
    return str(error)


def _complain(message: str) -> None:
    """Prints an error, if standard error is still open."""
    with contextlib.suppress(OSError):
        print(f"vsync: {visible(message)}", file=sys.stderr, flush=True)


def _abandon_output() -> None:
    """Discards unwritten output, because the interpreter would try to write it again at its end."""
    with contextlib.suppress(OSError, ValueError):
        try:
            sys.stdout.flush()
        except OSError:
            nowhere = os.open(os.devnull, os.O_WRONLY)
            os.dup2(nowhere, sys.stdout.fileno())
            os.close(nowhere)


@contextlib.contextmanager
def _one_interrupt() -> Iterator[None]:
    """Ignores every Ctrl-C after the first, so that the clean-up is not interrupted."""
    alone = threading.current_thread() is threading.main_thread()
    if not alone or signal.getsignal(signal.SIGINT) is not signal.default_int_handler:
        yield
        return
    signal.signal(signal.SIGINT, _interrupt)
    try:
        yield
    finally:
        signal.signal(signal.SIGINT, signal.default_int_handler)


def _interrupt(number: int, frame: FrameType | None) -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    raise KeyboardInterrupt
