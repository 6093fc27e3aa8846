"""The world at the outset of a run, as its configuration says. A replay begins with the same world.

Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from vsync.protocols.failure_detector import Pace
from vsync.sim.application import Applications
from vsync.sim.configuration import limits_of
from vsync.sim.world import Line, World


def world_of(
    configuration: Mapping[str, Any], *, recording: bool = True, on_line: Callable[[Line], None] | None = None
) -> World:
    """The world of a run with this configuration, which is given as in the header of a trace; it has no sites yet.

    The other arguments are those of ``World``.
    """
    return World(
        recording=recording,
        all_steps=bool(configuration.get("all_steps")),
        on_line=on_line,
        pace=Pace() if configuration.get("detector") else None,
        links=bool(configuration.get("links")),
        limits=limits_of(configuration),
        applications=Applications(
            state_bytes=int(configuration.get("state_bytes", 0)), own_cuts=bool(configuration.get("own_cuts"))
        ),
        goes_on=bool(configuration.get("nodes")),
    )
