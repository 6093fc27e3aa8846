"""`vsync dev campaign`: makes many seeded runs of the protocols, each with its own faults, and checks them.

Each seed draws the size of the system and its own mix of faults: crashes of processes and sites, also in the middle of
a step, wrong suspicions, delays, partitions, and datagrams that are lost, duplicated, reordered or corrupted. After
some time the faults stop. Then the system must settle, or block if its majority is lost. The checker checks each run.
The samples are also replayed, and checked by TLC. Some runs are made twice, and must be the same line by line. The
traces of failing runs are kept.

With `--nodes`, each run is one of whole nodes with a workload (`vsync.testing.campaign`); the JSON object then has
`kinds`, the numbers of runs by cluster, workload and scenario.

With `--dask ADDRESS`, the workers of a Dask cluster make the runs. The results are the same, and all traces are written
here, where TLC checks the samples.

After the first Ctrl-C, the running seeds are finished, and the report covers the finished runs, with exit code 2. A
second Ctrl-C ends the command at once.

JSON: `campaigns`, a list of one object as `vsync verify` has it, with `twice` (how many runs were made twice),
`seconds`, `runs_per_second`, and `problems`, a list of sentences.

Spec: VSProperties, the Trace modules. Paper: Birman and Joseph 1987, section 2.1.
"""

import argparse
from collections.abc import Iterator
from functools import partial

from rich.table import Table
from rich.text import Text

from vsync.cli import layout
from vsync.cli.layout import ROWS_MAX, counted, suggested
from vsync.cli.options import at_least, refuse_beside
from vsync.cli.outcome import Outcome
from vsync.cli.simulation.campaigns import (
    Campaign,
    add_campaign_arguments,
    as_json,
    problems,
    run_and_check,
    runs_by_kind,
)
from vsync.cli.simulation.failures import paragraphs
from vsync.cli.terminal import Terminal
from vsync.cli.traces.spec_coverage import spec_warnings
from vsync.errors import InputError
from vsync.sim.campaign import MakeRun, Report

DESCRIPTION = (
    "Run the protocols from many seeds. Each seed draws its own mix of faults: crashes, wrong suspicions, delays, "
    "partitions, packet loss. Every run is checked, and the traces of failing runs are kept."
)
EXAMPLES = ("vsync dev campaign --runs 200", "vsync dev campaign --runs 200 --sample 20")
EXIT_CODES = {
    0: "every run passed",
    1: "a run failed, or TLC and the checker disagree",
    2: "the campaign is incomplete, or invalid input",
}
RUNS = 1000
TWICE = 50
MAIN_FAULTS = ("process crashes", "site crashes", "wrong suspicions", "total failures")
"""The summary counts the first three of these faults that the campaign has."""


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    add_campaign_arguments(command, runs=RUNS, sample=0)
    command.add_argument(
        "--twice",
        type=at_least(0),
        default=TWICE,
        metavar="N",
        help=f"make every N-th run twice, 0 for none (default: {TWICE})",
    )
    command.add_argument("--dask", default="", metavar="ADDRESS", help="have the workers of this Dask scheduler run it")
    command.add_argument("--all-steps", action="store_true", help="record steps of links and failure detectors, too")
    command.add_argument("--nodes", action="store_true", help="run whole nodes and tools; check client histories")
    command.add_argument("--workload", default="", metavar="NAME", help="with --nodes: run only this workload")
    command.add_argument("--fault", default="", metavar="NAME", help="with --nodes: inject only this fault")
    command.add_argument("--mutant", default="", metavar="NAME", help="with --nodes: plant this bug; stop when found")
    command.add_argument("--all", action="store_true", help="first list the faults, the checks, and all failures")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    if arguments.dask and not arguments.sample:
        refuse_beside(arguments, "--dask", ["--cores"], why="without --sample, all work is done on the cluster")
    if arguments.mutant and not arguments.nodes:
        raise InputError("--mutant plants a bug in whole nodes: add --nodes")
    for name in ("workload", "fault"):
        if getattr(arguments, name) and not arguments.nodes:
            raise InputError(f"--{name} is for whole nodes: add --nodes")
    done = run_and_check(
        arguments,
        terminal,
        twice_every=arguments.twice,
        scheduler=arguments.dask,
        all_steps=arguments.all_steps,
        make_run=_on_nodes(arguments.mutant, arguments.workload, arguments.fault) if arguments.nodes else None,
        until_failure=bool(arguments.mutant),
    )
    found = [*problems(done)]
    if arguments.all:
        terminal.show(faults_table(done.report), checks_table(done.report), *kinds_tables(done.report))
        terminal.show(*(Text(problem, style="red") for problem in found), Text())
    terminal.show(*spec_warnings(done.spec))
    terminal.show(*_summary(done, terminal.columns))
    rate = done.report.runs / done.running_seconds
    fields = {"campaigns": [as_json(done)], "runs_per_second": round(rate, 1), "problems": found}
    return Outcome(exit=done.exit, fields=fields)


