"""Semaphores, transactions and elections on whole nodes agree with plain models, also when their owners hang."""

import asyncio

import pytest
from hypothesis import settings

from support import effort
from support.lock_machines import (
    ElectionMachine,
    SemaphoresMachine,
    SessionElectionMachine,
    SessionSemaphoresMachine,
    TransactionsMachine,
)
from vsync.node.client.process import Process
from vsync.tools.locking import grace_period
from vsync.tools.locking.blocked_holders import BLOCK
from vsync.tools.locking.process_permits import ProcessPermits
from vsync.tools.locking.withdrawals import Withdrawals


@pytest.mark.long
@pytest.mark.parametrize("machine", [SemaphoresMachine, TransactionsMachine, ElectionMachine])
def test_random_runs_agree_with_the_model(machine) -> None:
    machine.search(settings(max_examples=effort.runs(4, 16), stateful_step_count=25))


@pytest.mark.parametrize("machine", [SessionSemaphoresMachine, SessionElectionMachine])
def test_random_runs_in_sessions_agree_with_the_model(machine) -> None:
    """Their faults last longer, so there are fewer."""
    machine.search(settings(max_examples=effort.runs(2, 6), stateful_step_count=12))


def test_an_election_survives_the_failure_of_one_logged_member_after_the_other() -> None:
    """The first is a member again by then, although its application was restarted at once."""
    with SessionElectionMachine() as state:
        state.begin(names=["b", "c", "a", "d"])
        state.fail(how="application hangs", name="b")
        state.fail(how="partition", name="c")


def test_the_model_notices_a_restart_without_a_grace_period(monkeypatch) -> None:
    """The next candidate is elected while the leader is away."""
    monkeypatch.setattr(grace_period, "begin", lambda *_: asyncio.sleep(0, 0))
    with pytest.raises(AssertionError, match="still inside"), SessionElectionMachine() as state:  # noqa: PT012
        state.stand("d")
        state.stand("a")
        state.restart_the_service(is_client_away=True)


def test_the_model_notices_a_request_that_is_not_withdrawn(monkeypatch) -> None:
    """It blocks the reader behind it."""
    monkeypatch.setattr(Withdrawals, "start", lambda *_: None)
    with pytest.raises(AssertionError, match="d was told"), TransactionsMachine() as state:  # noqa: PT012
        for name, writes in (("a", False), ("c", True), ("d", False)):
            state.access(name, "x", writes)
        state.give_up("c")


def test_the_model_notices_a_deadlock_that_is_guessed(monkeypatch) -> None:
    """Here a waiter is taken to block the holders of its process, as if they awaited it."""

    async def guessing(self, permit, wait=ProcessPermits._wait) -> None:
        self.attachment.post(BLOCK, (permit.number, [each.owner for each in self.all()]))
        await wait(self, permit)

    monkeypatch.setattr(ProcessPermits, "_wait", guessing)
    with pytest.raises(AssertionError, match="deadlock"), SemaphoresMachine() as state:  # noqa: PT012
        state.acquire("a", "x")
        state.acquire("b", "x")


def test_the_model_notices_a_leader_that_is_not_interrupted(monkeypatch) -> None:
    """It learns of its exclusion, but not that its lease has ended before."""

    def only_the_end(self, on_change, watching=Process.watching_majority):
        return watching(self, lambda: self.ended and on_change())

    monkeypatch.setattr(Process, "watching_majority", only_the_end)
    with pytest.raises(AssertionError, match="still inside"), ElectionMachine() as state:  # noqa: PT012
        state.stand("c")
        state.stand("d")
        state.fail("c", "partition")


def test_an_older_member_keeps_a_value_that_it_cannot_read() -> None:
    """Random runs seldom get this far."""
    with TransactionsMachine() as state:
        state.access("c", "x", True)
        state.end("c", True)
        state.access("a", "x", False)
        assert state.actors["a"].told == ["another type"]
