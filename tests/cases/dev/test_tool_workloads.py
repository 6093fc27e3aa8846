"""`vsync dev tools`: its workloads pass, find the planted bugs of the tools, and take steps that TLC allows."""

import asyncio
import contextlib
import itertools
import json
from functools import partial

import pytest

from support.effort import runs, sample, seed
from vsync import tools
from vsync.cli import main
from vsync.jobs.runner import first_failure
from vsync.testing.campaign.configuration import scripted
from vsync.testing.campaign.run import run_nodes
from vsync.testing.campaign.script import wait_for_members
from vsync.testing.campaign.script_mutants import SCRIPT_MUTANTS as MUTANTS
from vsync_dev.tools.campaign import SIMULATED, forbidden, run_workload


def runs_for(mutant: str) -> list[tuple[str, int]]:
    return [(MUTANTS[mutant].search, number) for number in range(400)]


def test_the_command_reports_counts_and_refuses_unknown_workloads(capsys) -> None:
    """One run of one workload."""
    assert main(["dev", "tools", "semaphores", "--runs", "1", "--json"]) == 0
    report = json.loads(capsys.readouterr().out)
    assert (report["trials"]["semaphores"]["runs"], report["failures"]) == (1, [])
    assert report["trials"]["semaphores"]["grants"] >= 9
    assert main(["dev", "tools", "semaphore"]) == 2
    assert "unknown workload 'semaphore'" in capsys.readouterr().err


@pytest.mark.parametrize(
    "name",
    [
        *sample(SIMULATED, "cohorts-cut", "bank-cut"),
        pytest.param("live6", marks=[pytest.mark.sockets, pytest.mark.long]),
        pytest.param("live1", marks=pytest.mark.sockets),
    ],
)
def test_a_short_campaign_passes(name: str) -> None:
    """No run fails."""
    assert main(["dev", "tools", name, f"--seed={seed()}", f"--runs={runs(1, 3) if name in SIMULATED else 1}"]) == 0


@pytest.mark.parametrize("name", sample(MUTANTS, "the_oldest_coordinates"))
def test_a_campaign_finds_each_planted_bug(name: str) -> None:
    """The failure says what is wrong. The seeds are fixed, so that no search can miss its bug by chance."""
    mutant = MUTANTS[name]
    with mutant.applied():
        assert first_failure(run_workload, runs_for(name), lambda run: mutant.killer in run.failure)


def test_a_script_is_a_workload_of_the_campaign(tmp_path, capsys) -> None:
    """Its failing run is kept, and can be repeated from the trace. It takes no other faults than its own."""
    words = ["--nodes", "--workload", "cohorts", "--mutant", "the_oldest_coordinates"]
    assert main(["dev", "campaign", *words, "--runs", "50", "--cores", "1", "--keep", str(tmp_path), "--json"]) == 1
    (failure,) = json.loads(capsys.readouterr().out)["campaigns"][0]["failures"]
    assert main(["replay", failure["trace"], "--json"]) == 1
    assert "out of turn" in json.loads(capsys.readouterr().out)["failure"]["sentence"]
    assert main(["simulate", *words, "--fault", "pause"]) == 2
    assert "its own faults" in capsys.readouterr().err


@pytest.mark.parametrize(("bug", "words"), [("raises", "a node logs"), ("diverges", "different results")])
def test_a_script_fails_for_what_an_application_could_ignore(bug: str, words: str) -> None:
    """An entry raises, or an update has different results at the members."""

    class Rank:
        def update(self, change: None) -> int:
            return next(numbers)

        read, checkpoint, restore = update, lambda self: [], lambda self, chunks: None

    async def serve(node) -> None:
        service = tools.Service(node, "s", in_memory=True)
        service.entry(lambda request: 1 / 0, name="raises")
        item = tools.Replicated(service, "item", Rank)
        async with service:
            await wait_for_members(node, "s", 3)
            with contextlib.suppress(Exception):
                await (service.call("raises") if bug == "raises" else item.update(None))
            await asyncio.Event().wait()

    async def script(run) -> None:
        run.start(serve)
        await asyncio.sleep(1)

    numbers = itertools.count()
    assert words in run_nodes(scripted(), 0, script).run.failure


@pytest.mark.long
@pytest.mark.java
def test_the_command_lets_tlc_check_the_steps(capsys) -> None:
    assert main(["dev", "tools", "semaphores", "--runs", "1", "--spec", "--json"]) == 0
    assert json.loads(capsys.readouterr().out)["steps"] > 3


@pytest.mark.long
@pytest.mark.java
def test_tlc_allows_the_steps_of_the_tools_and_not_those_of_broken_ones() -> None:
    """Each of four bugs takes a step that TLC rejects. `test_tool_steps` has the inputs that no workload makes."""
    record = partial(run_workload, record_steps=True)
    workloads = itertools.product(("cohorts", "semaphores", "bank", "migration"), range(runs(2, 8)))
    right = set().union(*(record(each).steps for each in workloads))
    assert any("CoordinatorCohort!Unanswered" in step for step in right)

    def steps_until_a_failure(name: str) -> set[str]:
        steps = set[str]()
        with MUTANTS[name].applied():
            first_failure(record, runs_for(name), lambda run: steps.update(run.steps) or run.failure)
        return steps

    names = "gives_up_at_the_first_failure last_come_first_served a_child_frees_its_locks a_successor_joins_as_usual"
    wrong = [*map(steps_until_a_failure, names.split())]
    rejected = set(forbidden(right.union(*wrong)))
    assert not rejected & right
    assert [bool(rejected & each) for each in wrong] == [True] * 4
