"""`vsync force-recovery ADDRESS SERVICE`: restarts a service from a log that may be behind.

JSON: `nodes`, the addresses of those whose logs take part; `restarted`. The exit code is 1 if it has not restarted.

Spec: Recovery (the forced restart).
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
from vsync.node.network import Network
from vsync.node.operator_commands import force_restart, waiting_to_restart

DESCRIPTION = (
    "Restart a service with logs that waits because its latest log is missing. It restarts once, from the farthest log "
    "of the members that wait now. Name any node of the cluster. The command asks first."
)
RISK: Final = """\
{service!r} would restart from the farthest log at: {nodes}

Updates that only other logs have are lost, even if they were acknowledged.
If another node may have a later log, start its member instead.
"""


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    status.add_arguments(command)
    command.add_argument("service", metavar="SERVICE", help="the name of the service")
    command.add_argument("--yes", action="store_true", help="take the risk without being asked")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    network, service = Network(arguments.key), arguments.service
    lobby = asyncio.run(waiting_to_restart(arguments.address, service, network))
    print(RISK.format(service=service, nodes=", ".join(lobby.nodes)), file=sys.stderr)
    if not arguments.yes:
        confirm("Type yes to restart it: ")
    restarted = asyncio.run(force_restart(arguments.address, lobby, network))
    terminal.show(Text("It has restarted." if restarted else "It has not restarted yet: see the logs of its nodes."))
    return Outcome(
        exit=Exit.HOLDS if restarted else Exit.VIOLATED, fields={"nodes": lobby.nodes, "restarted": restarted}
    )
