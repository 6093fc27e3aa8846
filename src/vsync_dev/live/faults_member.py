"""The program of the nodes under `vsync dev faults`: `python faults_member.py FOLDER SEED [WORKLOAD...]`.

It runs the chain of checksums and each workload as a process of its own at one node. The workloads append their
histories to files in the folder. It runs until it is killed, or its standard input ends. With `--daemon`,
it is the daemon of such a program instead.
"""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import json
import os
import signal
import sys
import time
import zlib
from collections.abc import Awaitable, Callable, Iterable
from functools import partial
from pathlib import Path
from random import Random
from typing import Final

from vsync.node import Message, Node
from vsync.node.daemon import Daemon
from vsync.node.host.environment import settings_of
from vsync.node.running import served
from vsync.testing import History
from vsync.testing.campaign.mutants import planted
from vsync.testing.campaign.workloads import WORKLOADS, Workload
from vsync.testing.campaign.workloads.hosting import Hosting
from vsync_dev.live import faulty_disk
from vsync_dev.live.commands import end_with_the_parent
from vsync_dev.live.proxies import ProxiedLoop

CHAIN_SECONDS: Final = 0.03
"""The pause between two messages of a member."""


class Chain:
    """A state: how many messages there were, and a checksum of all of them in their order."""

    count = checksum = 0

    def save(self) -> bytes:
        return json.dumps([self.count, self.checksum]).encode()

    def load(self, data: bytes) -> None:
        self.count, self.checksum = json.loads(data)


async def chain(pause_seconds: float, node: Node) -> None:
    """Multicast uniform ABCASTs, and print for each event the time, the number of members, and the state."""

    async def send() -> None:
        while True:
            await group.abcast(os.urandom(8), uniform=True)
            await asyncio.sleep(pause_seconds)

    state = Chain()
    async with node.join("g", state=state, messages=bytes) as group, asyncio.TaskGroup() as tasks:
        tasks.create_task(send())
        async for event in group:
            if isinstance(event, Message):
                state.count, state.checksum = state.count + 1, zlib.crc32(event.body, state.checksum)
            sys.stdout.write(f"{[time.monotonic(), len(group.view.members), state.count, state.checksum]}\n")


def make_workloads(
    names: Iterable[str], seed: int, folder: Path, open_history: Callable[[Path], History] = History
) -> dict[str, Workload]:
    """The workloads of a run. All of its processes get the same variants, and the same files."""
    workloads = {}
    for name in names:
        workload = WORKLOADS[name](Random(f"{name} {seed}"), open_history(folder / f"history-{name}.jsonl"))
        if workload.variant.get("save") == "blocking":  # it would stop the node, and so all other workloads
            workload.variant["save"] = "streamed"
        if isinstance(workload, Hosting):  # on a busy host, a restart can take all the time until the next one
            workload.ticks_per_start *= 3
        workloads[name] = workload
    return workloads


async def _serve(workloads: Iterable[Workload], pause_seconds: float) -> None:
    async with Node() as node, asyncio.TaskGroup() as tasks:
        tasks.create_task(served(partial(chain, pause_seconds), node.spawn()))
        for workload in workloads:
            tasks.create_task(served(workload.main, node.spawn()))


async def _serve_as_daemon() -> None:
    async with Daemon(settings_of({})):
        sys.stdout.write("listening\n")
        await asyncio.Event().wait()


async def _until_sigterm(work: Awaitable[None]) -> None:
    task = asyncio.ensure_future(work)
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, task.cancel)
    await task


def _main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("folder", type=Path)
    parser.add_argument("seed", type=int)
    parser.add_argument("workloads", nargs="*")
    parser.add_argument("--proxy", metavar="PORT,NUMBER")
    parser.add_argument("--pause", type=float, default=CHAIN_SECONDS)
    parser.add_argument("--daemon", action="store_true")
    parser.add_argument("--mutant", default="")
    given = parser.parse_args()
    end_with_the_parent()
    faulty_disk.install(Path(settings_of({}).directory))
    loop = partial(ProxiedLoop, *map(int, given.proxy.split(","))) if given.proxy else None
    with (
        planted(given.mutant),
        contextlib.suppress(asyncio.CancelledError),
        asyncio.Runner(loop_factory=loop) as runner,
    ):
        workloads = make_workloads(given.workloads, given.seed, given.folder).values()
        runner.run(_until_sigterm(_serve_as_daemon() if given.daemon else _serve(workloads, given.pause)))


if __name__ == "__main__":
    _main()
