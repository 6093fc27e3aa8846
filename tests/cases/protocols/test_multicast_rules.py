"""The multicast machines follow the rules of their protocols at each step, and keep nothing in the end."""

import pytest

from support.multicast_runs import MulticastRun
from vsync.protocols import cbcast_lists
from vsync.protocols.abcast import AbcastMachine
from vsync.protocols.cbcast import CbcastMachine
from vsync.protocols.gbcast import GbcastMachine
from vsync.site.indexed_multicast import IndexedMulticast

RUNS = 10


@pytest.mark.parametrize("batch", range(8))
@pytest.mark.parametrize("few", [8, 3, 1], ids=["small", "mixed", "large"])
def test_random_runs(few, batch):
    """The reference machine, in views that are small, large, or change from one to the other."""
    for run in range(RUNS):
        MulticastRun(GbcastMachine, f"{few} {batch} {run}", few).run()


@pytest.mark.parametrize("few", [8, 1], ids=["small", "large"])
def test_random_runs_with_an_index(few):
    """The machine that sites run follows the same rules."""
    for run in range(2 * RUNS):
        MulticastRun(IndexedMulticast, f"{few} {run}", few).run()


@pytest.mark.parametrize("machine", [cbcast_lists.CbcastListsMachine, AbcastMachine])
def test_random_runs_of_the_lower_layers(machine):
    """Each layer also works without those above it."""
    for run in range(2 * RUNS):
        MulticastRun(machine, run, cbcast_lists.ACKNOWLEDGE_SITES).run()


@pytest.mark.parametrize("batch", range(4))
def test_random_runs_in_a_single_group(batch):
    """The CBCAST with vector times."""
    for run in range(2 * RUNS):
        MulticastRun(CbcastMachine, f"{batch} {run}", cbcast_lists.ACKNOWLEDGE_SITES).run()
