"""The program of each real process. It prints its reports as JSON lines, and takes its pace from standard input."""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import os
import sys
from functools import partial
from typing import Final

import msgspec

from vsync.node import Node
from vsync.node.running import served
from vsync_dev.exactly_once.clients import Application, Pace
from vsync_dev.exactly_once.ledger import Report
from vsync_dev.exactly_once.mutants import MUTANTS
from vsync_dev.live.commands import end_with_the_parent
from vsync_dev.live.proxies import ProxiedLoop

MEMBERS: Final = 3
STARTED, HURRY, RELAX = "started", "hurry", "relax"
"""The first line that it prints, and the lines that it reads."""


def _print(report: Report) -> None:
    """Write without a buffer, so that the driver learns of each call even if this process is killed."""
    os.write(sys.stdout.fileno(), msgspec.json.encode(report) + b"\n")


async def _run() -> None:
    loop, pace = asyncio.get_running_loop(), Pace(pause_seconds=0.5)

    def obey(line: str) -> None:
        loop.call_soon_threadsafe(pace.hurried.set if line.strip() == HURRY else pace.hurried.clear)

    end_with_the_parent(obey)
    print(STARTED, flush=True)
    name = f"p{os.getpid()}.{loop.time():.0f}"
    await served(Application(name=name, members=MEMBERS, is_logged=True, pace=pace, report=_print).main, Node())


def _main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("--proxy", metavar="PORT,NUMBER", required=True)
    parser.add_argument("--mutant", choices=MUTANTS)
    given = parser.parse_args()
    planted = MUTANTS[given.mutant].applied() if given.mutant else contextlib.nullcontext()
    with planted, asyncio.Runner(loop_factory=partial(ProxiedLoop, *map(int, given.proxy.split(",")))) as runner:
        runner.run(_run())


if __name__ == "__main__":
    _main()
