"""ABCAST to destination lists that overlap, among CBCASTs.

Spec: Abcast.
"""

import pytest

from models.protocols.abcast.machine import AbcastSearch
from support import machines


@pytest.mark.main
def test_abcast():
    """The survivors deliver ABCASTs in one order, and all processes the uniform ones, whenever a sender fails."""
    machines.search(AbcastSearch)
