"""`vsync demo`: runs the example `cars.py` on three real nodes, kills one, restarts it, and checks the traces.

JSON: `states`, the last list that each node printed; `events`, how many were checked; `violated`, names of guarantees.
For twenty: `step`, `answers`. For fab: `coats`.

Spec: VSProperties. Paper: Birman and Joseph 1987, sections 2.4 and 3.8.
"""

import argparse
import asyncio
import json
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

from rich.text import Text

from vsync.check.checker import check_file
from vsync.check.statuses import Status
from vsync.cli.layout import command, suggested
from vsync.cli.options import output_file
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.start import demo_applications
from vsync.cli.terminal import Terminal
from vsync.errors import EngineError, InputError
from vsync.files.locate import examples_directory
from vsync.files.whole_files import write_whole
from vsync.node.net.keys import write_key
from vsync.testing.local import LocalCluster
from vsync.traces.format import STANDARD_STREAM
from vsync.traces.joined import join

DESCRIPTION = (
    "Start a three-node cluster on this host that replicates a list of sold cars. The demo kills one node with "
    "SIGKILL, restarts it, shows how it receives the list from the others, and checks the traces of all nodes.\n\n"
    "'twenty' and 'fab' run the two applications of Birman and Joseph's 1987 paper on virtual synchrony: a replicated "
    "database that plays twenty questions, and the control system of a chip factory."
)
EXAMPLES = ("vsync demo -o demo.jsonl", 'vsync demo twenty --step 2 --ask "*price >9000"', "vsync demo fab --live")
EXIT_CODES = {
    0: "the demo ran as it should",
    1: "the replicas differ, the trace does not hold, or a wafer is spoiled",
    2: "invalid input, a timeout, or Ctrl-C",
}
OPTIONS = {"cars": ("output",), "twenty": ("step", "ask"), "fab": ()}
"""The options that apply to only one demo."""
TIMEOUT_SECONDS = 25
NODE_STYLES = {1: "cyan", 2: "magenta", 3: "yellow"}
INTRODUCTION = (
    "Three nodes replicate a list of sold cars. Each multicasts its own number as a sale, and prints every change of "
    "the list and of the group's members. Rank 0 is the oldest member."
)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the command."""
    parser.add_argument("demo", nargs="?", choices=tuple(OPTIONS), default="cars", help="the demo (default: cars)")
    parser.add_argument("-o", "--output", type=output_file, metavar="FILE", help="cars: save the trace, for vsync show")
    parser.add_argument(
        "--step",
        type=int,
        choices=range(1, 8),
        metavar="N",
        help="twenty: the version to run, 1 to 7 (default: 7); without --live, first show the problem that it solves",
    )
    parser.add_argument("--ask", metavar="QUESTION", help="twenty: ask one question about cars instead of playing")
    parser.add_argument(
        "--live", action="store_true", help="twenty, fab: use real processes, which you can kill, not simulated nodes"
    )


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command."""
    for demo, options in OPTIONS.items():
        if demo != arguments.demo and (given := [name for name in options if getattr(arguments, name)]):
            raise InputError(f"--{given[0]} applies only to 'vsync demo {demo}'")
    demos = {"cars": _cars, "twenty": demo_applications.twenty, "fab": demo_applications.fab}
    return demos[arguments.demo](arguments, terminal)


def _cars(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    is_piped = arguments.output == STANDARD_STREAM
    if is_piped:
        terminal.results_to_messages()
    terminal.show(Text(INTRODUCTION))
    with tempfile.TemporaryDirectory(prefix="vsync-demo-") as scratch:
        folder = Path(scratch)
        try:
            states = asyncio.run(_kill_and_restart(folder, terminal))
        except TimeoutError:
            raise EngineError(
                f"the nodes did not finish within {TIMEOUT_SECONDS} s. Try again when this host is less busy."
            ) from None
        join([(log.name, log) for log in sorted(folder.glob("*.jsonl"))], folder / "trace")
        result = check_file(folder / "trace")
        if is_piped:
            sys.stdout.buffer.write((folder / "trace").read_bytes())
        elif arguments.output:
            write_whole(Path(arguments.output), (folder / "trace").read_text(encoding="utf-8"))
    violated = [violation.guarantee for violation in result.violations]
    same = all(state == states[1] for state in states.values())
    held = result.with_status(Status.HELD)
    verdict = f"{len(held)} guarantees hold, none is violated" if result.holds else result.verdict
    success = same and result.holds
    style = "green" if success else "red"
    terminal.show(
        Text(),
        Text(f"The three lists {'are the same' if same else 'DIFFER'}.", style=style),
        Text(f"Checked the {result.counts.events} events that the nodes recorded: {verdict}.", style=style),
    )
    if arguments.output and not is_piped:
        terminal.show(
            Text(), suggested({command("vsync", "show", arguments.output): "draws the run"}, terminal.columns)
        )
    fields = {"states": states, "events": result.counts.events, "violated": violated}
    return Outcome(exit=Exit.HOLDS if success else Exit.VIOLATED, fields=fields)


async def _kill_and_restart(folder: Path, terminal: Terminal) -> dict[int, list[int]]:
    """Run the three phases of the demo, and return the final list of each node."""
    states: dict[int, list[int]] = {number: [] for number in NODE_STYLES}
    members = dict.fromkeys(NODE_STYLES, 0)

    async def echo_until(is_done: Callable[[], bool]) -> None:
        while not is_done():
            number, line = await cluster.line()
            terminal.show(Text(f"  node {number}  {line}", style=NODE_STYLES[number]))
            if line.startswith("sold:"):
                states[number] = json.loads(line.removeprefix("sold:"))
            else:
                members[number] = int(line.split()[1].rstrip(","))

    def all_have_sold() -> bool:
        return all(len(state) >= len(NODE_STYLES) for state in states.values())

    def announce(phase: str) -> None:
        terminal.show(Text(), Text(phase, style="bold"))

    write_key(folder / "key")
    settings = {"keys": str(folder / "key"), "trace": str(folder / "node{number}.jsonl")}
    # If a busy host got one node excluded just before the kill, no majority would be left. A long timeout prevents
    # that, and delays nothing: a killed node is suspected when its port refuses connections.
    cluster = LocalCluster([str(examples_directory() / "cars.py")], 3, failure_seconds="10", **settings)
    async with cluster, asyncio.timeout(TIMEOUT_SECONDS):
        announce("1. The nodes start as three processes, and connect by TLS. All see the sales in the same order.")
        await cluster.start()
        await echo_until(all_have_sold)
        announce("2. Node 1 is killed with SIGKILL. The others detect that, and agree on the new membership.")
        await cluster.kill(1)
        await echo_until(lambda: members[2] == members[3] == 2)
        announce("3. Node 1 restarts with an empty list, and gets the list, with its own sale, by state transfer.")
        states[1], members[1] = [], 0
        await cluster.start(1)
        await echo_until(lambda: all_have_sold() and {*members.values()} == {3})
    return states
