"""A campaign: many seeded runs of the simulator, each checked while it runs.

A run fails in any of these cases:

- it violates a guarantee;
- an assertion of a state machine fails;
- it has two primary components;
- at its end the system has neither settled nor lost its majority;
- it runs on whole nodes, and violates a liveness guarantee or a check of its workload;
- its replay differs.

A failing seed is run again, and its trace is written with all protocol events, for ``vsync replay --step``. For some
runs, the samples, the trace is always written and replayed.

The configuration of a run is drawn from its seed, so the seed alone determines the run. Worker processes, here or on a
cluster, make the runs. Their number does not change the results.

Spec: VSProperties.
Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

import gc
import re
import tempfile
import threading
import zlib
from collections import Counter, deque
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager
from functools import partial
from itertools import takewhile
from pathlib import Path
from random import Random
from typing import Any, Protocol

import attrs
import msgspec
from attrs import define, field, frozen

from vsync.check.live import LiveChecker
from vsync.check.results import CheckResult
from vsync.check.simulated import as_complete
from vsync.files.whole_files import write_files
from vsync.jobs.runner import run_seeds
from vsync.outputs import check_unnamed, trace_of
from vsync.sim.configuration import Configuration
from vsync.sim.replaying.replay import describe_error, replay
from vsync.sim.seeded.faults import faults_of
from vsync.sim.simulation import Outcome, Simulation
from vsync.sim.world import Line
from vsync.traces.format import PROMISED, Header, open_trace
from vsync.traces.writer import TraceWriter

SOURCE = "vsync simulate"
KIND = "run with "
"""Counts whose names begin with this are 0 or 1 in a run, and say what kind of run it is."""
REAL_NODES = "real_nodes"
"""The key in the configuration of a trace's header that marks a run on whole nodes."""


@frozen(kw_only=True)
class GuaranteeVerdict:
    """The verdict on a guarantee that no trace shows.

    ``cases`` is how often it was exercised; ``sentence`` says how it is violated, and is empty if it is not.
    """

    guarantee: str
    cases: int
    sentence: str = ""


@frozen(kw_only=True)
class Run:
    """The result of one seeded run.

    ``outcome`` says how it ended; it is None if an exception ended the run, which ``error`` describes. ``counts`` has
    the numbers of moves and events by name. ``lines`` is the length of the trace, and ``trace`` its file, if it was
    written. ``replayed`` says how the replay differs, if it does. ``twice`` says whether the run was made twice.
    ``faults`` counts the faults by name.

    On whole nodes, ``progress`` has the verdicts on what the applications were told, and ``further`` those on the
    traces of other bootstraps of the cluster. ``repeat`` is the command that makes a failing run again.
    """

    seed: int
    configuration: attrs.AttrsInstance
    check_result: CheckResult
    outcome: Outcome | None
    counts: dict[str, int]
    faults: dict[str, int]
    lines: int
    error: str = ""
    trace: Path | None = None
    replayed: str = ""
    twice: bool = False
    progress: tuple[GuaranteeVerdict, ...] = ()
    further: tuple[CheckResult, ...] = ()
    repeat: tuple[str, ...] = ()

    @property
    def settled(self) -> bool:
        """Whether the surviving sites are in one view, and everything is delivered."""
        return self.outcome is not None and self.outcome.settled

    @property
    def blocked(self) -> bool:
        """Whether the majority was lost, so that the system must wait."""
        return self.outcome is not None and self.outcome.blocked

    @property
    def reasons(self) -> dict[str, str]:
        """The reasons why the run fails: a sentence for each violated guarantee and each other failure.

        The keys are names of guarantees, and short names of the other failures. They do not depend on the run.
        """
        found: dict[str, str] = {}
        for each in self.check_result.violations:
            lines = ", ".join(map(str, each.lines))
            found.setdefault(each.guarantee, f"{each.guarantee} is violated (lines {lines}): {each.sentence}")
        stuck = {each.guarantee: each.sentence for each in self.progress if each.sentence}
        found |= {name: f"{name} is violated: {sentence}" for name, sentence in stuck.items()}
        if self.error:
            kind = re.sub(r"\d+(?:[.:]\d+)*", "#", self.error)  # numbers and addresses differ from run to run
            found[f"an error: {kind}"] = f"an error ends the run after line {self.lines}: {self.error}"
        elif self.outcome is not None and not (self.settled or self.blocked or stuck):
            found["not settled"] = f"the system has not settled: {self.outcome.unsettled}"
        if self.replayed:
            found["another replay"] = f"the replay differs: {self.replayed}"
        return found

    @property
    def failure(self) -> str:
        """The reasons why the run fails, as text; empty if it does not fail."""
        return "; ".join(self.reasons.values())


