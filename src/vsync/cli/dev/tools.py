"""`vsync dev tools`: a campaign of the tools and their two applications, under the simulator.

JSON: `trials`, for each what has happened in its runs; `failures`, each with `trial`, `seed` and `sentence`.

Spec: CoordinatorCohort, Semaphores, Recovery. Paper: Birman and Joseph 1987, sections 3, 5 and 6.
"""

import argparse
from collections import Counter

from rich.table import Table
from rich.text import Text

from vsync.cli.options import positive
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.dev.tools.campaign import LIVE, TRIALS, tried
from vsync.errors import InputError
from vsync.jobs.workers import results_of

DESCRIPTION = (
    "Run the tools, twenty questions and the chip fabrication on simulated nodes that crash. Each run is judged by the "
    "guarantees of its tools, and by those of virtual synchrony."
)


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument(
        "trials", nargs="*", metavar="TRIAL", help=f"one of {', '.join(TRIALS)} (all); or live1 to live7, with SIGKILL"
    )
    command.add_argument("--runs", type=positive, default=10, metavar="N", help="how many of each trial (10)")
    command.add_argument("--seed", type=int, default=0, metavar="N", help="the first seed (0)")
    command.add_argument("--cores", type=positive, default=1, metavar="N", help="how many runs at once (1)")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    seen = {name: Counter[str]() for name in arguments.trials or TRIALS}
    if unknown := seen.keys() - {*TRIALS, *LIVE}:
        raise InputError(f"expected trials of {', '.join(TRIALS | LIVE)}; {', '.join(sorted(unknown))} came")
    runs, failures = [(name, arguments.seed + k) for k in range(arguments.runs) for name in seen], []
    with terminal.progress("runs", len(runs)) as meter:
        for name, seed, happened, wrong in results_of(tried, runs, cores=arguments.cores):
            seen[name].update(Counter(runs=1) + happened)
            if wrong:
                failures.append({"trial": name, "seed": seed, "sentence": wrong})
                terminal.show(Text(f"vsync dev tools {name} --seed {seed} --runs 1: {wrong}", style="red"))
            meter.advance()
    table = Table("trial", "what has happened")
    for name, happened in seen.items():
        table.add_row(name, ", ".join(f"{number:,} {what}" for what, number in happened.items()))
    terminal.show(table, Text(f"{len(failures):,} of {len(runs):,} runs fail.", style="red" if failures else "green"))
    return Outcome(exit=Exit.VIOLATED if failures else Exit.HOLDS, fields={"trials": seen, "failures": failures})
