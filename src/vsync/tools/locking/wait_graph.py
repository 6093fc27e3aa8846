"""Reachability in a graph of waits. Deadlocks are detected in ``claims`` and in ``deadlocks``."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Iterator
from typing import TypeVar

H = TypeVar("H", bound=Hashable)


def behind(waits_for: Callable[[H], Iterable[H]], one: H) -> set[H]:
    """All for whom one waits, directly or through others.  Spec: Semaphores!Behind."""
    found, new = set[H](), {one}
    while new := {other for each in new for other in waits_for(each)} - found:
        found |= new
    return found


def is_behind(
    waits_for: Callable[[H], Iterable[H]], awaited_by: Callable[[H], Iterable[H]], one: H, others: Iterable[H]
) -> bool:
    """Whether one waits for any of the others, directly or through further ones.

    This searches from both ends by turns, so it takes as many steps as the shorter of the two searches.
    """
    targets = dict.fromkeys(others)
    steps = zip(_reached(waits_for, [one]), _reached(awaited_by, targets), strict=False)
    return any(ahead in targets or back == one for ahead, back in steps)


def _reached(edges: Callable[[H], Iterable[H]], starts: Iterable[H]) -> Iterator[H]:
    """Yield the end of each edge that can be reached, one edge at a time."""
    new = list(starts)
    seen = set(new)
    for each in new:
        for other in edges(each):
            yield other
            if other not in seen:
                seen.add(other)
                new.append(other)
