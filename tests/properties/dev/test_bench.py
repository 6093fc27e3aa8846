"""`vsync bench` measures what it says: the traces are legal and of the right length, in separate processes."""

from __future__ import annotations

import json
import sys
from pathlib import Path

import pytest

from support.sample_traces import read
from vsync.check.checker import check_events, check_file
from vsync.check.results import Status
from vsync.cli import main
from vsync.dev.bench import machines
from vsync.dev.bench.alone import CHECK, DECODE, measure_in_subprocess
from vsync.dev.bench.long_trace import write_long_trace
from vsync.dev.bench.machines import Load, carried_beside, carried_here
from vsync.dev.bench.measures import Batch, hypothesis_steps
from vsync.errors import EngineError
from vsync.traces.format import Header
from vsync.traces.writer import TraceWriter


@pytest.fixture(scope="module")
def long_trace(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("bench") / "long.jsonl"
    write_long_trace(path, 1500)
    return path


def test_the_long_trace_is_legal_and_exercises_most_guarantees(long_trace: Path) -> None:
    """The long trace has the right number of events, and violates no guarantee."""
    check_result = check_file(long_trace)
    assert check_result.counts.events == 1500
    assert check_result.counts.groups >= 6
    assert check_result.violations == check_events(read(long_trace)).violations == ()
    assert len(check_result.with_status(Status.HELD)) >= 22


def test_a_process_of_its_own_says_what_it_took(long_trace: Path) -> None:
    """Decoding and checking read all events. Only checking gives a verdict, and a bad file is an error."""
    decoding, checking = measure_in_subprocess(DECODE, long_trace), measure_in_subprocess(CHECK, long_trace)
    assert decoding.events == checking.events == 1500
    assert (decoding.accepted, checking.accepted) == (None, True)
    assert min(decoding.peak_mb, checking.peak_mb) > 5
    with pytest.raises(EngineError, match="no such file"):
        measure_in_subprocess(DECODE, long_trace.with_name("missing"))


def test_ratios_are_of_traces_in_the_same_time() -> None:
    """A hundred traces in 2 s together, and two in 4 s one by one, give a ratio of a hundred."""
    batch = Batch(traces=100, events=10_000, cpu_seconds=4, seconds=2, alone=2, alone_cpu_seconds=6, alone_seconds=4)
    assert batch.ratio == pytest.approx(100)
    assert batch.cpu_ratio == pytest.approx(75)


def test_three_sites_deliver_what_one_or_all_of_them_multicast(capsys: pytest.CaptureFixture[str], monkeypatch) -> None:
    """Each load is measured here and in the other environment, which is this one, too; that refuses more than 50."""
    few = [Load(kind=kind, senders=3, size=64, under_way=number) for kind in ("cbcast", "abcast") for number in (2, 60)]
    monkeypatch.setattr(machines, "loads", lambda: few)
    monkeypatch.setattr(machines, "carried_beside", lambda python, load, seconds: carried_here(load, seconds))
    assert main(["dev", "bench", "machines", "--seconds", "1", "--beside", "python", "--json"]) == 0
    found = json.loads(capsys.readouterr().out)["machines"]
    assert [each["under_way"] for each in found] == [2, 60, 2, 60]
    assert all(each["delivered"] > 100 and each["ratio"] > 0 for each in found)


def test_another_environment_may_have_no_vsync(tmp_path: Path) -> None:
    """The error names the Python that was given."""
    load = Load(kind="abcast", senders=1, size=64, under_way=1)
    with pytest.raises(EngineError, match="does not start"):
        carried_beside(tmp_path / "python", load, 1)
    assert carried_beside(tmp_path / "python", Load(kind="abcast", senders=1, size=64, under_way=51), 1) is None


def test_a_python_is_found_as_a_shell_finds_it(tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch) -> None:
    """A relative path stays one, a link is not followed, and without vsync, one line says what is missing."""
    (tmp_path / "other").symlink_to(sys.executable)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(machines, "loads", lambda: [Load(kind="abcast", senders=1, size=64, under_way=1)])
    asked = []
    monkeypatch.setattr(machines, "carried_beside", lambda python, load, seconds: asked.append(python))
    assert main(["dev", "bench", "machines", "--seconds", "1", "--beside", "./other"]) == 0
    assert asked == [tmp_path / "other"]
    assert main(["dev", "bench", "machines", "--beside", "./missing"]) > 1
    assert "expected the path of a Python with vsync, or its name; './missing' came" in capsys.readouterr().err


def test_an_environment_without_vsync_is_answered_with_one_line(tmp_path: Path) -> None:
    """The last line of what Python says is enough."""
    bare = tmp_path / "bare"
    bare.write_text(f'#!/bin/sh\nexec {sys.executable} -I -S "$@"\n')
    bare.chmod(0o755)
    with pytest.raises(EngineError, match=r"it ended with: ModuleNotFoundError: No module named 'vsync'$"):
        carried_beside(bare, Load(kind="abcast", senders=1, size=64, under_way=1), 1)


def test_steps_of_hypothesis_are_counted() -> None:
    """More examples give more steps."""
    assert 0 < hypothesis_steps(1).count < hypothesis_steps(6).count


def test_the_command_measures_what_it_is_asked_for(long_trace: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """Only the named parts are measured, and the JSON has their ratios."""
    arguments = ["--traces", "2", "--trace-events", "10", "--alone", "1", "--trace", str(long_trace)]
    assert main(["bench", "--json", "--only", "tlc", "judge", *arguments]) == 0
    told = json.loads(capsys.readouterr().out)
    assert told["judge"]["decoding"]["events"] == 1500
    assert told["judge"]["ratio"] > 0
    assert (told["tlc"]["traces"], told["tlc"]["events"], told["tlc"]["alone"]) == (2, 20, 1)
    assert "simulate" not in told
    assert "hypothesis" not in told


def test_a_long_trace_that_breaks_a_guarantee_is_not_measured(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """A trace that breaks a guarantee is refused, because a slower check would be measured."""
    path = tmp_path / "bad.jsonl"
    with TraceWriter(path, Header()) as writer:
        writer.write({"event": "install", "process": "p", "view": {"id": 1, "members": ["q"]}})
    assert main(["bench", "--only", "judge", "--trace", str(path)]) == 2
    assert "breaks a guarantee" in capsys.readouterr().err