@define(kw_only=True)
class Report:
    """The result of a campaign: sums over its runs, the failing runs, and the samples.

    ``cases`` counts how often each guarantee was exercised. ``faults`` counts how often each fault happened, and
    ``runs_with_fault`` the runs in which it happened. ``aborted`` says why the campaign ended early, if it did.
    """

    runs: int = 0
    twice: int = 0
    settled: int = 0
    blocked: int = 0
    events: int = 0
    views: int = 0
    deliveries: int = 0
    counts: Counter[str] = field(factory=Counter)
    cases: Counter[str] = field(factory=Counter)
    faults: Counter[str] = field(factory=Counter)
    runs_with_fault: Counter[str] = field(factory=Counter)
    failures: list[Run] = field(factory=list)
    samples: list[Run] = field(factory=list)
    aborted: str = ""

    def add(self, run: Run) -> None:
        """Add the result of one more run."""
        self.runs += 1
        self.twice += run.twice
        self.settled += run.settled
        self.blocked += run.blocked
        self.counts.update(run.counts)
        self.faults.update(run.faults)
        self.runs_with_fault.update(name for name, times in run.faults.items() if times)
        for check_result in (run.check_result, *run.further):
            self.events += check_result.counts.events
            self.views += check_result.counts.views
            self.deliveries += check_result.counts.deliveries
            for finding in check_result.findings:
                self.cases[finding.guarantee] += finding.cases
        for verdict in run.progress:
            self.cases[verdict.guarantee] += verdict.cases
        if run.failure:
            self.failures.append(run)
        elif run.trace:
            self.samples.append(run)

    def as_json(self) -> dict[str, Any]:
        """The report as a JSON object."""
        return {
            "runs": self.runs,
            "twice": self.twice,
            "settled": self.settled,
            "blocked": self.blocked,
            "events": self.events,
            "views": self.views,
            "installations": self.counts["event install"],
            "multicasts": self.counts["event multicast"],
            "deliveries": self.deliveries,
            "joins": self.counts["move join_group"],
            "leaves": self.counts["event leave"],
            "faults": faults_of({}) | dict(self.faults),
            "cases": dict(self.cases),
            "failures": [failure_as_json(run) for run in self.failures],
        }


def failure_as_json(run: Run) -> dict[str, Any]:
    """A failing run as a JSON object."""
    return {
        "seed": run.seed,
        "configuration": attrs.asdict(run.configuration),
        "guarantees": [violation.guarantee for violation in run.check_result.violations]
        + [verdict.guarantee for verdict in run.progress if verdict.sentence],
        "sentence": run.failure,
        "trace": None if run.trace is None else str(run.trace),
        **({"repeat": list(run.repeat)} if run.repeat else {}),
    }


