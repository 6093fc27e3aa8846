"""Watermarks never go back: the state machine against a model of views, disks and announcements."""

import pytest

from models.protocols.watermarks.machine import WatermarksSearch
from support import machines


@pytest.mark.main
def test_no_site_shows_less_than_a_complete_raise():
    """Watermarks!CoveredInv; a raise does complete, and the positions of logs survive a restart."""
    machines.search(WatermarksSearch)
