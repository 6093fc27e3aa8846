"""`vsync evict ADDRESS PROCESS`: excludes a process from all its groups.

JSON: `process`, the address of its `node`, and `with_node`: whether that was excluded, too.
"""

import argparse
import asyncio

from rich.text import Text

from vsync.cli import status
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.node.network import Network
from vsync.node.operator_commands import evict
from vsync.types import Address

DESCRIPTION = (
    "Exclude a process that hangs from all its groups; its node goes on, unless that hangs, too. "
    "Name any node that works. If the process is the last holder of a group's state, that state is lost."
)


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    status.add_arguments(command)
    command.add_argument("process", metavar="PROCESS", help="its address, such as 2.1.3; `vsync status` lists them")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    process = Address.parse(arguments.process)
    node, with_node = asyncio.run(evict(arguments.address, process, Network(arguments.key)))
    terminal.show(
        Text(f"{process} at {node} is evicted" + (", with its whole node, which hangs." if with_node else "."))
    )
    return Outcome(exit=Exit.HOLDS, fields={"process": str(process), "node": node, "with_node": with_node})
