"""`vsync dev faults`: kills and stops real nodes on this machine, and judges what they have recorded.

JSON: `gaps`, `events`, `wrong` and `slow`, see `vsync.dev.live.faults.Report`.

Spec: VSProperties. Paper: none.
"""

import argparse
import contextlib
import shutil
import signal
import statistics
import tempfile
from pathlib import Path

import attrs
from rich.table import Table
from rich.text import Text

from vsync.cli.options import positive
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.dev.live.faults import struck
from vsync.dev.live.hosts import Hosts
from vsync.errors import EngineError

DESCRIPTION = (
    "Run three nodes as processes of this machine, and strike one at a time with SIGKILL, SIGTERM or SIGSTOP. The "
    "others must go on within 3 s, all must have the same state, and their traces must keep every guarantee."
)


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument("--faults", type=positive, default=20, metavar="N", help="how many faults (20)")
    command.add_argument("--seed", type=int, default=0, metavar="N", help="the seed from which they are drawn (0)")
    command.add_argument(
        "--network", action="store_true", help="add cuts and loss between network namespaces; needs root and nftables"
    )


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    if not hasattr(signal, "SIGSTOP"):
        raise EngineError("expected a system that can stop processes, but this one has no SIGSTOP")
    network = Hosts(3) if arguments.network else contextlib.nullcontext()
    with network as hosts, tempfile.TemporaryDirectory(prefix="vsync-faults-") as scratch:
        with terminal.progress("faults", arguments.faults) as meter:
            report = struck(arguments.faults, arguments.seed, Path(scratch), meter.advance, hosts)
        if report.wrong:
            terminal.say(f"The traces are kept in {shutil.copytree(scratch, f'{scratch}-kept')}.")
    table = Table("fault", "times", "median", "longest", title="For how long the others read nothing")
    for kind, gaps in sorted(report.gaps.items()):
        table.add_row(kind, str(len(gaps)), f"{1000 * statistics.median(gaps):,.0f} ms", f"{1000 * max(gaps):,.0f} ms")
    holds = f"{report.events:,} events: no guarantee is violated, and all states agree."
    terminal.show(table, Text("\n".join(report.wrong), style="red") if report.wrong else Text(holds, style="green"))
    terminal.show(*(Text(f"Too slow: {each}.", style="red") for each in report.slow))
    return Outcome(exit=Exit.VIOLATED if report.wrong or report.slow else Exit.HOLDS, fields=attrs.asdict(report))
