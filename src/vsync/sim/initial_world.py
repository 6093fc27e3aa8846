"""Builds the world in which a run starts, from its configuration. A replay starts in the same world."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from vsync.protocols.failure_detector import Pace
from vsync.sim import thresholds
from vsync.sim.configuration import limits_of
from vsync.sim.environment.application import Applications
from vsync.sim.world import Line, World


def world_of(
    configuration: Mapping[str, Any],
    *,
    recording: bool = True,
    on_line: Callable[[Line], None] | None = None,
    kind: Callable[..., World] = World,
) -> World:
    """Return an empty world for a configuration, given as in the header of a trace.

    A missing key has the meaning that it had before it was introduced, so old headers keep theirs. The other arguments
    are those of ``World``, which ``kind`` makes.
    """
    world = kind(
        recording=recording,
        all_steps=bool(configuration.get("all_steps")),
        on_line=on_line,
        pace=Pace() if configuration.get("detector") else None,
        links=bool(configuration.get("links")),
        wide_links=bool(configuration.get("wide_links")),
        limits=limits_of(configuration),
        applications=Applications(
            state_bytes=int(configuration.get("state_bytes", 0)), own_cuts=bool(configuration.get("own_cuts"))
        ),
        records_errors=bool(configuration.get("nodes")),  # `simulate --nodes` of version 0.1.0
    )
    world.late_states = bool(configuration.get("late_states"))
    world.thresholds = thresholds.checked(configuration.get("thresholds") or {})
    if window := int(configuration.get("link_window", 0)):
        world.link_options = {"window": window, "queue_max": 2 * window}
    return world
