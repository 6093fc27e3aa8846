"""The application that runs in the simulator: each group has a replicated set of messages.

The state of a member is the set of messages that it has delivered, including those in the state that it was given when
it joined. The order of the messages does not matter. So if virtual synchrony holds and state transfers are correct, all
members have the same state at the same view.

For a transfer, the state is split into blocks of different sizes. A trace contains a digest of it.

Spec: StateTransfer (``state``).
Paper: Birman and Joseph 1987, section 3.8 (join_and_xfer).
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterable
from itertools import cycle
from typing import Protocol

from vsync.errors import InputError
from vsync.messages import ProcessMessage
from vsync.types import Address, View

Blocks = tuple[bytes, ...]

#: The numbers of messages in successive blocks, repeated from the beginning.
SIZES = (1, 4, 2)


class State(Protocol):
    """The application's state of one process in one group.  ``origin`` is as for ``GiveState``."""

    @property
    def origin(self) -> int: ...

    def installed(self, view: View) -> None:
        """React to a new view of the group."""

    def deliver(self, message: ProcessMessage) -> None:
        """Apply a message that the process delivers in the group."""

    def blocks(self) -> Blocks:
        """Return the state, split into blocks."""

    def digest(self) -> str:
        """Return the digest of the state for the trace; equal states have equal digests."""


class Applications:
    """Makes the states of the processes. This class makes ``ReplicatedState`` objects; others may derive from it.

    ``state_bytes`` is the size of a block of zeros that is a part of each state, and makes it large. With
    ``own_cuts``, the sizes of the blocks depend on the site of the member.
    """

    def __init__(self, state_bytes: int = 0, *, own_cuts: bool = False) -> None:
        self.own_cuts = own_cuts
        self.state_bytes = state_bytes

    def begin(self, process: Address, group: Address, origin: int = 0) -> State:
        """Return the initial state of a new group."""
        return self._of(process, ReplicatedState(origin=origin, zeros=self.state_bytes))

    def restore(self, process: Address, group: Address, blocks: Blocks, origin: int) -> State:
        """Return the state of a joiner, from the blocks of the group's state."""
        return self._of(process, ReplicatedState.of(blocks, origin))

    def _of(self, process: Address, state: ReplicatedState) -> State:
        if self.own_cuts:
            state.sizes = (process.site, *SIZES)
        return state


class ReplicatedState:
    """The state of one process in one group: a set of messages, and a number of zeros.

    ``origin`` is as for ``GiveState``.
    """

    def __init__(self, delivered: Iterable[str] = (), origin: int = 0, zeros: int = 0) -> None:
        self.delivered = set(delivered)
        self.origin = origin
        self.zeros = zeros
        self.sizes: tuple[int, ...] = SIZES

    def installed(self, view: View) -> None:
        """Ignore the view: it does not change the state."""

    def deliver(self, message: ProcessMessage) -> None:
        """Apply a message that the process delivers in the group."""
        self.delivered.add(str(message.id))

    def blocks(self) -> Blocks:
        """Return the state, split into blocks."""
        left = sorted(self.delivered)
        blocks = []
        for size in cycle(self.sizes):
            if not left:
                break
            blocks.append("\n".join(left[:size]).encode())
            left = left[size:]
        return (*blocks, bytes(self.zeros)) if self.zeros else tuple(blocks)

    @classmethod
    def of(cls, blocks: Blocks, origin: int) -> ReplicatedState:
        """Make a state from its blocks.  Raises ``InputError`` if these are not the blocks of a state."""
        zeros = len(blocks[-1]) if blocks and blocks[-1].startswith(b"\0") else 0
        try:
            text = "\n".join(block.decode("ascii") for block in blocks[: -1 if zeros else None] if block)
        except UnicodeDecodeError as error:
            raise InputError(f"the blocks of this state are not ASCII message names: {blocks!r}") from error
        return cls(text.split("\n") if text else (), origin, zeros)

    def digest(self) -> str:
        """Return the digest of the state for the trace; equal sets of messages have equal digests."""
        return hashlib.sha256("\n".join(sorted(self.delivered)).encode()).hexdigest()[:16]
