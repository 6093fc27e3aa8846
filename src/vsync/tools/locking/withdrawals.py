"""Withdrawals: a transaction whose wait for a lock is cancelled takes its request out of the queue.

Otherwise the request would block those behind it, and complete deadlocks in which its transaction has no part.

A member of release 8f337303 cannot withdraw a request, and all members must compute the same locks. So a withdrawal
lists the members that are known to understand it, and takes effect only if the view has no others. Its replies tell
the sender who the members are. A process sends an empty one with its first request in each view, so that a real one
takes effect at once, before whatever the process does next.

Spec: Transactions (Withdraw).
"""

from __future__ import annotations

import contextlib

from vsync.node import Excluded, Refused
from vsync.tools.locking.lock_table import Path
from vsync.tools.locking.sessions import Session
from vsync.tools.locking.stores import WITHDRAW, Withdrawal
from vsync.tools.rpc.replies import ALL, CallFailed
from vsync.types import Address


class Withdrawals:
    """The withdrawals of one session."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._asked: list[Address] = []  # the members when the last empty one was sent
        self._able: tuple[Address, ...] = ()

    @classmethod
    def of(cls, session: Session) -> Withdrawals:
        """Return those of a session."""
        withdrawals: Withdrawals = session.shared.get(cls) or session.shared.setdefault(cls, cls(session))
        return withdrawals

    def prepare(self) -> None:
        """Begin to find out whether the present members can withdraw requests, unless that has been done."""
        if self._asked != self._session.watch.members:
            self._asked = self._session.watch.members.copy()
            self._session.caller.detached.start(self._until_effective("", (), 0))

    def withdraw(self, home: str, path: Path, number: int) -> None:
        """Withdraw the request with this number, without waiting. If it has been granted, the lock stays."""
        with contextlib.suppress(Refused, Excluded, CallFailed):
            self._session.post(WITHDRAW, Withdrawal(home, path, number, self._able))
            self._session.caller.detached.start(self._until_effective(home, path, number))

    async def _until_effective(self, home: str, path: Path, number: int) -> None:
        """Repeat a withdrawal for those who have joined meanwhile; give up if a member refuses it."""
        caller, watch, is_effective = self._session.caller, self._session.watch, False
        with contextlib.suppress(Refused, CallFailed):
            while not is_effective:
                body = Withdrawal(home, path, number, self._able)
                replies = await caller.ask(watch, WITHDRAW, body, "abcast", ALL, bool)
                self._able, is_effective = replies.members, not number or all(replies.bodies)
