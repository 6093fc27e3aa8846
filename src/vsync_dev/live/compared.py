"""Real nodes beside other systems or releases. They take turns for each figure, because the speed of a host drifts."""

from __future__ import annotations

import asyncio
import contextlib
import tempfile
from collections import defaultdict
from collections.abc import Callable, Sequence
from pathlib import Path
from statistics import median
from typing import Final

from attrs import evolve, field, frozen

from vsync.node.net.keys import write_key
from vsync_dev.live.hosts import Hosts
from vsync_dev.live.paired import Pair, Ratio, measure_pairs
from vsync_dev.live.peers import BASELINE
from vsync_dev.live.speed import VSYNC, Gap, System

KINDS: Final = ("abcast", "cbcast", "uniform")
SIZES: Final = (64, 1000)
FIGURES: Final = ("one_sends", "all_send", "p50_seconds", "p99_seconds")
BURSTS_PER_SECOND: Final = 5

Case = tuple[System, str]
"""A system, and a kind of multicast."""


@frozen
class Figures:
    """Throughput in messages per second; latency; for small ABCASTs, the gap when the leading member is killed.

    ``ranges`` has the least and the greatest sample of each figure. If another release was measured, ``beside`` has its
    figures, and ``pairs`` the paired samples.
    """

    system: str
    kind: str
    size: int
    one_sends: float
    all_send: float
    p50_seconds: float
    p99_seconds: float
    site_killed: Gap | None
    process_killed: Gap | None
    ranges: dict[str, tuple[float, float]]
    beside: Figures | None = None
    pairs: dict[str, list[Pair]] = field(factory=dict)

    @property
    def ratios(self) -> dict[str, Ratio]:
        """Each throughput and latency, divided by that of the other release. Empty if there is none."""
        return {name: Ratio.of(pairs) for name, pairs in self.pairs.items()}


def overall_ratios(measured: Sequence[Figures]) -> dict[str, Ratio]:
    """The ratio of each figure to the other release, over the pairs of all cases."""
    pairs = {name: [pair for each in measured for pair in each.pairs.get(name, ())] for name in FIGURES}
    return {name: Ratio.of(of_figure) for name, of_figure in pairs.items() if of_figure}


def compare(
    others: Sequence[System], seconds: int, note: Callable[[str], None], rounds: int = 1, beside: Path | None = None
) -> list[Figures]:
    """Measure vsync, the baseline and these other systems. If one of them needs hosts, all get them.

    Args:
        others: The other systems.
        seconds: How long each load lasts; beside another release, a fifth of this.
        note: Called with a description of each measurement before it begins.
        rounds: How often each cluster is started and measured. The figures are medians.
        beside: A Python with another release of vsync, which takes turns with this one (`vsync_dev.live.paired`).

    Raises:
        EngineError: A system does not run.
    """
    network = Hosts(3) if any(each.needs_hosts for each in others) else contextlib.nullcontext()
    with network as hosts, tempfile.TemporaryDirectory(prefix="vsync-bench-") as scratch:
        write_key(key := Path(scratch, "key"))
        plain = evolve(VSYNC, hosts=hosts)
        with_tls = evolve(plain, name="vsync with TLS", keys=str(key))
        at_daemons = evolve(plain, name="vsync with daemons", sockets=scratch)
        own = [*((plain, kind) for kind in KINDS), (with_tls, "abcast"), (at_daemons, "abcast")]
        rest = [(evolve(each, hosts=hosts), "abcast") for each in (BASELINE, *others)]
        found = _beside_release(own, beside, seconds, rounds, note) if beside else []
        found += _in_turns(rest if beside else own + rest, seconds, rounds, note)
    return sorted(found, key=lambda figures: figures.size)


def _in_turns(cases: Sequence[Case], seconds: int, rounds: int, note: Callable[[str], None]) -> list[Figures]:
    """Take each figure of all systems in a row, each in a new cluster."""
    samples = {(case, size): defaultdict[str, list[float]](list) for size in SIZES for case in cases}
    for size in SIZES * rounds:
        note(f"real members, {size:,} bytes")
        for name, senders in (("one_sends", 1), ("all_send", 3)):
            for system, kind in cases:
                samples[(system, kind), size][name].append(system.throughput(kind, senders, size, seconds))
        for system, kind in cases:
            for name, latency in zip(FIGURES[2:], system.latency(kind, size), strict=True):
                samples[(system, kind), size][name].append(latency)
    return [_figures(*case, size, of_case) for (case, size), of_case in samples.items()]


def _beside_release(
    cases: Sequence[Case], python: Path, seconds: int, rounds: int, note: Callable[[str], None]
) -> list[Figures]:
    """Measure in pairs. Each round starts new processes, as some processes are luckier than others."""
    pairs = {(case, size): defaultdict[str, list[Pair]](list) for size in SIZES for case in cases}
    for system, kind in [*cases] * rounds:
        note(f"{system.name}, {kind}, beside the other release")
        measuring = measure_pairs(system, system.of_release(python), kind, SIZES, seconds / BURSTS_PER_SECOND)
        for (size, name), more in asyncio.run(measuring).items():
            pairs[(system, kind), size][name] += more
    found = []
    for ((system, kind), size), of_case in pairs.items():
        this, other = (
            _figures(release, kind, size, {name: [pair[side] for pair in of_case[name]] for name in FIGURES})
            for side, release in enumerate((system, system.of_release(python)))
        )
        found.append(evolve(this, beside=other, pairs=dict(of_case)))
    return found


def _figures(system: System, kind: str, size: int, samples: dict[str, list[float]]) -> Figures:
    """Take the medians of the samples; for small ABCASTs, also measure the gaps after a kill."""
    is_killed = system.survives_a_crash and kind == "abcast" and size == SIZES[0]
    site_killed = system.gap() if is_killed else None
    process_killed = system.gap(of_the_site=False) if is_killed and system.sockets else None
    one, three, p50, p99 = (median(samples[name]) for name in FIGURES)
    ranges = {name: (min(samples[name]), max(samples[name])) for name in FIGURES}
    return Figures(system.name, kind, size, one, three, p50, p99, site_killed, process_killed, ranges)
