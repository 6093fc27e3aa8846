"""Filters on what reaches a process besides requests: replies, direct messages and news.

Paper: Birman and Joseph 1987, section 4 (filters).
"""

from __future__ import annotations

import contextlib
import traceback
from collections.abc import AsyncIterator, Callable
from typing import Any, Literal, NamedTuple

from vsync.node import Node
from vsync.node.client.user_code import synchronous
from vsync.node.host.log import Log
from vsync.tools.rpc.access import lets_pass
from vsync.tools.rpc.background import in_background
from vsync.tools.rpc.caller import Caller
from vsync.types import Address


class Arrival(NamedTuple):
    """An incoming reply, direct message or posting, as it is passed to a filter of ``filtering``.

    Attributes:
        kind: ``"reply"``, ``"message"`` for one that was sent to the process itself, or ``"news"``.
        sender: The process that sent it. The site sets it, so it cannot be forged.
        body: The body; a posting has the type of its subscription, and the others are decoded without a type.
        about: The entry that a reply comes from, or the subject of a posting.
    """

    kind: Literal["reply", "message", "news"]
    sender: Address
    body: Any
    about: str


@contextlib.asynccontextmanager
async def filtering(node: Node, routine: Callable[[Arrival], object]) -> AsyncIterator[None]:
    """Let a function see each reply, direct message and posting for this process, during an ``async with`` block.

    Filters form a chain, in the order in which they began. To filter requests, use ``Service.filter``. The replies to
    updates, and the tools' own, are not filtered.

    Args:
        node: An open node.
        routine: A plain function that takes an ``Arrival``. It accepts it by returning None or a true value, and
            drops it otherwise. A dropped reply counts as an error of its member.

    Raises:
        Refused: The function is ``async``.
        Excluded: This process has failed. That ends the block, since the next process would have no filter.
    """
    process = await node._running()
    filters = Caller.of(process).filters

    def passes(*fields: Any) -> bool:
        try:
            return lets_pass(routine, Arrival(*fields))
        except Exception:
            Log(node.address).warning("a filter failed", traceback=traceback.format_exc())
            return False

    synchronous(routine)
    filters.append(passes)
    try:
        async with in_background(lambda: process.until(lambda: False)):
            yield
    finally:
        filters.remove(passes)
