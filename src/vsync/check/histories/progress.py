"""Lets a command show how far the check of a long history has come.

The readers and the searches call ``note`` now and then. That has no effect outside a ``with listening(...)`` block.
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
    """Call ``listener`` with each progress message that a check reports inside this ``with`` block."""
    token = _LISTENER.set(listener)
    try:
        yield
    finally:
        _LISTENER.reset(token)


def note(doing: str) -> None:
    """Report a progress message, such as "reading line 5,000", to the current listener, if there is one."""
    if listener := _LISTENER.get():
        listener(doing)
