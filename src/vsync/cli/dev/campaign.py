"""`vsync dev campaign`: makes many seeded runs of the protocols, each with its own faults, and checks them.

Each seed draws the size of the system and its own mix of faults: crashes of processes and sites, also in the middle of
a step, wrong suspicions, delays, partitions, and datagrams that are lost, duplicated, reordered or corrupted. After
some time the faults stop. Then the system must settle, or block if its majority is lost. The checker checks each run.
The samples are also replayed, and checked by TLC. Some runs are made twice, and must be the same line by line. The
traces of failing runs are kept.

With `--nodes`, each run is one of whole nodes with a workload (`vsync.dev.nodes`); the JSON object then has `kinds`,
the numbers of runs by cluster, workload and scenario.

With `--dask ADDRESS`, the workers of a Dask cluster make the runs. The results are the same, and all traces are written
here, where TLC checks the samples.

After the first Ctrl-C, the running seeds are finished, and the report covers the finished runs, with exit code 2. A
second Ctrl-C ends the command at once.

JSON: `campaigns`, a list of one object as `vsync verify` has it, with `twice` (how many runs were made twice),
`seconds`, `runs_per_second`, and `problems`, a list of sentences.

Spec: VSProperties, the Trace modules. Paper: Birman and Joseph 1987, section 2.1.
"""

import argparse
import os
import shutil
import tempfile
import threading
import time
from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import Any

import attrs
from rich.table import Table
from rich.text import Text

from vsync.cli import layout
from vsync.cli.failures import paragraphs
from vsync.cli.layout import ROWS_MAX, counted, suggested
from vsync.cli.options import at_least, positive, refuse_beside
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.engines.agreement import SpecCheckResult, checked_by_spec
from vsync.errors import InputError
from vsync.jobs.interrupts import stop_on_ctrl_c
from vsync.sim.campaign import KIND, MakeRun, Report, Run, run_campaign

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
KEEP = Path("vsync-failures")
MAIN_FAULTS = ("process crashes", "site crashes", "wrong suspicions", "total failures")
"""The summary counts the first three of these faults that the campaign has."""


@attrs.frozen(kw_only=True)
class Campaign:
    """The results of a campaign; `checked` has the samples, each with TLC's result.

    `requested` is the number of runs that were requested. If the campaign ended early, `stopped` says why and when.
    """

    name: str
    first_seed: int
    requested: int
    report: Report
    checked: Sequence[tuple[Run, SpecCheckResult]]
    disagreements: Sequence[tuple[Run, str]]
    seconds: float
    running_seconds: float
    stopped: str = ""

    @property
    def spec(self) -> list[SpecCheckResult]:
        """TLC's results for the samples."""
        return [result for _, result in self.checked]

    @property
    def exit(self) -> Exit:
        """The exit code for the campaign alone."""
        ends = [Exit.HOLDS if self.holds else Exit.VIOLATED]
        if self.stopped or any(each.unusable for each in self.spec):
            ends.append(Exit.NOT_CHECKED)
        return Exit.worst(ends)

    @property
    def holds(self) -> bool:
        """Whether no run failed and TLC agrees with the checker."""
        return not self.report.failures and not self.disagreements

    @property
    def steps(self) -> int:
        """How many protocol events TLC has checked."""
        return sum(each.protocol.steps for each in self.spec if each.protocol)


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
    command.add_argument("--mutant", default="", metavar="NAME", help="with --nodes: plant this bug; stop when found")
    command.add_argument("--all", action="store_true", help="first list the faults, the checks, and all failures")


