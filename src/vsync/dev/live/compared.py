"""Real nodes beside other systems or releases. They take turns for each figure, because the speed of a host drifts."""

from __future__ import annotations

import contextlib
import tempfile
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from statistics import median
from typing import Final

from attrs import evolve, frozen

from vsync.dev.bench.machines import KINDS, SIZES
from vsync.dev.live.hosts import Hosts
from vsync.dev.live.peers import FLOOR
from vsync.dev.live.speed import VSYNC, Gap, System
from vsync.node.keys import write_key

Way = tuple[System, str]
"""A system, and a kind of multicast."""
Sample = tuple[float, float, float, float]
"""What one round measures of a way: the fields in ``COMPARED``."""
COMPARED: Final = ("one_sends", "all_send", "p50_seconds", "p99_seconds")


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
    beside: Figures | None = None  # the same for another release

    @property
    def ratios(self) -> dict[str, float]:
        """Each throughput and latency, divided by that of the other release. Empty if there is none."""
        others = {name: getattr(self.beside, name) for name in COMPARED} if self.beside else {}
        return {name: getattr(self, name) / other for name, other in others.items() if other}


def compared(
    others: Sequence[System], seconds: int, note: Callable[[str], None], rounds: int = 1, beside: Path | None = None
) -> Iterator[Figures]:
    """Measure vsync, the baseline and these other systems. If one of them needs hosts, all get them.

    Arguments: each load lasts so many ``seconds``; throughputs and latencies are the medians of so many ``rounds``;
    ``beside`` is a Python with another release of vsync, which is measured next to this one for each figure.
    Errors: ``EngineError`` if a system does not run.
    """
    network = Hosts(3) if any(each.needs_hosts for each in others) else contextlib.nullcontext()
    with network as hosts, tempfile.TemporaryDirectory(prefix="vsync-bench-") as scratch:
        write_key(key := Path(scratch, "key"))
        plain = evolve(VSYNC, hosts=hosts)
        with_tls = evolve(plain, name="vsync with TLS", keys=str(key))
        at_daemons = evolve(plain, name="vsync with daemons", sockets=scratch)
        own = [*((plain, kind) for kind in KINDS), (with_tls, "abcast"), (at_daemons, "abcast")]
        cases = [[(each, kind), *([(each.of_release(beside), kind)] if beside else [])] for each, kind in own]
        cases += [[(evolve(each, hosts=hosts), "abcast")] for each in (FLOOR, *others)]
        for size in SIZES:
            # Every other round reverses the releases, so that neither always runs first.
            orders = ([way for case in cases for way in case[:: (-1) ** number]] for number in range(rounds))
            measured = [_round(ways, size, seconds, note) for ways in orders]
            for case in cases:
                this, *other = (_figures(way, size, [each[way] for each in measured]) for way in case)
                yield evolve(this, beside=other[0]) if other else this


def _round(ways: Sequence[Way], size: int, seconds: int, note: Callable[[str], None]) -> dict[Way, Sample]:
    note(f"real members, {size:,} bytes, throughput")
    one, three = ([system.throughput(kind, senders, size, seconds) for system, kind in ways] for senders in (1, 3))
    note(f"real members, {size:,} bytes, latency")
    return {(system, kind): (one[at], three[at], *system.latency(kind, size)) for at, (system, kind) in enumerate(ways)}


def _figures(way: Way, size: int, samples: Sequence[Sample]) -> Figures:
    """Take the medians of the rounds; for small ABCASTs, also measure the gaps after a kill."""
    system, kind = way
    is_killed = system.outlives_a_member and kind == "abcast" and size == SIZES[0]
    site_killed = system.gap() if is_killed else None
    process_killed = system.gap(of_the_site=False) if is_killed and system.sockets else None
    one, three, usual, high = map(median, zip(*samples, strict=True))
    return Figures(system.name, kind, size, one, three, usual, high, site_killed, process_killed)
