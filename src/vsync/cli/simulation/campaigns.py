"""Runs and reports a campaign, which is a simulated run for each of many seeds. TLC checks a sample of the runs.

`vsync verify` and `vsync dev campaign` both use this.
"""

import argparse
import contextlib
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

import attrs

from vsync.cli import layout
from vsync.cli.layout import counted
from vsync.cli.options import at_least, positive
from vsync.cli.outcome import Exit
from vsync.cli.terminal import Terminal
from vsync.errors import VsyncError
from vsync.files.whole_files import write_files
from vsync.jobs.cores import usable_cores
from vsync.jobs.interrupts import deferred_signals, stop_on_ctrl_c
from vsync.modelcheck.validation.agreement import SpecCheckResult, checked_by_spec
from vsync.sim.campaign import KIND, MakeRun, Report, Run, kept_trace, run_campaign

KEEP = Path("vsync-failures")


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
        exits = [Exit.HOLDS if self.holds else Exit.VIOLATED]
        if self.stopped or any(each.unusable for each in self.spec):
            exits.append(Exit.NOT_CHECKED)
        return Exit.worst(exits)

    @property
    def holds(self) -> bool:
        """Whether no run failed and TLC agrees with the checker."""
        return not self.report.failures and not self.disagreements

    @property
    def steps(self) -> int:
        """How many protocol events TLC has checked."""
        return sum(each.protocol.steps for each in self.spec if each.protocol)


def add_campaign_arguments(parser: argparse.ArgumentParser, *, runs: int, sample: int) -> None:
    """Add the options of every campaign, with these defaults."""
    parser.add_argument("--runs", type=positive, default=runs, metavar="N", help=f"how many runs (default: {runs})")
    parser.add_argument(
        "--sample",
        type=at_least(0),
        default=sample,
        metavar="N",
        help=f"how many of them TLC checks, too (default: {sample})",
    )
    parser.add_argument("--seed", type=int, default=0, metavar="N", help="the seed of the first run (default: 0)")
    parser.add_argument(
        "--keep",
        type=Path,
        default=KEEP,
        metavar="DIR",
        help=f"the directory for traces of failing runs (default: {KEEP})",
    )
    parser.add_argument("--cores", type=positive, metavar="N", help="how many cores to use (default: all)")


def run_and_check(
    arguments: argparse.Namespace,
    terminal: Terminal,
    *,
    twice_every: int = 0,
    scheduler: str = "",
    all_steps: bool = False,
    make_run: MakeRun | None = None,
    until_failure: bool = False,
) -> Campaign:
    """Run a campaign, show its progress, and have TLC check its samples.

    With `until_failure`, the first failing run ends it. The other options are those of `run_campaign`.
    """
    began = time.monotonic()
    seeds = range(arguments.seed, arguments.seed + arguments.runs)
    cores = arguments.cores or usable_cores()
    with stop_on_ctrl_c() as stop, tempfile.TemporaryDirectory(prefix="vsync-campaign-") as scratch:
        with terminal.progress("runs", len(seeds)) as meter:

            def on_run(done: Run) -> None:
                if done.failure:
                    terminal.note_failure(f"seed {done.seed}: {done.failure}; its trace is {done.trace}")
                meter.advance(1, f"seed {done.seed}: {done.failure}" if done.failure else "")

            report = run_campaign(
                seeds,
                cores=cores,
                keep=arguments.keep,
                sample=seeds[: max(0, arguments.sample)],
                samples=Path(scratch),
                twice=seeds[::twice_every] if twice_every > 0 else (),
                on_run=on_run,
                stop=stop,
                scheduler=scheduler,
                all_steps=all_steps,
                make_run=make_run,
                max_failures=1 if until_failure else None,
            )
        running_seconds = time.monotonic() - began
        unchecked = ""
        disagreements: list[tuple[Run, str]] = []

        def on_checked(sample: Run, result: SpecCheckResult) -> None:
            if sentence := result.disagreement(sample.check_result):
                with deferred_signals():
                    kept = _keep_trace(sample, arguments.keep)
                    disagreements.append((kept, sentence))
                    terminal.note_failure(f"seed {kept.seed}: {sentence}; its trace is {kept.trace}")

        try:
            checked = _check_samples(report.samples, terminal, cores, stop, on_checked)
        except VsyncError as error:
            if not report.failures:  # the error must not hide these
                raise
            checked, unchecked = [], f"TLC has not checked the samples: {error}"
            disagreements.clear()  # their reports would need the verdicts in `checked`
        disagreements.sort(key=lambda each: each[0].seed)
    incomplete = _why_incomplete(report, len(seeds), len(checked), interrupted=stop.is_set())
    if until_failure and report.failures:
        incomplete = ""
    return Campaign(
        name="simulation",
        first_seed=arguments.seed,
        requested=len(seeds),
        report=report,
        checked=checked,
        disagreements=disagreements,
        seconds=time.monotonic() - began,
        running_seconds=running_seconds,
        stopped="; ".join(filter(None, (incomplete, unchecked))),
    )


