"""Measures the packets and delays of a multicast and of a view change, in a program and in the reference.

Each operation is measured in a run in which nothing else happens.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final

import attrs

from vsync.conform.levels import Settings
from vsync.conform.moves import Crash, Join, Move, Multicast, Scenario
from vsync.conform.processes import Node, Nodes
from vsync.conform.protocol import Output, read_output
from vsync.conform.reference import Line, Program, ReferenceNode, Speaker
from vsync.conform.results import RunResult, play

COST_NODES: Final = 4


@attrs.frozen(kw_only=True)
class Cost:
    """The cost of one operation among four nodes, or among as many as the settings prescribe.

    Attributes:
        operation: A primitive, `"crash"` or `"join"`.
        packets: The packets that arrive until the last node has delivered or installed, acknowledgements included.
        delays: The longest chain of packets that leads to a delivery or an install.
        reference_packets: The number of packets that vsync's own implementation needs.
        reference_delays: The longest chain of packets in vsync's own implementation.
    """

    operation: str
    packets: int
    delays: int
    reference_packets: int
    reference_delays: int


def cost_nodes(settings: Settings) -> int:
    """Return the number of nodes in the runs that measure costs."""
    return settings.nodes or COST_NODES


def cost_runs(nodes: Nodes, settings: Settings, features: Sequence[str]) -> Iterator[tuple[RunResult, Cost]]:
    """Make one run for each operation of the level, and yield the run with the measured cost.

    The cost is meaningless if the run has failed.
    """
    count = cost_nodes(settings)
    operations: dict[str, Move] = {name: Multicast("n2", name) for name in settings.used_primitives(features)}  # type: ignore[arg-type]
    operations |= {"crash": Crash(f"n{count}")} if settings.reaches("views") and "crash" in settings.faults else {}
    operations |= {"join": Join()} if settings.reaches("state") else {}
    for operation, move in operations.items():
        scenario = Scenario(count, (move,))
        own = play(nodes, settings, scenario)
        reference = play(ReferenceNodes(), attrs.evolve(settings, real_time=False), scenario)
        figures = {"reference_packets": reference.packets, "reference_delays": reference.delays}
        yield own, Cost(operation=operation, packets=own.packets, delays=own.delays, **figures)


class ReferenceNodes:
    """Nodes that run the reference program, or a variant of it, inside the harness's own process."""

    def __init__(self, new_node: Callable[[Line], Speaker] = ReferenceNode) -> None:
        self._new_node = new_node

    def start(self, names: Iterable[str]) -> dict[str, Node]:
        """Create a new copy of the program for each node name, and return the copies by name."""
        return {name: _Copy(name, Program(self._new_node)) for name in names}

    def end_run(self, *, keep: bool, broken: str = "") -> None:
        """Do nothing, because no copy is used twice."""


class _Copy:
    def __init__(self, name: str, program: Program) -> None:
        self.stderr = bytearray()
        self.last_lines: deque[bytes] = deque()
        self._name, self._program = name, program

    def step(self, line: bytes, seconds: float, *, is_init: bool = False) -> list[Output]:
        return [read_output(text, self._name) for text in self._program.answer(line).splitlines()]
