"""A run is compared with its golden trace by the service events of each process."""

from __future__ import annotations

from pathlib import Path

import attrs
import pytest

from vsync.files.locate import traces_directory
from vsync.sim.replaying.golden import golden_difference, service_events
from vsync.sim.scenario import bundled_scenarios, read_scenario
from vsync.sim.scenario_runner import ScenarioResult, run_scenario


@pytest.fixture(scope="module")
def result() -> ScenarioResult:
    return run_scenario(read_scenario(bundled_scenarios()["flush/join_during_a_flush"]))


@pytest.fixture
def golden(result: ScenarioResult, tmp_path: Path) -> Path:
    return result.write(tmp_path / "golden.jsonl", service_only=True)


@pytest.mark.parametrize("release", ["0.1.0-1", "0.1.0-2"])
def test_the_golden_trace_of_a_release_still_matches(release: str, result: ScenarioResult) -> None:
    """It has moves and protocol steps, which are ignored; its events are not."""
    golden = traces_directory() / "released" / release / "join_during_a_flush.jsonl.gz"
    assert golden_difference(golden, result.lines) == ""
    assert "the run has nothing" in golden_difference(golden, service_events(result.lines)[:-1])


def test_the_order_between_processes_does_not_matter(result: ScenarioResult, golden: Path) -> None:
    """No process can observe it."""
    assert golden_difference(golden, sorted(service_events(result.lines), key=lambda event: event["process"])) == ""


def test_the_order_at_one_process_matters(result: ScenarioResult, golden: Path) -> None:
    """Two deliveries that change places are reported at the line of the first."""
    events = service_events(result.lines)
    one, other = (i for i, each in enumerate(events) if (each["event"], each["process"]) == ("deliver", "1.1.1"))
    events[one], events[other] = events[other], events[one]
    assert f"golden.jsonl at line {one + 2}: the trace has" in golden_difference(golden, events)


def test_a_further_event_of_the_run_is_a_difference(result: ScenarioResult, tmp_path: Path) -> None:
    """It is reported after the last line of the golden trace."""
    events = service_events(result.lines)
    shorter = attrs.evolve(result, lines=tuple(events[:-1])).write(tmp_path / "golden.jsonl")
    assert f"line {len(events) + 1}: the trace has nothing" in golden_difference(shorter, events)
