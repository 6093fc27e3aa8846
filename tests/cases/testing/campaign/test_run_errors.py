"""A run on whole nodes reports each error as what it is, and leaves a trace that repeats it."""

import asyncio
from pathlib import Path

import pytest

from vsync import StorageError
from vsync.errors import LocalProtocolError
from vsync.node import Group, Refused
from vsync.site import Site
from vsync.testing.campaign.configuration import NodeConfiguration, scripted
from vsync.testing.campaign.group_calls import GroupCalls
from vsync.testing.campaign.run import run_nodes
from vsync.testing.campaign.seeds import campaign_run, replay_trace
from vsync.traces.format import open_trace


async def fail(kind: type[Exception]) -> None:
    raise kind("planted")


@pytest.mark.parametrize("kind", [ValueError, LocalProtocolError])
@pytest.mark.parametrize("in_a_node", [False, True])
def test_an_error_of_a_task_that_nobody_awaits_fails_the_run(kind: type[Exception], in_a_node: bool) -> None:
    """That does not depend on whether the task is ever collected."""
    kept = []

    async def script(run) -> None:
        kept.append(run.cluster.run_at(1, fail(kind)) if in_a_node else asyncio.create_task(fail(kind)))
        await asyncio.sleep(0.1)

    assert "planted" in run_nodes(scripted(), 0, script).run.failure


def test_a_node_that_refuses_a_flush_does_not_count_as_working(monkeypatch: pytest.MonkeyPatch) -> None:
    """After the faults, each node has to complete one."""
    monkeypatch.setattr(Group, "flush", lambda self: fail(Refused))
    assert "planted" in run_nodes(NodeConfiguration(), 0).run.failure


def test_a_timeout_inside_a_script_is_not_taken_for_its_time_limit() -> None:
    """The report has the error itself."""
    assert "planted" in run_nodes(scripted(), 0, lambda run: fail(TimeoutError)).run.failure


def test_a_run_that_fails_before_its_first_event_can_be_replayed(tmp_path: Path, monkeypatch) -> None:
    """Its trace is only a header."""
    monkeypatch.setattr(Site, "__init__", lambda *_, **__: 1 / 0)
    run = campaign_run(1, sample=None, twice=False, all_steps=False, keep=tmp_path)
    with open_trace(run.trace) as reader:
        again, difference = replay_trace(reader)
    assert (again.run.failure, difference) == (run.failure, None)


def test_the_calls_of_groups_end_when_their_node_cannot_store_its_vote() -> None:
    """They open process after process. If they went on, a node that has stopped would count as working."""

    async def script(run) -> None:
        async def work() -> None:
            with pytest.raises(StorageError, match="planted"):
                await asyncio.wait_for(GroupCalls(run.faults.progress).main(run.cluster.nodes[3]), 5)

        run.faults.progress.premises.slow([3])
        working = run.cluster.run_at(3, work())
        await asyncio.sleep(1)
        with run.cluster.sites[3].supervisor.storing():
            raise StorageError("planted")
        await working

    assert run_nodes(scripted(), 0, script).run.failure.endswith("a node logs: stopping the node")
