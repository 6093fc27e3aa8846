"""`vsync dev tools`: a campaign of the tools and their two applications, under the simulator.

JSON: `trials`, for each workload the counts of what happened in its runs; `failures`, each with `trial` (the workload),
`seed` and `sentence`; `steps`, the number of distinct steps that TLC has checked with `--spec`.

Spec: CoordinatorCohort, Semaphores, Recovery. Paper: Birman and Joseph 1987, sections 3, 5 and 6.
"""

import argparse
from collections import Counter
from functools import partial

from rich.table import Table
from rich.text import Text

from vsync.cli.options import positive
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.jobs.runner import run_seeds
from vsync_dev.tools.campaign import LIVE, SIMULATED, WorkloadRun, forbidden, run_workload

DESCRIPTION = (
    "Run workloads on the tools, twenty questions and the chip fabrication, on simulated nodes that crash. Each run is "
    "checked against the guarantees of its tools, and those of virtual synchrony."
)
EXIT_CODES = {
    0: "every run passed",
    1: "a run failed",
    2: "the campaign is incomplete, or invalid input",
}


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    choices = f"one of {', '.join(SIMULATED)} (default: all); or live1 to live7, on real processes with SIGKILL"
    command.add_argument("workloads", nargs="*", metavar="WORKLOAD", help=choices)
    command.add_argument(
        "--runs", type=positive, default=10, metavar="N", help="how many runs of each workload (default: 10)"
    )
    command.add_argument("--seed", type=int, default=0, metavar="N", help="the first seed (default: 0)")
    command.add_argument("--cores", type=positive, default=1, metavar="N", help="how many runs at once (default: 1)")
    command.add_argument("--spec", action="store_true", help="let TLC check the steps of the tools, too")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    counts = {name: Counter[str]() for name in arguments.workloads or SIMULATED}
    if unknown := sorted(counts.keys() - {*SIMULATED, *LIVE}):
        raise InputError(f"unknown workload {unknown[0]!r}: choose from {', '.join(SIMULATED | LIVE)}")
    runs = [(name, arguments.seed + offset) for offset in range(arguments.runs) for name in counts]
    failures: list[dict[str, object]] = []
    steps: dict[str, tuple[str, int]] = {}

    def fail(name: str, seed: int, sentence: str) -> None:
        failures.append({"trial": name, "seed": seed, "sentence": sentence})
        again = f"vsync dev tools {name} --seed {seed} --runs 1{' --spec' * arguments.spec}"
        terminal.show(Text(f"{again}: {sentence}", style="red"))

    def add(done: WorkloadRun) -> None:
        counts[done.name].update(Counter(runs=1) + done.counts)
        steps.update(dict.fromkeys(done.steps, (done.name, done.seed)))
        if done.failure:
            fail(done.name, done.seed, done.failure)
        meter.advance()

    with terminal.progress("runs", len(runs)) as meter:
        work = partial(run_workload, record_steps=arguments.spec)
        report = run_seeds(work, runs, failed=lambda done: done.failure, on_result=add, cores=arguments.cores)
    if steps:
        for (name, seed), step in {steps[step]: step for step in forbidden(steps)}.items():
            fail(name, seed, f"with --spec, TLC does not allow {step}")
        terminal.show(Text(f"TLC has checked {len(steps):,} distinct steps."))
    table = Table("workload", "what happened")
    for name, happened in counts.items():
        table.add_row(name, ", ".join(f"{number:,} {what}" for what, number in happened.items()))
    terminal.show(table, Text(f"{len(failures):,} of {report.finished:,} runs fail.", "red" if failures else "green"))
    fields = {"trials": counts, "failures": failures, "steps": len(steps)}
    if report.error:
        terminal.say(report.error)
        return Outcome(exit=Exit.VIOLATED if failures else Exit.NOT_CHECKED, fields=fields, error=report.error)
    return Outcome(exit=Exit.VIOLATED if failures else Exit.HOLDS, fields=fields)
