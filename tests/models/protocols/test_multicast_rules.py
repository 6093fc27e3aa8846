"""The multicast machines follow the rules of their protocols at each step, and keep nothing in the end."""

import pytest

from support.multicast_runs import MulticastRun
from vsync.protocols import cbcast_lists
from vsync.protocols.gbcast import GbcastMachine
from vsync.site.indexed_multicast import IndexedMulticast

RUNS = 10


@pytest.mark.parametrize("batch", range(8))
@pytest.mark.parametrize("few", [8, 3, 1], ids=["small", "mixed", "large"])
def test_random_runs(few, batch, monkeypatch):
    """The reference machine, in views that are small, large, or change from one to the other."""
    monkeypatch.setattr(cbcast_lists, "ACKNOWLEDGE_SITES", few)
    for run in range(RUNS):
        MulticastRun(GbcastMachine, f"{few} {batch} {run}", few).run()


@pytest.mark.parametrize("few", [8, 1], ids=["small", "large"])
def test_random_runs_with_an_index(few, monkeypatch):
    """The machine that sites run follows the same rules."""
    monkeypatch.setattr(cbcast_lists, "ACKNOWLEDGE_SITES", few)
    for run in range(2 * RUNS):
        MulticastRun(IndexedMulticast, f"{few} {run}", few).run()
