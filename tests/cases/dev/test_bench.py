"""`vsync dev bench` measures what it says: the traces are legal and of the right length, in separate processes."""

from __future__ import annotations

import json
import sys
from pathlib import Path

import pytest

from support.sample_traces import read
from vsync.check.checker import check_events, check_file
from vsync.check.statuses import Status
from vsync.cli import main
from vsync.errors import EngineError
from vsync.traces.format import Header
from vsync.traces.writer import TraceWriter
from vsync_dev.bench.alone import CHECK, DECODE, measure_in_subprocess
from vsync_dev.bench.large_inputs import _cases, _cost
from vsync_dev.bench.long_trace import write_long_trace
from vsync_dev.bench.measures import Batch, hypothesis_steps


@pytest.fixture(scope="module")
def long_trace(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("bench") / "long.jsonl"
    write_long_trace(path, 1500)
    return path


def test_the_long_trace_is_legal_and_exercises_most_guarantees(long_trace: Path) -> None:
    """The long trace has the right number of events, and violates no guarantee."""
    check_result = check_file(long_trace)
    assert check_result.counts.events == 1500
    assert check_result.counts.groups > 1
    assert check_result.violations == check_events(read(long_trace)).violations == ()
    assert len(check_result.with_status(Status.HELD)) >= 22


@pytest.mark.long
def test_a_process_of_its_own_says_what_it_took(long_trace: Path) -> None:
    """Decoding and checking read all events. Only checking gives a verdict, and a bad file is an error."""
    decoding, checking = measure_in_subprocess(DECODE, long_trace), measure_in_subprocess(CHECK, long_trace)
    assert decoding.events == checking.events == 1500
    assert (decoding.accepted, checking.accepted) == (None, True)
    assert min(decoding.peak_mb, checking.peak_mb) > 5
    with pytest.raises(EngineError, match="no such file"):
        measure_in_subprocess(DECODE, long_trace.with_name("missing"))


def test_the_checker_of_another_python_is_measured(long_trace: Path) -> None:
    """`--beside` gives the other version's result, and says what to do if that Python does not start."""
    other = measure_in_subprocess(CHECK, long_trace, Path(sys.executable))
    assert (other.events, other.accepted) == (1500, True)
    with pytest.raises(EngineError, match="give the path of a Python that has vsync"):
        measure_in_subprocess(CHECK, long_trace, long_trace.with_name("missing"))


def test_ratios_are_of_traces_in_the_same_time() -> None:
    """A hundred traces in 2 s together, and two in 4 s one by one, give a ratio of a hundred."""
    batch = Batch(traces=100, events=10_000, cpu_seconds=4, seconds=2, alone=2, alone_cpu_seconds=6, alone_seconds=4)
    assert batch.ratio == pytest.approx(100)
    assert batch.cpu_ratio == pytest.approx(75)


@pytest.mark.long
def test_steps_of_hypothesis_are_counted() -> None:
    """More examples give more steps."""
    assert 0 < hypothesis_steps(1).count < hypothesis_steps(6).count


@pytest.mark.long
@pytest.mark.java
def test_the_command_measures_what_it_is_asked_for(long_trace: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """Only the named parts are measured, and the JSON has their ratios."""
    arguments = ["--traces", "2", "--trace-events", "10", "--alone", "1", "--trace", str(long_trace)]
    assert main(["dev", "bench", "--json", "tlc", "checker", *arguments]) == 0
    told = json.loads(capsys.readouterr().out)
    assert told["judge"]["decoding"]["events"] == 1500
    assert told["judge"]["ratio"] > 0
    assert (told["tlc"]["traces"], told["tlc"]["events"], told["tlc"]["alone"]) == (2, 20, 1)
    assert "simulate" not in told
    assert "hypothesis" not in told


@pytest.mark.long
def test_a_long_trace_that_breaks_a_guarantee_is_not_measured(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """A trace that breaks a guarantee is refused, because a slower check would be measured."""
    path = tmp_path / "bad.jsonl"
    with TraceWriter(path, Header()) as writer:
        writer.write({"event": "install", "process": "p", "view": {"id": 1, "members": ["q"]}})
    assert main(["dev", "bench", "checker", "--trace", str(path)]) == 2
    assert "violates a guarantee" in capsys.readouterr().err


@pytest.mark.long
def test_each_measured_command_reaches_the_verdict_that_its_row_names(tmp_path: Path, monkeypatch) -> None:
    """A command that ended early with an error would look fast."""
    monkeypatch.chdir(tmp_path)
    for command, _, words in _cases(tmp_path, 700):
        expected = 2 if "without moves" in command else int("swapped" in command or "nobody" in command)
        assert main(words.split()) == expected, words
    measured = _cost(Path(sys.executable), "check swapped.jsonl", tmp_path)
    assert measured.exit_code == 1
    assert measured.peak_mb > 5
