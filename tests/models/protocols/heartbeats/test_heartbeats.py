"""Heartbeats in large views are few, and the detectors are as right as with heartbeats of all with all."""

import pytest

from models.protocols.heartbeats.machine import HeartbeatsSearch
from support import machines


@pytest.mark.main
def test_silences_are_bounded_both_ways():
    """Heartbeats!Accurate, CompleteInv, NoCutHiddenProp and Cheap."""
    machines.search(HeartbeatsSearch)
