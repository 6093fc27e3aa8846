"""`vsync force-recovery ADDRESS SERVICE`: restarts a service from a log that may be out of date.

JSON: `nodes`, the addresses of the nodes whose logs are compared; `restarted`.

Spec: Recovery (ForceRecovery).
"""

import argparse
import asyncio
import sys
from typing import Final

from rich.text import Text

from vsync.cli.cluster import status
from vsync.cli.options import confirm
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.node.operations.operator_commands import Lobby, force_restart, waiting_to_restart

DESCRIPTION = (
    "Restart a logged service that is waiting for a log that is lost. The service restarts once, from the most recent "
    "log among the members that are waiting now, so acknowledged updates may be lost. ADDRESS can be any node of the "
    "cluster. The command asks for confirmation."
)
EXIT_CODES = {
    0: "the service has restarted",
    1: "the service has not restarted yet",
    2: "you did not confirm, the service is not waiting, or a node does not answer",
}
WARNING: Final = """\
{service!r} would restart from the most recent log at: {nodes}

Updates that only other logs have are lost, even if they were acknowledged.
If the log files of these nodes are gone, it starts empty.
{advice}
"""
EMPTY: Final = """\
{service!r} would start EMPTY: there is no record of a log at {nodes}

All its data is lost, unless you have put a log there yourself. With a backup or an old disk, see `vsync restore`.
{advice}
"""
ADVICE: Final = "If another node may have a later log, start its member instead."
AHEAD: Final = (
    "The latest log was written at {nodes}, where no member runs. Unless it is lost, start that member instead."
)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the command."""
    status.add_arguments(parser)
    parser.add_argument("service", metavar="SERVICE", help="the name of the service")
    parser.add_argument("--yes", action="store_true", help="do not ask for confirmation")


def warning_for(waiting: Lobby) -> str:
    """Return what the operator has to confirm."""
    advice = AHEAD.format(nodes=", ".join(waiting.ahead)) if waiting.ahead else ADVICE
    text = EMPTY if waiting.is_empty else WARNING
    return text.format(service=waiting.service, nodes=", ".join(waiting.nodes), advice=advice)


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command."""
    service = arguments.service
    with status.network_of(arguments) as network:
        waiting = asyncio.run(waiting_to_restart(arguments.address, service, network))
        print(warning_for(waiting), file=sys.stderr)
        if not arguments.yes:
            confirm("Type yes to restart it: ")
        restarted = asyncio.run(force_restart(arguments.address, waiting, network))
    terminal.show(
        Text(f"{service!r} has restarted." if restarted else f"{service!r} has not restarted yet. See its nodes' logs.")
    )
    return Outcome(
        exit=Exit.HOLDS if restarted else Exit.VIOLATED, fields={"nodes": waiting.nodes, "restarted": restarted}
    )
