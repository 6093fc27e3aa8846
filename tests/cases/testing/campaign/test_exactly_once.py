"""Holders with no retry code end with the exact sum under faults; and the checks notice each way to break that."""

import json
from random import Random

import pytest

from cases.testing.campaign.test_workloads import verdicts
from support.effort import seeds
from vsync.cli import main
from vsync.testing.campaign.configuration import NodeConfiguration, node_configuration_for
from vsync.testing.campaign.run import run_nodes
from vsync.testing.campaign.workloads.exactly_once import new_amount

A, B, LOST, ALSO_LOST = (new_amount(Random(seed)) for seed in range(4))
SUM, ORDER, SURVIVAL = "exactly-once writes", "order of results", "survival of sessions"


def violations(*rows) -> set[str]:
    return verdicts("exactly-once", *rows) - {"progress"}


def calls(*pairs, first=1):
    """One call after the other, each with its amount or None for a read, and its result or None."""
    for time, (amount, value) in enumerate(pairs, start=first):
        yield time, None if value is None else time + 0.5, "n1/0", "add" if amount else "read", amount, value


def at(time, node, action):
    return time, time, f"n{node}/0", action, None, 0


def partition(nodes, start, end):
    return start, end, "driver", "partition", nodes, None


@pytest.mark.parametrize("applied", [0, LOST, ALSO_LOST, LOST + ALSO_LOST])
def test_a_call_of_a_lost_session_may_or_may_not_be_applied(applied: int) -> None:
    assert not violations(*calls((A, A), (None, A), (LOST, None), (ALSO_LOST, None), (B, A + applied + B)))


@pytest.mark.parametrize(
    ("pairs", "violated"),
    [
        ([(A, A), (LOST, None), (B, 2 * A + B)], SUM),
        ([(LOST, None), (A, LOST + A), (B, 2 * LOST + A + B)], SUM),
        ([(A, A), (B, B)], SUM),
        ([(A, A + LOST + ALSO_LOST), (LOST, None), (ALSO_LOST, None)], SUM),
        ([(A, A), (None, 0)], ORDER),
        ([(A, A + B), (B, B)], ORDER),
    ],
)
def test_a_wrong_sum_or_order_is_reported(pairs, violated: str) -> None:
    """A write that is applied twice cannot pass for one of a lost session."""
    assert violated in violations(*calls(*pairs))


@pytest.mark.parametrize(
    ("rows", "is_excused"),
    [
        ([partition([1], 2, 14)], True),
        ([partition([2, 3], 2, 14)], True),
        ([partition([1], 2, 5), partition([1], 6, 9)], True),
        ([], False),
        ([partition([2], 2, 14)], False),
        ([partition([1, 2, 3], 2, 4)], False),
        ([partition([1], 2, 5), at(5.5, 1, "read"), partition([1], 6, 9)], False),
        ([partition([1], 2, 14), at(14.5, 1, "read")], False),
    ],
)
def test_only_a_long_disturbance_of_its_node_or_the_majority_may_lose_a_session(rows, is_excused) -> None:
    """Faults add up, unless the session has worked between them."""
    working = [at(1, 1, "open"), *(at(1.5, node, "read") for node in (1, 2, 3))]
    closed = [at(1.7, node, "close") for node in (2, 3)]
    assert violations(*working, *closed, *rows, at(15, 1, "lose")) == (set() if is_excused else {SURVIVAL})


@pytest.mark.parametrize(("nodes", "expected"), [([1, 2, 3], set()), ([3], {SUM, ORDER})])
def test_a_service_without_a_log_may_lose_the_sum_only_with_all_its_members(nodes, expected) -> None:
    crash = 3, 4, "driver", "crash", nodes, None
    rows = at(0.5, 1, "create"), *calls((A + B, A + B)), crash, at(5, 1, "create"), *calls((B, B), first=6)
    assert violations(*rows) == expected


def test_a_holder_must_not_notice_an_exclusion() -> None:
    assert violations(partition([1], 2, 4), at(5, 1, "excluded")) == {"errors of holders"}


@pytest.mark.long
@pytest.mark.parametrize("seed", seeds(1, 12))
def test_the_sum_is_exact_in_random_runs(seed: int) -> None:
    assert run_nodes(node_configuration_for(seed, "exactly-once"), seed).run.failure == ""


@pytest.mark.long
def test_sessions_ride_out_restarts_of_daemons_and_a_partition() -> None:
    faults = ("daemon_crash", "daemon_crash"), ("isolation",)
    configuration = NodeConfiguration(workload="exactly-once", daemons=True, directories=True, faults=faults)
    assert run_nodes(configuration, 0).run.failure == ""


def test_a_change_of_the_list_of_nodes_is_refused(capsys) -> None:
    """A campaign that has chosen only the fault draws another workload."""
    assert main(["simulate", "--nodes", "--workload", "exactly-once", "--fault", "growth"]) == 2
    assert "needs a fixed list of nodes" in capsys.readouterr().err
    assert "exactly-once" not in {node_configuration_for(seed, fault="growth").workload for seed in range(100)}


@pytest.mark.sockets
@pytest.mark.long
def test_real_processes_show_a_planted_bug(monkeypatch, capsys) -> None:
    """The first partition that outlasts the lease loses the session. Only one in ten is long enough to excuse that."""
    monkeypatch.setattr("vsync_dev.live.faults.KINDS", ())
    monkeypatch.setattr("vsync_dev.live.faults.NETWORK_KINDS", ("deaf",))
    words = ["--proxies", "--faults", "4", "--workload", "exactly-once", "--mutant", "sessions_end_with_the_lease"]
    assert main(["dev", "faults", *words, "--json"]) == 1
    assert f"{SURVIVAL} is violated" in "".join(json.loads(capsys.readouterr().out)["slow"])
