"""`vsync dev faults`: kills, stops and partitions real nodes on this host, and checks what they record.

JSON: `gaps`, `events`, `wrong`, `slow`, `undecided` and `operations`, see `vsync_dev.live.faults.Report`; `network` is
`namespaces`, `proxies` or null.

Spec: VSProperties.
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
from vsync.errors import EngineError
from vsync.testing.campaign.mutants import MUTANTS
from vsync.testing.campaign.workloads import WORKLOADS
from vsync_dev.live.faults import Report, inject_faults
from vsync_dev.live.hosts import Hosts
from vsync_dev.live.proxies import Proxies

DESCRIPTION = (
    "Run three nodes as processes of this host, with workloads on the tools, and kill or stop one, two or all of them. "
    "The others must soon continue, all must have the same state, their traces must keep every guarantee, and "
    "the client histories must pass their checks."
)
EXIT_CODES = {
    0: "nothing was violated",
    1: "a check failed, or recovery from a fault took too long",
    2: "the nodes could not be run, or invalid input",
}
LABELS = {"cut off": "partition", "cut off briefly": "short partition", "deaf": "one-way partition"}
"""The usual words for some of the keys of `gaps`."""


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument("--faults", type=positive, default=20, metavar="N", help="how many faults (default: 20)")
    command.add_argument(
        "--seed", type=int, default=0, metavar="N", help="the seed from which they are drawn (default: 0)"
    )
    command.add_argument(
        "--network",
        action="store_true",
        help="add partitions and loss: between network namespaces if root and nftables are there, else through proxies",
    )
    command.add_argument("--proxies", action="store_true", help="like --network, but always through loopback proxies")
    command.add_argument(
        "--durability",
        action="store_true",
        help="in place of kills and pauses: total failures from which two nodes come back, and lost or damaged disks",
    )
    command.add_argument("--disks", action="store_true", help="add disks that are slow, hung or full")
    command.add_argument("--daemons", action="store_true", help="run each node as a daemon, with its program attached")
    command.add_argument(
        "--workload",
        action="append",
        choices=list(WORKLOADS),
        metavar="NAME",
        help=f"run only this workload; may be repeated ({', '.join(WORKLOADS)})",
    )
    command.add_argument("--mutant", default="", choices=MUTANTS, metavar="NAME", help="plant this bug in the nodes")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    if not hasattr(signal, "SIGSTOP"):
        raise EngineError("this system has no SIGSTOP: run the command on Linux or macOS")
    workloads = list(dict.fromkeys(arguments.workload or WORKLOADS))
    with contextlib.ExitStack() as opened:
        hosts = _open_network(arguments, terminal, opened)
        scratch = opened.enter_context(tempfile.TemporaryDirectory(prefix="vsync-faults-"))
        with terminal.progress("faults", arguments.faults) as meter:
            report = inject_faults(
                arguments.faults,
                arguments.seed,
                Path(scratch),
                meter.advance,
                hosts,
                workloads,
                durability=arguments.durability,
                daemons=arguments.daemons,
                disks=arguments.disks,
                mutant=arguments.mutant,
            )
        if report.wrong or report.undecided:
            kept = shutil.copytree(scratch, f"{scratch}-kept", ignore=shutil.ignore_patterns("*.sock"))
            terminal.say(f"The traces, histories and logs are kept in {kept}.")
    _show(report, terminal)
    network = hosts and ("namespaces" if isinstance(hosts, Hosts) else "proxies")
    fields = attrs.asdict(report) | {"network": network}
    if report.wrong or report.slow:
        return Outcome(exit=Exit.VIOLATED, fields=fields)
    return Outcome(exit=Exit.NOT_CHECKED if report.undecided else Exit.HOLDS, fields=fields)


def _open_network(
    arguments: argparse.Namespace, terminal: Terminal, opened: contextlib.ExitStack
) -> Hosts | Proxies | None:
    if arguments.network and not arguments.proxies:
        try:
            return opened.enter_context(Hosts(3))
        except EngineError as error:
            terminal.say(f"Partitions go through loopback proxies, because of this: {error}.")
    return opened.enter_context(Proxies(3)) if arguments.network or arguments.proxies else None


def _show(report: Report, terminal: Terminal) -> None:
    table = Table("fault", "times", "median", "longest", title="Delivery gap at the other nodes")
    for kind, gaps in sorted(report.gaps.items()):
        times = (f"{1000 * seconds:,.0f} ms" for seconds in (statistics.median(gaps), max(gaps)))
        table.add_row(LABELS.get(kind, kind), str(len(gaps)), *times)
    operations = sum(count for counts in report.operations.values() for count in counts.values())
    holds = f"{report.events:,} events and {operations:,} operations: no guarantee is violated, and all states agree."
    problems = [Text(each, style="red") for each in report.wrong]
    problems += [Text(f"Undecided: {each}.", style="yellow") for each in report.undecided]
    terminal.show(table, *(problems or [Text(holds, style="green")]))
    terminal.show(*(Text(f"Too slow: {each}.", style="red") for each in report.slow))
