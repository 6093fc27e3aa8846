"""Joiners and donors follow the rules of state transfer at each packet, and keep nothing in the end."""

import pytest

from support.further_runs import run_batch
from vsync_dev.machines.state_transfer.machine import StateTransferSearch


@pytest.mark.parametrize("batch", range(30))
def test_random_runs(batch):
    """Processes join several groups, while donors leave or crash, sites fail and bulk channels break."""
    run_batch(StateTransferSearch, batch)
