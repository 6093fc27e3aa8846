"""Joins and leaves groups. A joiner retries until it has the state, and a donor finishes sending before it leaves.

A retry is for a donor that has failed, or for a passing fault. If the attempts keep failing in the same way, the join
raises instead: a ``load`` that is too slow would otherwise be interrupted and begun again for ever.

The updates of a service wait for a joiner, so a ``load`` that hangs stops the healthy members until the joiner is
excluded. It then pauses for longer than that before its next attempt, and they serve most of the time.

Spec: Groups (AskToJoin, Leave), StateStream (Rejoin).
Paper: Birman and Joseph 1987, sections 3.2 and 3.8.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections import Counter
from collections.abc import AsyncIterator
from itertools import count
from random import Random
from typing import Any, Final

from msgspec.structs import replace

from vsync.errors import Refused
from vsync.node.client.group import Group
from vsync.node.client.membership import Membership
from vsync.node.client.process import Process, RetryJoin, validated
from vsync.node.client.state import Transferable, TransferFailed
from vsync.node.client.user_code import stray_cancellation_as_error
from vsync.node.host.log import Log
from vsync.node.host.waiters import time_limit
from vsync.node.values import calls
from vsync.node.values.bodies import checked_decoder_of
from vsync.node.values.events import LOBBY, TOO_FEW, Excluded, NoGroup, StateIncomplete, StateLost, state_lost
from vsync.node.values.settings import unread_ticks_max
from vsync.types import Address

RETRY_SECONDS: Final = 0.2
RETRY_SECONDS_MAX: Final = 2
"""The first and the longest delay before a joiner whose donor is gone tries again."""
LEAVE_SECONDS: Final = 5
"""How long the end of an ``async with`` block waits for the leave, which then continues in the background."""
STALLED_LOADS_MAX: Final = 3
"""A join raises after so many attempts in a row have failed because ``load`` stalled."""
PAUSE_PER_STALL: Final = 2
"""The pause before the next join after a stalled ``load``, as a multiple of ``unread_seconds_max``."""
FAILED_TRANSFERS_MAX: Final = 10
"""A join raises after so many transfers from one donor have failed, for whatever reason."""


class StalledLoads(Counter[str]):
    """Counts, for each group, the consecutive attempts to join in which the state's ``load`` has stalled.

    The counts belong to the node and not to a process, because each stall may get the process excluded.
    """

    method, remedy = "load()", "Load it in chunks"

    def __init__(self) -> None:
        super().__init__()
        self._stalled_at: dict[str, float] = {}

    async def pause(self, process: Process, group: str, log: Log) -> None:
        """Delay the next join of a group if the last attempt stalled, so that the healthy members can work meanwhile.

        The pause ends early if the group cannot work without this process.
        """
        if not self._stalled_at or group not in self._stalled_at:  # a name that is invalid may have no hash
            return
        time = asyncio.get_running_loop().time
        end = self._stalled_at[group] + PAUSE_PER_STALL * unread_ticks_max(process.settings)
        if time() < end:
            log.warning("pausing before the next join", group=group, stalled=self.method, seconds=round(end - time()))
        while time() < end and await _can_work(process, group):
            await asyncio.sleep(min(end - time(), RETRY_SECONDS_MAX))
        self._stalled_at.pop(group, None)

    def note(self, group: str, seconds: float) -> None:
        """Count an attempt to join in which the state's ``load`` made no progress for ``seconds``.

        Raises ``Refused`` after ``STALLED_LOADS_MAX`` such attempts in a row.
        """
        self._stalled_at[group] = asyncio.get_running_loop().time()
        self[group] += 1
        if self[group] >= STALLED_LOADS_MAX:
            del self[group]
            raise Refused(
                f"cannot join {group!r}: in {STALLED_LOADS_MAX} attempts, {self.method} of its state took too long "
                f"without progress, last {seconds:.0f} s or more. {self.remedy}, or raise unread_seconds_max at all "
                "nodes"
            )


class StalledCheckpoints(StalledLoads):
    """Counts the consecutive stalls of the checkpoint that a member of a logged service takes after each join."""

    method, remedy = "checkpoint()", "Return a Snapshot, or smaller chunks"


async def join(
    process: Process,
    call: calls.Join,
    state: Transferable | None,
    messages: Any,
    log: Log,
    stalls: StalledLoads | None = None,
) -> Membership:
    """Join a group, load its state, and return the membership.

    If the join fails or is cancelled, the process leaves the group again. Raises ``Refused``, ``StateLost``,
    ``Excluded``, or whatever the state's ``load`` raises.
    """
    validated(call)
    checked_decoder_of(messages, "the messages")
    await process.wait_for_room()
    if call.group in process.memberships or call.group in process.joining:
        raise Refused(f"cannot join {call.group!r}: this node is a member already, or still in that group's block")
    call = replace(call, chunks=bool(state and state.has_chunks))
    process.joining[call.group] = bool(state and state.takes_turns)
    try:
        return await _join_until_loaded(
            process, call, state, messages, log, StalledLoads() if stalls is None else stalls
        )
    except asyncio.CancelledError:
        if not _was_added(process, call.group):
            with contextlib.suppress(Excluded):
                process.abandon_group(call.group)
        raise
    except Exception:
        if not _was_added(process, call.group):
            await _leave(process, process.memberships.get(call.group))
        raise
    finally:
        del process.joining[call.group]


@contextlib.asynccontextmanager
async def member(process: Process, membership: Membership) -> AsyncIterator[Group]:
    """Yield the ``Group`` of a membership, and leave the group when the ``async with`` block ends.

    Before leaving, this waits for the state transfers that the member is sending.
    """
    try:
        await process.until(lambda: membership.view)
        process.groups[membership] = group = Group(process, membership)
        process.wake()
        yield group
    finally:
        process.groups.pop(membership, None)
        process.flush_soon()
        try:
            await membership.finish_donations(process.settings.unread_seconds_max)
        finally:
            await _leave(process, membership)


async def _join_until_loaded(
    process: Process, call: calls.Join, state: Transferable | None, messages: Any, log: Log, stalls: StalledLoads
) -> Membership:
    """Try to join a group until the state has been loaded, and return the membership.

    After a failed attempt, the process leaves the group. If all members do so, the group and its state are lost.

    Spec: StateStream!Break, StateStream!GiveUp, StateStream!Rejoin.
    """
    # Identifies the state that the first attempt asked for; the group's lineage changes if that state is lost.
    lineage = ""
    random = Random(str(process.address))  # jitter, so that two joiners do not keep choosing each other as donor
    failures = Counter[Address | None]()  # by donor
    for attempt in count(1):
        await stalls.pause(process, call.group, log)
        try:
            membership: Membership = await process.answer(process.send(call))
        except RetryJoin as refusal:
            lineage = lineage or refusal.lineage
        except NoGroup:
            if attempt == 1:
                raise
            raise StateLost(state_lost(call.group)) from None
        else:
            membership.decode_as(messages)
            lineage = lineage or membership.lineage
            if lineage != membership.lineage:
                _accept_loss(call, membership, state, log)
            with contextlib.suppress(TransferFailed):
                await process.until(lambda joined=membership: joined.view)  # type: ignore[misc]
                await _load(process, membership, state, stalls)
                return membership
            process.abandon_group(call.group)
            failures[membership.donor] += 1
            if failures[membership.donor] >= FAILED_TRANSFERS_MAX:
                raise Refused(
                    f"cannot join {call.group!r}: the transfer of its state from {membership.donor} has failed "
                    f"{FAILED_TRANSFERS_MAX} times. Check its save(), its log, and the connection to its node. "
                    "If load() is slow, raise unread_seconds_max at all nodes"
                )
        await asyncio.sleep(random.uniform(RETRY_SECONDS, min(attempt * RETRY_SECONDS, RETRY_SECONDS_MAX)))
    raise AssertionError("there is no last attempt")


def _was_added(process: Process, group: str) -> bool:
    """Return whether the process is in the group because a member added it with ``Group.add``.

    That can happen while the process's own join is pending. The membership then belongs to ``Node.added``, so the
    failed join must not end it.
    """
    return group in process.memberships and process.memberships[group].was_added


async def _can_work(process: Process, group: str) -> bool:
    """Whether a group has members, and if it is a logged service, enough of them to acknowledge updates."""
    if (await process.ask(calls.Lookup(TOO_FEW + group))).members:
        return False
    return bool((await process.ask(calls.Lookup(group))).members)


async def _load(process: Process, membership: Membership, state: Transferable | None, stalls: StalledLoads) -> None:
    """Load the group's state into ``state``.

    If the load stalls and the attempt then fails, count that in ``stalls``.
    """

    def has_stalled() -> bool:
        return membership.stall_seconds >= unread_ticks_max(process.settings) - 1  # the first tick may come at once

    try:
        with stray_cancellation_as_error():
            await membership.load(state)
        if has_stalled():  # a load that has blocked the event loop has not heard yet that it was excluded for that
            await process.confirm()
    except (TransferFailed, Excluded):
        if has_stalled():
            stalls.note(membership.name, membership.stall_seconds)
        raise
    del stalls[membership.name]


def _accept_loss(call: calls.Join, membership: Membership, state: Transferable | None, log: Log) -> None:
    """Let a join continue although the group's state was lost during the join, or raise if it cannot.

    Raises ``StateLost`` if the join has ``create=False``. Raises ``StateIncomplete`` if the joiner's own state is
    partly overwritten, and no member has another state to send.
    """
    if not call.create:
        raise StateLost(state_lost(call.group))
    if state and state.is_partial and membership.brought_state:
        raise StateIncomplete(f"the state of {call.group!r} was lost while it was loading: join again with a new one")
    if not call.group.startswith(LOBBY):  # a lobby, where members wait to restart a service, has no data to lose
        log.warning("group state lost; continuing with a new state", group=call.group)


async def _leave(process: Process, membership: Membership | None) -> None:
    """Leave a group, and wait for the view without this process.

    The wait ends early if the majority is lost, or after ``LEAVE_SECONDS``.
    """
    with contextlib.suppress(TimeoutError, Excluded):
        async with time_limit(LEAVE_SECONDS):
            if membership and process.memberships.get(membership.name) is membership:
                done = await process.answer(process.abandon_group(membership.name), wait_for_majority=False)
                if done is not None:
                    process.note_leave(membership.address)
