"""Tracks the enclosing *guarded* blocks, which are interrupted when a lease or a session is lost.

Inside such a block, the interruption looks like any other cancellation, above all in a child task. This module lets
code find out whether a loss is the cause.
"""

from __future__ import annotations

from contextvars import ContextVar
from itertools import count
from typing import Final

_CLOCK: Final = count(1)


class Guard:
    """A context manager that marks its block as one that the loss of a lease or a session interrupts.

    Each guard links only to the next outer guard, since a task may be inside thousands of them.
    """

    def __init__(self) -> None:
        self._outer: Guard | None = None
        self._is_open = False
        self._fired_at = 0

    def fire(self) -> None:
        """Record that the block is now being interrupted, because its lease or its session is lost."""
        if self._is_open and not self._fired_at:
            self._fired_at = next(_CLOCK)

    def __enter__(self) -> None:
        self._outer, self._is_open = _first_open(_INNERMOST.get()), True
        _INNERMOST.set(self)

    def __exit__(self, *error: object) -> None:
        self._outer, self._is_open = _first_open(self._outer), False


class GuardsAround:
    """Remembers the guarded blocks that enclose the running code, to check later whether one is being interrupted.

    A guarded block is interrupted when its lease or its session is lost.
    """

    def __init__(self) -> None:
        self._innermost, self._since = _INNERMOST.get(), next(_CLOCK)

    def are_interrupting(self) -> bool:
        """Return whether a lost lease or session is interrupting one of the enclosing blocks.

        Only an interruption counts that began after this object was created, and whose block has not ended yet.
        """
        guard = _first_open(self._innermost)
        while guard and guard._fired_at < self._since:
            guard = _first_open(guard._outer)
        return guard is not None


def _first_open(guard: Guard | None) -> Guard | None:
    """Return the innermost guard, from ``guard`` outwards, whose block is still open; None if there is none.

    Ended blocks have to be skipped, because a task may outlive the blocks in which it was started.
    """
    while guard and not guard._is_open:
        guard = guard._outer
    return guard


_INNERMOST: Final[ContextVar[Guard | None]] = ContextVar("guard", default=None)
