"""How a run of an `ApplicationMachine` ends."""

from __future__ import annotations

from pathlib import Path

import pytest
from hypothesis import assume
from hypothesis.errors import StopTest

from models.testing.callbacks.test_machine import CounterMachine
from support.callback_applications import Counter
from vsync.testing.callbacks import Call, faults
from vsync.testing.callbacks.machine import ApplicationMachine


@pytest.fixture(autouse=True)
def elsewhere(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Write the traces of failing runs into the temporary directory of the test."""
    monkeypatch.chdir(tmp_path)


def test_a_run_that_hypothesis_drops_is_not_checked_to_its_end() -> None:
    """An `assume` or a failure in the teardown would replace the exception with which Hypothesis ends the run."""

    class Choosy(CounterMachine):
        def consistent(self, group):
            assume(False)

    machine = Choosy()
    machine.bootstrap()
    try:
        raise StopTest(0)
    except StopTest:
        machine.teardown()
        during_another_error = Choosy()
        during_another_error.bootstrap()
        during_another_error.at_rest = lambda group: False
        with pytest.raises(AssertionError):
            during_another_error.teardown()


@pytest.mark.parametrize("rounds", range(3))
@pytest.mark.parametrize("crashing", range(3))
def test_at_rest_is_checked_only_if_everything_is_delivered(rounds: int, crashing: int) -> None:
    """A false suspicion and a crash may together cost the majority. The group then waits, and that is no failure."""

    class Delivered(ApplicationMachine):
        application = Counter

        def at_rest(self, group):
            assert all(each.value for each in group.replicas().values())

    steps = [faults.Suspect(site=0, suspected=1), faults.ArriveEverywhere(rounds=rounds)]
    steps += [faults.CrashSite(site=crashing), faults.Ask(member=0, call=Call("add", "abcast"))]
    assert Delivered._error_of(steps, is_reducing=True) is None
