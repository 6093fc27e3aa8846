"""One call in flight to a list of destinations. It is one ``PendingCall`` for each service, under one number.

A process may be a member of several of the services, so each answer names its service, and so does each departure. A
coordinator's reply or a quorum then ends the call for that service alone.

Spec: CoordinatorCohort (the caller, once for each service).
Paper: Birman and Joseph 1987, section 3.2.
"""

from __future__ import annotations

import asyncio
from typing import Any

from vsync.tools.rpc.envelopes import Answer
from vsync.tools.rpc.filter_chain import FilterChain
from vsync.tools.rpc.group_watches import GroupWatch, WatchedDestinations
from vsync.tools.rpc.pending_call import PendingCall
from vsync.tools.rpc.replies import ALL, QUORUM, CallFailed, CallMachine, Replies, Wants, checked_replies, codes_of
from vsync.types import Address


class ListCall:
    """A call in flight to several services or single members. It has the same methods as a ``PendingCall``.

    If ``wants`` is a number, the replies of all services count together. ``QUORUM`` applies to each service separately.
    """

    def __init__(self, to: WatchedDestinations, entry: str, wants: Wants, returns: Any, filters: FilterChain) -> None:
        self.done = asyncio.Event()
        self._name, self._wants = f"{entry!r} of {to.name!r}", wants
        of_each: Wants = QUORUM if wants == QUORUM else ALL
        self._parts = {
            name: PendingCall(watch, entry, CallMachine(of_each, returns, to.among(name)), filters)
            for name, watch in to.by_name.items()
        }

    @property
    def is_over(self) -> bool:
        """Whether there are enough replies, or no more can be expected."""
        parts = self._parts.values()
        has_enough = sum(len(part.machine.replies) for part in parts) == self._wants
        return has_enough or all(part.is_over for part in parts)

    def delivered(self) -> None:
        """Record that the request was delivered, so that the call waits for the current members of each service."""
        for part in self._parts.values():
            part.delivered()
        self._wake_if_over()

    def answered(self, sender: Address, answer: Answer) -> None:
        """Record a member's answer for the service that the answer names.

        An answer that names no service counts for the first service that still waits for this member.
        """
        member = answer.instead_of or sender
        parts = [part for name, part in self._parts.items() if answer.service in ("", name)]
        if not self.is_over and (part := next((x for x in parts if member in (x.machine.awaited or ())), None)):
            part.answered(sender, answer)
            self._wake_if_over()

    def member_gone(self, watch: GroupWatch, member: Address) -> None:
        """Stop waiting for a member that has failed or left one group."""
        if not self.is_over and watch.name in self._parts:
            self._parts[watch.name].member_gone(watch, member)
            self._wake_if_over()

    def narrow(self) -> None:
        """Do nothing. This exists because ``PendingCall`` has it, but the destinations of this call never change."""

    def result(self) -> Replies:
        """Return the replies, in the order of the services; or raise ``EntryFailed`` or ``Unanswered``."""
        replies: Replies = Replies()
        for part in self._parts.values():
            own = part.machine.replies
            replies += sorted(own, key=lambda reply: own.members.index(reply.sender))
            replies.members += tuple(each for each in own.members if each not in replies.members)
            replies.skipped += own.skipped
            replies.failed += own.failed
            replies.errors = own.errors | replies.errors
            replies._codes = codes_of(own) | replies._codes
        if self._wants == QUORUM:
            try:
                for part in self._parts.values():
                    part.result()
            except CallFailed as error:
                error.replies = replies
                raise
            return replies
        return checked_replies(self._name, replies, self._wants)

    def _wake_if_over(self) -> None:
        if self.is_over:
            self.done.set()
