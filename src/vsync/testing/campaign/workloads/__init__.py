"""Workloads: applications on the real tools that record client histories, and the checks of these histories.

The same code runs in virtual time and in real processes. A driver uses a workload like this::

    workload = WORKLOADS[name](Random(seed), History())

    async def faults(cluster):
        await asyncio.sleep(2)
        with workload.fault("partition", 1):  # the checks need to know of each fault, and when it ends
            cluster.cut(1)
            await asyncio.sleep(3)
            cluster.heal()
        await workload.recovery(seconds=30)
        cluster.crash(*cluster.numbers)  # main never returns

    simulate(workload.main, faults=faults, directories=True, **workload.settings)
    for verdict in workload.check():
        verdict.require()

``Workload`` describes the interface. Workloads need three nodes or more, with data directories.
"""

from typing import Final

from vsync.testing.campaign.workloads.counter import Counters
from vsync.testing.campaign.workloads.election import Elections
from vsync.testing.campaign.workloads.first_come import FirstCome
from vsync.testing.campaign.workloads.isolation import Isolation
from vsync.testing.campaign.workloads.locks import Locks
from vsync.testing.campaign.workloads.map import Maps
from vsync.testing.campaign.workloads.order import Order
from vsync.testing.campaign.workloads.queue import Queues
from vsync.testing.campaign.workloads.recovery import Durability
from vsync.testing.campaign.workloads.register import Register
from vsync.testing.campaign.workloads.replicas import Replicas
from vsync.testing.campaign.workloads.standby import Standby
from vsync.testing.campaign.workloads.state import StateTransfer
from vsync.testing.campaign.workloads.transactions import Transactions
from vsync.testing.campaign.workloads.workload import Fault, Workload

WORKLOADS: Final[dict[str, type[Workload]]] = {
    "register": Register,
    "first-come": FirstCome,
    "standby": Standby,
    "locks": Locks,
    "transactions": Transactions,
    "recovery": Durability,
    "state": StateTransfer,
    "order": Order,
    "replicas": Replicas,
    "isolation": Isolation,
    "election": Elections,
    "map": Maps,
    "counter": Counters,
    "queue": Queues,
}

__all__ = ["WORKLOADS", "Fault", "Workload"]
