"""Joining and leaving, as a process does it: it asks until it has the state, and serves its joiners before it leaves.

Spec: Groups (AskToJoin, Leave), StateStream (Rejoin).
Paper: Birman and Joseph 1987, sections 3.2 and 3.8.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator
from itertools import count
from random import Random
from typing import Any, Final

from msgspec.structs import replace

from vsync.node import calls
from vsync.node.client.group import Group
from vsync.node.client.membership import Membership
from vsync.node.client.process import Process, TurnedAway, fitting
from vsync.node.client.state import Transferable, TransferFailed
from vsync.node.events import Excluded, NoGroup, Refused, StateIncomplete, StateLost, state_lost
from vsync.node.log import Log

AGAIN_SECONDS: Final = 0.2
AGAIN_SECONDS_MAX: Final = 2
"""How long a joiner waits whose donor is gone, at first and at most."""
LEAVE_SECONDS: Final = 5
"""How long the end of a block waits for the others. The process goes on leaving after that."""


async def join(process: Process, call: calls.Join, state: Transferable | None, messages: Any, log: Log) -> Membership:
    """Wait until the process is a member, with the group's state. If this fails or is cancelled, it leaves again.

    Errors: ``Refused``, ``StateLost``, ``Excluded``; whatever the state's ``load`` raises.
    """
    fitting(call)
    if call.group in process.memberships or call.group in process.joining:
        raise Refused(f"cannot join {call.group!r}: this node is a member already")
    call = replace(call, chunks=bool(state and state.has_chunks and process.line.version > 1))
    process.joining[call.group] = bool(state and state.takes_turns)
    try:
        return await _join_until_loaded(process, call, state, messages, log)
    except asyncio.CancelledError:
        with contextlib.suppress(Excluded):
            process.give_up(call.group)
        raise
    except Exception:
        await _leave(process, process.memberships.get(call.group))
        raise
    finally:
        del process.joining[call.group]


@contextlib.asynccontextmanager
async def member(process: Process, membership: Membership) -> AsyncIterator[Group]:
    """Be a member while the block lasts. Its end waits for the states that are being given, and for the leave."""
    try:
        await process.until(lambda: membership.view)
        process.groups[membership] = group = Group(process, membership)
        process.wake()
        yield group
    finally:
        process.groups.pop(membership, None)
        try:
            await membership.finish_donations(process.settings.unread_seconds_max)
        finally:
            await _leave(process, membership)


async def _join_until_loaded(
    process: Process, call: calls.Join, state: Transferable | None, messages: Any, log: Log
) -> Membership:
    """Each failed attempt leaves the group. If all members do so, the group ends, and its state is lost."""
    lineage = ""  # of the state that the first attempt was for
    chance = Random(str(process.address))  # two joiners must not keep taking each other for the donor
    for attempt in count(1):
        try:
            membership: Membership = await process.answer(process.send(call))
        except TurnedAway as refusal:
            lineage = lineage or refusal.lineage
        except NoGroup:
            if attempt == 1:
                raise
            raise StateLost(state_lost(call.group)) from None
        else:
            membership.expect(messages)
            lineage = lineage or membership.lineage
            if lineage != membership.lineage:
                _accept_loss(call, membership, state, log)
            with contextlib.suppress(TransferFailed):
                await process.until(lambda joined=membership: joined.view)  # type: ignore[misc]
                await membership.load(state)
                return membership
            process.give_up(call.group)
        await asyncio.sleep(chance.uniform(AGAIN_SECONDS, min(attempt * AGAIN_SECONDS, AGAIN_SECONDS_MAX)))
    raise AssertionError("there is no last attempt")


def _accept_loss(call: calls.Join, membership: Membership, state: Transferable | None, log: Log) -> None:
    """The state that the process set out to get is lost: raise ``StateLost`` unless it can do with a new one."""
    if not call.create:
        raise StateLost(state_lost(call.group))
    if state and state.is_partial and membership.is_anew:
        raise StateIncomplete(f"the state of {call.group!r} was lost while it was loading: join again with a new one")
    log.warning("the state has begun anew", group=call.group)


async def _leave(process: Process, membership: Membership | None) -> None:
    """Leave, and wait for that if a majority is there to agree."""
    with contextlib.suppress(TimeoutError, Excluded):
        async with asyncio.timeout(LEAVE_SECONDS):
            if membership and process.memberships.get(membership.name) is membership:
                await process.answer(process.give_up(membership.name), patient=False)
