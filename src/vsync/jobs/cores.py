"""Counts the cores that this process may use.

A container with two cores may run on a host with 64. A command that started a TLC for each core of the host would be no
faster for it, and would run out of memory.

`joblib.cpu_count` reads only the quota of the topmost cgroup, so it misses that of a systemd unit or of a batch job.
"""

from __future__ import annotations

import contextlib
import math
import os
from collections.abc import Iterator
from pathlib import Path


def usable_cores(root: Path = Path("/")) -> int:
    """Return how many cores this process may keep busy, given its CPU affinity and the quotas of its cgroups.

    A quota of 1.5 cores counts as 2. `root` is the folder that has `proc` and `sys`.
    """
    cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    for cgroup in _cgroups(root):
        cores = min(cores, _quota(cgroup) or cores)
    return cores


def _cgroups(root: Path) -> Iterator[Path]:
    """Yield the folders of this process's cgroup and of those above it, since each of their quotas applies.

    Some may not exist: a container may see the path that its cgroup has on the host, but have it mounted at the top.
    """
    try:
        lines = os.fsdecode((root / "proc/self/cgroup").read_bytes()).splitlines()
    except OSError:  # only Linux has cgroups
        return
    for line in lines:
        _, controllers, path = line.split(":", 2)
        if not controllers or "cpu" in controllers.split(","):  # version 2 names none
            top = root / ("sys/fs/cgroup/cpu" if controllers else "sys/fs/cgroup")
            own = Path(path.lstrip("/"))
            yield from (top / each for each in (own, *own.parents))


def _quota(cgroup: Path) -> int | None:
    """Return the cores that a cgroup allows, or None if it sets no limit."""
    with contextlib.suppress(OSError, ValueError):
        if (cgroup / "cpu.max").exists():
            quota, period = (cgroup / "cpu.max").read_bytes().split()
        else:  # version 1
            quota, period = (cgroup / "cpu.cfs_quota_us").read_bytes(), (cgroup / "cpu.cfs_period_us").read_bytes()
        if quota.strip() not in (b"max", b"-1"):
            return math.ceil(int(quota) / int(period))
    return None
