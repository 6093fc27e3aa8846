"""`vsync key FILE`: generates the key with which the nodes of a cluster authenticate and encrypt their traffic.

JSON: `file`.
"""

import argparse
from pathlib import Path

from rich.text import Text

from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.node.net.keys import write_key

DESCRIPTION = (
    "Generate the shared TLS key of a cluster, in a new file that only you can read. Keep it secret: anyone who has it "
    "can act as a node.\n\n"
    "Nodes and commands refuse a key file that every user can read. The file's group may read it.\n\n"
    "On loopback addresses, nodes and commands use a per-user key by default, which they create when it is first "
    "needed. On Linux that key is ~/.local/state/vsync/user.key, or below XDG_STATE_HOME. On macOS it is in "
    "~/Library/Application Support/vsync."
)
EXAMPLES = ("vsync key cluster.key",)
EXIT_CODES = {0: "the key was written", 2: "the file already exists, or cannot be written"}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the command."""
    parser.add_argument("file", type=Path, metavar="FILE", help="the file to create")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command."""
    write_key(arguments.file)
    terminal.show(Text(f"Wrote the key to {arguments.file}. Copy it to each node, and set VSYNC_KEYS to its path."))
    return Outcome(exit=Exit.HOLDS, fields={"file": str(arguments.file)})