def add_campaign_arguments(command: argparse.ArgumentParser, *, runs: int, sample: int) -> None:
    """Declares what every campaign needs, with these defaults."""
    command.add_argument("--runs", type=positive, default=runs, metavar="N", help=f"how many runs (default: {runs})")
    command.add_argument(
        "--sample",
        type=at_least(0),
        default=sample,
        metavar="N",
        help=f"how many of them TLC checks, too (default: {sample})",
    )
    command.add_argument("--seed", type=int, default=0, metavar="N", help="the seed of the first run (default: 0)")
    command.add_argument(
        "--keep",
        type=Path,
        default=KEEP,
        metavar="DIR",
        help=f"the directory for traces of failing runs (default: {KEEP})",
    )
    command.add_argument("--cores", type=positive, metavar="N", help="how many cores to use (default: all)")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    if arguments.dask and not arguments.sample:
        refuse_beside(arguments, "--dask", ["--cores"], why="without --sample, all work is done on the cluster")
    if arguments.mutant and not arguments.nodes:
        raise InputError("--mutant plants a bug in whole nodes: add --nodes")
    done = run_and_check(
        arguments,
        terminal,
        every=arguments.twice,
        scheduler=arguments.dask,
        all_steps=arguments.all_steps,
        nodes=arguments.nodes,
        mutant=arguments.mutant,
    )
    found = [*problems(done)]
    if arguments.all:
        terminal.show(faults_table(done.report), checks_table(done.report), *kinds_tables(done.report))
        terminal.show(*(Text(problem, style="red") for problem in found), Text())
    terminal.show(*_summary(done, terminal.columns))
    rate = done.report.runs / done.running_seconds
    fields = {"campaigns": [as_json(done)], "runs_per_second": round(rate, 1), "problems": found}
    return Outcome(exit=done.exit, fields=fields)


# ----------------------------------------------------------------------------------------- running them


def run_and_check(
    arguments: argparse.Namespace,
    terminal: Terminal,
    *,
    every: int = 0,
    scheduler: str = "",
    all_steps: bool = False,
    nodes: bool = False,
    mutant: str = "",
) -> Campaign:
    """Runs a campaign, and shows its progress. Every `every`-th run is made twice.

    `scheduler` is that of a Dask cluster, if its workers are to make the runs; with `all_steps` its traces have the
    steps of links and failure detectors, too; with `nodes`, whole nodes run. With a `mutant` planted in them, the
    campaign ends at the first failure.
    """
    began = time.monotonic()
    seeds = range(arguments.seed, arguments.seed + arguments.runs)
    cores = arguments.cores or os.cpu_count() or 1
    with stop_on_ctrl_c() as stop, tempfile.TemporaryDirectory(prefix="vsync-campaign-") as scratch:
        with terminal.progress("runs", len(seeds)) as meter:

            def on_run(done: Run) -> None:
                meter.advance(1, f"seed {done.seed}: {done.failure}" if done.failure else "")

            report = run_campaign(
                seeds,
                cores=cores,
                keep=arguments.keep,
                sample=seeds[: max(0, arguments.sample)],
                samples=Path(scratch),
                twice=seeds[::every] if every > 0 else (),
                on_run=on_run,
                stop=stop,
                scheduler=scheduler,
                all_steps=all_steps,
                make_run=_on_nodes(mutant) if nodes else None,
                max_failures=1 if mutant else None,
            )
        running_seconds = time.monotonic() - began
        checked = _check_samples(report.samples, terminal, cores, stop)
        disagreements = []
        for sample, result in checked:
            if sentence := result.disagreement(sample.check_result):
                disagreements.append((_keep_trace(sample, arguments.keep), sentence))
    incomplete = _why_incomplete(report, len(seeds), len(checked), interrupted=stop.is_set())
    return Campaign(
        name="simulation",
        first_seed=arguments.seed,
        requested=len(seeds),
        report=report,
        checked=checked,
        disagreements=disagreements,
        seconds=time.monotonic() - began,
        running_seconds=running_seconds,
        stopped="" if mutant and report.failures else incomplete,
    )


def _on_nodes(mutant: str) -> MakeRun:
    """Returns what makes a run on whole nodes."""
    from vsync.dev.nodes.campaign import campaign_run

    return partial(campaign_run, mutant=mutant)


def _why_incomplete(report: Report, requested: int, checked: int, *, interrupted: bool) -> str:
    """Returns why a campaign is incomplete, and how far it got; "" if it is complete."""
    if report.runs == requested and not interrupted:
        return ""
    reason = "stopped by Ctrl-C" if interrupted else report.aborted or "the workers returned too few results"
    by_tlc = (
        f", and TLC has checked {checked} of their {counted(len(report.samples), 'sample')}" if report.samples else ""
    )
    return f"{reason}: {report.runs} of {requested} runs were made{by_tlc}; nothing is known of the others"


def _check_samples(
    samples: Sequence[Run], terminal: Terminal, cores: int, stop: threading.Event
) -> list[tuple[Run, SpecCheckResult]]:
    """Checks the samples with TLC until `stop` is set, and returns them with the verdicts."""
    paths = [sample.trace for sample in samples if sample.trace is not None]
    if not paths or stop.is_set():
        return []
    with terminal.progress("traces checked by TLC, twice each", 2 * len(paths)) as meter:
        result = dict(checked_by_spec(paths, cores=cores, on_done=meter.advance, stop=stop))
    return [(sample, result[place]) for place, sample in enumerate(samples) if place in result]


