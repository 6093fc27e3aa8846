"""Runs commands for the tests: in this process, or as a process that can be stopped."""

import json
import os
import signal
import subprocess
import sys
import time
import uuid
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from support.json_keys import unnamed_keys
from vsync.cli import main

HEADER = '{"format":"vsync-trace","version":1}\n'
VIEW = '{"event":"install","process":"a","view":{"id":1,"members":["a","b"]}}\n'
ROWS = 25
"""The height of the screen that a summary must fit."""


def rows(text: str, columns: int = 80) -> int:
    """Return how many rows a terminal needs for the output."""
    return sum(max(1, -(-len(line) // columns)) for line in text.splitlines())


def unwrapped(text: str) -> str:
    """Return the output without line breaks."""
    return " ".join(text.split())


def written(path: Path, *lines: str) -> str:
    """Write a trace of these lines, and returns its path as text."""
    path.write_text("".join(lines))
    return str(path)


class CommandLine:
    """Runs commands in this process, and captures their output."""

    def __init__(self, capsys: pytest.CaptureFixture[str]) -> None:
        self._capsys = capsys
        self.out = self.err = ""

    def __call__(self, *words: str | Path) -> int:
        code = main([str(word) for word in words])
        self.out, self.err = self._capsys.readouterr()
        return code

    @property
    def json(self) -> Any:
        """The object that the command has written. The manual must name each of its keys."""
        written = json.loads(self.out)
        assert unnamed_keys(written) == [], 'add these keys to the paragraph "JSON:" of the command'
        return written


def as_process(*words: str | Path) -> list[str]:
    """Return the command line that runs `vsync` as a process of its own."""
    return [sys.executable, "-m", "vsync.cli", *map(str, words)]


needs_proc = pytest.mark.skipif(
    not Path("/proc/self/environ").exists(), reason="finds the processes of a command in /proc"
)


def is_running(pid: int | str) -> bool:
    """Return whether a process exists, and is neither a zombie (Z) nor being reaped (X)."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] not in "ZX"
    except OSError:
        return False


def stop_in_the_middle(
    words: tuple[str, ...],
    directory: Path,
    began: Callable[[Path, Callable[[str], bool]], bool],
    number: signal.Signals,
) -> None:
    """Stop a command by a signal once it `began`, and check that it says so and leaves nothing behind.

    `began` gets the working directory, and a function that says whether a process with a given name runs.
    """
    scratch, place = directory / "scratch", directory / "place"
    scratch.mkdir()
    place.mkdir()
    mark = uuid.uuid4().hex  # all processes of the command have it in their environment
    running = subprocess.Popen(
        as_process(*words),
        env=os.environ | {"VSYNC_TEST_MARK": mark, "TMPDIR": str(scratch)},
        cwd=place,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        start_new_session=True,
    )
    while not began(place, lambda name: bool(_marked(mark, name))):
        assert running.poll() is None, "it has ended before it could be stopped"
        time.sleep(0.05)
    os.killpg(running.pid, number)
    output, errors = running.communicate(timeout=60)
    if number == signal.SIGINT:
        assert running.returncode == 2
        assert "stopped by Ctrl-C" in " ".join((output + errors).split())
    else:
        assert running.returncode in (2, 128 + number)
    assert "Traceback" not in errors
    assert _marked(mark) == []
    assert list(scratch.iterdir()) == []
    assert list(place.iterdir()) == []


def _marked(mark: str, name: str = "") -> list[int]:
    """Return the processes that have the mark in their environment and the name in their command line."""
    found = []
    for process in Path("/proc").iterdir():
        if process.name.isdigit():
            try:
                environment = (process / "environ").read_bytes()
                words = (process / "cmdline").read_bytes()
            except OSError:
                continue
            if mark.encode() in environment and name.encode() in words:
                found.append(int(process.name))
    return found
