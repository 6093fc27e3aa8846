"""Joiners and donors follow the rules of state transfer at each packet, and keep nothing in the end."""

import pytest

from support.transfer_runs import TransferRun

RUNS = 10


@pytest.mark.parametrize("batch", range(30))
def test_random_runs(batch):
    """Processes join several groups, while donors leave or crash, sites fail and bulk channels break."""
    for run in range(RUNS):
        TransferRun(f"{batch} {run}").run()