def _on_nodes(mutant: str, workload: str, fault: str) -> MakeRun:
    """Returns what makes a run on whole nodes."""
    from vsync.testing.campaign.configuration import node_configuration_for
    from vsync.testing.campaign.seeds import campaign_run

    node_configuration_for(0, workload, fault)  # refuses an unknown name before any run begins
    return partial(campaign_run, mutant=mutant, workload=workload, fault=fault)


# ----------------------------------------------------------------------------------- showing the results


def _summary(campaign: Campaign, columns: int) -> Iterator[Text]:
    """Yields the summary: the failures with commands that show them, or the size of the campaign."""
    report, failed = campaign.report, len(campaign.report.failures)
    seeds = f"seeds {campaign.first_seed} to {campaign.first_seed + max(0, campaign.requested - 1)}"
    if report.runs < campaign.requested:
        seeds = f"some of the {seeds}"
    if campaign.stopped:
        yield Text(f"{campaign.stopped[0].upper()}{campaign.stopped[1:]}.", style="yellow")
    if failed:
        yield Text(
            f"{failed} of {counted(report.runs, 'run')} ({seeds}) {'fails' if failed == 1 else 'fail'}.", "bold red"
        )
    elif report.runs:
        yield Text(f"{counted(report.runs, 'run')} ({seeds}): no guarantee is violated.", style="green")
    after = [*_tlc_summary(campaign, columns), *_totals(campaign)]
    if failed:
        yield Text()
        yield from paragraphs(
            report.failures, columns, ROWS_MAX - 4 - sum(layout.rows(text, columns) for text in after)
        )
        yield Text()
    yield from after


def _tlc_summary(campaign: Campaign, columns: int) -> Iterator[Text]:
    """Yields TLC's verdict on the samples, and commands that show differences."""
    if not campaign.checked:
        if not campaign.stopped:
            yield Text("TLC has checked none of them: pass --sample N to check some.")
        return
    differing = campaign.disagreements
    unusable = [(sample, result) for sample, result in campaign.checked if result.unusable]
    if differing:
        sample, sentence = differing[0]
        yield Text(f"TLC and the checker disagree on {counted(len(differing), 'run')}: {sentence}.", style="bold red")
        yield suggested({layout.command("vsync", "check", "--spec", sample.trace): "shows it"}, columns)
    if unusable:
        sample, result = unusable[0]
        yield Text(f"TLC could not check {counted(len(unusable), 'run')}: {result.unusable}", style="yellow")
    if not differing and not unusable:
        yield Text(
            f"TLC has checked {len(campaign.checked)} of them, {counted(campaign.steps, 'protocol event')}, and agrees."
        )


def _totals(campaign: Campaign) -> Iterator[Text]:
    """Yields the size and the speed of the campaign."""
    report = campaign.report
    main = [name for name in MAIN_FAULTS if name in report.faults][:3]
    yield Text(
        f"{counted(report.settled, 'run')} settled after the faults, {report.blocked} blocked for lack of a majority. "
        f"There were {', '.join(f'{report.faults[name]} {name}' for name in main)}, and others (--all)."
    )
    if unexercised := [name for name, cases in report.cases.items() if not cases]:
        yield Text(f"No run exercised these guarantees: {', '.join(unexercised)}.", style="yellow")
    speed = f"{campaign.running_seconds:.0f} s, {report.runs / campaign.running_seconds:.1f} runs per second"
    same = "" if any(run.twice for run in report.failures) else ", the same both times"
    twice = f"; {counted(report.twice, 'run')} made twice{same}" if report.twice else ""
    yield Text(f"{speed}{twice}.")


def faults_table(report: Report) -> Table:
    """Returns a table of the faults: how often each happened, and in how many runs."""
    table = Table("Fault")
    table.add_column("Times", justify="right")
    table.add_column("In runs", justify="right")
    for name, times in report.faults.items():
        table.add_row(name, str(times), str(report.runs_with_fault[name]))
    return table


def checks_table(report: Report) -> Table:
    """Returns a table of the checks: how often each was exercised."""
    table = Table("Check")
    table.add_column("Exercised", justify="right")
    for name, cases in report.cases.items():
        table.add_row(name, str(cases))
    return table


def kinds_tables(report: Report) -> Iterator[Table]:
    """Yields a table of the runs on whole nodes, if there are any: by cluster, workload and scenario."""
    table = Table("Runs with")
    table.add_column("Runs", justify="right")
    for name, runs in runs_by_kind(report).items():
        table.add_row(name, str(runs))
    if table.rows:
        yield table
