"""The requests of a simulated run: their number is as configured, and multicasts come in bursts as on nodes."""

from __future__ import annotations

from collections import Counter
from itertools import pairwise

import attrs

from vsync.sim.configuration import Configuration
from vsync.sim.simulation import Simulation
from vsync.sim.world import Line

NO_FAULTS = Configuration(
    sites=2, processes=2, multicasts=40, abcasts=20, process_crashes=0, site_crashes=0, wrong_suspicions=0, recoveries=0
)


def moves_of(configuration: Configuration) -> list[Line]:
    lines: list[Line] = []
    assert Simulation(configuration, 1, on_line=lines.append).run().settled
    return [line for line in lines if "move" in line]


def test_a_multicast_with_more_is_followed_by_another_of_its_process() -> None:
    """And the bursts add up to the configured number of each kind."""
    made = moves_of(NO_FAULTS)
    pairs = [(move, following) for move, following in pairwise(made) if move.get("more")]
    assert pairs
    for move, following in pairs:
        assert [following[key] for key in ("move", "process", "at_ms")] == ["multicast", move["process"], move["at_ms"]]
    kinds = Counter(move["kind"] for move in made if move["move"] == "multicast")
    assert kinds == {"cbcast": 40, "abcast": 20, "uniform": 1, "gbcast": 1}


def test_bursts_can_be_turned_off() -> None:
    """With `burst_max=1`, no multicast announces another."""
    assert not any(move.get("more") for move in moves_of(attrs.evolve(NO_FAULTS, burst_max=1)))
