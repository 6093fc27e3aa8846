"""Throughput, latency and failover time of three real members on this host, in wall-clock time.

Paper: Birman and Joseph 1987, section 7, Figure 2.
"""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator, Sequence
from pathlib import Path
from typing import Any, Final

from attrs import evolve, frozen

from vsync.errors import EngineError
from vsync.testing.local import PYTHON, LocalCluster
from vsync_dev.live import member
from vsync_dev.live.commands import answers_of
from vsync_dev.live.hosts import PORT, Hosts
from vsync_dev.live.other_release import isolated, launcher

LATENCY_MESSAGES: Final = 500
STEADY_MESSAGES: Final = 600
"""So many deliveries, of all members together, come before a kill, and so many after it."""
TIMEOUT_SECONDS: Final = 60
"""How long a measurement may take beyond its own time."""


@frozen
class Gap:
    """The longest time for which a survivor reads nothing; the time until all have the next view, if there is one."""

    seconds: float
    view_seconds: float | None


@frozen
class System:
    """A system whose ``command`` has the programs of `member.py`. Its members are at ``hosts``, or else at loopback."""

    name: str
    command: tuple[str, ...]
    keys: str = ""
    hosts: Hosts | None = None
    needs_hosts: bool = False
    survives_a_crash: bool = True
    sockets: str = ""  # a folder, if each member has a daemon
    python: tuple[str, ...] = PYTHON  # runs the daemons
    port: int = PORT  # at the hosts; it also tells apart the sockets of clusters that run at once

    def of_release(self, python: Path) -> System:
        """This system of vsync, with the members and daemons of the release that is installed for another Python."""
        command = (*launcher(python), *self.command[len(self.python) :])
        return evolve(self, name=f"{self.name} (other release)", command=command, python=isolated(python))

    def throughput(self, kind: str, senders: int, size: int, seconds: int) -> float:
        """Messages per second at the slowest member, while so many senders multicast as fast as they can."""
        return float(min(asyncio.run(self._printed(seconds, "flood", kind, senders, size, seconds))))

    def latency(self, kind: str, size: int) -> tuple[float, float]:
        """The median and the 99th percentile of the latency in seconds, with one message in flight."""
        return percentiles(asyncio.run(self._printed(0, "latency", kind, size, LATENCY_MESSAGES)))

    def gap(self, *, of_the_site: bool = True) -> Gap:
        """Kill the leading member: with its daemon, if it has one, or alone."""
        return asyncio.run(self._gap(of_the_site))

    async def _gap(self, of_the_site: bool) -> Gap:
        async with self.running(0, "steady") as (cluster, daemons):
            leads = dict([await cluster.line() for _ in range(STEADY_MESSAGES)])
            leader, killed = max(leads, key=leads.__getitem__), time.monotonic()
            last = dict.fromkeys(cluster.addresses.keys() - {leader}, killed)
            for each in (daemons, cluster) if of_the_site else (cluster,):
                each.send_kill(leader)
            gaps, view_seconds = [], None
            for _ in range(STEADY_MESSAGES):
                number, line = await cluster.line()
                if line == "view":
                    view_seconds = time.monotonic() - killed
                elif number in last:
                    gaps.append(time.monotonic() - last[number])
                    last[number] += gaps[-1]
            return Gap(max(*gaps, time.monotonic() - min(last.values())), view_seconds)

    async def _printed(self, seconds: float, *arguments: object) -> list[Any]:
        async with self.running(seconds, *arguments) as (cluster, _):
            return await answers_of(cluster, cluster.addresses)

    @contextlib.asynccontextmanager
    async def running(self, seconds: float, *arguments: object) -> AsyncIterator[tuple[LocalCluster, LocalCluster]]:
        """Run a program of `member.py` that takes so many seconds; give the members and the daemons."""
        assert self.hosts or not self.needs_hosts
        socket = self.sockets and f"{self.sockets}/{self.port}-{{number}}"
        settings = {"keys": self.keys, "insecure": str(not self.keys).lower(), "socket": socket}
        cluster, daemons = LocalCluster((), 3, **settings), LocalCluster((), 3, **settings)
        cluster.commands = {number: [*self.command, *map(str, arguments)] for number in cluster.addresses}
        daemons.commands = {number: [*self.python, "-m", "vsync", "node"] for number in daemons.addresses}
        if self.hosts:
            self.hosts.place(cluster, self.port)
            self.hosts.place(daemons, self.port)
        try:
            async with daemons, cluster, asyncio.timeout(seconds + TIMEOUT_SECONDS):
                for each in (daemons, cluster) if socket else (cluster,):
                    await each.start()
                yield cluster, daemons
        except TimeoutError:
            raise EngineError(f"{self.name} gave no figures within {seconds + TIMEOUT_SECONDS:.0f} s") from None
        except OSError as error:
            raise EngineError(f"cannot start {self.name} ({error}): install what it needs") from None


def percentiles(by_member: Sequence[Sequence[float]]) -> tuple[float, float]:
    """The median and the 99th percentile of the time until the last member has read a message."""
    took = sorted(map(max, *by_member))
    return took[len(took) // 2], took[len(took) * 99 // 100]


VSYNC: Final = System("vsync", (*PYTHON, member.__file__))
