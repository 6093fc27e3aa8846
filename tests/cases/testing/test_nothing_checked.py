"""A simulation, a search or a machine passes only if it has checked something."""

import asyncio
import contextlib

import pytest
from hypothesis import settings
from hypothesis.stateful import invariant, rule

from vsync.testing import COUNTER, History, Undecided, check_linearizable, check_mutual_exclusion, search, simulate
from vsync.testing.nodes_machine import NodesMachine

FEW_RUNS = settings(max_examples=2, stateful_step_count=1, derandomize=True)


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


async def returns(*_) -> None:
    pass


async def hangs(*_) -> None:
    await asyncio.Event().wait()


async def hangs_until_it_is_killed(*_) -> None:
    with contextlib.suppress(asyncio.CancelledError):
        await hangs()


# -- simulate -----------------------------------------------------------------------------------


@pytest.mark.parametrize("main", [hangs, hangs_until_it_is_killed])
def test_a_simulation_without_a_time_or_faults_fails_if_no_main_returns(main) -> None:
    """The test can only be waiting for ``main``."""
    with pytest.raises(TimeoutError, match=r"main has not returned at any node after 60 s.* pass seconds="):
        simulate(main, nodes=1)


@pytest.mark.parametrize("arguments", [{"seconds": 60}, {"faults": returns}])
def test_a_simulation_with_a_time_or_faults_may_run_a_server(arguments) -> None:
    assert simulate(hangs, nodes=1, **arguments).results == {}


def test_one_main_that_returns_is_enough() -> None:
    """The others may be its servers."""
    assert simulate(lambda node: returns() if node.number == 1 else hangs(), nodes=2).results == {1: None}


def test_the_assertion_for_which_main_waits_in_vain_is_reported_first() -> None:
    async def audit() -> None:
        raise AssertionError("overdrawn")

    async def main(node) -> None:
        await asyncio.wait([asyncio.create_task(each()) for each in (audit, hangs)])

    with pytest.raises(AssertionError, match="overdrawn"):
        simulate(main, nodes=1)


# -- search -------------------------------------------------------------------------------------


def test_a_search_needs_states_or_at_end_or_a_main_that_returns(capsys) -> None:
    with pytest.raises(Undecided, match=r"compared no states.* waiting at test_nothing_checked.py:\d+.* at_end="):
        search(hangs, runs=1, faults=0)
    assert "passed" not in capsys.readouterr().err
    search(hangs, runs=1, faults=0, at_end=id)
    search(returns, runs=1, faults=0)


@pytest.mark.parametrize("nodes", [1, 2])
def test_a_search_that_is_too_small_for_its_faults_is_undecided(nodes: int) -> None:
    """It passes if it asks for none, or names them."""
    with pytest.raises(Undecided, match=r"injected no fault.* faults=0"):
        search(returns, nodes=nodes, runs=1)
    search(returns, nodes=nodes, runs=1, faults=0)
    search(returns, nodes=nodes, schedule=[("crash", 1, 0, 0.1)], directories=True)


def check_a_counter_and_a_misnamed_lock(*_) -> None:
    history = History()
    history.invoke(1, "add", 1).ok(1)
    check_linearizable(history, COUNTER).require()
    history.invoke(1, "lock").ok()
    check_mutual_exclusion(history).require()


@pytest.mark.parametrize("arguments", [{"runs": 2, "faults": 0}, {"schedule": []}])
def test_a_success_for_one_checker_does_not_count_for_another(arguments) -> None:
    with pytest.raises(Undecided, match=r"^no run has checked mutual exclusion.* record 'acquire'$"):
        search(returns, nodes=1, at_end=check_a_counter_and_a_misnamed_lock, **arguments)


# -- NodesMachine -------------------------------------------------------------------------------


def machine_with(at_end) -> type[NodesMachine]:
    return type("Machine", (NodesMachine,), {"nodes": 1, "faults": (), "main": returns, "at_end": at_end})


def check_an_addition(*, succeeds: bool) -> None:
    operation = (history := History()).invoke(1, "add", 1)
    if succeeds:
        operation.ok(1)
    check_linearizable(history, COUNTER).require()


def test_a_machine_in_whose_histories_nothing_succeeds_is_undecided() -> None:
    """So is a scripted run."""
    machine = machine_with(lambda self: check_an_addition(succeeds=False))
    with pytest.raises(Undecided, match="no operation that succeeded"):
        machine.search(FEW_RUNS)
    with pytest.raises(Undecided, match="no operation that succeeded"), machine() as state:
        state.wait(1)


@pytest.mark.parametrize("function", [hangs, hangs_until_it_is_killed])
def test_a_machine_whose_calls_never_return_is_undecided(function) -> None:
    """The assertions after those calls have never run."""
    with pytest.raises(Undecided, match="no call has returned in any run"):
        machine_with(lambda self: self.call(1, function)).search(FEW_RUNS)


def test_a_machine_passes_with_a_call_that_returns_or_with_a_client_that_records_a_success() -> None:
    async def client() -> None:
        check_an_addition(succeeds=True)
        await hangs()

    machine_with(lambda self: self.call(1, returns)).search(FEW_RUNS)
    machine_with(lambda self: self.call(1, client)).search(FEW_RUNS)


def search_a_machine(main, **methods) -> None:
    type("Machine", (NodesMachine,), {"nodes": 1, "faults": ("crash",), "main": main, **methods}).search(FEW_RUNS)


@pytest.mark.parametrize("main", [hangs, hangs_until_it_is_killed])
def test_a_machine_with_only_a_main_that_never_returns_is_undecided(main) -> None:
    with pytest.raises(Undecided, match=r"checked nothing.* an invariant or at_end"):
        search_a_machine(main)


def test_a_machine_passes_with_a_rule_or_an_invariant_or_at_end_or_a_main_that_returns() -> None:
    search_a_machine(hangs, look=rule()(lambda self: None))
    search_a_machine(hangs, look=invariant()(lambda self: None))
    search_a_machine(hangs, at_end=lambda self: None)
    search_a_machine(returns, faults=())
