"""Flush: if one survivor has delivered a message in the old view, all have, whenever processes crash.

Spec: Flush.
"""

import pytest

from models.protocols.flush.machine import FlushSearch
from support import machines


@pytest.mark.main
def test_flush():
    """Processes that go together to the next view have delivered the same messages, and no process gets stuck."""
    machines.search(FlushSearch)
