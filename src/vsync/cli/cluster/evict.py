"""`vsync evict ADDRESS PROCESS`: removes a process from all its groups.

JSON: `process`; `node`, the address of its node; `with_node`, whether the node was evicted as well.
"""

import argparse
import asyncio

from rich.text import Text

from vsync.cli.cluster import status
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.node.operations.operator_commands import evict
from vsync.types import Address

DESCRIPTION = (
    "Remove a hung process from all its groups. Its node keeps running, unless the node is hung too. ADDRESS can be "
    "any healthy node. If the process holds the last copy of a group's state, that state is lost."
)
EXIT_CODES = {0: "the process was evicted", 2: "the process is unknown, or the node refuses or does not answer"}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the command."""
    status.add_arguments(parser)
    parser.add_argument("process", metavar="PROCESS", help="the process, such as 2.1.3, as 'vsync status' lists it")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command."""
    process = Address.parse(arguments.process)
    with status.network_of(arguments) as network:
        node, with_node = asyncio.run(evict(arguments.address, process, network))
    terminal.show(
        Text(f"{process} at {node} is evicted" + (", together with its node, which is hung." if with_node else "."))
    )
    return Outcome(exit=Exit.HOLDS, fields={"process": str(process), "node": node, "with_node": with_node})
