"""`vsync dev memory`: measures the memory of a site after more and more rounds of the same workload.

JSON: `kept`, a list for each kind of round: `rounds`, `bytes`, and `parts`, the bytes of each part of the site.
"""

import argparse

from rich.table import Table

from vsync.cli.options import positive
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync_dev.memory import ROUNDS, SiteSize, grows, measured

DESCRIPTION = (
    "Let three sites repeat a workload, and measure the memory of one of them, which must not grow. The workloads are "
    "multicasts, restarts of a site, and groups that are created and left."
)
EXIT_CODES = {
    0: "the memory of a site is bounded",
    1: "it grows",
}
POINTS = 5


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument("kinds", nargs="*", metavar="KIND", help=f"what to repeat: {', '.join(ROUNDS)} (default: all)")
    command.add_argument("--rounds", type=positive, default=500, metavar="N", help="how often (default: 500)")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    kinds = arguments.kinds or list(ROUNDS)
    if unknown := [kind for kind in kinds if kind not in ROUNDS]:
        raise InputError(f"unknown workload {unknown[0]!r}: choose from {', '.join(ROUNDS)}")
    after = sorted({max(1, arguments.rounds * point // POINTS) for point in range(1, POINTS + 1)})
    kept: dict[str, list[SiteSize]] = {kind: [] for kind in kinds}
    with terminal.progress("measured", len(kinds) * len(after)) as meter:
        for kind in kinds:
            for one in measured(kind, tuple(after)):
                kept[kind].append(one)
                meter.advance(done=f"{one.rounds} {kind}")
    terminal.show(_table(after, kept))
    growing = [kind for kind in kinds if grows(kept[kind])]
    terminal.say(
        f"The memory of a site grows with: {', '.join(growing)}." if growing else "The memory of a site does not grow."
    )
    fields = {"kept": {kind: [one.as_json() for one in each] for kind, each in kept.items()}}
    return Outcome(exit=Exit.VIOLATED if growing else Exit.HOLDS, fields=fields)


def _table(after: list[int], kept: dict[str, list[SiteSize]]) -> Table:
    table = Table(title="Memory of a site, in bytes")
    table.add_column("rounds")
    for rounds in after:
        table.add_column(f"{rounds:,}", justify="right")
    for kind, each in kept.items():
        table.add_row(kind, *(f"{one.bytes:,}" for one in each))
    return table
