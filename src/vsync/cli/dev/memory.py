"""`vsync dev memory`: how much a site keeps after more and more rounds of the same.

JSON: `kept`, a list for each kind of round: `rounds`, `bytes`, and `parts`, the bytes of each part of the site.
"""

import argparse

from rich.table import Table

from vsync.cli.options import positive
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.dev.memory import ROUNDS, Kept, grows, measured

DESCRIPTION = (
    "Let three sites do the same again and again, and measure how much one of them keeps: multicasts, incarnations of "
    "a site, groups that are founded and left. It must not grow with the past."
)
POINTS = 5


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument("kinds", nargs="*", metavar="kind", help=f"what to repeat: {', '.join(ROUNDS)} (all)")
    command.add_argument("--rounds", type=positive, default=500, metavar="N", help="how often (500)")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    kinds = arguments.kinds or list(ROUNDS)
    if unknown := [kind for kind in kinds if kind not in ROUNDS]:
        return Outcome(exit=Exit.NOT_CHECKED, error=f"expected one of {', '.join(ROUNDS)}; {unknown[0]} came")
    after = sorted({max(1, arguments.rounds * point // POINTS) for point in range(1, POINTS + 1)})
    kept: dict[str, list[Kept]] = {kind: [] for kind in kinds}
    with terminal.progress("measured", len(kinds) * len(after)) as meter:
        for kind in kinds:
            for one in measured(kind, tuple(after)):
                kept[kind].append(one)
                meter.advance(done=f"{one.rounds} {kind}")
    terminal.show(_table(after, kept))
    growing = [kind for kind in kinds if grows(kept[kind])]
    terminal.say(f"What a site keeps grows with: {', '.join(growing)}." if growing else "Nothing grows with the past.")
    fields = {"kept": {kind: [one.as_json() for one in each] for kind, each in kept.items()}}
    return Outcome(exit=Exit.VIOLATED if growing else Exit.HOLDS, fields=fields)


def _table(after: list[int], kept: dict[str, list[Kept]]) -> Table:
    table = Table(title="Bytes that a site keeps")
    table.add_column("after so many")
    for rounds in after:
        table.add_column(f"{rounds:,}", justify="right")
    for kind, each in kept.items():
        table.add_row(kind, *(f"{one.bytes:,}" for one in each))
    return table
