"""`vsync dev tools`: a campaign of the tools and their two applications, under the simulator.

JSON: `trials`, for each what has happened in its runs; `failures`, each with `trial`, `seed` and `sentence`; with
`--spec`, `steps`: how many different ones TLC has judged.

Spec: CoordinatorCohort, Semaphores, Recovery. Paper: Birman and Joseph 1987, sections 3, 5 and 6.
"""

import argparse
from collections import Counter
from collections.abc import Callable
from typing import Any

from rich.table import Table
from rich.text import Text

from vsync.cli.options import positive
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.dev.tools.campaign import LIVE, TRIALS, forbidden, tried, tried_with_steps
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
    command.add_argument("--spec", action="store_true", help="let TLC judge the steps of the tools, too")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    seen = {name: Counter[str]() for name in arguments.trials or TRIALS}
    if unknown := seen.keys() - {*TRIALS, *LIVE}:
        raise InputError(f"expected trials of {', '.join(TRIALS | LIVE)}; {', '.join(sorted(unknown))} came")
    runs, failures = [(name, arguments.seed + k) for k in range(arguments.runs) for name in seen], []
    steps: dict[str, tuple[str, int]] = {}
    trial: Callable[[tuple[str, int]], tuple[Any, ...]] = tried_with_steps if arguments.spec else tried

    def fail(name: str, seed: int, wrong: str) -> None:
        failures.append({"trial": name, "seed": seed, "sentence": wrong})
        terminal.show(Text(f"vsync dev tools {name} --seed {seed} --runs 1: {wrong}", style="red"))

    with terminal.progress("runs", len(runs)) as meter:
        for name, seed, happened, wrong, *taken in results_of(trial, runs, cores=arguments.cores):
            seen[name].update(Counter(runs=1) + happened)
            if wrong:
                fail(name, seed, wrong)
            steps.update((step, (name, seed)) for each in taken for step in each)
            meter.advance()
    if steps:
        for (name, seed), step in {steps[step]: step for step in forbidden(steps)}.items():
            fail(name, seed, f"with --spec, TLC does not allow {step}")
        terminal.show(Text(f"TLC has judged {len(steps):,} different steps."))
    table = Table("trial", "what has happened")
    for name, happened in seen.items():
        table.add_row(name, ", ".join(f"{number:,} {what}" for what, number in happened.items()))
    terminal.show(table, Text(f"{len(failures):,} of {len(runs):,} runs fail.", style="red" if failures else "green"))
    return Outcome(
        exit=Exit.VIOLATED if failures else Exit.HOLDS,
        fields={"trials": seen, "failures": failures, "steps": len(steps)},
    )
