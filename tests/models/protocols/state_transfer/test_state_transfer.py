"""State transfer under random faults."""

import pytest

from models.protocols.state_transfer.machine import StateTransferSearch
from support import machines


@pytest.mark.main
def test_state_transfer():
    """A joiner gets the state of its first view, all members keep equal states, and no transfer data is left."""
    machines.search(StateTransferSearch)
