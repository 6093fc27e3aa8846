"""Lets a command show how far the check of a long history has come.

The readers and the searches call ``note`` now and then. Nothing hears it unless the caller is ``listening``.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterator
from contextvars import ContextVar
from typing import Final

PERIOD: Final = 1_000
"""How many lines, or steps of a search, lie between two notes."""

_LISTENER: Final[ContextVar[Callable[[str], None] | None]] = ContextVar("listener", default=None)


@contextlib.contextmanager
def listening(listener: Callable[[str], None]) -> Iterator[None]:
    """Pass the notes of the checks in this block to a function."""
    token = _LISTENER.set(listener)
    try:
        yield
    finally:
        _LISTENER.reset(token)


def note(doing: str) -> None:
    """Say what the check is doing, such as "reading line 5,000"."""
    if listener := _LISTENER.get():
        listener(doing)
