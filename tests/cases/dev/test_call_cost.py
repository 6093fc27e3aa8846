"""The counts of the work of one call."""

import pytest

from support.effort import one_in
from vsync_dev.bench.call_cost import OPERATIONS, cost_of


@pytest.mark.parametrize(
    ("name", "delays", "multicasts", "packets"),
    one_in(3, [("put", 4, 1, 8), ("put and get", 6, 2, 12), ("get", 2, 0, 4)]),
)
def test_a_call_takes_so_many_delays_and_packets(name, delays, multicasts, packets):
    """A put is an ABCAST of three delays, and the replies. Acknowledgements add less than a packet to each call."""
    cost = cost_of(OPERATIONS[name], times=10)
    assert (round(cost.delays), cost.multicasts, int(cost.packets)) == (delays, multicasts, packets)
    assert cost.bytecodes > cost.calls > cost.files > 0
