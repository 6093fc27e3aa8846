"""Real nodes beside other systems. They take turns for each figure, for the speed of a machine drifts.

Spec: none. Paper: none.
"""

from __future__ import annotations

import contextlib
import tempfile
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from statistics import median

from attrs import evolve, frozen

from vsync.dev.bench.machines import KINDS, SIZES
from vsync.dev.live.hosts import Hosts
from vsync.dev.live.peers import FLOOR
from vsync.dev.live.speed import VSYNC, Gap, System
from vsync.node.keys import write_key


@frozen
class Figures:
    """Messages a second; the time of a lone one; for small ABCASTs, the gap when the leading member is killed."""

    system: str
    kind: str
    size: int
    one_sends: float
    all_send: float
    p50_seconds: float
    p99_seconds: float
    site_killed: Gap | None
    process_killed: Gap | None


def compared(others: Sequence[System], seconds: int, note: Callable[[str], None], rounds: int = 1) -> Iterator[Figures]:
    """Measure vsync, the floor and these systems. If one of them needs hosts, all get them.

    Rates and the times of lone messages are measured so many times, and the median counts.
    """
    network = Hosts(3) if any(each.needs_hosts for each in others) else contextlib.nullcontext()
    with network as hosts, tempfile.TemporaryDirectory(prefix="vsync-bench-") as scratch:
        write_key(key := Path(scratch, "key"))
        at_daemons = evolve(VSYNC, name="vsync with daemons", sockets=scratch)
        ordering = (evolve(VSYNC, name="vsync with TLS", keys=str(key)), at_daemons, FLOOR, *others)
        ways = [*((VSYNC, kind) for kind in KINDS), *((system, "abcast") for system in ordering)]
        ways = [(evolve(system, hosts=hosts), kind) for system, kind in ways]
        for size in SIZES:
            measured = zip(*[_round(ways, size, seconds, note) for _ in range(rounds)], strict=True)
            for (system, kind), figures in zip(ways, measured, strict=True):
                is_killed = system.outlives_a_member and kind == "abcast" and size == SIZES[0]
                gap = system.gap() if is_killed else None
                alone = system.gap(of_the_site=False) if is_killed and system.sockets else None
                one, three, usual, high = map(median, zip(*figures, strict=True))
                yield Figures(system.name, kind, size, one, three, usual, high, gap, alone)


def _round(
    ways: Sequence[tuple[System, str]], size: int, seconds: int, note: Callable[[str], None]
) -> list[tuple[float, float, float, float]]:
    """For each system and kind: the rates of one sender and of three; the median and p99 of a lone message."""
    note(f"real members, {size:,} bytes, under load")
    one, three = ([system.throughput(kind, senders, size, seconds) for system, kind in ways] for senders in (1, 3))
    note(f"real members, {size:,} bytes, lone messages")
    return [(one[at], three[at], *system.latency(kind, size)) for at, (system, kind) in enumerate(ways)]
