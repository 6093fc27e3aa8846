"""The blocks around the running code that the loss of a lease or a session interrupts.

Inside them, that interruption looks like any other cancellation, above all in a child task. Here code can ask for it.
"""

from __future__ import annotations

from contextvars import ContextVar
from itertools import count
from typing import Final

_CLOCK: Final = count(1)


class Guard:
    """One such block, as a context manager. Each knows only the next outer one, since a task may be in thousands."""

    def __init__(self) -> None:
        self._outer: Guard | None = None
        self._is_open = False
        self._fired_at = 0

    def fire(self) -> None:
        """Note that a loss has begun to interrupt the block."""
        if self._is_open and not self._fired_at:
            self._fired_at = next(_CLOCK)

    def __enter__(self) -> None:
        self._outer, self._is_open = _first_open(_INNERMOST.get()), True
        _INNERMOST.set(self)

    def __exit__(self, *error: object) -> None:
        self._outer, self._is_open = _first_open(self._outer), False


class GuardsAround:
    """The guards that the running code is in now."""

    def __init__(self) -> None:
        self._innermost, self._since = _INNERMOST.get(), next(_CLOCK)

    def are_interrupting(self) -> bool:
        """Whether one of them has fired since then, and its block has not ended yet."""
        guard = _first_open(self._innermost)
        while guard and guard._fired_at < self._since:
            guard = _first_open(guard._outer)
        return guard is not None


def _first_open(guard: Guard | None) -> Guard | None:
    """A task may have outlasted the blocks in which it was started."""
    while guard and not guard._is_open:
        guard = guard._outer
    return guard


_INNERMOST: Final[ContextVar[Guard | None]] = ContextVar("guard", default=None)
