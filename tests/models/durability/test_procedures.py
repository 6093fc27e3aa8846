"""No acknowledged update is lost while Hypothesis draws faults, and an operator follows the manual."""

import pytest

from models.durability.runs import PROCEDURES
from support.effort import runs, seed


@pytest.mark.parametrize("part", range(runs(1, 20)))
def test_the_promise_holds_in_random_runs(part: int) -> None:
    """The search has parts, so that none holds a worker for long."""
    outcome = PROCEDURES.until_failure(seed() + 7 + 30 * part, count := min(25, runs(2, 500)))
    assert (outcome.held, outcome.error) == (count, None)
