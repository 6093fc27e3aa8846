"""The promise of durability, on whole nodes: no acknowledged update is lost, a majority serves, and one node leads."""

import pytest

from models.durability.runs import SEARCH
from support.effort import runs, seed


@pytest.mark.parametrize("part", range(runs(1, 8)))
def test_the_promise_holds_in_random_runs(part: int, capsys: pytest.CaptureFixture[str]) -> None:
    outcome = SEARCH.until_failure(seed() + 2 + 30 * part, count := min(25, runs(2, 200)), is_verbose=True)
    assert (outcome.held, outcome.error) == (count, None)
    assert capsys.readouterr().out.splitlines()[-1].startswith(f"run {outcome.next_run - 1} holds: state.reseed(")
