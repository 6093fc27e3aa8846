"""Reachability in a graph of waits. Deadlocks are detected in ``claims`` and in ``deadlocks``."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable
from typing import TypeVar

H = TypeVar("H", bound=Hashable)


def behind(waits_for: Callable[[H], Iterable[H]], one: H) -> set[H]:
    """All for whom one waits, directly or through others.  Spec: Semaphores!Behind."""
    found, new = set[H](), {one}
    while new := {other for each in new for other in waits_for(each)} - found:
        found |= new
    return found
