"""CBCAST to destination lists, in small and large views.

Spec: CbcastLists.
"""

import pytest

from models.protocols.cbcast_lists.machine import CbcastListsSearch
from support import machines


@pytest.mark.main
def test_cbcast_lists():
    """Causal order holds along chains through several lists, and no message survives a crash without its causes."""
    machines.search(CbcastListsSearch)
