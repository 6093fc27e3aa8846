"""Tracks the sessions whose ``async with`` blocks enclose the running code, so that a call ends with its session.

Every call needs this much. ``members.session_calls`` has the rest: how the calls of tools are retried after an
exclusion.
"""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from contextvars import ContextVar
from typing import Final, Protocol

from vsync.node import Node


class Block(Protocol):
    """The ``async with`` block of one session, as calls see it.

    ``loss`` says why the session was lost. It is empty while the session is alive.
    """

    loss: str

    def covers(self, node: Node) -> bool:
        """Return whether a call that ``node`` makes inside this block belongs to the session."""

    def until_lost(self) -> AbstractAsyncContextManager[None]:
        """Return a context manager whose body is interrupted with ``LockLost`` when the session is lost."""


ENCLOSING: Final[ContextVar[tuple[Block, ...]]] = ContextVar("enclosing sessions", default=())
"""The blocks of sessions that the running code is in, the innermost last."""
USES_LOST: Final = ContextVar("uses a lost session", default=False)
"""Whether the running code has explicitly asked for a session that was already lost.

It is False for code that merely continues to run after its session was lost.
"""


@contextlib.contextmanager
def inside(blocks: tuple[Block, ...]) -> Iterator[None]:
    """Make ``blocks`` the enclosing sessions of the ``with`` body, and of the tasks that the body starts.

    They replace the sessions that enclosed the code before.
    """
    before = ENCLOSING.get()
    ENCLOSING.set(blocks)
    try:
        yield
    finally:
        ENCLOSING.set(before)  # ``reset`` would raise if another thread ends the block


def block_of(node: Node) -> Block | None:
    """Return the block of the innermost session to which a call of ``node`` belongs, or None outside any session."""
    for block in reversed(ENCLOSING.get()):
        if block.covers(node):
            return block
    return None


def until_lost(node: Node) -> AbstractAsyncContextManager[None]:
    """Return a context manager whose body is interrupted with ``LockLost`` if the enclosing session is lost.

    Outside a session of ``node``, the context manager does nothing.
    """
    block = block_of(node)
    return block.until_lost() if block else contextlib.nullcontext()


def until_next_loss(node: Node) -> AbstractAsyncContextManager[None]:
    """Return a context manager that interrupts its body with ``LockLost`` if the enclosing session is lost from now on.

    Sessions that are already lost are ignored, whereas ``until_lost`` would raise at once.

    Use this for a call that works without a session, such as a plain request to a service. A session never retries such
    a call, so the call can still succeed after an earlier loss.
    """
    for block in reversed(ENCLOSING.get()):
        if block.covers(node) and not block.loss:
            return block.until_lost()
    return contextlib.nullcontext()


def outside_lost_sessions(node: Node) -> AbstractContextManager[None]:
    """Return a context manager whose body runs outside those enclosing sessions of ``node`` that are already lost.

    So code that continues after the loss of its session can still take a lock, or stand in an election, without naming
    a session. If the code has explicitly asked for a lost session (``USES_LOST``), the context manager does nothing.
    """
    blocks = ENCLOSING.get()
    lasting = tuple(block for block in blocks if not (block.loss and block.covers(node)))
    return contextlib.nullcontext() if lasting == blocks or USES_LOST.get() else inside(lasting)
