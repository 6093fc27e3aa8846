"""`vsync dev campaign`: its report, and its check that runs are deterministic."""

import re
from pathlib import Path
from typing import Any

import pytest

from support.command_line import CommandLine
from vsync.errors import EngineError
from vsync.sim.world import World


def test_a_campaign_reports_its_rate_and_makes_runs_twice(vsync: CommandLine, tmp_path: Path) -> None:
    """A campaign reports its speed, and how many runs were made twice."""
    assert vsync("dev", "campaign", "--runs", "6", "--twice", "3", "--keep", tmp_path / "kept", "--json") == 0
    (campaign,) = vsync.json["campaigns"]
    assert (campaign["runs"], campaign["twice"]) == (6, 2)
    assert vsync.json["runs_per_second"] > 0
    assert not (tmp_path / "kept").exists()


def test_a_campaign_finds_a_run_that_is_not_the_same_twice(
    vsync: CommandLine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A run that differs when it is repeated gives exit code 1 and the first line that differs."""
    calls = iter(range(10**9))
    original = World._event

    def numbered(self: World, event: str, process: Any, **fields: Any) -> None:
        original(self, event, process, **fields, call=next(calls))

    monkeypatch.setattr(World, "_event", numbered)
    assert vsync("dev", "campaign", "--runs", "1", "--twice", "1", "--cores", "1", "--keep", tmp_path / "kept") == 1
    assert "the same seed gives two runs that differ from line" in vsync.out


@pytest.mark.long
def test_the_printed_command_repeats_a_failure_that_no_trace_shows(
    vsync: CommandLine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A replay does not check that a run settles."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("vsync.sim.quiescence._unfinished", lambda world: "planted")
    assert vsync("dev", "campaign", "--seed", "3", "--runs", "1", "--cores", "1") == 1
    (typed,) = re.findall(r"vsync (.*?)\s+reproduces it", vsync.out)
    assert vsync(*typed.split(), "--cores", "1") == 1
    assert "(seeds 3 to 3) fails" in vsync.out


def test_failing_runs_are_reported_even_if_tlc_cannot_run(
    vsync: CommandLine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The first run is a sample, and the second fails."""

    def without_java(*_: object, **__: object) -> None:
        raise EngineError("Java is missing")

    monkeypatch.setattr("vsync.cli.simulation.campaigns.checked_by_spec", without_java)
    monkeypatch.setattr("vsync.sim.campaign._nondeterminism", lambda configuration, seed: "planted" * seed)
    assert (
        vsync("dev", "campaign", "--runs=2", "--sample=1", "--twice=1", "--cores=1", "--keep", tmp_path, "--json") == 1
    )
    unchecked, failure = vsync.json["problems"]
    assert "Java is missing" in unchecked
    assert "planted" in failure


def test_runs_on_nodes_that_differ_are_not_called_the_same(
    vsync: CommandLine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The totals agree with the failures above them."""
    notes = iter(range(10**9))
    monkeypatch.setattr("vsync.testing.campaign.run._NodeRun._note", lambda run, _: run.timeline.append(next(notes)))
    assert vsync("dev", "campaign", "--nodes", "--workload=cohorts", "--runs=1", "--cores=1", "--keep", tmp_path) == 1
    assert "1 run made twice." in vsync.out
