"""Withdrawals: a transaction whose wait for a lock is cancelled takes its request out of the queue.

Otherwise the request would block those behind it, and complete deadlocks in which its transaction has no part.

A member of release 8f337303 cannot withdraw a request, and all members must compute the same locks. So a withdrawal
takes effect only if all are confirmed to be upgraded (``members.upgrades``). A process has that confirmed beside its
first request in each view, so that a withdrawal takes effect at once, before whatever the process does next.

Spec: Transactions (Withdraw).
"""

from __future__ import annotations

import contextlib

from vsync.node import Excluded, Refused
from vsync.tools.locking.sessions import Session
from vsync.tools.locking.stores import WITHDRAW, Withdrawal
from vsync.tools.members.upgrades import upgraded_view
from vsync.tools.rpc.replies import ALL, CallFailed
from vsync.types import Address


class Withdrawals:
    """The withdrawals of one session."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._members: list[Address] = []  # at the last ``prepare``
        self._has_older = False  # whether one of them is older; it would log each withdrawal as an error

    @classmethod
    def of(cls, session: Session) -> Withdrawals:
        """Return those of a session."""
        withdrawals: Withdrawals = session.shared.get(cls) or session.shared.setdefault(cls, cls(session))
        return withdrawals

    def prepare(self) -> None:
        """Begin to confirm the present members, unless that has been done."""
        if self._session.caller.process.line.version < 2:  # a journal of release a663a14 has no answer to that
            return
        if self._members != self._session.watch.members:
            self._members, self._has_older = self._session.watch.members.copy(), False
            self._session.caller.detached.start(self._confirm())

    def withdraw(self, request: Withdrawal) -> None:
        """Withdraw a request, without waiting. If it has been granted, the lock stays."""
        with contextlib.suppress(Refused, Excluded, CallFailed):
            if not self._has_older or self._members != self._session.watch.members:
                self._session.post(WITHDRAW, request)
                self._session.caller.detached.start(self._repeat(request))

    async def _confirm(self) -> None:
        with contextlib.suppress(CallFailed):
            self._has_older = not await upgraded_view(self._session.caller, self._session.watch)

    async def _repeat(self, request: Withdrawal) -> None:
        """A member may have joined since the confirmation. Give up if one is older."""
        caller, watch = self._session.caller, self._session.watch
        with contextlib.suppress(CallFailed):
            while not all((await caller.ask(watch, WITHDRAW, request, "abcast", ALL, bool)).bodies):
                if not await upgraded_view(caller, watch, ask_again=True):
                    return
