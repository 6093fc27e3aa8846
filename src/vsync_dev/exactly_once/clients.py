"""The application: a service with a counter, and at each node a holder that adds to it in one session after the other.

It has no retry code. A holder handles only the loss of its session, by opening the next one. It reports each step, and
whoever runs it decides when it makes calls.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Callable
from itertools import count
from random import Random
from typing import Final

from attrs import frozen

from vsync import tools
from vsync.node import Node
from vsync_dev.exactly_once.ledger import TIMEOUT_SECONDS, Called, Ended, Opened, Report, Returned, new_amount

SERVICE: Final = "till"
TASKS: Final = 2
"""How many calls a holder has in flight."""
READ_SHARE: Final = 0.15
CALLS_PER_TASK: Final = (4, 40, 400)
"""How long a session is used. Some are short, so that sessions also open and close during faults."""


class Pace:
    """When a holder makes its calls: back to back while it is ``hurried``, and otherwise after a random pause."""

    def __init__(self, pause_seconds: float) -> None:
        self.hurried = asyncio.Event()
        self._pause_seconds = pause_seconds

    def nudge(self) -> None:
        """End the present pauses."""
        if not self.hurried.is_set():
            self.hurried.set()
            self.hurried.clear()

    async def wait(self, chance: Random) -> None:
        """Wait until the next call is due."""
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(chance.uniform(0, 2 * self._pause_seconds)):
                await self.hurried.wait()


@frozen(kw_only=True)
class Application:
    """The program of one process.

    Attributes:
        name: A name that no other process of the run has. It determines the choices of this one.
        members: So many of the first nodes are members of the service. The holders at the others are plain clients.
        is_logged: Whether the service has a log.
        pace: When the calls are made.
        report: Gets each step.
    """

    name: str
    members: int
    is_logged: bool
    pace: Pace
    report: Callable[[Report], object]

    async def main(self, node: Node) -> None:
        """Run until this is cancelled. Any error, even ``Excluded``, breaks the promise."""
        try:
            await self._run(node)
        except Exception as error:
            raise AssertionError(f"the holder at node {node.number} has got {error!r}") from error

    async def _run(self, node: Node) -> None:
        if node.number > self.members:
            await self._hold_sessions(node, tools.Counter(tools.Client(node, SERVICE, wait=True), "total"))
            return
        service = tools.Service(node, SERVICE, rejoin=True)
        counter = tools.Counter(service, "total")
        if self.is_logged:
            tools.Recovery(service, nodes=node.cluster[: self.members])
        async with service:
            await self._hold_sessions(node, counter)

    async def _hold_sessions(self, node: Node, counter: tools.Counter) -> None:
        for number in count(1):
            session = f"{self.name}/{number}"
            calls = Random(session).choice(CALLS_PER_TASK)
            try:
                async with tools.Session(node, timeout=TIMEOUT_SECONDS):
                    self.report(Opened(session, node.number, _now()))
                    await asyncio.gather(*(self._call(counter, session, task, calls) for task in range(TASKS)))
            except tools.LockLost as error:
                self.report(Ended(session, _now(), loss=str(error)))
            else:
                self.report(Ended(session, _now()))

    async def _call(self, counter: tools.Counter, session: str, task: int, calls: int) -> None:
        chance = Random(f"{session} {task}")
        for number in range(calls):
            await self.pace.wait(chance)
            call = f"{session}:{task + TASKS * number}"
            amount = 0 if chance.random() < READ_SHARE else new_amount(chance)
            self.report(Called(call, session, amount, _now()))
            value = await (counter.add(amount) if amount else counter.get())
            self.report(Returned(call, value, _now()))


def _now() -> float:
    """The clock of a real event loop is the same in all processes of a host."""
    return asyncio.get_running_loop().time()
