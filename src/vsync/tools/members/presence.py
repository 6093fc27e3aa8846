"""Presence: how the members of a service learn that a client has failed.

A process that owns something at a service joins a group of its own, whose name is never used again. The group ends
with the process, and only after the lease of its node. So owners need no heartbeats, and no timeout of their own.

Spec: Ownership (Fail, Reap, LoseLease).
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator
from typing import Any, Final

from vsync.node.client.joining import join
from vsync.node.client.process import Process
from vsync.node.host.log import Log
from vsync.node.values import calls
from vsync.tools.members.departure import LockLost
from vsync.tools.rpc.background import in_background
from vsync.tools.rpc.caller import Caller
from vsync.tools.rpc.envelopes import OWN
from vsync.tools.rpc.replies import Unanswered

PRESENCE: Final = OWN + "presence "


class _Presence:
    """The one attempt of a process to join the group that ends with it."""

    joining: asyncio.Task[None] | None = None


def name_of(process: Process) -> str:
    """Return a name of the process that no other has, even after a restart of the cluster."""
    return f"{process.system[:12]}/{process.address}"


async def presence_of(process: Process) -> str:
    """Return the name under which any site can tell whether this process runs. Raises ``Excluded``."""
    caller, name = Caller.of(process), name_of(process)

    async def appear() -> None:
        call = calls.Join(PRESENCE + name, "", True, False)
        await anext(await join(process, call, None, Any, Log(process.settings.address)))

    presence = caller.share(_Presence)
    if presence.joining is None:
        presence.joining = caller.detached.start(appear())
    if not presence.joining.done():
        await asyncio.wait([presence.joining])
    presence.joining.result()
    process.raise_if_ended()
    return name


async def until_gone(process: Process, name: str) -> None:
    """Wait until the process with this name, from ``presence_of``, has ended. Raises ``Excluded``."""
    with contextlib.suppress(Unanswered):
        await (await Caller.of(process).watches.of(PRESENCE + name)).ended.wait()
    process.raise_if_ended()


@contextlib.asynccontextmanager
async def while_present(process: Process, what: str) -> AsyncIterator[None]:
    """Run a block under a lease: interrupt it with ``LockLost`` before others can take the process for failed."""
    lost = asyncio.Event()

    def majority_changed() -> None:
        if process.ended or not process.has_majority:
            lost.set()

    async def interrupt() -> None:
        await lost.wait()
        raise LockLost(f"this task may no longer {what}: {process.ended or 'its node has lost the majority'}")

    with process.watching_majority(majority_changed):
        await process.confirm()
        lost.clear()
        async with in_background(interrupt):
            yield
