"""Reachability in a graph of waits. Deadlocks are detected in ``claims`` and in ``deadlocks``."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Iterator
from typing import TypeVar

H = TypeVar("H", bound=Hashable)


def behind(waits_for: Callable[[H], Iterable[H]], one: H) -> set[H]:
    """Return all nodes of a wait-for graph that the node ``one`` waits for, directly or indirectly.

    ``waits_for`` returns the nodes that a given node waits for directly.

    Spec: Semaphores!Behind.
    """
    found, new = set[H](), {one}
    while new := {other for each in new for other in waits_for(each)} - found:
        found |= new
    return found


def is_behind(
    waits_for: Callable[[H], Iterable[H]], awaited_by: Callable[[H], Iterable[H]], one: H, others: Iterable[H]
) -> bool:
    """Return whether ``one`` waits for any of ``others``, directly or through other nodes of the wait-for graph.

    ``waits_for`` gives the edges that leave a node, and ``awaited_by`` the edges that reach it. We search from both
    ends by turns, so this takes only as many steps as the shorter of the two searches.
    """
    targets = dict.fromkeys(others)
    steps = zip(_reached(waits_for, [one]), _reached(awaited_by, targets), strict=False)
    return any(ahead in targets or back == one for ahead, back in steps)


def _reached(edges: Callable[[H], Iterable[H]], starts: Iterable[H]) -> Iterator[H]:
    """Search a graph breadth first from ``starts``, and yield the target of each edge that the search follows."""
    new = list(starts)
    seen = set(new)
    for each in new:
        for other in edges(each):
            yield other
            if other not in seen:
                seen.add(other)
                new.append(other)