def configuration_for(seed: int) -> Configuration:
    """The configuration of the run with this seed.

    It is the one of ``base_configuration_for`` with further faults, each in about every sixth run.
    """
    chance = Random(f"faults {seed}")
    base = base_configuration_for(seed)

    def rarely(times_max: int) -> int:
        return chance.randint(1, times_max) if chance.random() < 1 / 6 else 0

    configuration = attrs.evolve(base, isolations=rarely(2), clogs=rarely(5), pauses=rarely(3), overloads=rarely(3))
    in_flush, in_transfer = rarely(2), rarely(2)  # these replace other crashes of sites
    configuration = attrs.evolve(
        configuration,
        flush_crashes=in_flush,
        transfer_crashes=in_transfer,
        site_crashes=max(0, base.site_crashes - in_flush - in_transfer),
    )
    if not in_transfer:
        return configuration
    return attrs.evolve(configuration, with_state=100, joins=base.joins + 1, migrations=2)  # ensures state transfers


def base_configuration_for(seed: int) -> Configuration:
    """The size of the system with this seed, the requests of its processes, and the most common faults.

    About every fifth run uses links, and every fourth has cuts. With links, packets take longer, so the fault phase is
    longer, too.
    """
    chance = Random(f"configuration {seed}")
    network = Random(f"network {seed}")
    links = network.random() < 0.2
    configuration = Configuration(
        sites=chance.randint(3, 6),
        processes=chance.randint(2, 8),
        clients=chance.randint(0, 2),
        groups=chance.randint(1, 3),
        memberships=chance.randint(1, 2),
        multicasts=chance.randint(4, 24),
        abcasts=chance.randint(0, 8),
        uniform=chance.randint(0, 4),
        gbcasts=chance.randint(0, 3),
        configurations=chance.randint(0, 2),
        flushes=chance.randint(0, 3),
        process_crashes=chance.randint(0, 3),
        site_crashes=chance.randint(0, 3),
        wrong_suspicions=chance.randint(0, 3),
        joins=chance.randint(0, 3),
        leaves=chance.randint(0, 2),
        kills=chance.choice((0, 0, 0, 1)),
        recoveries=chance.randint(0, 3),
        delays=chance.randint(0, 6),
        storm_ms=chance.choice((300, 1000, 2000)),
        latency_ms_max=chance.choice((2, 20, 100)),
        cuts=network.choice((0, 0, 0, network.randint(1, 3))),
        links=links,
        detector=links and network.random() < 0.3,
        loss=network.randint(0, 20),
        duplication=network.randint(0, 10),
        reordering=network.randint(0, 50),
        corruption=network.randint(0, 5),
    )
    return attrs.evolve(configuration, storm_ms=3 * configuration.storm_ms) if links else configuration


def header_of(configuration: Configuration, seed: int) -> Header:
    """The first line of the trace of a run."""
    return Header(source=SOURCE, configuration=attrs.asdict(configuration), seed=seed, promises=PROMISED)


def checked_run(
    configuration: Configuration,
    seed: int,
    *,
    recording: bool = True,
    on_line: Callable[[Line], object] = lambda line: None,
) -> Run:
    """Run the simulator once, and check the run as it proceeds.

    The arguments are those of ``Simulation``. An exception inside a state machine ends the run and is part of the
    result. An exception of ``on_line``, or a lack of memory, is raised.
    """
    checker = LiveChecker(header_of(configuration, seed), name=f"the run with seed {seed}")
    lines = 1
    stopped: BaseException | None = None

    def observe(line: Line) -> None:
        nonlocal lines, stopped
        try:
            on_line(line)
        except BaseException as raised:
            stopped = raised
            raise
        lines += 1
        checker.observe(line)

    simulation = Simulation(configuration, seed, recording=recording, on_line=observe)
    outcome, error = None, ""
    try:
        outcome = simulation.run()
    except MemoryError:
        raise
    except Exception as raised:
        if stopped is not None:
            raise
        error = describe_error(raised)
    result = checker.result()
    if outcome and outcome.settled:  # otherwise a process that looks alive may never continue, as if it had failed
        result = as_complete(result)
    return Run(
        seed=seed,
        configuration=configuration,
        check_result=result,
        outcome=outcome,
        counts=dict(sorted(simulation.counts.items())),
        faults=faults_of(simulation.counts),
        lines=lines,
        error=error,
    )


