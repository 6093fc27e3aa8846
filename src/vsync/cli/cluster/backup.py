"""`vsync backup ADDRESS FILE`: writes a backup of a running cluster.

JSON: `services`, the number of updates of each logged service; `watermarks`; `unlogged`, the other groups.

Spec: Recovery.
"""

import argparse
import asyncio
import os
from pathlib import Path

import attrs
from rich.text import Text

from vsync.cli.cluster import status
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.files.text_files import read_text
from vsync.tools.durability.backups import Contents, backup_through
from vsync.tools.logs.streams import STDOUT

DESCRIPTION = (
    "Write a backup of all logged services of a running cluster, and of its watermarks. The backup has every update "
    "that was acknowledged before the command began. ADDRESS can be any ready node. FILE is written completely or not "
    "at all. An earlier backup in FILE is replaced, unless it contains a service that has never run in this "
    "cluster.\n\n"
    "Every logged service that has ever run must be running, so pass --without for each that you have retired. If a "
    "service has access control, pass --credentials, and let its check_senders accept the process that makes the "
    "backup.\n\n"
    "One member of each service writes a temporary checkpoint beside its log. If the service's data is an object of "
    "your own class, updates wait until the checkpoint is written, unless your checkpoint() returns a Snapshot.\n\n"
    "A pipe can carry only one backup. The backup is first written completely to TMPDIR, which needs room for it. The "
    "same applies when 'vsync restore' reads from a pipe. Use 'set -o pipefail', or the shell hides a failed backup."
)
EXIT_CODES = {0: "the backup is complete", 2: "no backup was made; a regular FILE is as it was"}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the command."""
    status.add_arguments(parser)
    parser.add_argument("file", metavar="FILE", help="the file or pipe to write, or - for standard output")
    parser.add_argument(
        "--without", action="append", default=[], metavar="SERVICE", help="leave out this service; may be repeated"
    )
    parser.add_argument(
        "--credentials", metavar="FILE", type=Path, help="a file with the credentials for services that require them"
    )


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command."""
    path = STDOUT if arguments.file == "-" else Path(arguments.file)
    if _is_standard_output(path):
        terminal.results_to_messages()
    try:
        credentials = read_text(arguments.credentials, strict=True).rstrip("\r\n") if arguments.credentials else ""
    except (OSError, UnicodeError) as error:
        raise InputError(f"cannot read the credentials in {arguments.credentials} ({error}): check the file") from None
    with status.network_of(arguments) as network:
        work = backup_through(arguments.address, network, path, arguments.without, credentials)
        contents = asyncio.run(work)
    return report(f"Wrote {path}", contents, terminal)


def _is_standard_output(path: Path) -> bool:
    try:
        return path == STDOUT or os.path.samestat(path.stat(), os.fstat(1))
    except OSError:
        return False


def report(headline: str, contents: Contents, terminal: Terminal) -> Outcome:
    """Show what a backup or a restored directory holds."""
    terminal.show(Text(f"{headline}:" if contents.services else f"{headline}, with watermarks but no logged service."))
    for name, updates in contents.services.items():
        terminal.show(Text(f"  {name}: {updates:,} update{'s' * (updates != 1)}"))
    if contents.unlogged:
        terminal.show(Text(f"Left out, because they are not known to be logged: {', '.join(contents.unlogged)}"))
    return Outcome(exit=Exit.HOLDS, fields=attrs.asdict(contents))
