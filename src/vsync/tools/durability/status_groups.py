"""A member shows a status to the operator by being in a group whose name tells it, since every node knows all groups.

Several blocks may have a reason to show the same status, such as a disk that is slow and then hangs. A process can join
a group only once, so it counts the blocks: it joins for the first, and leaves after the last.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections import defaultdict
from collections.abc import AsyncIterator

from vsync.node import Node
from vsync.node.client.inputs import replays_before
from vsync.tools.rpc.caller import Caller


class _Status:
    def __init__(self) -> None:
        self.blocks = 0  # also those that wait for the join
        self.changing = asyncio.Lock()  # held during the join and the leave
        self.membership: contextlib.AsyncExitStack | None = None


class _Statuses(defaultdict[str, _Status]):
    """Those of one process, by the names of their groups. They end with it."""

    def __init__(self) -> None:
        super().__init__(_Status)


@contextlib.asynccontextmanager
async def showing(node: Node, group: str) -> AsyncIterator[None]:
    """Be in the group of a status during the block."""
    status = Caller.of(await node._running()).share(_Statuses)[group]
    if replays_before("the blocks that show one status share its group"):
        status = _Status()
    status.blocks += 1
    try:
        async with status.changing:
            if not status.membership:
                membership = contextlib.AsyncExitStack()
                await membership.enter_async_context(node.join(group))
                status.membership = membership
        yield
    finally:
        status.blocks -= 1
        if not status.blocks and status.membership:
            membership, status.membership = status.membership, None
            async with status.changing:
                await membership.aclose()