def written_run(
    configuration: Configuration,
    seed: int,
    trace: Path | str,
    *,
    recording: bool = True,
    on_line: Callable[[Line], object] = lambda line: None,
) -> Run:
    """Run the simulator once, check the run, and write its trace to a file ("-" is standard output)."""
    with TraceWriter(trace, header_of(configuration, seed)) as writer:

        def write(line: Line) -> None:
            writer.write(line)
            on_line(line)

        run = checked_run(configuration, seed, recording=recording, on_line=write)
    return attrs.evolve(run, trace=Path(trace))


class MakeRun(Protocol):
    """Makes the run of a seed, ``twice`` if asked. Writes its trace to ``sample``, or into ``keep`` if it fails."""

    def __call__(self, seed: int, *, sample: Path | None, twice: bool, all_steps: bool, keep: Path) -> Run: ...


def run_campaign(
    seeds: Collection[int],
    *,
    cores: int,
    keep: Path,
    sample: Collection[int] = (),
    samples: Path | None = None,
    twice: Collection[int] = (),
    on_run: Callable[[Run], None] = lambda run: None,
    stop: threading.Event | None = None,
    scheduler: str = "",
    all_steps: bool = False,
    make_run: MakeRun | None = None,
    max_failures: int | None = None,
) -> Report:
    """Run the simulator once with each seed.

    Args:
        seeds: The seeds, each of which determines one run.
        cores: The number of worker processes.
        keep: The directory for the traces of failing runs, which is created if there are any.
        sample: The seeds whose traces are written even if they do not fail.
        samples: The directory for these traces.
        twice: The seeds that are run twice, to check that both runs are the same.
        on_run: Called with each finished run, in any order.
        stop: Once this event is set, no further run begins.
        scheduler: The address of a Dask scheduler, whose workers then make the runs.
        all_steps: Whether traces include the steps of links and failure detectors.
        make_run: What makes the run of a seed, if not the simulator of the protocols. It must be picklable.
        max_failures: Stop after this many failing runs.

    Returns:
        The report. If a worker is killed or the cluster is lost, it covers the finished runs and gives the reason.

    Raises:
        EngineError: The workers were lost before any run was finished.
        InputError: A trace cannot be written.
    """
    report = Report()
    plan = _Plan(
        sampled=frozenset(sample if samples else ()),
        repeated=frozenset(twice),
        all_steps=all_steps,
        make_run=make_run or _protocol_run,
    )

    def add(result: tuple[Run, _Files]) -> None:
        run = _store_remote_trace(*result, keep, samples) if scheduler else result[0]
        report.add(run)
        on_run(run)

    report.aborted = run_seeds(
        partial(_remote_run, plan=plan) if scheduler else partial(_local_run, plan=plan, keep=keep, samples=samples),
        seeds,
        failed=lambda result: result[0].failure,
        max_failures=max_failures,
        on_result=add,
        cores=cores,
        scheduler=scheduler,
        stop=stop,
    ).error
    report.failures.sort(key=lambda run: run.seed)
    report.samples.sort(key=lambda run: run.seed)
    return report


_Files = dict[str, bytes]
"""The compressed contents of files, by name."""


@frozen(kw_only=True)
class _Plan:
    """How the runs of a campaign are made: the seeds to write and to run twice, and the arguments of the campaign."""

    sampled: frozenset[int]
    repeated: frozenset[int]
    all_steps: bool
    make_run: MakeRun


@contextmanager
def _gc_paused() -> Iterator[None]:
    """Collect garbage only after a run: most of its objects live until then, and all die at once."""
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_enabled:
            gc.enable()


@_gc_paused()
def _local_run(seed: int, *, plan: _Plan, keep: Path, samples: Path | None) -> tuple[Run, _Files]:
    """Make one run on this host. Its files are already in place, so none are returned with it."""
    sample = samples / f"{seed}.jsonl" if samples is not None and seed in plan.sampled else None
    return plan.make_run(seed, sample=sample, twice=seed in plan.repeated, all_steps=plan.all_steps, keep=keep), {}


