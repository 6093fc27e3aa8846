"""Monitors: actions when a site or a process fails, leaves, joins or recovers.

Spec: the views of SiteViews and Groups.
Paper: Birman and Joseph 1987, section 3.7.
"""

from __future__ import annotations

import contextlib
from collections.abc import AsyncIterator, Callable

from vsync.effects import ProcessFailed, ProcessLeft, SiteEvent, SiteFailed
from vsync.node import Node
from vsync.tools.background import in_background
from vsync.tools.cohorts import result_of
from vsync.types import Address


@contextlib.asynccontextmanager
async def watching(
    node: Node,
    group: str | None = None,
    *,
    joined: Callable[[Address], object] | None = None,
    left: Callable[[Address], object] | None = None,
    failed: Callable[[Address], object] | None = None,
) -> AsyncIterator[None]:
    """Call functions on membership changes, for the duration of an ``async with`` block.

    They are called one at a time, in the order of the changes, with the address of the process or site. They may be
    ``async``. An error in one of them ends the block.

    Args:
        node: An open node.
        group: The group to watch; None watches the sites of the cluster.
        joined: Called when a process or site joins, or a site recovers.
        left: Called when a process leaves.
        failed: Called when a process or site fails.

    Raises:
        Refused: There is no such group.
        Excluded: This process has failed.
    """
    actions = {SiteFailed: failed, ProcessFailed: failed, ProcessLeft: left}

    async def act() -> None:
        async for event in events:
            if action := actions.get(type(event), joined):
                await result_of(action, event.site if isinstance(event, SiteEvent) else event.process)

    async with node.monitor(group) as events, in_background(act):
        yield
