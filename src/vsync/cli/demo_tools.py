"""`vsync demo twenty` and `vsync demo fab`: the paper's two applications, simulated or on real processes.

Paper: Birman and Joseph 1987, sections 1 and 5.
"""

import argparse
import asyncio
import concurrent.futures
import contextlib
import logging
import secrets
import sys
import tempfile
import threading
from collections.abc import Awaitable, Callable, Iterator
from pathlib import Path
from typing import Any, Final

from rich.text import Text

from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.dev.tools.live import EXAMPLE, running
from vsync.dev.tools.stage import crash_some, played
from vsync.errors import InputError
from vsync.examples.fab.floor import Floor, launcher
from vsync.examples.fab.plant import WAFERS, Plant
from vsync.examples.nodes import STEPS
from vsync.examples.twenty import front_end
from vsync.examples.twenty.relation import Query
from vsync.node import Node, Refused
from vsync.node.local import free_addresses
from vsync.node.network import Network
from vsync.node.status import Answering
from vsync.testing import Cluster
from vsync.tools.beside import beside

AWAY_SECONDS: Final = 2
MOTION_SECONDS = 5.0


def twenty(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Puts one question, or plays the game."""
    step = arguments.step or max(STEPS)
    try:
        Query(arguments.ask or "price >0").parts()
    except Refused as error:
        raise InputError(str(error)) from None

    async def hear() -> str:
        return await _typed() if arguments.live else sys.stdin.readline()

    async def script(node: Node, *_: object) -> list[str]:
        if not arguments.ask:
            await front_end.play(node, secrets.randbelow(100), hear, lambda text: terminal.show(Text(text)))
            return []
        answers = await front_end.ask(node, Query(arguments.ask))
        terminal.show(Text(", ".join(answers)))
        return answers

    with _quiet():
        if arguments.live:
            answers = asyncio.run(_live(terminal, STEPS[step].nodes, script, "twenty", str(step)))
        else:
            answers = played(0, STEPS[step].nodes, STEPS[step].main, script)
    return Outcome(exit=Exit.HOLDS, fields={"step": step, "answers": answers})


def fab(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Lets the floor work until all wafers are shipped."""
    floor = Floor()

    async def simulated(node: Node, cluster: Cluster) -> None:
        async with beside(lambda: crash_some(cluster, (1, 2, 3), 2, 4)):
            await floor.observe(node)

    async def shown(node: Node) -> None:
        (address,) = free_addresses(1)
        stop = await Network().listen(address, lambda: Answering(lambda request: ("200 OK", "text/html", floor.page())))
        try:
            terminal.show(Text(f"The floor is at http://{address}/"))
            await floor.observe(node)
            await asyncio.sleep(1)  # for the page to show the end
        finally:
            stop()

    with _quiet(), tempfile.TemporaryDirectory(prefix="vsync-plant-") as scratch:
        plant = Plant(Path(scratch), 1)
        if arguments.live:
            asyncio.run(_live(terminal, 3, shown, "fab", scratch, str(MOTION_SECONDS)))
        else:
            played(0, 3, lambda node: launcher(plant, node).serve(), simulated)
        coats = {wafer: plant.coats(wafer) for wafer in WAFERS}
    holds = set(coats.values()) == {1}
    said = f"{floor.stages['shipped']} wafers are shipped, {'each with one coat' if holds else f'with {coats}'}."
    terminal.show(*map(Text, floor.news), Text(said, style="green" if holds else "red"))
    return Outcome(exit=Exit.HOLDS if holds else Exit.VIOLATED, fields={"coats": coats})


async def _live(terminal: Terminal, servers: int, script: Callable[[Node], Awaitable[Any]], *words: str) -> Any:
    """Runs a script beside real processes, and starts those again that somebody kills."""

    async def keep(number: int) -> None:
        while True:
            terminal.say(f"Node {number} runs; try: kill -9 {cluster.processes[number].pid}")
            await cluster.processes[number].wait()
            await cluster.kill(number)
            terminal.say(f"Node {number} has ended. It comes back in {AWAY_SECONDS} s.")
            await asyncio.sleep(AWAY_SECONDS)
            await cluster.start(number)

    async with (
        running(servers, *EXAMPLE, *words) as (node, cluster),
        beside(lambda: asyncio.gather(*map(keep, range(1, servers + 1)))),
    ):
        return await script(node)


async def _typed() -> str:
    """The next line of the input. Its thread keeps no program from ending."""

    def read() -> None:
        line.set_running_or_notify_cancel()
        with open(0, "rb", buffering=0, closefd=False) as typed:
            line.set_result(typed.readline().decode(errors="replace"))

    line = concurrent.futures.Future[str]()
    threading.Thread(target=read, daemon=True).start()
    return await asyncio.wrap_future(line)


@contextlib.contextmanager
def _quiet() -> Iterator[None]:
    """Nodes that come and go are the point here, and no reason to warn."""
    logging.disable(logging.WARNING)
    try:
        yield
    finally:
        logging.disable(logging.NOTSET)
