"""Graphs of what must come before what, and their cycles."""

from __future__ import annotations

from collections import deque
from collections.abc import Hashable
from graphlib import CycleError, TopologicalSorter
from typing import Generic, TypeVar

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
        """A graph with the same edges."""
        other: Precedence[Vertex, Label] = Precedence()
        other.edges = {source: dict(targets) for source, targets in self.edges.items()}
        return other

    def cycle(self) -> list[tuple[Vertex, Vertex, Label]]:
        """The edges of a short cycle, or none if the graph is acyclic."""
        try:
            TopologicalSorter(self.edges).prepare()
        except CycleError as error:
            return min(map(self._shortest_cycle, error.args[1][:20]), key=len)
        return []

    def descendants(self, bits: dict[Vertex, int]) -> dict[Vertex, int]:
        """For each vertex of an acyclic graph, the union of the ``bits`` of all vertices that come after it."""
        reach = dict.fromkeys(bits, 0)
        for source in TopologicalSorter(self.edges).static_order():  # it takes targets for predecessors
            for target in self.edges.get(source, ()):
                reach[source] |= reach[target] | bits[target]
        return reach

    def _shortest_cycle(self, start: Vertex) -> list[tuple[Vertex, Vertex, Label]]:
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
