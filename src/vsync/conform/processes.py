"""Starts the copies of a program, exchanges lines with them within limits of time and memory, and ends them.

Each copy is the leader of its own POSIX session, so that it can be killed together with its children. If the harness
itself is killed, a small separate process (`vsync.jobs.reaper`) kills the copies.
"""

from __future__ import annotations

import contextlib
import os
import select
import shutil
import signal
import subprocess
import tempfile
import time
from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Final, Protocol, Self

from vsync.conform.protocol import (
    LINE_BYTES_MAX,
    STEP_BYTES_MAX,
    STEP_LINES_MAX,
    Done,
    InitOk,
    Misbehaviour,
    Output,
    read_output,
)
from vsync.errors import EngineError, InputError
from vsync.jobs.interrupts import deferred_signals
from vsync.jobs.process_tree import Reaper, kill_tree, resident_bytes

STDERR_BYTES_MAX: Final = 1 << 20
"""How much of the end of a node's standard error is kept for one run."""
LAST_LINES: Final = 5
MEMORY_PERIOD_SECONDS: Final = 0.2
"""How often the memory of a node is measured.

A limit of the kernel would count address space, of which Go, Java and JavaScript reserve far more than they use, and
the program would fail with an error of its own.
"""
_CHUNK: Final = 1 << 16
_WITH_REPLIES: Final = ": send packets without in_reply_to, or give --real-time"


class Node(Protocol):
    """The interface through which a run talks to one copy of the program under test."""

    stderr: bytearray
    last_lines: deque[bytes]

    def step(self, line: bytes, seconds: float, *, is_init: bool = False) -> list[Output]:
        """Give the node an input, and return its outputs up to the end of the step. Raises Misbehaviour."""


class Nodes(Protocol):
    """The interface through which a run starts and ends the copies of the program, one copy for each node."""

    def start(self, names: Iterable[str]) -> dict[str, Node]:
        """Return a copy of the program for each node name, ready to receive `init`."""

    def end_run(self, *, keep: bool, broken: str = "") -> None:
        """End all copies of the program.

        With ``keep``, end only the node ``broken``, and leave the rest for the next run.
        """


