"""Scripts: workloads that direct their own faults, and check what they see in the memory of all nodes.

Some bugs need a crash within milliseconds of a certain call, or show only inside a tool. A script is an ``async``
function that starts servers, calls them from one more node that no fault hits, and raises if a guarantee is violated.
It counts what has happened, because a run in which no fault hit anything passes too, and shows nothing.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable
from typing import Any, Final

from vsync.node import Node
from vsync.node.running import Main
from vsync.sim.campaign import GuaranteeVerdict
from vsync.testing.campaign.injector import Injector
from vsync.testing.campaign.progress import Stuck
from vsync.testing.node_faults import Partition

POLL_SECONDS: Final = 0.01
SECONDS_MAX: Final = 120


class ScriptedRun:
    """What a script works with. All nodes but the last are its ``servers``."""

    def __init__(self, script: Script, faults: Injector) -> None:
        self.faults, self.cluster, self.chance = faults, faults.cluster, faults.chance
        self.servers = faults.numbers[:-1]
        self.counts = Counter[str]()
        self._script = script
        self._serve: Main[Any]
        self._has_started = asyncio.Event()

    def start(self, serve: Main[Any]) -> Node:
        """Run this at each server, also after its restarts. Return the node of the client."""
        self._serve = serve
        self._has_started.set()
        return self.cluster.nodes[self.faults.numbers[-1]]

    async def crash(self, times: int, max_interval: float) -> None:
        """Crash and restart one or more servers, so many times, each within so many seconds."""
        for _ in range(times):
            await asyncio.sleep(self.chance.uniform(0, max_interval))
            victims = self.chance.sample(self.servers, self.chance.choice((1, 1, 2, len(self.servers))))
            self.faults.kill(*victims)
            await asyncio.sleep(self.chance.uniform(0, 0.05))
            self.faults.start(*victims)

    async def partition(self, times: int, max_interval: float) -> None:
        """Partition a random server from the rest, ``times`` times, with up to ``max_interval`` seconds in between.

        A partition often lasts long enough for the server to be excluded without knowing it.
        """
        for _ in range(times):
            await asyncio.sleep(self.chance.uniform(0, max_interval))
            with self.faults.partitioned(Partition((self.chance.choice(self.servers),))):
                await asyncio.sleep(self.chance.uniform(0.5, 3))
        await asyncio.sleep(1)  # the excluded nodes learn of it

    # -- For the campaign, as of any workload ---------------------------------------------------

    async def main(self, node: Node) -> None:
        """Wait until the script has called ``start``, and then run its server code if this node is a server."""
        await self._has_started.wait()
        if node.number in self.servers:
            await self._serve(node)

    async def finish(self) -> None:
        """Play the script."""
        try:
            async with asyncio.timeout(SECONDS_MAX) as limit:
                await self._script(self)
        except TimeoutError:
            if not limit.expired():
                raise
            raise Stuck(f"the script has not ended after {SECONDS_MAX} s") from None

    def verdicts(self) -> tuple[GuaranteeVerdict, ...]:
        """Return no verdicts, because a script reports a violation by raising an exception."""
        return ()


Script = Callable[[ScriptedRun], Awaitable[None]]
Strike = Callable[[ScriptedRun, int, float], Awaitable[None]]
"""``ScriptedRun.crash`` or ``ScriptedRun.partition``."""


def require(condition: object, failure: str) -> None:
    """Raise AssertionError unless the condition holds, also under `python -O`."""
    if not condition:
        raise AssertionError(failure)


async def wait_until(condition: Callable[[], object]) -> None:
    """Poll until the condition holds. The time limit of the script ends an endless wait."""
    while not condition():
        await asyncio.sleep(POLL_SECONDS)


async def wait_for_members(node: Node, name: str, count: int) -> None:
    """Wait until a group has this many members."""
    while len(await node.lookup(name)) != count:
        await asyncio.sleep(POLL_SECONDS)
