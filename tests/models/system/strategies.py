"""The choices of the system's model among the things that exist in a run."""

from __future__ import annotations

from collections.abc import Callable, Collection
from functools import lru_cache
from typing import Any, TypeVar

from hypothesis import strategies as st

from vsync.types import Address

T = TypeVar("T")


def some(options: Callable[[Any], Collection[object]]) -> Callable[[Any], bool]:
    """A precondition: this attribute of the state machine is not empty."""
    return lambda machine: bool(options(machine))


def one_of(data: Any, options: Collection[T], what: str = "which") -> T:
    """Draw one of the options, which are ordered so that runs can be repeated."""
    listed: tuple[Any, ...] = tuple(sorted(options, key=str))
    # Hypothesis validates each new strategy, which takes longer than a draw. Options that are values can share one.
    are_values = all(isinstance(x, Address | str) for each in listed for x in (each if type(each) is tuple else [each]))
    chosen: T = data.draw(_shared_choice(listed) if are_values else st.sampled_from(listed), label=what)
    return chosen


@lru_cache(4096)
def _shared_choice(options: tuple[Any, ...]) -> st.SearchStrategy[Any]:
    return st.sampled_from(options)
