"""Measures and kills a process together with all that it has started. The process must lead its own session.

Each function imports psutil itself, because that takes 20 ms, and most commands that load this module kill nothing.
"""

import contextlib
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, Final

from vsync.jobs.interrupts import deferred_signals

if TYPE_CHECKING:
    import psutil

EXIT_SECONDS_MAX: Final = 10.0
"""How long to wait for killed descendants. One that is blocked on a failed disk may never exit."""
OWN_GROUP: Final[int] = getattr(subprocess, "CREATE_NEW_PROCESS_GROUP", 0)
"""The creation flag that shields a child process from Ctrl-C on Windows. Elsewhere, a new session does that."""
_REAPER: Final = Path(__file__).with_name("reaper.py")
_POLL_SECONDS: Final = 0.001
_LISTS_CHILDREN: Final = os.path.exists("/proc/thread-self/children")


class Reaper:
    """A small helper process that kills this process's children, and removes the folder `scratch`, if this process is
    killed.

    A child in its own session does not get the signals that are meant for its parent, and a parent cannot clean up
    after SIGKILL. But the reaper notices the parent's death, because its standard input ends. The reaper is started
    when the first child is added.
    """

    def __init__(self, scratch: Path | None = None) -> None:
        self._scratch = scratch
        self._process: subprocess.Popen[bytes] | None = None

    def watch(self, pid: int) -> None:
        """Add a child that leads its own session."""
        self._tell(b"+%d\n" % pid)

    def forget(self, pid: int) -> None:
        """Remove a child that has ended, since another process may get its number."""
        self._tell(b"-%d\n" % pid)

    def close(self) -> None:
        """End the reaper. All children must have ended."""
        if self._process is not None:
            # A fork of this process may hold the pipe open, so the reaper might not see its end.
            self._process.kill()
            self._process.communicate()
            self._process = None

    def _tell(self, line: bytes) -> None:
        if self._process is None:
            arguments = (str(self._scratch or ""), str(_REAPER.parents[2]), *sys.path)
            self._process = subprocess.Popen(
                [sys.executable, "-I", "-S", str(_REAPER), *arguments],
                bufsize=0,
                stdin=subprocess.PIPE,
                stdout=subprocess.DEVNULL,
                start_new_session=True,
                creationflags=OWN_GROUP,
            )
        assert self._process.stdin is not None
        with contextlib.suppress(BrokenPipeError):
            self._process.stdin.write(line)


def resident_bytes(pid: int) -> int:
    """Return the resident memory of a process and of those below it."""
    import psutil

    total = 0
    for process in _with_descendants(pid):
        with contextlib.suppress(psutil.Error):
            total += process.memory_info().rss
    return total


def kill_tree(process: "subprocess.Popen[bytes] | subprocess.Popen[str]") -> None:
    """Kill a child process with all that it has started, and wait until they have exited."""
    if hasattr(os, "killpg"):
        groups = _kill_sessions({process.pid})
        process.wait()
        _wait_for_exit(groups)
    else:
        if process.poll() is None:
            _kill_on_windows(process.pid)
        process.wait()


def kill_orphans(leaders: set[int]) -> None:
    """Like `kill_tree`, for the children of a process that has ended."""
    if hasattr(os, "killpg"):
        _wait_for_exit(_kill_sessions(leaders))
    else:
        for pid in leaders:
            _kill_on_windows(pid)


def _kill_sessions(leaders: set[int]) -> set[int]:
    """Send SIGKILL to these sessions and to those of their descendants, and return the process groups that got it.

    All are stopped first, so that none starts another process meanwhile.
    """
    sessions, groups, stopped = set(leaders), set(leaders), set[int]()
    with deferred_signals():  # otherwise Ctrl-C could leave them stopped
        while new := groups - stopped:
            _signal_groups(new, signal.SIGSTOP)
            stopped |= new
            for member in _processes_with(os.getsid, sessions):
                for process in _with_descendants(member):
                    with contextlib.suppress(OSError):
                        groups.add(os.getpgid(process.pid))
                        sessions.add(os.getsid(process.pid))
        return _signal_groups(groups, signal.SIGKILL)


def _wait_for_exit(groups: set[int]) -> None:
    """Wait until the processes in these process groups have exited, for at most `EXIT_SECONDS_MAX`.

    SIGKILL only starts an exit. Until the exit is complete, a process holds its memory, ports and file locks.
    """
    deadline = time.monotonic() + EXIT_SECONDS_MAX
    while _signal_groups(groups, 0) and time.monotonic() < deadline:
        # Zombies stay in their group, and the first process of a container may never reap them.
        if all(map(_has_exited, _processes_with(os.getpgid, groups))):
            return
        time.sleep(_POLL_SECONDS)


def _kill_on_windows(pid: int) -> None:
    import psutil

    for each in _with_descendants(pid):
        with contextlib.suppress(psutil.Error):
            each.kill()


def _signal_groups(groups: set[int], number: int) -> set[int]:
    """Send a signal to process groups, and return those that it has reached."""
    reached = set()
    for group in groups:
        with contextlib.suppress(OSError):
            os.killpg(group, number)
            reached.add(group)
    return reached


def _processes_with(id_of: Callable[[int], int], ids: set[int]) -> list[int]:
    """Return the processes that belong to one of these groups or sessions."""
    import psutil

    found = []
    for pid in psutil.pids():
        with contextlib.suppress(OSError):
            if id_of(pid) in ids:
                found.append(pid)
    return found


def _has_exited(pid: int) -> bool:
    """Return whether a process is gone, or its main thread is a zombie and no other thread is left."""
    import psutil

    try:
        process = psutil.Process(pid)
        return bool(process.status() == psutil.STATUS_ZOMBIE and process.num_threads() <= 1)
    except psutil.Error:
        return True


def _with_descendants(pid: int) -> "list[psutil.Process]":
    """Return a process and all below it, or nothing if it is gone."""
    import psutil

    found = []
    with contextlib.suppress(psutil.Error):
        found.append(psutil.Process(pid))
        if not _LISTS_CHILDREN:  # psutil reads a file for each process of the host
            found += found[0].children(recursive=True)
            return found
    for process in found:
        for child in _children_listed_for(process.pid):
            with contextlib.suppress(psutil.Error):
                found.append(psutil.Process(child))
    return found


def _children_listed_for(pid: int) -> list[int]:
    """Return the children that Linux lists for the threads of a process. Any of them may end meanwhile."""
    children: list[int] = []
    with contextlib.suppress(OSError):
        for thread in os.listdir(f"/proc/{pid}/task"):
            with contextlib.suppress(OSError):
                children += map(int, Path(f"/proc/{pid}/task/{thread}/children").read_bytes().split())
    return children
