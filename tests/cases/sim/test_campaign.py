"""Campaigns give the same result with any number of workers, find planted bugs, and keep the failing traces."""

import json
from collections.abc import Callable, Iterable, Iterator
from itertools import islice
from pathlib import Path
from typing import Any

import attrs
import pytest

from support import effort
from support.command_line import CommandLine
from vsync.check.checker import check_file
from vsync.cli import main
from vsync.cli.layout import counted
from vsync.effects import Deliver
from vsync.errors import InputError
from vsync.jobs import workers
from vsync.modelcheck.validation.agreement import check_by_spec
from vsync.protocols.groups import GroupsMachine
from vsync.sim.campaign import Report, checked_run, configuration_for, run_campaign, written_run
from vsync.sim.configuration import Configuration
from vsync.sim.replaying.replay import replay
from vsync.sim.simulation import Simulation
from vsync.sim.world import World
from vsync.traces.format import open_trace

SEEDS = range(7)
SMALL = (0, 1)


@pytest.fixture
def keep(tmp_path: Path) -> Path:
    return tmp_path / "kept"


def test_configurations_are_drawn_from_the_seed_alone() -> None:
    """A seed always has the same configuration, and different seeds have different ones."""
    drawn = [configuration_for(seed) for seed in range(200)]
    assert drawn == [configuration_for(seed) for seed in range(200)]
    assert len({str(each) for each in drawn}) == 200
    assert {each.sites for each in drawn} == {3, 4, 5, 6}
    assert {each.processes for each in drawn} == set(range(2, 9))
    assert {each.site_crashes for each in drawn} == {0, 1, 2, 3}


@pytest.mark.long
def test_a_campaign_does_not_depend_on_the_number_of_workers(keep: Path, tmp_path: Path) -> None:
    """One worker and two give the same report and the same samples."""
    reports = []
    for cores in (1, 2):
        samples = tmp_path / str(cores)
        samples.mkdir()
        reports.append(run_campaign(SEEDS, cores=cores, keep=keep, sample=SEEDS[:3], samples=samples))
    one, two = reports
    assert one.as_json() == two.as_json()
    assert one.runs == len(SEEDS)
    assert one.settled + one.blocked == one.runs, "every run settles or blocks"
    assert [run.seed for run in one.samples] == [0, 1, 2]
    for here, there in zip(one.samples, two.samples, strict=True):
        assert here.trace is not None
        assert there.trace is not None
        assert here.trace.read_bytes() == there.trace.read_bytes()
    assert not keep.exists(), "nothing failed"


def test_the_world_is_the_same_whether_it_is_recorded_or_not() -> None:
    """Recording protocol events changes neither the service events of a run nor its end. It only adds digests."""
    for seed in effort.seeds(4, 16):
        configuration = attrs.evolve(configuration_for(seed), site_crashes=3)
        seen: dict[bool, list[Any]] = {True: [], False: []}
        ends = [
            checked_run(configuration, seed, recording=recording, on_line=seen[recording].append)
            for recording in (True, False)
        ]
        events = [{key: line[key] for key in line if key != "digest"} for line in seen[True] if "event" in line]
        assert events == seen[False]
        assert ends[0].outcome is not None
        assert ends[1].outcome is not None
        assert ends[0].outcome.virtual_ms == ends[1].outcome.virtual_ms
        assert ends[0].check_result.counts == ends[1].check_result.counts


def test_the_live_result_is_that_of_the_file(tmp_path: Path) -> None:
    """A run gets the same verdict while it runs as its trace does afterwards."""
    run = written_run(configuration_for(5), 5, tmp_path / "5.jsonl")
    afterwards = check_file(tmp_path / "5.jsonl")
    assert run.check_result.findings == afterwards.findings
    assert run.check_result.counts == afterwards.counts


def _forgetful(deliver: Callable[..., Any]) -> Callable[..., Any]:
    """A world that loses each process's second message on its way to the application."""

    def for_process(self: World, process: Any, effect: Any) -> None:
        if not (isinstance(effect, Deliver) and effect.message.id.number == 2):
            deliver(self, process, effect)

    return for_process


