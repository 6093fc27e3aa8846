"""Measures `vsync check --spec` on runs in which few things are alive at a time, but many come and go.

`python -m vsync_dev.bench.turnover [NAME ...]` checks each kind of run at two sizes, and prints the ratio of the costs.
"""

import asyncio
import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Awaitable, Callable, Mapping
from functools import partial
from pathlib import Path
from typing import Final

from vsync import Message, Node
from vsync.testing import Cluster, simulate

FACTOR: Final = 10


class _State:
    def save(self) -> bytes:
        return b"state"

    def load(self, data: bytes) -> None:
        pass


async def _stay(node: Node) -> None:
    """Is a member until the message "end" comes."""
    async with node.join("home", state=_State()) as group:
        async for event in group:
            if isinstance(event, Message) and event.body == "end":
                return


async def _join(node: Node, number: int) -> None:
    async with node.join("home", state=_State()):
        pass


async def _spawn(node: Node, number: int) -> None:
    async with node.spawn() as process:
        await process.abcast("home", number)
        await process.flush()


async def _create(node: Node, number: int) -> None:
    async with node.join(f"group {number}") as group:
        await group.abcast(number)


def _repeating(visit: Callable[[Node, int], Awaitable[None]], count: int) -> bytes:
    async def main(node: Node) -> None:
        if node.number == 1:
            await _stay(node)
            return
        await asyncio.sleep(0.1)
        for number in range(count):
            await visit(node, number)
        await node.abcast("home", "end")
        await node.flush()

    return simulate(main, nodes=2, steps=True, seconds=10 + count).traces[0]


def _restarts(count: int) -> bytes:
    joined: list[Node] = []

    async def main(node: Node) -> None:
        if node.number != 3:
            await _stay(node)
            return
        await asyncio.sleep(0.1)
        async with node.join("home", state=_State()) as group:
            await group.abcast("end" if len(joined) == count else len(joined))
            await node.flush()
            joined.append(node)
            await asyncio.sleep(0.1)

    async def faults(cluster: Cluster) -> None:
        for number in range(count):
            while len(joined) <= number:
                await asyncio.sleep(0.01)
            cluster.crash(3)
            await asyncio.sleep(0.1)
            cluster.start(3)

    return simulate(main, nodes=3, faults=faults, steps=True, seconds=10 + 20 * count).traces[0]


#: For each kind of run: what makes a trace with so many of them, and the smaller size.
RUNS: Final[Mapping[str, tuple[Callable[[int], bytes], int]]] = {
    "joins": (partial(_repeating, _join), 50),
    "processes": (partial(_repeating, _spawn), 100),
    "groups": (partial(_repeating, _create), 50),
    "restarts": (_restarts, 5),
}


def cost_of(trace: bytes) -> tuple[int, float]:
    """Returns the steps that TLC accepts of a trace, and the processor time of all processes of the check."""
    with tempfile.TemporaryDirectory(prefix="vsync-") as scratch:
        path = Path(scratch, "run.jsonl")
        path.write_bytes(trace)
        before = sum(os.times()[2:4])
        command = [sys.executable, "-m", "vsync", "check", "--spec", str(path), "--cores", "1", "--json"]
        report = json.loads(subprocess.run(command, capture_output=True, check=True).stdout)
    return report["files"][0]["spec"]["steps"], sum(os.times()[2:4]) - before


if __name__ == "__main__":
    for name in sys.argv[1:] or RUNS:
        make, size = RUNS[name]
        seconds = []
        for count in (size, FACTOR * size):
            steps, used = cost_of(make(count))
            seconds.append(used)
            print(f"{count:,} {name}: {steps:,} steps, {used:.1f} s, {used / seconds[0]:.1f} times", flush=True)
