"""Runs a checking engine, such as TLC, as a separate process that leaves no process or file behind.

The process has its own POSIX session (on Windows, its own process group), so that its children can be killed with it.
That happens whether the run ends by itself, by a time limit, by `stop`, by Ctrl-C or by SIGTERM. If vsync gets SIGKILL,
a small watchdog process, the `Reaper`, ends the engine. The engine's output is read while it runs.
"""

import contextlib
import os
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import IO

import attrs

from vsync.errors import EngineError, EngineStopped, EngineTimeout
from vsync.jobs.interrupts import deferred_signals
from vsync.jobs.process_tree import OWN_GROUP, Reaper, kill_tree

TOOL_OPTIONS = ("JAVA_TOOL_OPTIONS", "_JAVA_OPTIONS", "JDK_JAVA_OPTIONS", "CLASSPATH", "TLA_PATH")
"""Environment variables that would override the options or the search path of an engine; they are not passed on."""

POLL_SECONDS = 0.1


@attrs.frozen(kw_only=True)
class EngineRun:
    """Describes one run of a checking engine, such as TLC, and says when that run has to end.

    Attributes:
        engine: The engine's name, for error messages.
        subject: What is checked, usually the name of a module.
        program: The kind of program that is started, such as "a Java runtime".
        deadline: The time limit, as a value of `time.monotonic`.
        stop: An event that another thread can set to end the run.
        on_usage: Is called with the processor seconds of a run that has ended by itself, if the system reports them.
    """

    engine: str
    subject: str
    program: str
    deadline: float | None = None
    stop: threading.Event | None = None
    on_usage: Callable[[float], None] = lambda _: None

    def raise_if_due(self) -> None:
        """Raises EngineStopped if `stop` is set, or EngineTimeout if the deadline has passed."""
        if self.stop is not None and self.stop.is_set():
            raise EngineStopped(f"{self.engine} was stopped while it checked {self.subject}")
        if self.deadline is not None and time.monotonic() > self.deadline:
            raise EngineTimeout(
                f"the check of {self.subject} was still running at its time limit: "
                "allow more time, or check a smaller model"
            )


@contextlib.contextmanager
def scratch_directory(prefix: str) -> Iterator[Path]:
    """Provides a new temporary directory, and removes it afterwards. Raises EngineError if none can be created."""
    with disk_needed():
        directory = tempfile.TemporaryDirectory(prefix=prefix, ignore_cleanup_errors=True)
    with directory as name:
        yield Path(name).resolve()


@contextlib.contextmanager
def disk_needed() -> Iterator[None]:
    """Turns an OSError about the scratch directory into an EngineError that says what to do."""
    try:
        yield
    except OSError as error:
        raise EngineError(
            f"cannot write to the temporary directory ({error}): free some space there, or point TMPDIR to another disk"
        ) from error


def execute(
    run: EngineRun,
    command: Sequence[str],
    scratch: Path,
    *,
    read: Callable[[str], None] = lambda _: None,
    environment: Mapping[str, str] | None = None,
    directory: Path | None = None,
) -> tuple[int, str, str]:
    """Runs `command` in `directory`, or else in `scratch`, and passes its output to `read` in whole lines.

    `environment` is added to the environment of this process. Returns the exit code, standard output and standard
    error. Raises EngineTimeout, EngineStopped, or EngineError if the process cannot be started.
    """
    variables = engine_environment()
    variables.update(environment or {})
    with disk_needed():
        out, err = (scratch / "stdout").open("wb"), (scratch / "stderr").open("wb")
    process: subprocess.Popen[bytes] | None = None
    with out, err, contextlib.closing(Reaper(scratch)) as reaper:
        try:
            with deferred_signals():  # otherwise Ctrl-C could leave an unknown process behind
                process = _start(run, command, directory or scratch, variables, out, err)
                reaper.watch(process.pid)
            exit_code = _wait(process, run, scratch / "stdout", read)
        finally:
            if process is not None:
                kill_tree(process)
    return exit_code, *outputs_in(scratch)


def engine_environment() -> dict[str, str]:
    """Returns the environment variables for an engine."""
    variables = {name: value for name, value in os.environ.items() if name not in TOOL_OPTIONS}
    if variables.get("LC_ALL") in ("C", "POSIX"):
        variables["LC_ALL"] = "C.UTF-8"  # otherwise Java does not find files with names outside ASCII
    return variables


def outputs_in(scratch: Path) -> tuple[str, str]:
    """Returns the standard output and the standard error of the run in this directory."""
    stdout, stderr = ((scratch / name).read_text(encoding="utf-8", errors="replace") for name in ("stdout", "stderr"))
    return stdout, stderr


def _start(
    run: EngineRun,
    command: Sequence[str],
    directory: Path,
    variables: Mapping[str, str],
    out: IO[bytes],
    err: IO[bytes],
) -> "subprocess.Popen[bytes]":
    """Starts the process in its own session."""
    try:
        return subprocess.Popen(
            list(command),
            cwd=directory,
            env=variables,
            stdin=subprocess.DEVNULL,
            stdout=out,
            stderr=err,
            start_new_session=True,
            creationflags=OWN_GROUP,
        )
    except OSError as error:
        raise EngineError(f"cannot start {run.program} at {command[0]} ({error}): install another one") from error


def _wait(process: "subprocess.Popen[bytes]", run: EngineRun, stdout: Path, read: Callable[[str], None]) -> int:
    """Passes the output of `process` to `read` until the process ends, and returns the exit code.

    Raises EngineTimeout if the deadline of `run` passes, and EngineStopped if `run` is stopped.
    """
    with stdout.open("rb") as output:
        rest = b""
        while True:
            exit_code = _poll(process, run)
            lines, newline, rest = (rest + output.read()).rpartition(b"\n")
            read((lines + newline).decode("utf-8", errors="replace"))
            if exit_code is not None:
                return exit_code
            run.raise_if_due()
            time.sleep(POLL_SECONDS / 2)


def _poll(process: "subprocess.Popen[bytes]", run: EngineRun) -> int | None:
    """Returns the exit code of `process`, or None if it is still running.

    Unlike `Popen.poll`, this also reports the processor time of an ended process, to `run.on_usage`.
    """
    if not hasattr(os, "wait4"):
        return process.poll()
    try:
        has_ended, status, usage = os.wait4(process.pid, os.WNOHANG)
    except ChildProcessError:  # SIGCHLD is ignored
        return process.poll()
    if has_ended:
        process.returncode = os.waitstatus_to_exitcode(status)
        run.on_usage(usage.ru_utime + usage.ru_stime)
    return process.returncode
