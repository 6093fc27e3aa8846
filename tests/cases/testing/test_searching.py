"""`search` passes a correct application, and reduces the failing run of a wrong one."""

from __future__ import annotations

import asyncio
import contextlib
import json

import pytest

import vsync
from support import effort
from vsync import tools
from vsync.cli import main
from vsync.errors import InputError
from vsync.learn.examples.cars import Sold
from vsync.testing import (
    COUNTER,
    History,
    HistoryViolation,
    ReplicasDiffer,
    Undecided,
    check_linearizable,
    search,
    simulate,
)


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def seller(kind: str, state=Sold):
    async def sell(node):
        async with node.join("cars", state=(sold := state()), messages=int) as group:
            async for event in group:
                if isinstance(event, vsync.Message):
                    await asyncio.sleep(0.001)
                    sold.append(event.body)
                elif len(event.members) == 3:
                    await getattr(group, kind)(node.number)

    return sell


@pytest.mark.long
def test_a_failing_run_is_reduced_to_the_faults_that_it_needs(tmp_path) -> None:
    """The correct one holds. CBCASTs need no fault to fail, and a state that is not loaded needs one."""

    class Forgetful(Sold):
        def load(self, data):
            self[:] = json.loads(data)[1:]

    search(seller("abcast"), runs=effort.runs(3, 20), seed=effort.seed())
    for wrong, steps in ((seller("cbcast"), 1), (seller("abcast", Forgetful), 2)):
        with pytest.raises(ReplicasDiffer, match=r"installs view \d+ -> .*\|") as caught:
            search(wrong)
        *_, listed, _, where, _ = caught.value.__notes__
        assert len(listed.splitlines()[1:]) == steps
        trace = where.splitlines()[0].split()[-1].replace(".txt.", ".jsonl")
        assert main(["show", trace, "-o", "page.html"]) == 1


def test_members_that_return_are_compared() -> None:
    """Each leaves when it has all three numbers."""

    async def sell(node, kind):
        async with node.join("cars", state=(sold := Sold()), messages=int) as group:
            async for event in group:
                if isinstance(event, vsync.Message):
                    sold.append(event.body)
                elif len(event.members) == 3:
                    await getattr(group, kind)(node.number)
                if len(sold) >= 3:
                    return

    search(lambda node: sell(node, "abcast"), runs=3)
    with pytest.raises(ReplicasDiffer):
        search(lambda node: sell(node, "cbcast"), faults=0)


async def sell_through_node_events(node, kind: str) -> None:
    async with node.join("cars", state=(sold := Sold()), messages=int) as cars:
        async for group, event in node.events():
            assert group is cars
            if isinstance(event, vsync.Message):
                sold.append(event.body)
            elif len(event.members) == 3:
                await getattr(cars, kind)(node.number)


async def sell_in_a_grandchild(node, kind: str) -> None:
    async with node.spawn() as child, child.spawn() as grandchild:
        await seller(kind)(grandchild)


async def sell_in_a_launched_program(node, kind: str) -> None:
    async with tools.Launcher(node, {"sell": seller(kind)}, always=["sell"]):
        await asyncio.Event().wait()


@pytest.mark.parametrize("sell", [sell_through_node_events, sell_in_a_grandchild, sell_in_a_launched_program])
def test_members_are_compared_however_they_start_and_read(sell) -> None:
    """With ABCAST they agree, also after a fault. With CBCAST they do not."""
    search(lambda node: sell(node, "abcast"), runs=1, faults=1, seconds=0.5)
    with pytest.raises(ReplicasDiffer):
        search(lambda node: sell(node, "cbcast"), faults=0, seconds=0.5)


def test_a_wrong_main_and_a_misspelt_argument_are_refused() -> None:
    with pytest.raises(InputError, match="async def"):
        search(lambda node: None, faults=0)
    with pytest.raises(InputError, match="Did you mean 'runs'"):
        search(seller("abcast"), run=1)


def test_at_end_gets_the_results_and_can_fail_the_run() -> None:
    """A condition that returns False fails, too."""

    async def number(node):
        return node.number

    with pytest.raises(AssertionError, match=r"at_end\(\) returned False") as caught:
        search(number, faults=0, at_end=lambda run: run.results != {1: 1, 2: 2, 3: 3})
    assert "1. 3 nodes start (seed=0)" in "".join(caught.value.__notes__)


def test_a_state_whose_save_awaits_is_compared() -> None:
    class Slow(Sold):
        async def save(self):
            await asyncio.sleep(0.01)
            return super().save()

    search(seller("abcast", Slow), runs=2)
    with pytest.raises(ReplicasDiffer):
        search(seller("cbcast", Slow), faults=0)


def test_a_setting_that_the_simulation_replaces_is_not_dropped_in_silence() -> None:
    with pytest.warns(UserWarning, match="'trace' has no effect"):
        simulate(lambda node: asyncio.sleep(0), nodes=1, trace="mine.jsonl")


def test_an_outage_may_last_as_long_as_its_schedule_says(monkeypatch) -> None:
    """The limit for each fault is only for the recovery from it."""
    monkeypatch.setattr("vsync.testing.searching.SECONDS_PER_FAULT", 1)
    search(seller("abcast"), schedule=[("crash", 2, 2, 3)], seconds=0)


@pytest.mark.parametrize(("faults", "printed"), [(0, "seed=0, runs=2"), (1, "schedule=[(")])
def test_the_printed_arguments_repeat_a_failure_although_the_runs_share_a_history(faults: int, printed: str) -> None:
    """The error names that mistake. Here ``at_end`` fails a run by returning a verdict."""

    def failure(**arguments) -> list[str]:
        history = History()

        async def count(node) -> None:
            for total in range(1, 2 + faults):  # with faults, the first run is wrong by itself
                history.record("client", "add", total, key=node.number, result=total)

        with pytest.raises(HistoryViolation) as caught:
            search(count, faults=faults, seconds=0, at_end=lambda _: check_linearizable(history, COUNTER), **arguments)
        return caught.value.__notes__

    notes = failure()
    assert printed in notes[-1]
    assert "operations of an earlier run" in "".join(notes)
    failure(**eval(f"dict({notes[-1].partition(': ')[2]})"))


@pytest.mark.parametrize("successes", [(False, True), (True, False), (False, False)])
def test_a_run_may_have_no_successful_call_but_a_search_without_any_is_undecided(successes) -> None:
    """A fault can cut off every call of a correct application."""
    histories = [History() for _ in successes]

    async def add(node) -> None:
        operation = histories[0].invoke("client", "add", 1)
        if successes[-len(histories)]:
            operation.ok(1)
        check_linearizable(histories[0], COUNTER).require()

    with contextlib.nullcontext() if any(successes) else pytest.raises(Undecided, match="no operation that succeeded"):
        search(add, nodes=1, runs=2, faults=0, at_end=lambda _: check_linearizable(histories.pop(0), COUNTER))
