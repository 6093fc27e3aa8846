"""Short forms of the programs with which searches have failed."""

from __future__ import annotations

import pytest

from models.toolkit.test_toolkit import Toolkit
from vsync import tools


def test_closing_a_session_under_a_block_abandons_its_lock():
    """The block is interrupted, so with `free_on_failure=False` the waiters must be told."""
    state = Toolkit()
    state.start(tools=["locks"], sessions=True)
    state.stop(3, before=[(3, "locks.contend", {"name": "fragile"})])
    state.teardown()
    assert any(isinstance(call.error, tools.Abandoned) for call in state.history.calls)


def test_an_action_is_unanswered_once_all_that_got_its_request_have_failed():
    """The service has members throughout, but the later ones are no cohorts of this request."""
    state = Toolkit()
    state.start(tools=["cohorts"])
    state.call(before=[(3, "cohorts.act", {"seconds": 1})])
    for _ in range(3):
        state.abort()
    state.teardown()
    assert isinstance(state.history.calls[0].error, tools.Unanswered)


def test_a_gate_that_closes_during_a_transaction_refuses_its_next_lock():
    """That refusal has words of its own."""
    state = Toolkit()
    state.start(tools=["store"], filters=True)
    state.call(before=[(3, "store.transact", {"script": "wait put:x", "seconds": 0.3}), (0, "access.close", {})])
    state.teardown()
    assert "cannot lock" in str(state.history.calls[0].error)


@pytest.mark.long
def test_an_abandoned_lock_is_free_once_all_members_have_left():
    """In a long split, each member loses its session and ends. The next ones have the log, but locks are not in it."""
    state = Toolkit()
    state.start(tools=["locks"], logs=True, sessions=True)
    state.isolate(node=3, how="split", seconds=7, before=[(0, "locks.contend", {"name": "fragile"})], lag=0.3)
    state.teardown()
    assert isinstance(state.history.work[0].call.error, tools.LockLost)
    assert not any(isinstance(call.error, tools.Abandoned) for call in state.history.calls)


def test_readings_are_lost_once_all_members_have_left():
    """They are not in the log either."""
    state = Toolkit()
    state.start(tools=["clock"], logs=True, sessions=True)
    state.isolate(node=3, how="split", seconds=7, before=[(0, "clock.record", {})], lag=2)
    state.teardown()


def test_a_predecessor_that_dies_after_it_has_left_takes_its_next_life_along():
    state = Toolkit()
    state.start(tools=["map"])
    state.migrate(mishap="predecessor dies", after=0.5)
    state.teardown()
    assert [str(life) for life in state.history.lives if life.killed < life.left] == ["member 0'"]
