"""A simulation, a search or a machine passes only if it has checked something."""

import asyncio
import contextlib

import pytest
from hypothesis import settings
from hypothesis.stateful import Bundle, invariant, precondition, rule

from vsync import tools
from vsync.check.histories.models import MODELS
from vsync.testing import (
    COUNTER,
    History,
    Undecided,
    check_durable,
    check_linearizable,
    check_mutual_exclusion,
    check_order,
    check_serializable,
    search,
    simulate,
)
from vsync.testing.nodes_machine import NodesMachine

FEW_RUNS = settings(max_examples=2, stateful_step_count=1, derandomize=True)
SOME_RUNS = settings(max_examples=10, stateful_step_count=4, derandomize=True)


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


@pytest.mark.parametrize("faults", [None, returns])
@pytest.mark.parametrize("main", [hangs, hangs_until_it_is_killed])
def test_a_simulation_without_a_time_fails_if_no_main_returns(main, faults) -> None:
    """The test can only be waiting for ``main``."""
    with pytest.raises(TimeoutError, match=r"main has not returned at node 1 after 60 s.* pass seconds="):
        simulate(main, nodes=1, faults=faults)


def test_a_simulation_with_a_time_may_run_a_server() -> None:
    assert simulate(hangs, nodes=1, seconds=60).results == {}


def test_a_simulation_whose_faults_stop_every_node_waits_for_no_main() -> None:
    async def stop(cluster) -> None:
        await asyncio.sleep(1)
        await cluster.stop(1)

    assert simulate(hangs, nodes=1, faults=stop).results == {}


def test_one_main_that_returns_is_not_enough() -> None:
    with pytest.raises(TimeoutError, match="main has not returned at node 2 after"):
        simulate(lambda node: returns() if node.number == 1 else hangs(), nodes=2)


def test_a_main_that_has_returned_before_a_restart_is_not_enough() -> None:
    starts = iter([returns, hangs])

    async def restart(cluster) -> None:
        await asyncio.sleep(1)
        cluster.crash(1)
        cluster.start(1)

    with pytest.raises(TimeoutError, match="main has not returned at node 1 after"):
        simulate(lambda node: next(starts)(), nodes=1, faults=restart)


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
        search_a_machine(hangs, faults=(), look=invariant()(lambda self: self.call(1, function, seconds=0) and None))


def test_a_machine_passes_with_a_call_that_returns_or_with_a_client_that_records_a_success() -> None:
    async def client() -> None:
        check_an_addition(succeeds=True)
        await hangs()

    machine_with(lambda self: self.call(1, returns)).search(FEW_RUNS)
    search_a_machine(hangs, faults=(), look=invariant()(lambda self: self.call(1, client, seconds=0) and None))


def search_a_machine(main, runs=FEW_RUNS, **methods) -> None:
    type("Machine", (NodesMachine,), {"nodes": 1, "faults": ("crash",), "main": main, **methods}).search(runs)


@pytest.mark.parametrize("main", [hangs, hangs_until_it_is_killed])
def test_a_machine_with_only_a_main_that_never_returns_is_undecided(main) -> None:
    with pytest.raises(Undecided, match=r"checked nothing.* an invariant or at_end"):
        search_a_machine(main)


def test_a_machine_passes_with_a_rule_or_an_invariant_or_at_end_or_a_main_that_returns() -> None:
    search_a_machine(hangs, runs=SOME_RUNS, look=rule()(lambda self: None))
    search_a_machine(hangs, look=invariant()(lambda self: None))
    search_a_machine(hangs, at_end=lambda self: None)
    search_a_machine(returns, faults=())


def copy_of_audit():
    def audit(self, job=None) -> None:
        raise AssertionError("overdrawn")

    return audit


@pytest.mark.parametrize(
    "never",
    [
        lambda f: precondition(lambda self: False)(rule()(f)),
        rule(job=Bundle("jobs")),
        lambda f: precondition(lambda self: False)(invariant()(f)),
    ],
)
def test_a_machine_is_undecided_if_one_of_its_rules_has_never_run(never) -> None:
    """That its other checks have run, and that ``main`` has returned, says nothing about this one."""
    with pytest.raises(Undecided, match="no run has called audit, so"):
        search_a_machine(returns, audit=never(copy_of_audit()), look=invariant()(lambda self: None))


def test_a_rule_that_only_at_end_calls_has_run() -> None:
    @precondition(lambda self: False)
    @rule()
    def look(self) -> None:
        pass

    search_a_machine(hangs, look=look, at_end=lambda self: self.look())


