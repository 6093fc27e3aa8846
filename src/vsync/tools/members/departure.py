"""Delays the departure of a member whose ``async with`` block has ended, while the others need its state or its log.

*Its state.* If the block ends with ``LockLost``, the member must not take the last copy of the state with it. A short
outage can interrupt a lock holder at every member at once, although nobody is excluded. So such a member keeps serving
until another member is sure to keep the state: a member that stays, or an older member that is waiting in the same way.
The oldest thus leaves last, when the others are back. If a younger member has come to rely on this member, this member
asks again before it leaves.

*Its log.* A logged update needs half of the nodes. If all members are stopped, and the idle members left at once, a
busy member could not finish. So a member that has finished its own work stays until enough others say that they
continue, or until all have finished.

But one task may end the blocks of several members in turn. The first member then waits only for the work of the others,
since their blocks cannot end before it has left.

Spec: LoggedStop.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Iterable
from typing import TYPE_CHECKING, Final

from vsync.node import Excluded, Refused
from vsync.node.host.tasks import start_task
from vsync.tools.rpc.enclosing import inside
from vsync.tools.rpc.entries import SECONDS
from vsync.tools.rpc.envelopes import OWN
from vsync.tools.rpc.replies import ALL, CallFailed
from vsync.tools.rpc.request import Request
from vsync.types import Address

if TYPE_CHECKING:
    from vsync.tools.members.interface import MemberInterface

STAYS: Final = OWN + "stays"
"""The entry that replies True for a member that stays, and False for one that waits to leave."""
DRAINED: Final = "drained"
"""The body with which a stopping member that has finished its work asks ``STAYS``.

The reply is True from a member that keeps serving, False from a stopping member that is still busy, and null from a
member that has finished.
"""
RETRY_SECONDS: Final = 0.2
TOGETHER_SECONDS: Final = 0.5
"""How long a member that is needed waits for the others to be stopped, too. Signals never arrive at the same time."""
ANSWER_SECONDS: Final = 10
"""How long a stopping member waits for the others' answers, so that a member that hangs cannot delay it further."""
_STAYING: Final[set[MemberInterface]] = set()
"""The members in this program that are staying for the others' logged updates."""


class LockLost(Excluded):
    """A session, lock, job or leadership is lost, or its holder can no longer be sure that it has it.

    For a semaphore without a session, that happens when the node loses its lease, or the service ends.

    Catch it inside the block of the service. Otherwise the member leaves as soon as another one has its state, and
    ``vsync.run`` starts the application again.
    """


def is_lock_loss(error: BaseException) -> bool:
    """Return whether ``error`` is ``LockLost``, or an exception group that contains a ``LockLost``."""
    return bool(error.subgroup(LockLost)) if isinstance(error, BaseExceptionGroup) else isinstance(error, LockLost)


class Departure:
    """Delays one member's departure from a service while the other members need its state or its log."""

    def __init__(self, member: MemberInterface) -> None:
        self._member = member
        self._stays: bool | None = True  # None once it has decided to leave
        self._is_relied_on = False

    def asked(self, request: Request) -> bool | None:
        """Handle the request ``STAYS``, by which a member that wants to leave asks whether this member stays.

        Returns True if this member stays, and False if it is about to leave too. Returns None, a null reply, if it has
        finished and need not be waited for.

        If this member's block cannot end before the asker has left, waiting for the block would deadlock. So this
        member then answers as if it had finished, as soon as its work is done.

        Spec: LoggedStop!Waive.
        """
        if request.body == DRAINED:
            life = self._member.life
            if life.is_stopping and not life.has_finished and self._block_waits_for(request.sender):
                return None if life.wind_down() else False
            return None if life.has_finished else not life.is_stopping
        self._is_relied_on |= request.sender != self._member.group.me and not self._is_older(request.sender)
        return self._stays

    async def wait_until_state_is_safe(self) -> None:
        """Wait until another member is sure to keep the service's state, so that this member may leave.

        Raises ``Excluded`` if this member fails first.
        """
        member, self._stays, is_reported = self._member, False, False
        while True:
            self._is_relied_on = False
            try:
                with inside(()):  # the session that was lost may enclose the service
                    replies = await member.service.ask(STAYS, wants=ALL)
            except CallFailed as error:
                replies = error.replies
            keeps = [sender for stays, sender in replies if stays or self._is_older(sender)]
            if keeps and not self._is_relied_on:
                self._stays = None
                return
            if len(replies.members) == 1 and not is_reported:
                is_reported = True
                event = (
                    "this member has the last copy of the state, so it stays until another member joins; "
                    "to avoid this, catch LockLost inside the service"
                )
                member.log.warning(event, group=member.name)
            await asyncio.sleep(RETRY_SECONDS)

    async def stay_while_log_is_needed(self) -> None:
        """Wait until the other stopping members no longer need this member's log to complete their updates.

        Call this when this member has finished its own work. The wait ends after ``SECONDS`` at the latest.

        Spec: LoggedStop!Leave.
        """
        if not self._can_log_for_others():
            return
        asking = start_task(self._ask_until_not_needed())
        try:
            while not asking.done() and self._can_log_for_others():  # without a majority, no answer comes
                await asyncio.wait([asking], timeout=RETRY_SECONDS)
        finally:
            asking.cancel()
            _STAYING.discard(self._member)

    def _block_waits_for(self, address: Address) -> bool:
        """Return whether this member's ``async with`` block cannot end before the member ``address`` has left.

        The other member must not wait for this block then, or the two would deadlock. This happens if both members run
        in one program, and the same task ends both blocks. It also happens if this block has stopped the other member,
        and does not itself call ``serve``.
        """
        life = self._member.life
        for other in _STAYING.copy():  # blocking nodes have a thread each
            if (other.name, other.group.me) == (self._member.name, address):
                runner = life.runner()
                return runner in (None, other.life.runner()) or (runner is other.life.stopper and not life.server)
        return False

    def _can_log_for_others(self) -> bool:
        member = self._member
        if not (member.is_logged and member.status.is_open) or member.status.is_excluded:
            return False
        members = member.group.view.members
        return len(members) > 1 and self._are_enough(members) and member.process.has_majority

    def _are_enough(self, members: Iterable[Address]) -> bool:
        recovery = self._member.recovery
        return recovery is None or recovery.are_enough(members)

    async def _ask_until_not_needed(self) -> None:
        """Poll the other members until enough of them keep serving, or until all stopping members have finished.

        In both cases they no longer need this member's log. The polling also ends after ``SECONDS``, or if a poll fails
        or times out.

        Spec: LoggedStop!Ask, LoggedStop!MayLeave.
        """
        member, clock = self._member, asyncio.get_running_loop().time
        began = clock()
        with contextlib.suppress(CallFailed, Excluded, Refused, TimeoutError):
            while clock() < began + SECONDS:
                async with asyncio.timeout(ANSWER_SECONDS):
                    replies = await member.caller.ask(member.watch, STAYS, DRAINED, "cbcast", ALL)
                serving = [sender for stays, sender in replies if stays]
                may_yet_stop = bool(serving) and clock() < began + TOGETHER_SECONDS
                if self._are_enough(serving) or not (False in replies.bodies or may_yet_stop):
                    return
                _STAYING.add(member)
                await asyncio.sleep(RETRY_SECONDS)
            event = "leaving, although another stopping member has not finished"
            member.log.warning(event, group=member.name, remedy="end the block of a member soon after its stop()")

    def _is_older(self, other: Address) -> bool:
        members = self._member.group.view.members
        return other in members[: members.index(self._member.group.me)]
