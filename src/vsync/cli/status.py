"""`vsync status ADDRESS`: asks a node how it is. The exit code is 0 if it is ready, 1 if not, 2 without an answer.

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

DESCRIPTION = (
    "Ask a running node for its view, groups, suspicions, queues and rates. The exit code is 1 if it is not ready, "
    "and 2 if it does not answer."
)


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument("address", metavar="ADDRESS", help="that of the node, as in 127.0.0.1:7001")
    command.add_argument("--key", action="append", default=[], metavar="FILE", help="the key of its cluster")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    status = asyncio.run(status_of(arguments.address, Network(arguments.key)))
    how = "is ready" if status["ready"] else f"waits for {status['waits_for']}"
    terminal.show(Text(f"{status['address']} {how}", style="green" if status["ready"] else "red"))
    terminal.show(*(Text(f"  {what:14} {text}") for what, text in _rows(status)))
    return Outcome(exit=Exit.HOLDS if status["ready"] else Exit.VIOLATED, fields=status)


def _rows(status: dict[str, Any]) -> Iterator[tuple[str, str]]:
    for place, (site, address) in enumerate(status["sites"].items()):
        remark = ", suspected" if address in status["suspected"] else ""
        remark += ", but spared for a state transfer: see vsync evict" if address in status.get("spared", ()) else ""
        yield "" if place else f"view {status['view']}", f"site {site} at {address}{remark}"
    for address, reason in status["unconnected"].items():
        yield "no connection", f"{address}: {reason}"
    for name, view in status["groups"].items():
        yield "group", f"{name}, view {view['id']}: {' '.join(view['members'])}"
    queues = ", ".join(f"{number:,} {name}" for name, number in status["queues"].items())
    yield "queues", queues + ("; its senders have to wait" if status["slows_senders"] else "")
    yield (
        "a second",
        ", ".join(f"{status['rates'][name]:,} {name}" for name in ("multicasts", "deliveries", "datagrams")),
    )
