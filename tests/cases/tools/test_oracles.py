"""The model accuses no correct run, and a fault excuses only the calls that it has touched."""

from __future__ import annotations

import pytest

import vsync
from models.toolkit.test_toolkit import Toolkit
from vsync import tools


@pytest.fixture(scope="module")
def models():
    """The reference models after a run in which the member at node 2 stops, during calls at node 1."""
    state = Toolkit()
    state.start(tools=["launcher", "configuration", "cohorts", "store", "scheduler"])
    calls = {
        "launcher.start": {"at": 0},
        "configuration.request": {},
        "cohorts.act": {"entry": "at most once", "seconds": 1},
        "store.transact": {"script": "update:x wait put:x"},
        "scheduler.set": {"action": "slow"},
    }
    alarms = [(3, "scheduler.set", {"action": "slow"})] * 2
    state.stop(1, before=alarms, during=[(3, *each) for each in calls.items()] * 2, lag=0.002)
    state.teardown()
    return state.system.tools


@pytest.mark.parametrize(
    ("tool", "rule", "error"),
    [
        ("launcher", "start", tools.Unanswered("its launcher has failed")),
        ("launcher", "start", vsync.Refused("it is not registered")),
        ("configuration", "request", tools.Unanswered("there are no members")),
        ("configuration", "request", vsync.Excluded("its process has failed")),
        ("cohorts", "act", tools.EntryFailed("its outcome is unknown")),
        ("store", "transact", tools.Deadlock("two wait for one lock")),
    ],
)
def test_a_fault_elsewhere_excuses_no_error(models, tool, rule, error):
    """Neither the caller nor whoever works for it is harmed."""
    assert not models[tool].allows(models[tool].calls(rule)[0], error)


def test_a_fault_does_not_excuse_the_order_of_actions(models, monkeypatch):
    """The last action would have been the first that is due."""
    monkeypatch.setattr(models["scheduler"].work()[-1].call, "seen", [0])
    with pytest.raises(AssertionError, match="overtakes"):
        models["scheduler"].check()


def test_a_wait_goes_on_if_its_condition_has_held_only_for_a_moment():
    """A call that has ended may begin others in the same instant. Those do not hang."""
    state = Toolkit()
    state.start()
    system, began = state.system, state.history.now()
    moment = iter([True])
    assert system.wait_until(lambda: next(moment, False) or state.history.now() > began + 1)
    state.teardown()
