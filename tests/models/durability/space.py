"""A step of ``DurabilitySearch``: the data tries to outgrow the disks, and all nodes restart while they are full.

Spec: SpaceAlarm.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Callable, Mapping
from typing import Final

from models.durability.observers import UNKNOWN_OUTCOME
from vsync import tools
from vsync.testing import node_faults
from vsync.testing.cluster import Cluster
from vsync.testing.virtual_disk import LARGE_BYTES
from vsync.tools.durability.log_space import AMPLE_SECONDS

ROOM_BYTES: Final = 1 << 22
CROWDED_BYTES: Final = 1 << 19
VALUE: Final = bytes(1 << 17)
RESTART_SECONDS: Final = 10


async def outgrow_disks(
    cluster: Cluster, ballasts: Callable[[], Mapping[int, tools.Map[bytes]]], *, crowded: bool
) -> None:
    """``ballasts`` returns a map at each node that has a member. At the end it is empty, and the disks are large.

    If the disks are ``crowded``, they lose the room for a second copy of the log while the nodes are down. The alarm
    keeps that room, but an older release has had no alarm.
    """

    async def fill(ballast: tools.Map[bytes]) -> bool:
        with contextlib.suppress(*UNKNOWN_OUTCOME):
            for number in range(ROOM_BYTES // len(VALUE)):
                try:
                    await ballast.put(str(number), VALUE)
                except tools.NoSpace:
                    return True
        return False

    async def empty(ballast: tools.Map[bytes]) -> bool:
        with contextlib.suppress(*UNKNOWN_OUTCOME):
            await ballast.delete_prefix("")
            return True
        return False

    everyone, loop = tuple(cluster.numbers), asyncio.get_running_loop()
    for node in everyone:
        _leave_free(cluster, node, ROOM_BYTES)
    await asyncio.sleep(AMPLE_SECONDS + 0.1)  # real disks do not shrink, so the members look only now and then
    is_refused = await _succeeds(cluster.run_at(everyone[0], fill(ballasts()[everyone[0]])), RESTART_SECONDS)
    assert is_refused, "the data has outgrown the disks, and no alarm has refused it"
    await node_faults.inject(cluster, node_faults.Crash(everyone), node_faults.Wait(0.1))
    for node in everyone if crowded else ():
        _leave_free(cluster, node, CROWDED_BYTES)
    await node_faults.inject(cluster, node_faults.Start(everyone))
    ends, is_empty = loop.time() + RESTART_SECONDS, False
    while not is_empty:
        assert loop.time() < ends, "the data has outgrown the disks: after a restart, nothing can be deleted"
        await asyncio.sleep(0.25)
        if members := ballasts():
            is_empty = await _succeeds(cluster.run_at(min(members), empty(members[min(members)])), 1)
    for node in everyone:
        cluster.limit_disk(node, LARGE_BYTES)


def _leave_free(cluster: Cluster, node: int, free: int) -> None:
    space = cluster._disk(node).space()
    cluster.limit_disk(node, space.size - space.free + free)


async def _succeeds(task: asyncio.Task[bool], seconds: float) -> bool:
    await asyncio.wait([task], timeout=seconds)
    return task.done() and not task.cancelled() and task.result()
