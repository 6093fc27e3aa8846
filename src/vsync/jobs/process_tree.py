"""Measures and kills a process together with all that it has started. The process must lead its own session.

`vsync.conform.reaper` imports this module without the installed packages, so it must use only the standard library.
"""

import contextlib
import os
import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Final

from vsync.jobs.interrupts import deferred_signals

EXIT_SECONDS_MAX: Final = 10.0
"""How long to wait for killed descendants. One that is blocked on a failed disk may never exit."""
_POLL_SECONDS: Final = 0.001
_HAS_PROC: Final = os.path.exists("/proc/self/statm")


def resident_bytes(pid: int) -> int:
    """Return the resident memory of a process and of those below it; without /proc, of its process group."""
    if not _HAS_PROC:
        listing = subprocess.run(["ps", "-A", "-o", "pgid=", "-o", "rss="], capture_output=True, check=False).stdout
        return sum(int(kib) << 10 for group, kib in map(bytes.split, listing.splitlines()) if int(group) == pid)
    pages = 0
    for each in (pid, *_descendants(pid)):
        with contextlib.suppress(OSError):
            pages += int(Path(f"/proc/{each}/statm").read_bytes().split()[1])
    return pages * os.sysconf("SC_PAGE_SIZE")


def kill_tree(process: "subprocess.Popen[bytes] | subprocess.Popen[str]") -> None:
    """Kill a child process with all that it has started, and wait until they have exited."""
    if hasattr(os, "killpg"):
        groups = kill_sessions({process.pid})
        process.wait()
        _wait_for_exit(groups)
    else:
        _kill_on_windows(process)


def kill_sessions(leaders: set[int]) -> set[int]:
    """Send SIGKILL to these sessions and to those of their descendants, and return the process groups that got it.

    All are stopped first, so that none starts another process meanwhile. Without /proc, only the groups of the leaders
    are found.
    """
    sessions, groups, stopped = set(leaders), set(leaders), set[int]()
    with deferred_signals():  # otherwise Ctrl-C could leave them stopped
        while new := groups - stopped:
            _signal_groups(new, signal.SIGSTOP)
            stopped |= new
            for member in _processes_with(os.getsid, sessions):
                for pid in (member, *_descendants(member)):
                    with contextlib.suppress(OSError):
                        groups.add(os.getpgid(pid))
                        sessions.add(os.getsid(pid))
        return _signal_groups(groups, signal.SIGKILL)


def _wait_for_exit(groups: set[int]) -> None:
    """SIGKILL only starts an exit. Until that is complete, a process holds its memory, ports and file locks."""
    deadline = time.monotonic() + EXIT_SECONDS_MAX
    while _signal_groups(groups, 0) and time.monotonic() < deadline:
        # Zombies stay in their group, and the first process of a container may never reap them.
        if _HAS_PROC and all(map(_has_exited, _processes_with(os.getpgid, groups))):
            return
        time.sleep(_POLL_SECONDS)


def _kill_on_windows(process: "subprocess.Popen[bytes] | subprocess.Popen[str]") -> None:
    if process.poll() is None:
        with contextlib.suppress(OSError):
            subprocess.run(["taskkill", "/F", "/T", "/PID", str(process.pid)], capture_output=True, check=False)
        process.kill()
    process.wait()


def _signal_groups(groups: set[int], number: int) -> set[int]:
    """Send a signal to process groups, and return those that it has reached."""
    reached = set()
    for group in groups:
        with contextlib.suppress(OSError):
            os.killpg(group, number)
            reached.add(group)
    return reached


def _processes_with(id_of: Callable[[int], int], ids: set[int]) -> list[int]:
    """Return the processes in /proc that belong to one of these groups or sessions."""
    found = []
    for pid in map(int, filter(str.isdigit, os.listdir("/proc") if _HAS_PROC else [])):
        with contextlib.suppress(OSError):
            if id_of(pid) in ids:
                found.append(pid)
    return found


def _has_exited(pid: int) -> bool:
    """Return whether a process is gone, or its main thread is a zombie and no other thread is left."""
    try:
        state = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b") ")[2][:1]
        return state == b"Z" and len(os.listdir(f"/proc/{pid}/task")) <= 1
    except OSError:
        return True


def _descendants(pid: int) -> Iterator[int]:
    """Yield the processes below one, where the system lists them as Linux does."""
    children: list[int] = []
    with contextlib.suppress(OSError):
        for thread in os.listdir(f"/proc/{pid}/task"):
            children += map(int, Path(f"/proc/{pid}/task/{thread}/children").read_text().split())
    for child in children:
        yield child
        yield from _descendants(child)
