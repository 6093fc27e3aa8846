"""CBCAST in one group: messages are delivered after their causes, and kept as long as a member may need them.

Spec: Cbcast.
"""

import pytest

from models.protocols.cbcast.machine import CbcastSearch
from support import machines


@pytest.mark.main
def test_cbcast():
    """Causes come first, survivors deliver the same messages, only stable ones are forgotten, and flush waits."""
    machines.search(CbcastSearch)
