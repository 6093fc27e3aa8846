"""Real processes under real faults: three members with logs, each also a holder, and a plain client at a fourth node.

The partitions are made by proxies on the loopback interface. Between them come pauses (SIGSTOP), crashes (SIGKILL) and
total failures. Before each fault, the holders are hurried until all have calls in flight.
"""

from __future__ import annotations

import asyncio
import signal
import time
from collections.abc import Callable, Collection, Sequence
from pathlib import Path
from random import Random
from typing import Final

import msgspec

from vsync.testing.local import LocalCluster
from vsync_dev.exactly_once import program
from vsync_dev.exactly_once.ledger import TIMEOUT_SECONDS, Ledger, Report
from vsync_dev.live.proxies import Proxies

NODES: Final = tuple(range(1, program.MEMBERS + 2))
PATIENCE_SECONDS: Final = 120
"""How long the processes may take to start, or to work again. A member that has failed often waits out a probation."""
BLIP_SECONDS: Final = (1, 3)
LONG_SECONDS: Final = TIMEOUT_SECONDS + 2
LONG_EVERY, OTHER_FAULT_EVERY = 25, 5
"""One in so many partitions is long enough to lose a session; and one in so many is followed by another fault."""


class Experiment:
    """One run. Its files are in ``folder``, and ``mutant`` is planted in every process, unless it is empty."""

    def __init__(self, folder: Path, seed: int, mutant: str = "") -> None:
        self.ledger = Ledger(len(NODES))
        self._chance = Random(seed)
        arguments = ["-m", program.__name__, *([f"--mutant={mutant}"] if mutant else [])]
        self._cluster = LocalCluster(arguments, len(NODES), directory=str(folder / "{number}"))
        self._proxies = Proxies(len(NODES))
        self._running: set[int] = set()  # the nodes whose present processes have said that they have started

    async def run(self, partitions: int, on_progress: Callable[[int], object] = lambda done: None) -> None:
        """Make so many partitions. Raises ``AssertionError``, or ``EngineError`` if a process exits with an error."""
        with self._proxies:
            self._proxies.place(self._cluster)
            async with self._cluster:
                tasks = asyncio.create_task(self._listen()), asyncio.create_task(self._inject(partitions, on_progress))
                try:
                    await next(asyncio.as_completed(tasks))
                finally:
                    for task in tasks:
                        task.cancel()

    async def _inject(self, partitions: int, on_progress: Callable[[int], object]) -> None:
        others = self._fail_service, self._pause, self._crash
        await self._start(NODES)
        await self._until_all_work()
        for done in range(1, partitions + 1):
            await self._partition(self._chance.uniform(*BLIP_SECONDS) if done % LONG_EVERY else LONG_SECONDS)
            if done % OTHER_FAULT_EVERY == 0:
                await others[(done // OTHER_FAULT_EVERY - 1) % len(others)]()
            self.ledger.check_sum()
            on_progress(done)
        await self._until_all_work()
        self.ledger.check_sum()

    async def _listen(self) -> None:
        decode = msgspec.json.Decoder(Report).decode
        while True:
            number, line = await self._cluster.line()
            if line == program.STARTED:
                self.ledger.holder_exited(number)  # only now are all lines of the process before it read
                self._running.add(number)
            else:
                self.ledger.note(decode(line))

    # -- Faults ---------------------------------------------------------------------------------

    async def _partition(self, seconds: float) -> None:
        node, direction = self._chance.choice(NODES), self._chance.choice(("both", "both", "in", "out"))
        others = [each for each in NODES if each != node]
        await self._begin("partition", [node])
        if direction != "out":
            self._proxies.lose(node, others)
        if direction != "in":
            for other in others:
                self._proxies.lose(other, [node])
        self._tell(program.RELAX)
        await asyncio.sleep(seconds)
        self._proxies.heal()
        await self._end()

    async def _pause(self) -> None:
        await self._begin("pause", [node := self._chance.choice(NODES)])
        self._cluster.processes[node].send_signal(signal.SIGSTOP)
        self._tell(program.RELAX)
        await asyncio.sleep(self._chance.uniform(*BLIP_SECONDS))
        self._cluster.processes[node].send_signal(signal.SIGCONT)
        await self._end()

    async def _crash(self) -> None:
        await self._restart("crash", [self._chance.choice(NODES)])

    async def _fail_service(self) -> None:
        await self._restart("total failure", NODES[: program.MEMBERS])

    async def _restart(self, kind: str, nodes: Sequence[int]) -> None:
        await self._begin(kind, nodes)
        await self._cluster.kill(*nodes)
        self._tell(program.RELAX)
        await self._start(nodes)
        await self._end()

    # -- Helpers --------------------------------------------------------------------------------

    async def _start(self, nodes: Collection[int]) -> None:
        self._running.difference_update(nodes)
        await self._cluster.start(*nodes)
        await _until(lambda: sorted({*nodes} - self._running), "these nodes do not start")

    async def _begin(self, kind: str, nodes: Collection[int]) -> None:
        self._tell(program.HURRY)
        await asyncio.sleep(self._chance.uniform(0.05, 0.1))
        await _until(lambda: self.ledger.idle_holders(NODES), "these sessions make no calls", poll_seconds=0.002)
        self.ledger.fault_begins(kind, nodes, time.monotonic())

    async def _end(self) -> None:
        self.ledger.fault_ends(time.monotonic())
        await self._until_all_work()
        self.ledger.end_disturbance_if_over()

    async def _until_all_work(self) -> None:
        began = time.monotonic()
        await _until(lambda: self.ledger.waiting_nodes(began, NODES), "no call returns at these nodes")

    def _tell(self, line: str) -> None:
        for process in self._cluster.processes.values():
            assert process.stdin is not None
            process.stdin.write(f"{line}\n".encode())


async def _until(missing: Callable[[], Sequence[object]], problem: str, poll_seconds: float = 0.05) -> None:
    """Wait until nothing is missing."""
    ends = time.monotonic() + PATIENCE_SECONDS
    while missing():
        assert time.monotonic() < ends, f"{problem} within {PATIENCE_SECONDS} s: {missing()}"
        await asyncio.sleep(poll_seconds)
