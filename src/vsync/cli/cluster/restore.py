"""`vsync restore SOURCE... DIRECTORY`: makes the data directory for a node of a new cluster.

JSON: `services`, the number of updates of each logged service; `watermarks`.

Spec: Recovery (Restore).
"""

import argparse
import asyncio
from pathlib import Path

from vsync.cli.cluster.backup import report
from vsync.cli.outcome import Outcome
from vsync.cli.terminal import Terminal
from vsync.tools.durability.restoring import restore
from vsync.tools.logs.streams import STDIN

DESCRIPTION = (
    "Make the data directory for a node of a new cluster, which may have any addresses. Each SOURCE is a backup, or "
    "the data directory of a stopped node; the most advanced copy of each service is used. The sources are only "
    "read, and no node starts on a partly written DIRECTORY. Stop the old cluster first."
)
EXIT_CODES = {0: "the directory is complete", 2: "nothing was restored"}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the command."""
    parser.add_argument(
        "sources", metavar="SOURCE", nargs="+", help="a backup, - for standard input, or a data directory"
    )
    parser.add_argument("directory", metavar="DIRECTORY", type=Path, help="the new data directory: absent or empty")
    parser.add_argument(
        "--accept-loss", action="store_true", help="use logs even if they are known to lack acknowledged updates"
    )
    parser.add_argument(
        "--min-token", type=int, default=0, metavar="N", help="make the fencing tokens of locks and elections exceed N"
    )


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command."""
    sources = [STDIN if source == "-" else source for source in arguments.sources]
    work = restore(sources, arguments.directory, accept_loss=arguments.accept_loss, min_token=arguments.min_token)
    return report(f"Restored {arguments.directory}", asyncio.run(work), terminal)
