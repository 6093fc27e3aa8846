"""`vsync go-on ADDRESS`: tells the nodes that are left to go on, although their majority is lost for good.

JSON: `left` and `written_off`, the addresses of nodes; `goes_on`. The exit code is 1 if they do not go on.

Spec: SiteViews (Overrule).
"""

import argparse
import asyncio
import sys
from typing import Final

from rich.text import Text

from vsync.cli import status
from vsync.cli.options import confirm
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.node.force_quorum import loss_at
from vsync.node.network import Network

DESCRIPTION = (
    "Tell the nodes that are left to go on without the majority that they wait for. Name any one of them. "
    "The command says whom it would write off, and asks first."
)
RISK: Final = """\
These nodes are to go on:  {left}
These are written off:     {lost}

If any other node of the cluster still runs behind a broken network, there can be two clusters.
Both would work, and their states could never be merged. What only the others had is lost.

Make sure that each other node is stopped, or has started anew since the failure.
Empty its directory, if it has one, before it comes back.
"""


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    status.add_arguments(command)
    command.add_argument("--yes", action="store_true", help="take the risk without being asked")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    network = Network(arguments.key)
    loss = asyncio.run(loss_at(arguments.address, network))
    print(RISK.format(left=", ".join(loss.left), lost=", ".join(loss.lost.values())), file=sys.stderr)
    if not arguments.yes:
        confirm("Type yes to go on: ")
    goes_on = asyncio.run(loss.write_off(network))
    terminal.show(Text("They go on." if goes_on else "They still wait: see `vsync status`, and try again."))
    fields = {"left": loss.left, "written_off": list(loss.lost.values()), "goes_on": goes_on}
    return Outcome(exit=Exit.HOLDS if goes_on else Exit.VIOLATED, fields=fields)
