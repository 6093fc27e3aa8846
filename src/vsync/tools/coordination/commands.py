"""Starts and stops a launcher's commands. Each leads a POSIX session, so that it can be stopped with its children.

A shell does not forward signals to the program that it waits for, so the command's children need signals of their own.
Signalling the command's process group is not enough, because ``timeout`` and a shell with job control create further
groups. Those groups stay in the session, though. No system call signals a whole session, so its groups are looked up in
``/proc``, where that exists.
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
    """Start the command line ``words`` as a subprocess in a new POSIX session.

    Raises ``OSError`` if it cannot start.
    """
    return await asyncio.create_subprocess_exec(*words, stdin=DEVNULL, start_new_session=True)


async def wait_for(command: Process) -> None:
    """Wait for the end of a command. Raises ``ChildProcessError`` if it has failed."""
    if code := await command.wait():
        raise ChildProcessError(f"the command exited with code {code}")


async def stop(command: Process) -> None:
    """Stop a running command and the processes that it has started: with SIGTERM, and with SIGKILL if they linger.

    If the command has already exited, this does nothing, even if its children still run.
    """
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
    """Send the signal ``number`` to each process of a POSIX session, and return whether any process received it."""
    has_reached_any = False
    for group in _running_groups(session):
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.killpg(group, number)
            has_reached_any = True
    return has_reached_any


def _running_groups(session: int) -> set[int]:
    """Return the ids of the process groups in a POSIX session that still have a live process.

    Zombies do not count. If the launcher is process 1 of a container, an orphan stays a zombie forever, and signalling
    it would still succeed. Without Linux's ``/proc``, the result is just the group of the session's leader.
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
