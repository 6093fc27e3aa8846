"""The part of `vsync verify` that tries vsync's other *uses*: conformance tests, trace checking and lessons.

Each use must accept correct input, and find the mistake in input that is wrong on purpose. The checks are independent,
so they run in parallel. None of them reads the specification.
"""

import os
import sys
import tempfile
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import attrs

from vsync import conform
from vsync.check.checker import check_file
from vsync.cli.terminal import Terminal
from vsync.conform.starters import write_starter
from vsync.errors import EngineError
from vsync.files.locate import traces_directory
from vsync.files.shell import command
from vsync.jobs.cores import usable_cores
from vsync.jobs.workers import results_of
from vsync.learn.checking import faults_of
from vsync.learn.lesson import Lesson, lessons_in
from vsync.sim.replaying.replay import Replay, ReplayResult, describe_error
from vsync.sim.scenario import bundled_scenarios, read_scenario
from vsync.sim.scenario_runner import run_scenario
from vsync.traces.format import open_trace

CONFORMANCE_RUNS = 30

Check = Callable[[], Iterator[str]]
"""Yields a sentence for each problem. It must be picklable."""


@attrs.frozen(kw_only=True)
class Use:
    """One use of vsync: its checks, and what they show if none finds a problem."""

    name: str
    shows: str
    checks: Sequence[Check]


@attrs.frozen(kw_only=True)
class UseReport:
    """The problems that the checks of a use have found."""

    use: Use
    problems: Sequence[str]

    @property
    def line(self) -> str:
        """The result in words."""
        return "FAILED, see below" if self.problems else self.use.shows

    def as_json(self) -> dict[str, Any]:
        """Return the result as a JSON object."""
        return {"use": self.use.name, "checks": len(self.use.checks), "problems": list(self.problems)}


def uses() -> list[Use]:
    """Return the uses, those with the longest checks first."""
    samples = traces_directory()
    good, bad = (sorted((samples / folder).rglob("*.jsonl")) for folder in ("good", "bad"))
    scenarios, lessons = bundled_scenarios(), lessons_in()
    return [
        _conformance(),
        Use(
            name="Lessons",
            shows=f"{len(lessons)} can be played, and their labs can be won",
            checks=[partial(_play, lesson.folder) for lesson in lessons],
        ),
        Use(
            name="Sample traces",
            shows=f"{len(good)} good ones are accepted, and {len(bad)} bad ones rejected",
            checks=[partial(_check_sample, path) for path in (*good, *bad)],
        ),
        Use(
            name="Replay",
            shows=f"{len(scenarios)} recorded runs are repeated line for line",
            checks=[partial(_replay, name, file) for name, file in scenarios.items()],
        ),
    ]


def try_uses(chosen: Sequence[Use], terminal: Terminal, *, cores: int | None) -> list[UseReport]:
    """Run the checks of these uses."""
    checks = [(use.name, check) for use in chosen for check in use.checks]
    problems: dict[str, list[str]] = {use.name: [] for use in chosen}
    with terminal.progress("checks of conformance tests, lessons and traces", len(checks)) as meter:
        for name, found in results_of(_run, checks, cores=cores or usable_cores()):
            problems[name] += found
            for problem in found:
                terminal.note_failure(problem)
            meter.advance()
    return [UseReport(use=use, problems=sorted(problems[use.name])) for use in chosen]


def _run(named: tuple[str, Check]) -> tuple[str, list[str]]:
    name, check = named
    try:
        return name, [*check()]
    except (EngineError, MemoryError, OSError):
        raise
    except Exception as error:  # the checks run the protocols, and a mistake in one must not end the report
        return name, [f"{name.lower()}: a check has raised {describe_error(error)}"]


def _conformance() -> Use:
    name = "Conformance"
    if os.name != "posix" or find_spec("hypothesis") is None:
        return Use(name=name, shows="not tried: it needs Hypothesis, and Linux or macOS", checks=[])
    shows = f"vsync's own node passes {CONFORMANCE_RUNS} runs; a program without causal order fails"
    return Use(name=name, shows=shows, checks=[_test_reference, _test_starter])


def _test_reference() -> Iterator[str]:
    program = [sys.executable, "-m", "vsync.conform.reference"]
    report = conform.check_program(program, conform.Settings(level="views"), runs=CONFORMANCE_RUNS)
    if failure := report.failed and report.failed.failure:
        again = f"vsync conform --level views --runs {CONFORMANCE_RUNS} -- {command(*program)}"
        yield f"conformance: vsync's own node breaks {failure.rule}: {failure.sentence}; see {again}"


def _test_starter() -> Iterator[str]:
    with tempfile.TemporaryDirectory(prefix="vsync-") as folder:
        program = [sys.executable, str(write_starter("python", Path(folder)))]
        report = conform.check_program(program, conform.Settings(level="causal"))
    rule = report.failed.failure.rule if report.failed and report.failed.failure else "nothing"
    if rule != "Causal":
        yield f"conformance: the starter should break Causal, but breaks {rule}; see vsync conform --init python"


def _play(folder: Path) -> Iterator[str]:
    for fault in faults_of(Lesson.of(folder)):
        yield f"lesson {folder.name}: {fault}; see vsync learn --check"


def _check_sample(path: Path) -> Iterator[str]:
    with open_trace(path) as reader:
        expected = set((reader.header.configuration or {}).get("breaks", ()))
    found = {violation.guarantee for violation in check_file(path).violations}
    if found != expected:
        should, does = (", ".join(sorted(each)) or "nothing" for each in (expected, found))
        yield f"trace {path.name}: it should violate {should}, but violates {does}; see vsync check {command(path)}"


def _replay(name: str, file: Path) -> Iterator[str]:
    with tempfile.TemporaryDirectory(prefix="vsync-") as folder:
        trace = run_scenario(read_scenario(file)).write(Path(folder) / "run.jsonl")
        with open_trace(trace) as reader:
            steps = [*(replay := Replay(reader))]
    if replay.result() is not ReplayResult.EXACT:
        again = f"vsync scenario {name} -o run.jsonl, and vsync replay run.jsonl"
        yield f"scenario {name}: its replay differs at the move in line {steps[-1].line}; see {again}"
