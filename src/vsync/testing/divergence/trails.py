"""The record of what a member has read in one view, and of what that has done to its state."""

from __future__ import annotations

import hashlib
from collections.abc import Callable
from typing import Final, NamedTuple

from attrs import define, field

from vsync.testing.states import Read
from vsync.types import Address

KEPT_MIN: Final = 500
KEPT_BYTES_MAX: Final = 20_000_000
"""A trail keeps its first states, and further ones up to this size. Of the rest it has digests."""
KEPT_LAST: Final = 50
"""It keeps its last states too, since two busy members are compared a little before their ends."""


class Digest(bytes):
    """The hash of a member's state, stored in place of a state that was not kept."""


class Step(NamedTuple):
    """An event in words, and the state after it.

    Attributes:
        reads: Its message, if it is one. A service applies several of one batch in one step.
        before: The state before the event, if that is not the state after the previous one.
    """

    what: str
    state: bytes
    reads: tuple[Read, ...] = ()
    before: bytes | None = None


@define(eq=False)
class Trail:
    """The steps of a member in one ``view`` of a ``group``. The view is 0 while it joins.

    If the state has parts, ``differing_part`` takes two states, and returns the name of a part in which they differ and
    a function that shows that part of a state.

    If it ``shows_changes_between`` events, ``after`` is the state at the next view, unless that is the last state.
    """

    process: str
    steps: list[Step] = field(factory=list)
    differing_part: Callable[[bytes, bytes], tuple[str, Callable[[bytes], str]]] | None = None
    address: Address | None = None
    group: str = ""
    view: int = 0
    shows_changes_between: bool = False
    after: bytes | None = None
    _kept_bytes: int = field(default=0, init=False)

    def add(self, step: Step) -> None:
        """Record a step."""
        self._kept_bytes += len(step.state)
        if len(self.steps) > KEPT_MIN and self._kept_bytes > KEPT_BYTES_MAX:
            older = self.steps[-KEPT_LAST]
            self.steps[-KEPT_LAST] = older._replace(state=digest_of(older.state), before=None)
        self.steps.append(step)

    @property
    def state(self) -> bytes:
        """The last state."""
        return self.steps[-1].state


def digest_of(state: bytes) -> Digest:
    """Return the digest of a state, unless it is one."""
    return state if isinstance(state, Digest) else Digest(hashlib.sha256(state).digest())
