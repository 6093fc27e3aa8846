"""The agreement on site views follows the rules of voting at each step, and ends in an accurate view."""

import pytest

from support.site_view_runs import SiteViewRun

RUNS = 10


@pytest.mark.parametrize("batch", range(10))
@pytest.mark.parametrize("persistent", [False, True], ids=["volatile", "witnesses"])
def test_random_runs(persistent, batch):
    """Sites duel, crash, restart and join, while their processes start and stop."""
    for run in range(RUNS):
        SiteViewRun(f"{persistent} {batch} {run}", persistent).run()
