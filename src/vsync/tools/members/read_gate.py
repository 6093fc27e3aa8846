"""The gate of reads: what a member has read of logged state leaves it only once that is durable.

A member applies an update before it logs it. Suppose that a applies x=1 and shows it to a reader, and that all nodes
then lose power. No log has the update, so the next read shows x=0. Therefore a read takes its result first, and then
passes the gate. If the replica has a change that is not known to be in the logs of all members, the read waits for a
barrier. Otherwise it returns at once, and sends nothing.

Positions are values of ``Member.applied``, which counts the events of one member.

Spec: Reads (IsDurable, IsEverywhere, PassGate, PassBarrier).
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Callable
from typing import TYPE_CHECKING, TypeVar

from vsync.node.client.outbox import Route, encode_body, too_large
from vsync.node.values.bodies import BODY_BYTES_MAX
from vsync.node.values.events import Excluded
from vsync.tools.rpc.barriers import caught_up_everywhere
from vsync.tools.rpc.replies import CallFailed
from vsync.tools.rpc.request import Request

if TYPE_CHECKING:
    from vsync.tools.members.member import Member
    from vsync.tools.members.replica import Replica

T = TypeVar("T")


class ReadGate:
    """The gate of one member. ``everywhere`` is the position up to which all members are known to have its events."""

    def __init__(self, member: Member) -> None:
        self.everywhere = 0
        self._member = member
        self._held: list[tuple[Route, object]] = []  # answers that wait for the next barrier
        self._releasing: asyncio.Task[None] | None = None
        member.on_close.append(self._close)

    def is_everywhere(self, seen: int) -> bool:
        """Whether a barrier has shown that all members have the events up to a position.  Spec: Reads!IsEverywhere."""
        return seen <= self.everywhere

    def is_durable(self, seen: int) -> bool:
        """Whether a read that depends on the events up to a position may return. Without a log, each may.

        Spec: Reads!IsDurable.
        """
        return self.is_everywhere(seen) or not self._member.is_logged

    async def read(self, replica: Replica, read: Callable[[], T]) -> T:
        """Call a function that reads a replica. Return its result, or raise its error, when that is durable.

        The result must not be a part of the replica, which later updates change.
        """
        seen = replica.changed_at
        try:
            result = read()
        except Exception:  # a KeyError, for example, can show a deletion
            await self.durable(seen)
            raise
        await self.durable(seen)
        return result

    def hold(self, request: Request, seen: int) -> None:
        """Let the answer to a request, be it a reply or an error, wait until the events up to a position are durable.

        The entry itself does not wait. Otherwise it would time out, or keep a service from stopping, while too few
        members run to make anything durable.
        """
        if not self.is_durable(seen):
            request._post = self._post_when_durable

    async def durable(self, seen: int) -> None:
        """Wait until the replicas are known not to have diverged, and the events up to a position are durable."""
        await self._member.doubts.settled()
        if not self.is_durable(seen):
            await self.barrier()

    async def barrier(self) -> None:
        """Wait until all members have the events so far, and have logged them if they log.  Spec: Reads!PassBarrier."""
        member = self._member
        seen = member.applied
        await caught_up_everywhere(member.caller, member.watch)
        self.everywhere = max(self.everywhere, seen)

    def replicas_replaced(self) -> None:
        """Note that the replicas have a state that no update has made, and that may be in no log yet.

        That is so after a join or a restart, at the beginning of an era, and when a running service gets its logs.
        """
        self._member.applied += 1
        for replica in self._member.replicas.values():
            replica.changed_at, replica.changed_by = self._member.applied, None
            replica.changes += 1

    def _post_when_durable(self, route: Route, answer: object) -> None:
        if len(data := encode_body(answer)) > BODY_BYTES_MAX:  # what cannot be sent is refused now
            raise too_large(data)
        self._held.append((route, answer))
        if self._releasing is None:
            self._releasing = asyncio.Task(self._release())  # never an eager one

    async def _release(self) -> None:
        with contextlib.suppress(Excluded, CallFailed):  # this member is leaving, and the callers learn that
            while self._held:
                held, self._held = self._held, []
                await self.barrier()
                for route, answer in held:
                    self._member.doubts.post(route, answer)
        self._releasing = None

    def _close(self) -> None:
        if self._releasing:
            self._releasing.cancel()
        self._held, self._releasing = [], None
