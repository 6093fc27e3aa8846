"""Monitors, which call functions when a site or a process fails, leaves, joins or recovers.

Spec: the views of SiteViews and Groups.
Paper: Birman and Joseph 1987, section 3.7.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable

from vsync.effects import ProcessFailed, ProcessLeft, SiteEvent, SiteFailed
from vsync.node import Node, Refused
from vsync.node.client.monitor import Monitor, monitored
from vsync.node.client.process import validated
from vsync.node.values import calls
from vsync.tools.members.cohorts import result_of
from vsync.tools.rpc.background import RETRY_SECONDS, in_background
from vsync.types import Address


@contextlib.asynccontextmanager
async def watching(
    node: Node,
    group: str | None = None,
    *,
    joined: Callable[[Address], object] | None = None,
    left: Callable[[Address], object] | None = None,
    failed: Callable[[Address], object] | None = None,
    present: bool = False,
) -> AsyncIterator[None]:
    """Call functions on membership changes, for the duration of an ``async with`` block.

    They are called one at a time, in the order of the changes, with the address of the process or site. They may be
    ``async``. An error in one of them ends the block. When the last member of the group is gone, this looks for a new
    group of that name five times a second, and reports its members as joined.

    Args:
        node: An open node.
        group: The group to watch; None watches the sites of the cluster.
        joined: Called when a process or site joins, or a site recovers.
        left: Called when a process leaves.
        failed: Called when a process or site fails.
        present: First call ``joined`` for each present member, oldest first. The group then need not exist yet.

    Raises:
        Refused: The name is invalid; or there is no such group, and ``present`` is false.
        Excluded: This process has failed.
    """
    validated(calls.Monitor(group))
    actions: dict[type, Callable[[Address], object] | None]
    actions, process = {SiteFailed: failed, ProcessFailed: failed, ProcessLeft: left}, await node._running()

    async def next_group() -> Monitor | None:
        try:
            return await current.enter_async_context(monitored(process, group))
        except Refused:
            return None

    async def report(events: Monitor, *, with_first: bool) -> None:
        if joined and with_first:
            for who in events.first:
                await result_of(joined, who)
        async for event in events:
            if action := actions.get(type(event), joined):
                await result_of(action, event.site if isinstance(event, SiteEvent) else event.process)
        await current.aclose()

    async def keep_reporting() -> None:
        if first:
            await report(first, with_first=present)
        while True:
            if events := await next_group():
                await report(events, with_first=True)
            else:
                await asyncio.sleep(RETRY_SECONDS)

    async with contextlib.AsyncExitStack() as current:
        first = await (next_group() if present else current.enter_async_context(monitored(process, group)))
        async with in_background(keep_reporting):
            yield
