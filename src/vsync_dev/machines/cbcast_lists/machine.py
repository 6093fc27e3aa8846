"""The state machine of CBCAST to lists of members."""

from __future__ import annotations

from vsync.protocols.cbcast_lists import CbcastListsMachine
from vsync.site.indexed_multicast import IndexedMulticast
from vsync_dev.machines.gbcast.machine import OrderingSearch


class FewKinds(OrderingSearch):
    """Only CBCASTs to lists, so that causal chains get long."""

    protocols = ("CbcastLists",)
    runs = 15
    long_runs = 60
    setups = ((CbcastListsMachine, ("cbcast",)), (IndexedMulticast, ("cbcast",)))
