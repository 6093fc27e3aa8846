"""Precedence graphs, in which an edge means "must come before", and the search for their cycles."""

from __future__ import annotations

from collections import deque
from collections.abc import Hashable
from graphlib import CycleError, TopologicalSorter
from typing import Final, Generic, TypeVar

_STARTS_MAX: Final = 20
"""When a cycle is found, the search for a shorter cycle starts from at most this many of its vertices."""

Vertex = TypeVar("Vertex", bound=Hashable)
Label = TypeVar("Label")


class Precedence(Generic[Vertex, Label]):
    """A directed graph. Each edge has a label that says why its source comes before its target."""

    def __init__(self) -> None:
        self.edges: dict[Vertex, dict[Vertex, Label]] = {}

    def add(self, source: Vertex, target: Vertex, label: Label) -> None:
        """Add an edge, unless it exists or would lead from a vertex to itself."""
        if source != target:
            self.edges.setdefault(source, {}).setdefault(target, label)

    def copy(self) -> Precedence[Vertex, Label]:
        """Return a graph with the same edges."""
        other: Precedence[Vertex, Label] = Precedence()
        other.edges = {source: dict(targets) for source, targets in self.edges.items()}
        return other

    def cycle(self) -> list[tuple[Vertex, Vertex, Label]]:
        """Return the edges of a short cycle as (source, target, label), or an empty list if the graph has no cycle."""
        try:
            TopologicalSorter(self.edges).prepare()
        except CycleError as error:
            _, on_a_cycle = error.args
            return min(map(self._shortest_cycle, on_a_cycle[:_STARTS_MAX]), key=len)
        return []

    def descendants(self, bits: dict[Vertex, int]) -> dict[Vertex, int]:
        """Return for each vertex the set of all vertices that can be reached from it, as a bit mask.

        ``bits`` gives the bit that stands for each vertex. The graph must have no cycle.
        """
        reach = dict.fromkeys(bits, 0)
        # The sorter takes our targets for predecessors. So each target comes, and is complete, before its sources.
        for source in TopologicalSorter(self.edges).static_order():
            for target in self.edges.get(source, ()):
                reach[source] |= reach[target] | bits[target]
        return reach

    def _shortest_cycle(self, start: Vertex) -> list[tuple[Vertex, Vertex, Label]]:
        """Return the edges of the shortest cycle through the vertex ``start``, which must lie on a cycle."""
        parents: dict[Vertex, Vertex] = {}
        queue = deque([start])
        while start not in parents:
            source = queue.popleft()
            for target in self.edges.get(source, ()):
                if target not in parents:
                    parents[target] = source
                    queue.append(target)
        edges: list[tuple[Vertex, Vertex, Label]] = []
        target = start
        while not edges or target != start:
            edges.append((parents[target], target, self.edges[parents[target]][target]))
            target = parents[target]
        return edges[::-1]
