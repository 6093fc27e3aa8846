"""All orders hold under the rules for large views, which views of three or four follow here.

Spec: CbcastLists (TellStability, ReceiveStability), MCCbcastListsLarge; Gbcast, MCGbcastLarge.
"""

from __future__ import annotations

import pytest

from support import machines
from vsync_dev.machines.gbcast.machine import OrderingSearch


class LargeViews(OrderingSearch):
    """`OrderingSearch` has large views in some of its runs. Here all but the smallest are large."""

    few = (2,)
    runs = 30
    long_runs = 240


@pytest.mark.main
def test_all_primitives() -> None:
    """All orders hold, and nothing is forgotten before all its destinations have it."""
    machines.search(LargeViews)
