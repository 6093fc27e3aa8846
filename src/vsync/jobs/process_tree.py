"""Measures and kills a process together with all that it has started. The process must lead its own session."""

import contextlib
import os
import signal
import subprocess
import time
from collections.abc import Iterator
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


def kill_tree(process: "subprocess.Popen[bytes]") -> None:
    """Kill a process, its process group and the groups of its descendants, and wait until all have exited.

    SIGKILL only starts an exit. Until that is complete, a process holds its memory, ports and file locks.
    """
    if not hasattr(os, "killpg"):
        _kill_on_windows(process)
        return
    with deferred_signals():  # otherwise Ctrl-C could leave them stopped
        groups = _signal_groups(_stop_groups(process), signal.SIGKILL)
    process.wait()
    deadline = time.monotonic() + EXIT_SECONDS_MAX
    while _has_running_member(groups) and time.monotonic() < deadline:
        time.sleep(_POLL_SECONDS)


def _kill_on_windows(process: "subprocess.Popen[bytes]") -> None:
    if process.poll() is None:
        with contextlib.suppress(OSError):
            subprocess.run(["taskkill", "/F", "/T", "/PID", str(process.pid)], capture_output=True, check=False)
        process.kill()
    process.wait()


def _stop_groups(process: "subprocess.Popen[bytes]") -> set[int]:
    """Stop the process groups of the tree, so that no parent replaces a killed child, and return them."""
    found = {process.pid}
    if process.returncode is not None:  # its children have another parent now
        return found
    stopped: set[int] = set()
    while new := found - stopped:
        _signal_groups(new, signal.SIGSTOP)
        stopped |= new
        for pid in _descendants(process.pid):
            with contextlib.suppress(OSError):
                found.add(os.getpgid(pid))
    return stopped


def _signal_groups(groups: set[int], number: int) -> set[int]:
    """Send a signal to process groups, and return those that it has reached."""
    reached = set()
    for group in groups:
        with contextlib.suppress(OSError):
            os.killpg(group, number)
            reached.add(group)
    return reached


def _has_running_member(groups: set[int]) -> bool:
    existing = _signal_groups(groups, 0)
    if not (existing and _HAS_PROC):
        return bool(existing)
    # Zombies stay in their group, and the first process of a container may never reap them.
    for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
        with contextlib.suppress(OSError):
            if os.getpgid(pid) in existing and not _has_exited(pid):
                return True
    return False


def _has_exited(pid: int) -> bool:
    """Return whether the main thread of a process is a zombie, and no other thread is left."""
    state = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b") ")[2][:1]
    return state == b"Z" and len(os.listdir(f"/proc/{pid}/task")) <= 1


def _descendants(pid: int) -> Iterator[int]:
    """Yield the processes below one, where the system lists them as Linux does."""
    children: list[int] = []
    with contextlib.suppress(OSError):
        for thread in os.listdir(f"/proc/{pid}/task"):
            children += map(int, Path(f"/proc/{pid}/task/{thread}/children").read_text().split())
    for child in children:
        yield child
        yield from _descendants(child)
