"""The blocks around the running code that the loss of a lease or a session interrupts.

Inside them, that interruption looks like any other cancellation, above all in a child task. Here code can ask for it.
"""

from __future__ import annotations

from collections.abc import Callable
from contextvars import ContextVar
from typing import Final


class Guard:
    """One such block, as a context manager. ``has_fired`` tells whether a loss has begun to interrupt it."""

    def __init__(self, has_fired: Callable[[], object]) -> None:
        self._has_fired: Callable[[], object] | None = has_fired  # None once the block has ended

    @staticmethod
    def around() -> list[Guard]:
        """Return those that the running code is in. A task may have outlasted the ones in which it was started."""
        return [each for each in _ENTERED.get() if each._has_fired]

    @property
    def is_interrupting(self) -> bool:
        """Whether it has fired, and its block has not ended yet."""
        return bool(self._has_fired and self._has_fired())

    def __enter__(self) -> None:
        _ENTERED.set((*self.around(), self))

    def __exit__(self, *error: object) -> None:
        self._has_fired = None


_ENTERED: Final[ContextVar[tuple[Guard, ...]]] = ContextVar("guards", default=())
