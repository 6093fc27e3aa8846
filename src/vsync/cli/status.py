"""`vsync status ADDRESS`: shows the state of a running node.

JSON: the fields of `Node.status`.
"""

import argparse
import asyncio
from collections.abc import Iterator
from typing import Any

from rich.text import Text

from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.node.network import Network
from vsync.node.status import status_of

DESCRIPTION = "Show the state of a running node: its view, groups, suspected nodes, queues and message rates."
EXIT_CODES = {0: "the node is ready", 1: "the node is running, but not ready", 2: "the node does not answer"}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the command."""
    parser.add_argument("address", metavar="ADDRESS", help="the address of a node, such as 127.0.0.1:7001")
    parser.add_argument("--key", action="append", default=[], metavar="FILE", help="the key of the cluster")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command."""
    status = asyncio.run(status_of(arguments.address, Network(arguments.key)))
    state = "is ready" if status["ready"] else f"waits for {status['waits_for']}"
    terminal.show(Text(f"{status['address']} {state}", style="green" if status["ready"] else "red"))
    terminal.show(*(Text(f"  {what:14} {text}") for what, text in _rows(status)))
    return Outcome(exit=Exit.HOLDS if status["ready"] else Exit.VIOLATED, fields=status)


def _rows(status: dict[str, Any]) -> Iterator[tuple[str, str]]:
    for index, (site, address) in enumerate(status["sites"].items()):
        remark = ", suspected" if address in status["suspected"] else ""
        remark += ", but kept for a state transfer: see vsync evict" if address in status.get("spared", ()) else ""
        yield "" if index else f"view {status['view']}", f"site {site} at {address}{remark}"
    for address, reason in status["unconnected"].items():
        yield "no connection", f"{address}: {reason}"
    for name, view in status["groups"].items():
        yield "group", f"{name}, view {view['id']}: {' '.join(view['members'])}"
    queues = ", ".join(f"{number:,} {name}" for name, number in status["queues"].items())
    yield "queues", queues + ("; senders are blocked by backpressure" if status["slows_senders"] else "")
    yield (
        "per second",
        ", ".join(f"{status['rates'][name]:,} {name}" for name in ("multicasts", "deliveries", "datagrams")),
    )
