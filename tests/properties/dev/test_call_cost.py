"""The counts of the work of one call."""

import pytest

from vsync_dev.bench.call_cost import OPERATIONS, cost_of


@pytest.mark.parametrize(("name", "multicasts", "packets"), [("put", 3, 12), ("put and get", 6, 16), ("get", 0, 4)])
def test_a_member_multicasts_no_reply_to_itself(name, multicasts, packets):
    """The request and the replies of the two others remain. Acknowledgements add less than a packet to each call."""
    cost = cost_of(OPERATIONS[name], times=10)
    assert (cost.multicasts, int(cost.packets)) == (multicasts, packets)
    assert cost.bytecodes > cost.calls > cost.files > 0
