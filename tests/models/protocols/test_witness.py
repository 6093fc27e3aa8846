"""Witnesses: however many sites crash, there is one sequence of views, and the remaining sites make progress.

Spec: SiteViews (Summon, Testify), MCSiteViews_Memory (GoesOnInv).
"""

from __future__ import annotations

import pytest

from support import machines
from vsync_dev.machines.site_views.machine import SiteViewsSearch


class WitnessSearch(SiteViewsSearch):
    """Each site that crashes leaves a witness. `test_site_views` has that only in half of its runs."""

    runs, long_runs = 30, 120

    def stop_site(self, site, *, leaves_witness) -> None:
        super().stop_site(site, leaves_witness=True)


@pytest.mark.main
def test_witnesses() -> None:
    """The guarantees of SiteViews hold, and the sites that run end in one view."""
    assert machines.search(WitnessSearch)["a witness votes"]
