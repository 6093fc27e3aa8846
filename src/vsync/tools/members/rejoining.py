"""``Service(rejoin=True)``: a member that joins again after each exclusion, while the block of its service continues.

The memberships follow each other in a task of their own. Between two memberships the member *is away*, and its tools
make their calls as a client does. Before the member joins again, its states are reset to their initial values, and each
tool has dropped what it knew of the last membership (``Hooks.on_close``). So to the group, the member looks like a
restarted program.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator

from vsync.node import Excluded
from vsync.tools.members.member import Member
from vsync.tools.rpc.background import RETRY_SECONDS, in_background


@contextlib.asynccontextmanager
async def rejoining(member: Member) -> AsyncIterator[None]:
    """Join the group, and join it again after each exclusion, until the ``async with`` block ends."""
    initial = await member.states.transferable.save_whole()
    has_joined, is_over, has_left = asyncio.Event(), asyncio.Event(), asyncio.Event()

    async def serve_once() -> None:
        async with member.entered():
            member.status.is_away = False
            has_joined.set()
            try:
                await is_over.wait()
            finally:
                member.status.is_away = True

    async def keep_serving() -> None:
        while True:
            try:
                return await serve_once()
            except Excluded as error:
                member.log.warning("the member is excluded, and joins again", group=member.name, reason=error)
            finally:
                if is_over.is_set():
                    has_left.set()
            await member.service.node._running()
            await asyncio.sleep(RETRY_SECONDS)  # so that a member that fails at each join does not spin
            await member.states.transferable.load_whole(initial)

    member.status.rejoins = member.status.is_away = True
    try:
        async with in_background(keep_serving):
            await has_joined.wait()
            async with member.keeping_the_last_state():
                yield
            if not member.status.is_away:  # leave as at the end of any block, which writes the rest of the log
                is_over.set()
                await has_left.wait()
    finally:
        member.status.rejoins = member.status.is_away = False
        member.waiters.wake_all()
