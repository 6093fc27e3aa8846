"""Workloads: applications on the real tools that record client histories, and the checks of these histories.

Begin with ``workload``: its class ``Workload`` describes the interface, and has the checks of progress and exclusion
that all share. A workload keeps nothing about a run outside its history, not even the faults, so the same code runs in
virtual time and in real processes. Each of these modules has one workload, with the properties that it checks:

- ``register``: a replicated register and counter are linearizable.
- ``map``: the keys of a ``Map`` are linearizable, its watches and scans agree with the writes, and no key expires
  early.
- ``counter``: a logged ``Counter`` is linearizable across total failures.
- ``exactly_once``: each write in a session takes effect once, and a session survives a short fault.
- ``queue``: a ``Queue`` loses no job, and gives each to one worker at a time.
- ``locks``: semaphores give mutual exclusion, with increasing fencing tokens.
- ``election``: there is one leader at a time.
- ``transactions``: transactions are strictly serializable.
- ``recovery``: acknowledged updates survive total failures, and lost or outdated files.
- ``first_come``: callers that take the first reply agree on who got a seat.
- ``replicas``: members stay equal when an update raises, or a client sends a value of the wrong type.
- ``order``: a process sees the messages of two groups in causal order, and ABCASTs in total order.
- ``state``: a joiner gets the whole state, even if saving it takes seconds.
- ``standby``: at most one side of a partition acts for a group.
- ``isolation``: a member that hangs does not hold up an unrelated group. (This is not about transactions.)

Two modules are shared. ``hosting`` runs the logged service of the map, counter and queue workloads. ``generations`` is
for state without a log. If a client writes 5, all members crash, and the group is created again, a read returns the
initial value. That looks like a lost write, but without a log it is no violation. So each creation of the state gets a
unique name, and is checked as an object of its own.

Workloads need three nodes or more, with data directories. A driver uses one like this::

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
"""

from typing import Final

from vsync.testing.campaign.workloads.counter import Counters
from vsync.testing.campaign.workloads.election import Elections
from vsync.testing.campaign.workloads.exactly_once import ExactlyOnce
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
    "exactly-once": ExactlyOnce,
}

__all__ = ["WORKLOADS", "Fault", "Workload"]