async def fails_late() -> None:
    await asyncio.sleep(6)
    raise AssertionError("overdrawn")


@pytest.mark.parametrize(
    ("check", "error", "text"), [(fails_late, AssertionError, "overdrawn"), (hangs, TimeoutError, "at_end has begun")]
)
def test_a_call_that_at_end_has_begun_must_end(check, error, text) -> None:
    """That goes for a scripted run, and for ``search``."""

    async def begins(cluster) -> None:
        cluster.run_at(1, check())

    with pytest.raises(error, match=text), machine_with(lambda self: self.call(1, check))() as state:
        state.call(1, returns)
    with pytest.raises(error, match=text):
        search(hangs, nodes=1, faults=0, runs=1, at_end=begins)


def test_a_call_of_at_end_may_take_longer_than_its_wait() -> None:
    machine_with(lambda self: self.call(1, lambda: asyncio.sleep(6))).search(FEW_RUNS)


def test_a_machine_whose_at_end_only_calls_a_dead_node_is_undecided() -> None:
    def at_end(self) -> None:
        self.crash([1], then=0)
        self.call(1, fails_late)

    with pytest.raises(Undecided, match="no call of at_end has returned"):
        search_a_machine(hangs, faults=(), at_end=at_end, look=invariant()(lambda self: self.call(1, returns) and None))


def test_an_async_at_end_asks_the_service_after_the_faults() -> None:
    async def till(node) -> None:
        tools.Counter(service := tools.Service(node, "till"), "total")
        await service.serve()

    async def at_end(cluster) -> None:
        totals.append(await tools.Counter(tools.Client(cluster.nodes[1], "till"), "total").add(5))
        assert len(totals) == 1, "the second run is wrong"

    totals = []
    search(till, schedule=[("crash", 1, 0.5, 1)], at_end=at_end)
    with pytest.raises(AssertionError, match="the second run is wrong"):
        search(till, schedule=[], at_end=at_end)
    assert totals == [5, 5]


def test_an_async_at_end_must_end_and_may_return_a_verdict() -> None:
    async def is_false(cluster) -> bool:
        return False

    with pytest.raises(TimeoutError, match=r"at_end has not returned after 60 s.* test_nothing_checked.py:\d+"):
        search(hangs, nodes=1, faults=0, runs=1, at_end=hangs)
    with pytest.raises(AssertionError, match="returned False"):
        search(hangs, nodes=1, faults=0, runs=1, at_end=is_false)


# -- Histories ----------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("check", "first", "second"),
    [(check_mutual_exclusion, "acquire", "release"), (check_order, "send", "deliver"), (check_durable, "add", "read")],
)
def test_a_history_holds_only_with_both_of_its_sides(check, first, second) -> None:
    def status(*actions: str) -> str:
        history = History()
        for action in actions:
            history.invoke("a", action, "x").ok(["x"] * (actions[0] == first) if action == "read" else None)
        return check(history).status

    assert status(first, second) == "holds"
    assert status(first, "misnamed") == "undecided"
    assert status("misnamed", second) != "holds"


@pytest.mark.parametrize(
    ("model", "write", "read"), [("register", "write", "read"), ("map", "put", "get"), ("queue", "enqueue", "dequeue")]
)
def test_writes_are_linearizable_only_if_a_read_has_succeeded(vsync, model, write, read) -> None:
    """A store that loses every write, and answers no read, gives the same history."""
    history = History("history.jsonl")
    history.invoke("a", write, "x").ok()
    history.invoke("b", read)
    assert f"no {read!r}" in check_linearizable(history, MODELS[model]).reason
    assert vsync("check", "--model", model, "history.jsonl") == 2
    history.invoke("c", read).ok("x")
    history.close()
    assert check_linearizable(history, MODELS[model])
    assert vsync("check", "--model", model, "history.jsonl") == 0


def test_transactions_are_serializable_only_if_one_that_reads_has_committed() -> None:
    history = History()
    history.invoke("a", "commit", [["write", "x", 1]]).ok()
    history.invoke("b", "commit", [["read", "x", 7]]).fail()
    assert check_serializable(history, strict=True).status == "undecided"
    history.invoke("b", "commit", [["read", "x", 1]]).ok()
    assert check_serializable(history, strict=True)


def test_a_release_under_another_key_shows_no_hold() -> None:
    history = History()
    history.invoke("a", "acquire", key="door").ok(1)
    history.invoke("a", "release").ok()
    assert "of its own process and key" in check_mutual_exclusion(history).reason