class NodeProcess:
    """One copy of the program under test, which runs as a child process and is driven through pipes."""

    def __init__(self, name: str, command: Sequence[str], memory_mib: int, folder: str | None) -> None:
        self.name = name
        self._memory_mib, self._measure_at = memory_mib, time.monotonic() + MEMORY_PERIOD_SECONDS
        self.stderr = bytearray()
        self.last_lines: deque[bytes] = deque(maxlen=LAST_LINES)
        pipe = subprocess.PIPE
        environment = {"PYTHONHASHSEED": "0", **os.environ}  # or else the order of a set differs from run to run
        try:
            self.process = subprocess.Popen(
                command, 0, stdin=pipe, stdout=pipe, stderr=pipe, cwd=folder, env=environment, start_new_session=True
            )
        except OSError as error:
            raise InputError(_why_not_started(command[0], error)) from None
        self._pipes = [each for each in (self.process.stdin, self.process.stdout, self.process.stderr) if each]
        self._input, self._output, self._errors = (each.fileno() for each in self._pipes)
        self._poll = select.poll()
        for descriptor in (self._input, self._output, self._errors):
            os.set_blocking(descriptor, False)
        self.readable = [self._output, self._errors]
        for descriptor in self.readable:
            self._poll.register(descriptor, select.POLLIN)
        self._unread = b""  # the beginning of a line
        self._unsent = b""
        self._lines_read = self._bytes_read = 0  # in this step, with blank lines
        self._has_written_done = False
        self._seconds_left = 0.0  # for this step
        self._last_line = b""  # the last complete line that is not blank
        self._has_written_too_much = False

    def step(self, line: bytes, seconds: float, *, is_init: bool = False) -> list[Output]:
        """Give the node an input, and return its outputs up to the end of the step. Raises Misbehaviour."""
        self.last_lines.clear()  # the `done` of an earlier step would seem to end this one
        self.send(line)
        end, other = (InitOk, Done) if is_init else (Done, InitOk)
        outputs: list[Output] = []
        self._seconds_left, self._lines_read, self._bytes_read = seconds, 0, 0
        self._last_line = b""
        for left in self._waits():
            for text in self.lines(left):
                if outputs and type(outputs[-1]) is end:
                    self.last_lines.append(text)
                    raise Misbehaviour(f"wrote a line after the {_word(end)} that ends its step")
                outputs.append(output := self.read(text))
                if type(output) is other:
                    raise Misbehaviour(f"ended this step with {_word(other)}, but it must end with {_word(end)}")
            self.check_step_size()
            if outputs and type(outputs[-1]) is end:
                self._has_written_done |= not is_init
                return outputs
        if self.process.poll() is not None:  # a child keeps its output open
            raise self._ended("exited", is_costly=True)
        if self._unread:
            self.last_lines.append(self._unread)
        hint = "Look for an endless loop, or a call that blocks"
        if self._unread:
            hint = "End each line with a newline"
        elif self._has_written_done:
            hint += ", or a path that does not write and flush that line"
        else:
            hint += ". Flush standard output after each step"
        own_timers = (
            "" if is_init or self._has_written_done else ". For a program that never writes done, give --real-time"
        )
        if b'"in_reply_to"' in line and not outputs:
            hint, own_timers = "Maelstrom's libraries drop a reply that nothing waits for", _WITH_REPLIES
        raise Misbehaviour(f"did not write {_word(end)} within {seconds:g} s. {hint}{own_timers}", is_costly=True)

    def send(self, line: bytes) -> None:
        """Write a line to the node's standard input, without blocking.

        If the pipe is full, the rest is buffered, and written while the harness waits for output.
        """
        was_waiting = bool(self._unsent)
        self._unsent += line
        if len(self._unsent) > STEP_BYTES_MAX:
            raise Misbehaviour("does not read its standard input", is_costly=True)
        try:
            self._unsent = self._unsent[os.write(self._input, self._unsent) :]
        except BlockingIOError:
            pass
        except BrokenPipeError:
            raise self._ended("closed its standard input") from None
        if self._unsent:
            self._poll.register(self._input, select.POLLOUT)
        elif was_waiting:
            self._poll.unregister(self._input)

    def lines(self, seconds: float) -> list[bytes]:
        """Wait at most ``seconds`` for output of the node, and return the complete lines that have arrived."""
        lines: list[bytes] = []
        if time.monotonic() > self._measure_at:
            self._check_memory()
        for descriptor, _ in self._poll.poll(min(seconds, MEMORY_PERIOD_SECONDS) * 1000):
            if descriptor == self._errors:
                self._read_errors()
            elif descriptor == self._input:
                self.send(b"")
            elif data := os.read(descriptor, _CHUNK):
                *lines, self._unread = (self._unread + data).split(b"\n")
                self._lines_read += len(lines)
                self._bytes_read += len(data)
                self._last_line = next(filter(bytes.strip, reversed(lines)), self._last_line)
                if max(len(self._unread), len(lines[0]) if lines else 0) > LINE_BYTES_MAX:
                    self.last_lines.append(lines[0] if lines else self._unread)
                    self._has_written_too_much = True
                    raise Misbehaviour(f"wrote a line of more than {LINE_BYTES_MAX >> 20} MiB", is_costly=True)
            else:
                raise self._ended("closed its standard output")
        return [*filter(bytes.strip, lines)]

    def read(self, line: bytes) -> Output:
        """Parse a line of the node's output, and remember the line for error messages."""
        self.last_lines.append(line)
        return read_output(line, self.name)

    def check_step_size(self) -> None:
        """Raise Misbehaviour if the node has written more in this step than it may."""
        if self._lines_read > STEP_LINES_MAX or self._bytes_read > STEP_BYTES_MAX:
            self._has_written_too_much = True
            limits = f"{STEP_LINES_MAX:,} lines or {STEP_BYTES_MAX >> 20} MiB"
            raise Misbehaviour(f"floods its output: it wrote more than {limits} in one step", is_costly=True)

    def finishes_oversized_step(self) -> bool:
        """Return whether a node that has exceeded the limit on its output still ends the step in time.

        This distinguishes a step that is merely too large from an endless loop. The rest of the step's output is
        discarded. The result is False if the node has not exceeded the limit.
        """
        if not self._has_written_too_much:
            return False
        for left in self._waits():
            with contextlib.suppress(Misbehaviour):  # it may be only the end of a long line
                if type(read_output(self._last_line, self.name)) is Done:
                    return True
            self._unread = self._unread[-_CHUNK:]
            try:
                self.lines(left)
            except Misbehaviour:
                return False
        return False

    def kill(self) -> None:
        """End the process and all that it has started."""
        kill_tree(self.process)
        for pipe in self._pipes:
            pipe.close()

    def _waits(self) -> Iterator[float]:
        """Yield the seconds that remain for the current step, once before each wait for the node's output."""
        while self._seconds_left > 0:
            began = time.monotonic()
            yield self._seconds_left
            # A wait ends after one period. If much more has passed, the harness has stood still, as after Ctrl-Z.
            self._seconds_left -= min(time.monotonic() - began, 2 * MEMORY_PERIOD_SECONDS)

    def _check_memory(self) -> None:
        used_mib = resident_bytes(self.process.pid) >> 20
        self._measure_at = time.monotonic() + MEMORY_PERIOD_SECONDS
        if used_mib > self._memory_mib:
            raise Misbehaviour(
                f"uses {used_mib:,} MiB of memory, but the limit is {self._memory_mib:,} MiB. Look for something that "
                "grows without end, or that init does not free; or raise --memory-limit",
                is_costly=True,
            )

    def _read_errors(self) -> bool:
        """Append any pending standard error of the node to `stderr`, and return whether there was any."""
        try:
            data = os.read(self._errors, _CHUNK)
        except BlockingIOError:
            return False
        if not data and self._errors in self.readable:
            self._poll.unregister(self._errors)
            self.readable.remove(self._errors)
        self.stderr += data
        del self.stderr[:-STDERR_BYTES_MAX]
        return bool(data)

    def _ended(self, otherwise: str, *, is_costly: bool = False) -> Misbehaviour:
        deadline = time.monotonic() + 2
        while self.process.poll() is None and time.monotonic() < deadline:
            if not self._read_errors():
                time.sleep(0.002)
        for _ in range(STDERR_BYTES_MAX // _CHUNK):
            self._read_errors()
        with contextlib.suppress(BlockingIOError):
            self.last_lines.extend(filter(None, (self._unread + os.read(self._output, _CHUNK)).split(b"\n")))
        code = self.process.returncode
        if code is None:
            return Misbehaviour(otherwise, is_costly=is_costly)
        how = f"exited with code {code}" if code >= 0 else f"was ended by signal {-code} ({signal.strsignal(-code)})"
        return Misbehaviour(how, is_costly=is_costly, has_died=code != 0)


class Processes:
    """Runs the copies of a program as child processes. Use it in a `with` statement, which kills them on exit.

    Args:
        command: The program and its arguments.
        memory_mib: How much resident memory each copy may have.
        folder: The program's working directory; by default the current directory.
    """

    def __init__(self, command: Sequence[str], memory_mib: int, folder: str | None = None) -> None:
        if os.name != "posix":
            raise EngineError("vsync conform needs Linux or macOS. On Windows, run it in WSL")
        self._command, self._memory_mib, self._folder = command, memory_mib, folder
        self._reaper = Reaper()
        self._data: Path | None = None  # the temporary parent of the nodes' directories
        self.running: dict[str, NodeProcess] = {}

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        with deferred_signals():
            self.end_run(keep=False)
            self._reaper.close()
            if self._data:
                shutil.rmtree(self._data, ignore_errors=True)
                self._data = None

    def directory(self, name: str, *, is_empty: bool) -> Path:
        """Return the temporary directory for the files of a node. With ``is_empty``, delete its contents first."""
        self._data = self._data or Path(tempfile.mkdtemp(prefix="vsync-nodes-"))
        path = self._data / name
        if is_empty and path.is_dir() and any(path.iterdir()):
            shutil.rmtree(path)
        path.mkdir(exist_ok=True)
        return path

    def start(self, names: Iterable[str]) -> dict[str, Node]:
        """Return a process for each node name, ready to receive `init`, and start the processes that are not running.

        Raises InputError if the program cannot be started.
        """
        nodes: dict[str, Node] = {}
        for name in names:
            if name not in self.running:
                with deferred_signals():
                    self.running[name] = NodeProcess(name, self._command, self._memory_mib, self._folder)
                    self._reaper.watch(self.running[name].process.pid)
            nodes[name] = node = self.running[name]
            node.stderr.clear()
            node.last_lines.clear()
        return nodes

    def end_run(self, *, keep: bool, broken: str = "") -> None:
        """Kill all processes. With ``keep``, kill only the node ``broken``, and leave the rest for the next run."""
        for name in [name for name in self.running if name == broken or not keep]:
            with deferred_signals():
                node = self.running.pop(name)
                node.kill()
                self._reaper.forget(node.process.pid)

    def wait_for_output(self, names: Iterable[str], seconds: float) -> None:
        """Wait until one of the named nodes has written something, but for no longer than ``seconds``."""
        poll = select.poll()
        for name in names:
            for descriptor in self.running[name].readable:
                poll.register(descriptor, select.POLLIN)
        poll.poll(min(seconds, MEMORY_PERIOD_SECONDS) * 1000)


def _word(end: type) -> str:
    return "done" if end is Done else "init_ok"


def _why_not_started(program: str, error: OSError) -> str:
    if Path(program).is_dir():
        remedy = "this is a folder, so name the program in it"
    elif isinstance(error, FileNotFoundError) and Path(program).is_file():
        remedy = "check its first line, after #!" if os.sep in program else f"write ./{program}"
    elif isinstance(error, FileNotFoundError):
        remedy = (
            "check the path, and that the program is built. "
            "If you have no program yet, this command writes one: vsync conform --init python"
        )
    else:
        remedy = "make it executable, or put its interpreter before it, as in: -- python node.py"
    return f"cannot start {program} ({error.strerror}): {remedy}"
