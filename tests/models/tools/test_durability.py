"""The promise of durability, on whole nodes: no acknowledged update is lost, a majority serves, and one node leads."""

import contextlib

import pytest
from hypothesis import settings

from vsync.tools.logs.log import LogFile
from vsync_dev.machines.durability import DurabilitySearch

pytestmark = pytest.mark.slow


def test_the_promise_holds_under_crashes_and_partitions() -> None:
    class Search(DurabilitySearch):
        faults = ("crash", "partition")

    Search.search(settings(max_examples=settings().max_examples // 20, stateful_step_count=10))


def test_the_promise_holds_while_the_list_of_nodes_changes() -> None:
    with DurabilitySearch() as state:
        state.write()
        state.add_node()
        state.replace_node(2)
        state.remove_node(1)
        state.write()
        assert state.cluster.numbers == [2, 3, 4]


def test_a_log_that_drops_updates_is_noticed(monkeypatch: pytest.MonkeyPatch) -> None:
    append = LogFile.append
    monkeypatch.setattr(LogFile, "append", lambda file, mark, changes: append(file, mark, []))
    state = DurabilitySearch()
    state.write()
    with pytest.raises(AssertionError, match="serves, but has lost key1, key2, key3"), state:
        state.fail_all()


def test_two_leaders_are_noticed(monkeypatch: pytest.MonkeyPatch) -> None:
    """A leader that is not interrupted when its lease ends continues in a partition."""
    monkeypatch.setattr("vsync.tools.coordination.elections.while_present", lambda *_: contextlib.nullcontext())
    monkeypatch.setattr("vsync.tools.coordination.elections.in_background", lambda *_: contextlib.nullcontext())
    state = DurabilitySearch()
    state.lead(1)
    state.lead(2)
    with pytest.raises(AssertionError, match="node 2 leads, and so does node 1"), state:
        state.partition([1])


def test_a_write_after_clean_stops_survives_the_loss_of_one_disk() -> None:
    with DurabilitySearch() as state:
        state.stop([1, 2])
        state.write()
        state.lose_disk(3)


def test_a_majority_serves_after_an_orderly_shutdown() -> None:
    with DurabilitySearch() as state:
        state.fail_all(missing=[3], cleanly=True)


def test_a_majority_serves_while_one_disk_hangs() -> None:
    with DurabilitySearch() as state:
        state.hang_disk(2)
