"""The agreement on site views follows the rules of voting at each step, and ends in an accurate view."""

import pytest

from support.further_runs import run_batch
from vsync_dev.machines.site_views.machine import SiteViewsSearch


@pytest.mark.parametrize("batch", range(10))
@pytest.mark.parametrize("persistent", [False, True], ids=["volatile", "witnesses"])
def test_random_runs(persistent, batch):
    """Sites duel, crash, restart and join, while their processes start and stop."""

    class Sites(SiteViewsSearch):
        def stop_site(self, site, *, leaves_witness):
            super().stop_site(site, leaves_witness=persistent)

    run_batch(Sites, batch + 10 * persistent)
