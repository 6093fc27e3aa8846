"""The commands of a launcher: each leads a session of the operating system, so that it can be stopped as a whole.

A shell passes no signal on to the program for which it waits, so the command's children need signals of their own. Its
process group does not have them all: ``timeout`` and a shell with job control make further groups. They stay in the
session, though. No system call signals a session, so its groups are looked up in ``/proc``, where there is one.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import signal
from asyncio.subprocess import DEVNULL, Process
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from vsync.node.host.waiters import pause, time_limit

TERMINATE_SECONDS: Final = 5
POLL_SECONDS: Final = 0.05
PROCESSES: Final = Path("/proc")


async def start(words: Sequence[str]) -> Process:
    """Start a command. Raises ``OSError``."""
    return await asyncio.create_subprocess_exec(*words, stdin=DEVNULL, start_new_session=True)


async def wait_for(command: Process) -> None:
    """Wait for the end of a command. Raises ``ChildProcessError`` if it has failed."""
    if code := await command.wait():
        raise ChildProcessError(f"the command exited with code {code}")


async def stop(command: Process) -> None:
    """End a running command and what it has started. What a command has left behind when it ended by itself stays."""
    if command.returncode is not None:
        return
    if not hasattr(os, "killpg"):  # on Windows, where no program can refuse this
        command.terminate()
        await command.wait()
        return
    _signal_session(command.pid, signal.SIGTERM)
    is_running = True
    try:
        with contextlib.suppress(TimeoutError):
            async with time_limit(TERMINATE_SECONDS):
                await command.wait()
                while _signal_session(command.pid, 0):  # only a parent can wait for a process
                    await pause(POLL_SECONDS)
                is_running = False
    finally:
        if is_running:
            _signal_session(command.pid, signal.SIGKILL)
    await command.wait()


def _signal_session(session: int, number: int) -> bool:
    """Send a signal to each process of a session once, and return whether any got it."""
    has_reached_any = False
    for group in _running_groups(session):
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.killpg(group, number)
            has_reached_any = True
    return has_reached_any


def _running_groups(session: int) -> set[int]:
    """Return the process groups of a session that have more than zombies. Without Linux's ``/proc``, its first group.

    An orphan stays a zombie for good if the launcher is process 1 of a container, and a signal would still reach it.
    """
    if not (PROCESSES / str(os.getpid()) / "stat").exists():
        return {session}
    groups = set()
    for name in filter(str.isdigit, os.listdir(PROCESSES)):
        with contextlib.suppress(OSError):  # it has ended meanwhile
            if os.getsid(int(name)) == session:
                # The fields after the name of the program, which may contain anything; see proc_pid_stat(5).
                fields = (PROCESSES / name / "stat").read_bytes().rpartition(b")")[2].split()
                state, group, threads = fields[0], int(fields[2]), int(fields[17])
                if state != b"Z" or threads > 1:  # the state is that of the first thread
                    groups.add(group)
    return groups
