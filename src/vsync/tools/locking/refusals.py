"""The errors with which a request for a lock is refused."""

from __future__ import annotations

from typing import Final

from vsync.node import Refused
from vsync.tools.locking.claims import Refusal


class Deadlock(Refused):
    """Waiting for this semaphore or lock would deadlock. The call stops waiting; the task keeps what it holds."""


class Abandoned(Refused):
    """A holder failed that had passed ``free_on_failure=False``. The semaphore stays taken until ``free`` is called."""


_ERRORS: Final[dict[str, type[Refused]]] = {"deadlock": Deadlock, "abandoned": Abandoned}


def error_of(refusal: Refusal) -> Refused:
    """Return the error for a refusal by the members."""
    return _ERRORS.get(refusal[0], Refused)(refusal[1])