def _keep_trace(run: Run, keep: Path) -> Run:
    """Copies the trace of a run to the directory of kept traces, and returns the run."""
    assert run.trace is not None, "a sample has a trace"
    keep.mkdir(parents=True, exist_ok=True)
    return attrs.evolve(run, trace=Path(shutil.copyfile(run.trace, keep / f"seed-{run.seed}.jsonl")))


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
    twice = f"; {counted(report.twice, 'run')} made twice, the same both times" if report.twice else ""
    yield Text(f"{speed}{twice}.")


def problems(campaign: Campaign) -> Iterator[str]:
    """Yields a sentence for each problem."""
    if campaign.stopped:
        yield campaign.stopped
    for failed in campaign.report.failures:
        again = f", or run {layout.command(*failed.repeat)}" if failed.repeat else ""
        yield f"seed {failed.seed}: {failed.failure}; see vsync replay --step {failed.trace}{again}"
    for sample, sentence in campaign.disagreements:
        yield f"seed {sample.seed}: {sentence}; see vsync check --spec {sample.trace}"
    for sample, result in campaign.checked:
        if result.unusable:
            yield f"seed {sample.seed}: its protocol events could not be checked: {result.unusable}"


def rows(campaign: Campaign) -> Iterator[tuple[Text, ...]]:
    """Yields the rows of a table, five cells each."""
    report, sums = campaign.report, campaign.report.as_json()
    failed = len(report.failures)
    endings = f"{report.settled} settled, {report.blocked} blocked, as they must"
    yield (
        mark(not failed),
        Text(f"campaign: {report.runs} runs, seeds {campaign.first_seed} and on"),
        Text(f"{failed} of {report.runs} runs fail" if failed else endings),
        Text(
            f"{sums['events']} events, {sums['views']} views, {sums['joins']} joins, "
            f"{report.faults['process crashes']} process and {report.faults['site crashes']} site crashes, "
            f"{report.faults['wrong suspicions']} wrong suspicions, {report.faults['lost datagrams']} lost datagrams"
        ),
        Text(f"{campaign.seconds:.1f}"),
    )
    unexercised = [name for name, cases in report.cases.items() if not cases]
    broken = sorted({each.guarantee for run in report.failures for each in run.check_result.violations})
    yield (
        mark(not broken),
        Text("checker, all runs"),
        Text(f"violated: {', '.join(broken)}" if broken else f"{len(report.cases) - len(unexercised)} guarantees hold"),
        Text(
            f"{report.cases.total()} checks of guarantees"
            + (f"; not exercised: {', '.join(unexercised)}" if unexercised else "")
        ),
        Text(""),
    )
    differing = len(campaign.disagreements)
    if not campaign.spec:
        return  # TLC did not run
    yield (
        mark(not differing),
        Text(f"TLC, {len(campaign.spec)} of the runs"),
        Text(f"{differing} disagreements" if differing else "agrees with the checker"),
        Text(f"{campaign.steps} protocol events are steps of the specification" if not differing else ""),
        Text(""),
    )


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
    for name, runs in _kinds(report).items():
        table.add_row(name, str(runs))
    if table.rows:
        yield table


def _kinds(report: Report) -> dict[str, int]:
    return {name.removeprefix(KIND): runs for name, runs in sorted(report.counts.items()) if name.startswith(KIND)}


def mark(fine: bool) -> Text:
    """Returns the status mark of a row."""
    return Text("ok", style="green") if fine else Text("NOT OK", style="bold red")


def as_json(campaign: Campaign) -> dict[str, Any]:
    """Returns the campaign as a JSON object."""
    return {
        "name": campaign.name,
        "first_seed": campaign.first_seed,
        **campaign.report.as_json(),
        **({"kinds": kinds} if (kinds := _kinds(campaign.report)) else {}),
        "spec": {
            "traces": len(campaign.spec),
            "accepted": sum(each.accepted for each in campaign.spec),
            "steps": campaign.steps,
            "disagreements": [
                {"seed": sample.seed, "sentence": sentence, "trace": str(sample.trace)}
                for sample, sentence in campaign.disagreements
            ],
        },
        "seconds": round(campaign.seconds, 1),
    }


held = run_and_check  # TEMPORARY
