"""One call in flight. It passes answers and failures to its ``CallMachine``, and wakes the task that waits.

Two things can happen to an answer before the ``CallMachine`` gets it. The filters of the process may refuse a reply.
And a member that migrates may pass the request on to a successor (its *heir*). The answer or failure of the successor
then counts as that of the original member.

Spec: GroupRpc.
Paper: Birman and Joseph 1987, sections 3.2 and 3.8.
"""

from __future__ import annotations

import asyncio

from msgspec.structs import replace

from vsync.tools.rpc.envelopes import OWN, Answer, raw
from vsync.tools.rpc.filter_chain import FilterChain
from vsync.tools.rpc.group_watches import GroupWatch
from vsync.tools.rpc.refusal_codes import Code
from vsync.tools.rpc.replies import CallMachine, Replies, codes_of
from vsync.types import Address


class PendingCall:
    """A call to one service that is waiting for replies.

    The event ``done`` is set when the call is complete, or when this process has ended.
    """

    def __init__(self, to: GroupWatch, entry: str, machine: CallMachine, filters: FilterChain | None) -> None:
        self.to = to
        self.entry = entry
        self.machine = machine
        self.done = asyncio.Event()
        self._filters = filters
        self._heirs: dict[Address, Address] = {}  # for each member that has passed the request on, who has it now
        self._early: list[tuple[Address, Answer]] = []  # direct replies that have overtaken the caller's own copy

    @property
    def is_over(self) -> bool:
        """Whether there are enough replies, or no more can come."""
        return self.machine.is_over

    def result(self) -> Replies:
        """Return the replies of the completed call, or raise ``EntryFailed`` or ``Unanswered``."""
        return self.machine.result(f"{self.entry!r} of {self.to.name!r}")

    def delivered(self) -> None:
        """Record that the request has been delivered, so that the call waits for the group's current members."""
        self.machine.delivered(self.to.members)
        for early in self._early:
            self.answered(*early)
        if self.machine.is_over:
            self.done.set()

    def answered(self, sender: Address, answer: Answer) -> None:
        """Record a member's answer, and wake the waiting task if the call is now complete.

        A migrating member may pass the request on to a successor. From then on, only the successor's answer counts.
        """
        if self.machine.awaited is None:
            self._early.append((sender, answer))
            return
        member = answer.instead_of or sender
        if self._heirs.get(member, member) != sender:
            return
        if answer.heir:
            self._heirs[member] = answer.heir
            if answer.heir not in self.to.members:
                self.machine.gone(member)
        else:
            self.machine.answered(member, self._filtered(self._filters, sender, answer) if self._filters else answer)
        if answer.what == "error" and codes_of(self.machine.replies).get(member) is Code.WRONG_MULTICAST:
            self.to.entries.pop(self.entry, None)  # a new version of the service has changed it, so look it up again
        if self.machine.is_over:
            self.done.set()

    def member_gone(self, watch: GroupWatch, member: Address) -> None:
        """Stop waiting for a member that has failed or left the group.

        If migrating members had passed the request on to this member, stop waiting for their answers too.
        """
        if watch is self.to:
            inherited = [old for old, heir in self._heirs.items() if heir == member]
            for each in inherited if member in self._heirs else [member, *inherited]:
                self.machine.gone(each)
            if self.machine.is_over:
                self.done.set()

    def narrow(self) -> None:
        """Stop waiting for the members that have since been removed from the call's ``among`` argument.

        ``among`` is the collection of members whose replies the call wants.
        """
        self.machine.narrow()
        if self.machine.is_over:
            self.done.set()

    def _filtered(self, filters: FilterChain, sender: Address, answer: Answer) -> Answer:
        """Return ``answer``, or an error in its place if it is a reply that one of the filters rejects.

        Replies from vsync's internal entries and groups are not filtered.
        """
        is_exempt = answer.what != "reply" or self.entry.startswith(OWN) or self.to.name.startswith(OWN)
        if is_exempt or filters.accepts_encoded("reply", sender, answer.body, self.entry):
            return answer
        return replace(answer, what="error", body=raw("a filter of the caller refused the reply"))
