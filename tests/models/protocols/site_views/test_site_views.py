"""Site views: agreement under random faults, with and without witnesses."""

import pytest

from models.protocols.site_views.machine import SiteViewsSearch
from support import machines


@pytest.mark.main
def test_site_views():
    """There is one sequence of views, each with a majority of the one before; at the end all sites are in one view."""
    machines.search(SiteViewsSearch)
