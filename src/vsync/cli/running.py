"""Runs a command, handles the signals that end it, and reports its errors."""

import contextlib
import gc
import os
import signal
import sys
import threading
import traceback
from collections.abc import Iterator, Sequence
from pathlib import Path
from types import FrameType

from vsync.cli.layout import visible
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.parser import asks_for_json, load_command
from vsync.cli.terminal import Terminal
from vsync.errors import EngineError, EngineStopped, VsyncError
from vsync.files.locate import how_to_install
from vsync.files.whole_files import NO_ROOM
from vsync.jobs.interrupts import Terminated, cause_of, deferred_signals, interrupt_on_signals

OPTIONAL_PACKAGES = {
    "z3": "z3-solver",
    "hypothesis": "hypothesis",
    "pytest": "pytest",
    "coverage": "coverage",
    "distributed": "distributed",
}
"""The modules that an installation may lack, and what pip calls their packages."""


def run_command(name: str, words: Sequence[str], *, owns_process: bool) -> int:
    """Run the command `name` with the arguments `words`, and return its exit code.

    `owns_process` is false if another program calls the command in its own process.
    """
    if not sys.stderr:  # closed, as by `2>&-`
        with Path(os.devnull).open("w", errors="replace") as nowhere, contextlib.redirect_stderr(nowhere):
            return run_command(name, words, owns_process=owns_process)
    if not sys.stdout:
        _print_error(f"standard output is closed. To discard the output, redirect it to {os.devnull}.")
        return Exit.NOT_CHECKED
    code: int = Exit.NOT_CHECKED
    try:
        with _one_interrupt(), interrupt_on_signals():
            code = _run(name, words, owns_process=owns_process)
            sys.stdout.flush()
            return code
    except BrokenPipeError:
        pass  # the reader has closed the pipe
    except Terminated as end:
        code = 128 + end.number
    except (KeyboardInterrupt, MemoryError, OSError) as error:
        code = Exit.NOT_CHECKED  # the result may not have been written
        _print_error(_message(error))
    except SystemExit as end:
        code = end.code if isinstance(end.code, int) else Exit.NOT_CHECKED
    except Exception:
        _report_bug()
    _abandon_output()
    return code


def _run(name: str, words: Sequence[str], *, owns_process: bool) -> int:
    in_json = asks_for_json(words)
    terminal = Terminal(json=in_json)
    try:
        with _explaining_missing_packages():
            with _never_collected() if owns_process else contextlib.nullcontext():
                command = load_command(name)
            outcome = command.run(command.parser.parse(words), terminal)
    except (KeyboardInterrupt, EngineStopped) as error:
        if isinstance(error, Terminated) and not terminal.failures:
            raise
        outcome = _interrupted(_message(error), terminal.failures)
    except (VsyncError, MemoryError, OSError) as error:
        if isinstance(error, BrokenPipeError) or (isinstance(error, OSError) and not in_json):
            raise  # it may be standard output that cannot be written to
        _print_error(_message(error))
        outcome = Outcome(exit=Exit.NOT_CHECKED, error=_message(error))
    except SystemExit:
        raise  # after --help
    except BaseException as error:  # a stray CancelledError is no Exception
        _report_bug()
        outcome = Outcome(exit=Exit.NOT_CHECKED, error=f"internal error: {type(error).__name__}: {error}")
    with contextlib.suppress(KeyboardInterrupt), deferred_signals():  # the result is complete, so a signal is too late
        terminal.finish(outcome.as_json(name))
    return outcome.exit


def _interrupted(message: str, failures: Sequence[str]) -> Outcome:
    """Report that a signal has ended the command. A failure that it had found by then is still its verdict."""
    if failures:
        message = "\n  ".join([f"{message.rstrip('.')}. These failures had been found:", *dict.fromkeys(failures)])
    _print_error(message)
    return Outcome(exit=Exit.VIOLATED if failures else Exit.NOT_CHECKED, error=message)


@contextlib.contextmanager
def _never_collected() -> Iterator[None]:
    """Hide all objects so far from the garbage collector. Scanning the modules takes a tenth of a short command."""
    gc.disable()
    try:
        yield
    finally:
        gc.freeze()
        gc.enable()


@contextlib.contextmanager
def _explaining_missing_packages() -> Iterator[None]:
    """Turn the failed import of an optional package into an error that says what to install."""
    try:
        yield
    except ModuleNotFoundError as error:
        if error.name not in OPTIONAL_PACKAGES:
            raise
        raise EngineError(f"cannot run this command: {how_to_install(OPTIONAL_PACKAGES[error.name])}") from None


def _report_bug() -> None:
    """Report the current exception as a bug in vsync, with its traceback."""
    _print_error("internal error. This is a bug in vsync; please report it with the following traceback.")
    traceback.print_exc()


def _message(error: BaseException) -> str:
    """Return the one-line message for an error."""
    if isinstance(error, KeyboardInterrupt):
        return f"stopped by {cause_of(error)} before the result was complete"
    if isinstance(error, MemoryError):
        return "out of memory. Use fewer cores or a smaller input."
    if isinstance(error, OSError) and error.errno in NO_ROOM and not error.filename:  # `whole_files` names the others
        return f"cannot write standard output or a temporary file ({error.strerror}): free some space, or set TMPDIR"
    if isinstance(error, OSError):
        where = f"{error.filename}: " if error.filename else ""
        return f"{where}{error.strerror or error}"
    return str(error)


def _print_error(message: str) -> None:
    """Print an error, if standard error is still open."""
    with contextlib.suppress(OSError):
        print(f"vsync: {visible(message)}", file=sys.stderr, flush=True)


def _abandon_output() -> None:
    """Discard unwritten output, which the interpreter would otherwise try to write again when it exits."""
    with contextlib.suppress(OSError, ValueError):
        try:
            sys.stdout.flush()
        except OSError:
            nowhere = os.open(os.devnull, os.O_WRONLY)
            os.dup2(nowhere, sys.stdout.fileno())
            os.close(nowhere)


@contextlib.contextmanager
def _one_interrupt() -> Iterator[None]:
    """Ignore every Ctrl-C after the first, so that the clean-up is not interrupted."""
    is_main_thread = threading.current_thread() is threading.main_thread()
    if not is_main_thread or signal.getsignal(signal.SIGINT) is not signal.default_int_handler:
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