def test_a_planted_bug_is_found_named_and_kept(keep: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The report names the broken guarantee with lines, and the kept trace breaks it, too."""
    monkeypatch.setattr(World, "_for_process", _forgetful(World._for_process))
    report = run_campaign(SEEDS, cores=1, keep=keep)
    assert report.failures
    for run in report.failures:
        assert any(name in run.failure for name in ("ReliableFIFO", "ReliableCausal", "Atomicity"))
        assert run.trace == keep / f"seed-{run.seed}.jsonl"
        assert not check_file(run.trace).accepted
        violation = run.check_result.violations[0]
        assert str(violation.line) in run.failure
    assert [run.seed for run in report.failures] == sorted(run.seed for run in report.failures)
    assert report.as_json()["failures"][0]["guarantees"]


@pytest.mark.long
def test_failures_fit_a_screen(vsync: CommandLine, keep: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Many failures are grouped, and the answer names a command that shows the shortest failing run."""
    monkeypatch.setattr(World, "_for_process", _forgetful(World._for_process))
    monkeypatch.setenv("COLUMNS", "80")
    assert vsync("dev", "campaign", "--runs", "8", "--cores", "1", "--twice", "0", "--keep", keep) == 1
    shown_text, lines = " ".join(vsync.out.split()), vsync.out.splitlines()
    assert len(lines) <= 25
    assert max(map(len, lines)) <= 80 or str(keep) in max(lines, key=len)
    shown = [Path(line.split()[2]) for line in lines if line.startswith("  vsync explain ")]
    assert shown
    assert vsync("dev", "campaign", "--runs", "8", "--cores", "1", "--twice", "0", "--keep", keep, "--json") == 1
    failures = vsync.json["campaigns"][0]["failures"]
    for name in {name for failure in failures for name in failure["guarantees"]}:
        traces = [Path(failure["trace"]) for failure in failures if name in failure["guarantees"]]
        runs = counted(len(traces), "run")
        assert f"{runs}: {name} is violated" in shown_text or f"{name} is violated ({runs}" in shown_text
        shortest = min(traces, key=lambda trace: len(trace.read_bytes().splitlines()))
        assert shortest in shown or f"{name} is violated (" in shown_text


def test_the_report_claims_only_what_was_done(vsync: CommandLine, keep: Path) -> None:
    """The report mentions TLC only if it has checked runs, and repeated runs only if there were any."""
    assert vsync("dev", "campaign", "--runs", "2", "--cores", "1", "--twice", "0", "--keep", keep) == 0
    assert "TLC has checked none of them" in vsync.out
    assert "agrees" not in vsync.out
    assert "twice" not in vsync.out


@pytest.mark.long
def test_a_broken_assertion_fails_the_run_and_says_where(keep: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """An exception in a protocol fails the run, and the campaign continues."""

    def begin_multicast(self: GroupsMachine, *arguments: Any) -> list[Any]:
        raise AssertionError("a planted one")

    monkeypatch.setattr(GroupsMachine, "begin_multicast", begin_multicast)
    report = run_campaign(SEEDS, cores=1, keep=keep)
    assert len(report.failures) >= 2  # in a run without a majority nobody may get to multicast
    for run in report.failures:
        assert run.outcome is None
        assert "AssertionError (a planted one)" in run.failure
        assert f"after line {run.lines}" in run.failure
        assert "multicast" in run.failure
        assert run.trace is not None
        with open_trace(run.trace) as reader:
            *_, last = replay(reader)
        assert last.difference is None
        assert last.error == run.error, "the replay ends as the run did"


def test_a_run_that_does_not_settle_fails(keep: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A run fails if the system neither settles nor has lost its majority."""
    monkeypatch.setattr(Simulation, "_detect", lambda self, calm: None)
    monkeypatch.setattr(Simulation, "CALM_MS_MAX", 2000)
    reports = (run_campaign([seed], cores=1, keep=keep) for seed in range(1000))
    run = next(run for report in reports for run in report.failures)
    assert run.check_result.accepted
    assert "not settled" in run.failure


def test_a_full_disk_is_not_a_failing_run(keep: Path, tmp_path: Path) -> None:
    """An error in writing a trace is raised, and does not count as a failing run."""

    def full(line: Any) -> None:
        raise OSError(28, "No space left on device")

    with pytest.raises(OSError, match="No space"):
        checked_run(Configuration(), 1, on_line=full)
    with pytest.raises(InputError, match="missing"):
        run_campaign(SEEDS, cores=1, keep=keep, sample=SEEDS, samples=tmp_path / "missing" / "missing")


@pytest.mark.java
@pytest.mark.long
def test_samples_are_accepted_by_the_specification(keep: Path, tmp_path: Path) -> None:
    """TLC accepts the service and protocol events of sampled runs, and says how many it has checked."""
    report = run_campaign(SMALL, cores=1, keep=keep, sample=SMALL, samples=tmp_path)
    traces = [run.trace for run in report.samples if run.trace is not None]
    results = check_by_spec(traces, cores=1)
    for run, result in zip(report.samples, results, strict=True):
        assert result.accepted
        assert result.protocol is not None
        assert result.protocol.steps == sum(count for name, count in run.counts.items() if name.startswith("action "))
        assert not result.disagreement(run.check_result)


def test_steps_of_links_are_recorded_when_asked_for(keep: Path, tmp_path: Path) -> None:
    """Traces have the steps of links only with `--all-steps`."""
    seed = next(seed for seed in range(1000) if configuration_for(seed).links and not configuration_for(seed).detector)
    for asked in (False, True):
        (run,) = run_campaign([seed], cores=1, keep=keep, sample=[seed], samples=tmp_path, all_steps=asked).samples
        assert ("action Link!Transmit" in run.counts) is asked


def test_sums_are_the_sums_of_the_runs() -> None:
    """The counts of a report are the sums over its runs."""
    runs = [checked_run(configuration_for(seed), seed) for seed in SEEDS]
    report = Report()
    for run in runs:
        report.add(run)
    sums = report.as_json()
    assert sums["events"] == sum(run.check_result.counts.events for run in runs)
    assert sums["faults"]["process crashes"] == sum(run.counts.get("move crash_process", 0) for run in runs)
    assert sums["cases"]["VirtualSynchrony"] > 0


def test_an_aborted_campaign_reports_its_finished_runs(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """An interrupted campaign reports the finished runs and the reason."""

    def two_runs_then_lost(work: Callable[[int], Any], seeds: Iterable[int], **_: Any) -> Iterator[Any]:
        yield from map(work, islice(seeds, 2))
        raise workers.WorkersLost("one was killed from outside")

    monkeypatch.setattr(workers, "results_of", two_runs_then_lost)
    assert main(["dev", "campaign", "--runs", "5", "--json"]) == 2
    shown_text = json.loads(capsys.readouterr().out)
    assert shown_text["campaigns"][0]["runs"] == 2
    assert shown_text["problems"][0].startswith("one was killed from outside: 2 of 5 runs were made")


def test_a_campaign_that_is_cut_short_reports_only_its_runs(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """It does not say that all seeds hold, and counts no samples where there are none."""
    monkeypatch.setattr(workers, "results_of", lambda work, seeds, **_: (work(n) for n in islice(seeds, 0, 3, 2)))
    assert main(["dev", "campaign", "--runs", "5"]) == 2
    shown_text = " ".join(capsys.readouterr().out.split())
    assert "2 runs (some of the seeds 0 to 4): no guarantee is violated." in shown_text
    assert "2 of 5 runs were made; the others were not run" in shown_text


def test_a_campaign_of_fewer_runs_than_asked_for_is_no_success(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """An interrupted campaign has no verdict, even if all its finished runs hold."""
    monkeypatch.setattr(workers, "results_of", lambda work, seeds, **_: (work(n) for n in islice(seeds, 1)))
    assert main(["dev", "campaign", "--runs", "3", "--json"]) == 2
    assert "1 of 3 runs were made" in json.loads(capsys.readouterr().out)["problems"][0]
