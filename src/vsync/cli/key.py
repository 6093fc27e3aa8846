"""`vsync key FILE`: makes the key with which the nodes of a cluster know each other, and encrypt what they say.

JSON: `file`.
"""

import argparse
from pathlib import Path

from rich.text import Text

from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.node.keys import write_key

DESCRIPTION = "Make a key for a cluster, in a new file that only you can read. Whoever has it can be a node."
EXAMPLES = ("vsync key cluster.key",)


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument("file", type=Path, metavar="FILE", help="the file, which must not exist")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    write_key(arguments.file)
    terminal.show(Text(f"The key is in {arguments.file}. Copy it to each node, and name it in the setting keys."))
    return Outcome(exit=Exit.HOLDS, fields={"file": str(arguments.file)})
