"""`vsync dev tools`: its workloads pass, find the planted bugs of the tools, and take steps that TLC allows."""

import asyncio
import contextlib
import json
import re
from functools import partial

import pytest

from vsync import tools
from vsync.cli import main
from vsync.jobs.runner import first_failure
from vsync.locate import spec_file
from vsync.testing import simulate
from vsync_dev.tools.campaign import SIMULATED, forbidden, run_workload
from vsync_dev.tools.mutants import MUTANTS
from vsync_dev.tools.steps import recorded


def test_the_command_reports_counts_and_refuses_unknown_workloads(capsys) -> None:
    """One run of one workload."""
    assert main(["dev", "tools", "semaphores", "--runs", "1", "--json"]) == 0
    report = json.loads(capsys.readouterr().out)
    assert (report["trials"]["semaphores"]["runs"], report["failures"]) == (1, [])
    assert report["trials"]["semaphores"]["grants"] >= 9
    assert main(["dev", "tools", "semaphore"]) == 2
    assert "unknown workload 'semaphore'" in capsys.readouterr().err


@pytest.mark.parametrize("name", [*SIMULATED, pytest.param("live6", marks=pytest.mark.sockets)])
def test_a_short_campaign_passes(name: str) -> None:
    """No run fails."""
    assert main(["dev", "tools", name, "--runs", "2" if name in SIMULATED else "1"]) == 0


@pytest.mark.parametrize("name", MUTANTS)
def test_a_campaign_finds_each_planted_bug(name: str) -> None:
    """The failure says what is wrong."""
    mutant = MUTANTS[name]
    runs = [(mutant.search, seed) for seed in range(400)]
    with mutant.applied():
        assert first_failure(run_workload, runs, lambda run: mutant.killer in run.failure)


async def withdraws_a_request(node) -> None:
    """A reader waits behind a writer that gives up. No workload does that."""
    store = tools.Store(service := tools.Service(node, "s"), "store")

    async def use(writes: bool, seconds: float) -> None:
        async with store.transaction() as transaction:
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(transaction.get("k", for_update=writes), seconds)
            await asyncio.sleep(2)

    async with service:
        await asyncio.gather(use(False, 2), use(True, 1), use(False, 2))


@pytest.mark.java
def test_tlc_allows_the_steps_of_the_tools_and_not_those_of_broken_ones() -> None:
    """Each action of TraceTools is taken, and each of four bugs takes a step that TLC rejects."""
    record = partial(run_workload, record_steps=True)
    actions = set(re.findall(r'"(\w+!\w+)"', spec_file("TraceTools.tla").read_text()))
    with recorded() as right:
        simulate(withdraws_a_request, nodes=1)
    for seed in range(200):
        right.update(*(record((name, seed)).steps for name in ("cohorts", "semaphores", "bank", "migration")))
        if (taken := {json.loads(step)["action"] for step in right}) == actions and seed >= 3:
            break
    assert taken == actions

    def steps_until_a_failure(name: str) -> set[str]:
        steps = set[str]()
        with MUTANTS[name].applied():
            runs = [(MUTANTS[name].search, seed) for seed in range(400)]
            first_failure(record, runs, lambda run: steps.update(run.steps) or run.failure)
        return steps

    names = "gives_up_at_the_first_failure last_come_first_served a_child_frees_its_locks a_successor_joins_as_usual"
    wrong = [*map(steps_until_a_failure, names.split())]
    rejected = set(forbidden(right.union(*wrong)))
    assert not rejected & right
    assert [bool(rejected & each) for each in wrong] == [True] * 4