def _protocol_run(seed: int, *, sample: Path | None, twice: bool, all_steps: bool, keep: Path) -> Run:
    configuration = attrs.evolve(configuration_for(seed), all_steps=all_steps)
    if sample is not None:
        run = _with_replay_checked(written_run(configuration, seed, sample))
    else:
        run = checked_run(configuration, seed, recording=False)
    if twice and not run.failure:
        run = attrs.evolve(run, twice=True, error=_nondeterminism(configuration, seed))
    if not run.failure:
        return run
    again = _with_replay_checked(written_run(configuration, seed, kept_trace(keep, seed)))
    # A replay shows the run, but checks neither its guarantees nor that it settles.
    repeat = ("vsync", "dev", "campaign", "--seed", str(seed), "--runs", "1", *["--all-steps"] * all_steps)
    again = attrs.evolve(again, repeat=(*repeat, "--sample", "1") if run.replayed else repeat)
    if run.twice:
        return attrs.evolve(again, error=run.error)
    if again.failure:
        return again
    return attrs.evolve(run, trace=again.trace, error=f"{run.failure}; but not when it is run again")


def kept_trace(keep: Path, seed: int) -> Path:
    """Make the folder, and return the file for the trace of a seed. Its timeline may go beside it, as `.log`.

    Raises InputError if either would replace a file that no campaign has written.
    """
    trace = keep / f"seed-{seed}.jsonl"
    is_ours = trace_of(SOURCE)(trace)
    check_unnamed([trace, trace.with_suffix(".log")], lambda _: is_ours, "name another folder with --keep")
    keep.mkdir(parents=True, exist_ok=True)
    return trace


def _remote_run(seed: int, *, plan: _Plan) -> tuple[Run, _Files]:
    """Make one run on another host; returns it with its trace and the files beside that, such as a timeline."""
    with tempfile.TemporaryDirectory(prefix="vsync-run-") as scratch:
        here = Path(scratch)
        run, _ = _local_run(seed, plan=plan, keep=here, samples=here)
        written = here.glob(f"{run.trace.stem}.*") if run.trace else ()
        return run, {path.name: zlib.compress(path.read_bytes()) for path in written}


def _store_remote_trace(run: Run, files: _Files, keep: Path, samples: Path | None) -> Run:
    """Write the files of a run from another host to the directory where a local run would have put them."""
    if run.trace is None:
        return run
    directory = keep if run.failure or samples is None else samples
    kept_trace(directory, run.seed)
    write_files({directory / name: zlib.decompress(data) for name, data in files.items()})
    return attrs.evolve(run, trace=directory / run.trace.name)


def _nondeterminism(configuration: Configuration, seed: int) -> str:
    """Make a run twice, and describe the difference; returns "" if both are the same."""
    first, second = _lines_of(configuration, seed), _lines_of(configuration, seed)
    if first == second:
        return ""
    same = sum(1 for _ in takewhile(lambda pair: pair[0] == pair[1], zip(first, second, strict=False)))
    return f"the same seed gives two runs that differ from line {same + 2} on"


def _lines_of(configuration: Configuration, seed: int) -> list[bytes]:
    lines: list[bytes] = []
    Simulation(configuration, seed, on_line=lambda line: lines.append(msgspec.json.encode(line))).run()
    return lines


def _with_replay_checked(run: Run) -> Run:
    """Replay the trace of a run; returns the run with the difference in ``replayed``, if there is one."""
    assert run.trace is not None, "only a run whose trace was written can be replayed"
    with open_trace(run.trace) as reader:
        (step,) = deque(replay(reader), maxlen=1)
    if step.difference is not None:
        return attrs.evolve(run, replayed=str(step.difference))
    if step.error != run.error:
        return attrs.evolve(run, replayed=f"it ends with {step.error or 'no error'}")
    return run
