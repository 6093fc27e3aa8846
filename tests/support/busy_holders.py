"""Keeps the holders of the tools' state machines busy, so that every fault finds them with calls in flight.

A holder that only sleeps survives faults that a working one does not. Calling all the time would be too slow, so the
holders call from shortly before each fault until it strikes. They use a counter in the service that is being tested.
"""

import asyncio
import contextlib
from collections import Counter

import vsync
from vsync import tools

BUSY_SECONDS_MAX = 20


class BusyHolders:
    """The calls of all holders of one run. Each write must be applied at most once."""

    def __init__(self) -> None:
        self._is_hurried = asyncio.Event()
        self._in_flight = Counter()  # by node
        self._writes, self._results = 0, set()

    @staticmethod
    def counter(client: tools.Client) -> tools.Counter:
        return tools.Counter(client, "busy")

    async def get_busy(self, cluster) -> None:
        """Return when the holder at each running node has a call in flight. The fault must follow without a wait."""
        self._is_hurried.set()
        await asyncio.sleep(cluster.chance.uniform(0.001, 0.02))
        async with asyncio.timeout(BUSY_SECONDS_MAX):
            while not all(self._in_flight[node] for node in cluster.nodes):
                await asyncio.sleep(0.005)
        self._is_hurried.clear()

    async def in_this_session(self, node: vsync.Node, counter: tools.Counter, *, writes: bool = True) -> None:
        """Make calls without any retry. Only the loss of the enclosing session may end them."""
        while True:
            await self._call(node.number, counter, writes)

    async def in_sessions(self, node: vsync.Node, counter: tools.Counter) -> None:
        """Make calls in one session after the other."""
        while True:
            try:
                async with tools.Session(node):
                    await self.in_this_session(node, counter)
            except tools.LockLost:
                pass
            except vsync.Excluded as error:  # it would only restart the application
                raise AssertionError(f"a call in a session has raised {error!r}") from error

    async def without_a_session(self, node: vsync.Node, counter: tools.Counter) -> None:
        """Make calls until the process is excluded."""
        while True:
            with contextlib.suppress(tools.CallFailed):
                await self._call(node.number, counter, writes=True)

    async def _call(self, node: int, counter: tools.Counter, writes: bool) -> None:
        await self._is_hurried.wait()
        self._writes += writes
        self._in_flight[node] += 1
        try:
            value = await (counter.add() if writes else counter.get())
        finally:
            self._in_flight[node] -= 1
        if writes:
            assert value <= self._writes, f"{self._writes} writes have added {value}"
            assert value not in self._results, f"two writes have returned {value}"
            self._results.add(value)
