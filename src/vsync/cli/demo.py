"""`vsync demo`: runs the example `cars.py` on three real processes, kills one, starts it again, and judges the traces.

JSON: `states`, the last list that each node has printed; `events`, how many were judged; `violated`, names of
guarantees. For twenty: `step`, `answers`. For fab: `coats`.

Spec: VSProperties. Paper: Birman and Joseph 1987, sections 2.4 and 3.8.
"""

import argparse
import asyncio
import json
import tempfile
from collections.abc import Callable
from pathlib import Path

from rich.text import Text

from vsync.check.checker import check_file
from vsync.check.results import Status
from vsync.cli import demo_tools
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import EngineError, InputError
from vsync.locate import examples_directory
from vsync.node.keys import write_key
from vsync.node.local import LocalCluster
from vsync.traces.joined import join
from vsync.traces.writer import write_whole

DESCRIPTION = (
    "Start a cluster of three processes on this machine, which keep a list of sold cars. Kill one with SIGKILL, start "
    "it again, and see it get the list from the others. Then judge what the nodes have recorded. "
    "Or run an application of the paper: twenty questions, or chip fabrication."
)
EXAMPLES = ("vsync demo -o demo.jsonl", 'vsync demo twenty --step 2 --ask "*price >9000"', "vsync demo fab --live")
OPTIONS = {"cars": ("output",), "twenty": ("step", "ask"), "fab": ()}
SECONDS_MAX = 25
STYLES = {1: "cyan", 2: "magenta", 3: "yellow"}


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument("what", nargs="?", choices=tuple(OPTIONS), default="cars", help="the application (cars)")
    command.add_argument("--step", type=int, choices=range(1, 8), metavar="N", help="of twenty questions, 1 to 7 (7)")
    command.add_argument("--ask", metavar="QUESTION", help="put one question about cars, and do not play")
    command.add_argument("--live", action="store_true", help="run twenty or fab on real processes, which you can kill")
    command.add_argument("-o", "--output", type=Path, metavar="FILE", help="keep the trace, for vsync show")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    for what, options in OPTIONS.items():
        if what != arguments.what and (given := [name for name in options if getattr(arguments, name)]):
            raise InputError(f"expected --{given[0]} with `vsync demo {what}` only; {arguments.what} came")
    if arguments.what != "cars":
        return (demo_tools.twenty if arguments.what == "twenty" else demo_tools.fab)(arguments, terminal)
    with tempfile.TemporaryDirectory(prefix="vsync-demo-") as scratch:
        folder = Path(scratch)
        try:
            states = asyncio.run(_shown(folder, terminal))
        except TimeoutError:
            raise EngineError(f"expected the nodes to be done in {SECONDS_MAX} s: try on a less busy machine") from None
        join([(log.name, log) for log in sorted(folder.glob("*.jsonl"))], folder / "trace")
        check_result = check_file(folder / "trace")
        if arguments.output:
            write_whole(arguments.output, (folder / "trace").read_text(encoding="utf-8"))
    violated = [violation.guarantee for violation in check_result.violations]
    same = all(state == states[1] for state in states.values())
    held = check_result.with_status(Status.HELD)
    verdict = f"{', '.join(violated)} VIOLATED" if violated else f"{len(held)} guarantees hold, none is violated"
    said = f"The three lists {'are the same' if same else 'DIFFER'}. {check_result.counts.events} events: {verdict}."
    holds = same and not violated
    terminal.show(Text(), Text(said, style="green" if holds else "red"))
    fields = {"states": states, "events": check_result.counts.events, "violated": violated}
    return Outcome(exit=Exit.HOLDS if holds else Exit.VIOLATED, fields=fields)


async def _shown(folder: Path, terminal: Terminal) -> dict[int, list[int]]:
    """Plays the story, and returns the list of each node."""
    states: dict[int, list[int]] = {number: [] for number in STYLES}
    members = dict.fromkeys(STYLES, 0)

    async def watch(is_done: Callable[[], bool]) -> None:
        while not is_done():
            number, line = await cluster.line()
            terminal.show(Text(f"  node {number}  {line}", style=STYLES[number]))
            if line.startswith("sold:"):
                states[number] = json.loads(line.removeprefix("sold:"))
            else:
                members[number] = int(line.split()[1].rstrip(","))

    def all_have(cars: int) -> bool:
        return len({*map(len, states.values())}) == 1 and len(states[1]) >= cars

    write_key(folder / "key")
    settings = {"keys": str(folder / "key"), "trace": str(folder / "node{number}.jsonl")}
    cluster = LocalCluster([str(examples_directory() / "cars.py")], 3, **settings)
    async with cluster, asyncio.timeout(SECONDS_MAX):
        terminal.show(Text("Three processes start, and speak TLS over loopback. Each sells a car.", style="bold"))
        await cluster.start()
        await watch(lambda: all_have(3))
        terminal.show(Text(), Text("Node 1, which coordinates the views, is killed with SIGKILL.", style="bold"))
        await cluster.kill(1)
        await watch(lambda: members[2] == members[3] == 2)
        terminal.show(Text(), Text("It starts again, gets the list from the others, and sells a car.", style="bold"))
        sold, states[1] = len(states[1]), []
        await cluster.start(1)
        await watch(lambda: all_have(sold + 1))
    return states