def problems(campaign: Campaign, spec_directory: Path | None = None) -> Iterator[str]:
    """Yield a sentence for each problem. `spec_directory` is the specification that TLC has read, if it is a copy."""
    if campaign.stopped:
        yield campaign.stopped
    for failed in campaign.report.failures:
        again = f", or run {layout.command(*failed.repeat)}" if failed.repeat else ""
        yield f"seed {failed.seed}: {failed.failure}; see vsync replay --step {layout.command(failed.trace)}{again}"
    yield from rejections(campaign, spec_directory)
    for sample, result in campaign.checked:
        if result.unusable:
            yield f"seed {sample.seed}: its protocol events could not be checked: {result.unusable}"


def rejections(campaign: Campaign, spec_directory: Path | None = None) -> Iterator[str]:
    """Yield a sentence for each sampled run that TLC rejects. Only the first is followed by TLC's full report."""
    where = ("--spec-directory", spec_directory) if spec_directory else ()
    results = {sample.seed: result for sample, result in campaign.checked}
    for place, (sample, sentence) in enumerate(campaign.disagreements):
        report = []
        if (result := results.get(sample.seed)) and result.rejection and sentence.endswith(result.rejection):
            sentence, *report = result.told(str(sample.trace))
        again = f"seed {sample.seed}: {sentence}; see vsync check --spec {layout.command(sample.trace, *where)}"
        yield again if place else "\n".join([again, *report])  # the others mostly have the same cause


def as_json(campaign: Campaign) -> dict[str, Any]:
    """Return the campaign as a JSON object."""
    return {
        "name": campaign.name,
        "first_seed": campaign.first_seed,
        **campaign.report.as_json(),
        **({"kinds": kinds} if (kinds := runs_by_kind(campaign.report)) else {}),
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


def runs_by_kind(report: Report) -> dict[str, int]:
    """Return the numbers of runs on whole nodes by cluster, workload and scenario."""
    return {name.removeprefix(KIND): runs for name, runs in sorted(report.counts.items()) if name.startswith(KIND)}


def _why_incomplete(report: Report, requested: int, checked: int, *, interrupted: bool) -> str:
    """Return why a campaign is incomplete, and how far it got; "" if it is complete."""
    if report.runs == requested and not interrupted:
        return ""
    reason = "stopped by Ctrl-C" if interrupted else report.aborted or "the workers returned too few results"
    by_tlc = (
        f", and TLC has checked {checked} of their {counted(len(report.samples), 'sample')}" if report.samples else ""
    )
    return f"{reason}: {report.runs} of {requested} runs were made{by_tlc}; the others were not run"


def _check_samples(
    samples: Sequence[Run],
    terminal: Terminal,
    cores: int,
    stop: threading.Event,
    on_checked: Callable[[Run, SpecCheckResult], None],
) -> list[tuple[Run, SpecCheckResult]]:
    """Check the samples with TLC until `stop` is set, and return them with the verdicts.

    `on_checked` gets each verdict as soon as it is known.
    """
    paths = [sample.trace for sample in samples if sample.trace is not None]
    if not paths or stop.is_set():
        return []
    result = {}
    with (
        terminal.progress("traces checked by TLC, twice each", 2 * len(paths)) as meter,
        contextlib.closing(checked_by_spec(paths, cores=cores, on_done=meter.advance, stop=stop)) as verdicts,
    ):
        for index, verdict in verdicts:
            result[index] = verdict
            on_checked(samples[index], verdict)
    return [(sample, result[index]) for index, sample in enumerate(samples) if index in result]


def _keep_trace(run: Run, keep: Path) -> Run:
    """Copy the trace of a run to the directory of kept traces, and return the run."""
    assert run.trace is not None, "a sample has a trace"
    kept = kept_trace(keep, run.seed)
    write_files({kept: run.trace})
    return attrs.evolve(run, trace=kept)
