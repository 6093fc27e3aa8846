"""Monitors: actions when a site or a process fails, leaves, joins or recovers.

Spec: the views of SiteViews and Groups.
Paper: Birman and Joseph 1987, section 3.7.
"""

from __future__ import annotations

import contextlib
from collections.abc import AsyncIterator, Callable

from vsync.effects import ProcessFailed, ProcessLeft, SiteEvent, SiteFailed
from vsync.node import Node
from vsync.tools.beside import beside
from vsync.tools.cohorts import result_of
from vsync.types import Address

Action = Callable[[Address], object] | None


@contextlib.asynccontextmanager
async def watching(
    node: Node, group: str | None = None, *, joined: Action = None, left: Action = None, failed: Action = None
) -> AsyncIterator[None]:
    """Run these actions while the block lasts, one after the other: for the members of a group, or for the sites.

    Each gets the address. A site that recovers joins. An error of an action ends the block.
    """
    actions = {SiteFailed: failed, ProcessFailed: failed, ProcessLeft: left}

    async def act() -> None:
        async for event in events:
            if action := actions.get(type(event), joined):
                await result_of(action, event.site if isinstance(event, SiteEvent) else event.process)

    async with node.monitor(group) as events, beside(act):
        yield
