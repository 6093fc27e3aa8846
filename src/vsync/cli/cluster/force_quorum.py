"""`vsync force-quorum ADDRESS`: makes the remaining nodes continue after the majority is permanently lost.

JSON: `left` and `written_off`, the addresses of the remaining and the evicted nodes; `goes_on`, whether the remaining
nodes have a quorum again.

Spec: SiteViews (Overrule).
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
from vsync.node.operations.force_quorum import find_quorum_loss

DESCRIPTION = (
    "Make the remaining nodes continue after the majority of the cluster is permanently lost. ADDRESS can be any of "
    "the remaining nodes. The remaining nodes still agree with each other on all views and messages, but no longer "
    "with the evicted nodes. Anything that only the evicted nodes had is lost, and view numbers that only they knew "
    "are used again. If any other node still runs, even one that was just joining, this can cause split brain. The "
    "command lists the nodes to evict, and asks for confirmation."
)
EXIT_CODES = {
    0: "the remaining nodes have a quorum again",
    1: "the remaining nodes are still waiting for a quorum",
    2: "you did not confirm, forcing is needless or unsafe, or a remaining node does not answer",
}
WARNING: Final = """\
These nodes will continue:    {left}
These nodes will be evicted:  {lost}

If any other node is still running behind a network partition, this causes split brain:
two clusters that both make progress, and whose states can never be merged.
Updates and views that only the evicted nodes had are lost, even if they were acknowledged.

Make sure that every other node, even one that was just joining, is stopped,
or has been restarted without its old data directory.
Start such nodes only while they can reach the nodes that continue.
"""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the command."""
    status.add_arguments(parser)
    parser.add_argument("--yes", action="store_true", help="do not ask for confirmation")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command."""
    with status.network_of(arguments) as network:
        loss = asyncio.run(find_quorum_loss(arguments.address, network))
        evicted = [*loss.lost.values(), *loss.absent]
        print(WARNING.format(left=", ".join(loss.left), lost=", ".join(evicted)), file=sys.stderr)
        if not arguments.yes:
            confirm("Type yes to continue: ")
        has_quorum = asyncio.run(loss.force_quorum(network))
    waiting = status.with_keys(
        f"They are still waiting. See `vsync status {arguments.address}`, and try again.", arguments
    )
    terminal.show(Text("They have a quorum again." if has_quorum else waiting))
    fields = {"left": loss.left, "written_off": evicted, "goes_on": has_quorum}
    return Outcome(exit=Exit.HOLDS if has_quorum else Exit.VIOLATED, fields=fields)
