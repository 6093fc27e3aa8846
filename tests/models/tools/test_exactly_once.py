"""Holders with no retry code end with the exact sum under faults; and the oracle notices each way to break that."""

import asyncio
from random import Random

import pytest

from vsync.testing.failures import without_warnings
from vsync_dev.exactly_once.__main__ import main
from vsync_dev.exactly_once.experiment import Experiment
from vsync_dev.exactly_once.ledger import Called, Ended, Ledger, Opened, Returned, new_amount
from vsync_dev.exactly_once.machine import ExactlyOnceSearch
from vsync_dev.exactly_once.mutants import MUTANTS

A, B, LOST, ALSO_LOST = (new_amount(Random(seed)) for seed in range(4))


def ledger_with(*calls: tuple[int, int | None]) -> Ledger:
    """One call after the other, each with its amount, and its result or None."""
    ledger = Ledger(nodes=3)
    for time, (amount, value) in enumerate(calls):
        ledger.note(Called(f"c{time}", "s", amount, time))
        if value is not None:
            ledger.note(Returned(f"c{time}", value, time + 0.5))
    return ledger


@pytest.mark.parametrize("applied", [0, LOST, ALSO_LOST, LOST + ALSO_LOST])
def test_a_call_of_a_lost_session_may_or_may_not_be_applied(applied: int) -> None:
    ledger_with((A, A), (0, A), (LOST, None), (ALSO_LOST, None), (B, A + applied + B)).check_sum()


@pytest.mark.parametrize(
    ("calls", "problem"),
    [
        ([(A, A), (LOST, None), (B, 2 * A + B)], "the write c0 was applied twice"),
        ([(LOST, None), (A, LOST + A), (B, 2 * LOST + A + B)], "the write c0 was applied twice"),
        ([(A, A), (B, B)], "lacks a write"),
        ([(A, A), (0, 0)], "c1 has returned less than the earlier call c0"),
        ([(A, A + B), (B, B)], "c1 has returned less than the earlier call c0"),
        ([(A, A + LOST + ALSO_LOST), (LOST, None), (ALSO_LOST, None)], "2 writes that nobody has made"),
    ],
)
def test_the_ledger_rejects_a_wrong_sum_or_order(calls, problem: str) -> None:
    """A write that is applied twice cannot pass for one of a lost session."""
    with pytest.raises(AssertionError, match=problem):
        ledger_with(*calls).check_sum()


@pytest.mark.parametrize(
    ("nodes", "seconds", "is_excused"), [([1], 12, True), ([2, 3], 12, True), ([2], 12, False), ([1, 2, 3], 2, False)]
)
def test_only_a_long_fault_of_its_node_or_the_majority_may_lose_a_session(nodes, seconds, is_excused) -> None:
    ledger = Ledger(nodes=3)
    ledger.note(Opened("s", 1, 0))
    ledger.fault_begins("partition", nodes, 1)
    ledger.fault_ends(1 + seconds)
    try:
        ledger.note(Ended("s", 14, loss="it has expired"))
    except AssertionError:
        assert not is_excused
    else:
        assert is_excused


def test_the_sum_is_exact_in_a_few_random_runs(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["simulated", "--runs=1", "--faults=2"]) == 0
    assert "1 runs hold, 0 fail" in capsys.readouterr().out


def blip_and_total_failure() -> None:
    with without_warnings(), ExactlyOnceSearch() as state:
        state.reseed(members=2, daemons=True)
        state.fail_service(how="daemon")
        state.blip(3, how="in")


def test_sessions_ride_out_a_total_failure_and_a_blip() -> None:
    blip_and_total_failure()


@pytest.mark.parametrize("name", MUTANTS)
def test_the_same_faults_find_each_mutant(name: str) -> None:
    with MUTANTS[name].applied(), pytest.raises(AssertionError, match=MUTANTS[name].killer):
        blip_and_total_failure()


@pytest.mark.sockets
def test_real_processes_end_with_the_exact_sum(tmp_path) -> None:
    experiment = Experiment(tmp_path, seed=0)
    asyncio.run(experiment.run(partitions=1))
    assert experiment.ledger.counts["calls in flight at a fault of their node"] > 0
