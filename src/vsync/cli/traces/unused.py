"""Reports the parts of their input that `check`, `explain`, `import` and `replay` could not use.

A *cause* is a kind of unusable input, such as a gap in a log. Each command describes the causes that it has found. A
cause makes the result undecided, unless `--allow` names it.
"""

import argparse
from collections.abc import Iterable, Mapping

import attrs
from rich.text import Text

from vsync.check.unused import undecided_because, unexcused
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal

SKIPPED_LINES = "skipped-lines"
"""The cause that only an import has. The others are in `vsync.check.unused`."""


def add_allow(parser: argparse.ArgumentParser, *causes: str) -> None:
    """Declare `--allow`, with the causes that a command can find."""
    parser.add_argument(
        "--allow",
        action="append",
        choices=causes,
        metavar="CAUSE",
        help=f"accept missing or unused input: {', '.join(causes)}",
    )


def concluded(
    outcome: Outcome, unused: Mapping[str, str], allowed: Iterable[str] | None, terminal: Terminal
) -> Outcome:
    """Report the unused input of a whole command. Unless it is allowed, a success becomes undecided."""
    outcome = attrs.evolve(outcome, fields={**outcome.fields, "unused": dict(unused)})
    if outcome.exit is not Exit.VIOLATED and (left := unexcused(unused, allowed)):
        terminal.show(Text(f"Undecided: {undecided_because(left)}.", "yellow"))
        return attrs.evolve(outcome, exit=Exit.NOT_CHECKED)
    show_unused(unused, terminal)
    return outcome


def show_unused(unused: Mapping[str, str], terminal: Terminal) -> None:
    """Name the unused input, if there is any."""
    if unused:
        terminal.show(Text(f"Not all input was used: {'; '.join(unused.values())}.", "yellow"))
