"""A simulator knows that its logs are whole, so it takes no conflict in them for a pass."""

import asyncio

import pytest

from support.short_logs import CROSSED, trace
from vsync.check import check_events, check_file
from vsync.check.simulated import as_complete, check_simulated
from vsync.sim.scenario_runner import ScenarioResult
from vsync.testing import Undecided, simulate
from vsync.traces.record import record_of


@pytest.mark.parametrize(
    ("logs", "guarantee", "doubt"),
    [
        (CROSSED, "WeakTotalOrder", "WeakTotalOrder"),
        (
            "a 1:ab 2:ab | b 2:ab",
            "AgreementOnSuccessors",
            "correct only if the log of b is cut at the start; --allow gaps accepts that",
        ),
    ],
)
def test_the_logs_of_simulated_nodes_are_complete(tmp_path, logs: str, guarantee: str, doubt: str) -> None:
    path = trace(logs, str(tmp_path / "t.jsonl"))
    assert check_file(path).verdict == f"undecided: {doubt}"
    assert check_simulated(path).verdict == f"violated: {guarantee}"


def test_a_conflict_that_a_gap_leaves_open_is_no_pass(tmp_path, monkeypatch) -> None:
    """Rotation leaves gaps even in the logs of a simulation."""

    async def main(node) -> None:
        pass

    open_result = check_file(trace(CROSSED, str(tmp_path / "t.jsonl")))
    monkeypatch.setattr("vsync.testing.simulation.check_simulated", lambda _: open_result)
    with pytest.raises(Undecided, match="WeakTotalOrder is violated unless"):
        simulate(main, nodes=1)


@pytest.mark.parametrize("power", [True, False])
def test_a_killed_node_logs_its_crash_and_its_end(power: bool) -> None:
    async def main(node) -> None:
        async with node.join("g") as group:
            async for _ in group:
                pass

    async def faults(cluster) -> None:
        await cluster.ready()
        await asyncio.sleep(0.2)
        cluster.crash(1, power=power)

    (result,) = simulate(main, faults=faults, seconds=1).check_results
    assert (result.holds, result.ends_early, result.counts.crashes) == (True, (), 3)


def test_a_conflict_at_the_end_of_a_settled_run_is_a_violation(tmp_path) -> None:
    events = record_of(trace(CROSSED, str(tmp_path / "t.jsonl")))[1].events
    assert as_complete(check_events(events)) == check_events(events, complete=True)


def test_a_scenario_that_ends_in_a_conflict_does_not_hold(tmp_path) -> None:
    events = record_of(trace(CROSSED, str(tmp_path / "t.jsonl")))[1].events
    result = ScenarioResult(scenario=None, lines=(), met=0, unmet=(), check_result=check_events(events))
    (failure,) = result.failures
    assert failure.startswith("WeakTotalOrder is violated unless")


@pytest.mark.parametrize("source", ["vsync simulate", "vsync scenario", "vsync learn", "TLC, MCFlush, AgreementInv"])
def test_the_trace_of_a_simulator_or_a_model_checker_is_not_taken_to_be_cut(tmp_path, source: str) -> None:
    for logs in "a 1:ab 2:ab | b 2:ab", "a 1:a !m m n":
        assert check_file(trace(logs, str(tmp_path / "t.jsonl"), source=source)).violations
