"""Test an application under faults: the same ``async def main(node)`` that ``vsync.run`` runs on a real node.

- ``search`` makes many runs with random crashes and partitions, compares the replicas, and reduces a failing run.
- ``simulate`` makes one run in virtual time, with the faults that you inject through a ``Cluster``.
- ``replay`` runs the application again on the journal of a real node.
- ``History`` records what clients asked and were told; ``check_linearizable`` and the other checkers check it.

Every simulated run is also checked against the guarantees of virtual synchrony. The submodules are internal, except
``callbacks``.
"""

from vsync.testing.cluster import Cluster, Faults, Part
from vsync.testing.histories import (
    COUNTER,
    KEY_VALUE,
    REGISTER,
    History,
    HistoryViolation,
    Model,
    Operation,
    Outcome,
    Undecided,
    Verdict,
    check_durable,
    check_linearizable,
    check_mutual_exclusion,
    check_order,
    check_serializable,
)
from vsync.testing.journals import Diverged, replay
from vsync.testing.searching import search
from vsync.testing.simulation import Simulated, crashes, simulate
from vsync.testing.states import ReplicasDiffer
from vsync.testing.virtual_loop import block

__all__ = [
    "COUNTER",
    "KEY_VALUE",
    "REGISTER",
    "Cluster",
    "Diverged",
    "Faults",
    "History",
    "HistoryViolation",
    "Model",
    "Operation",
    "Outcome",
    "Part",
    "ReplicasDiffer",
    "Simulated",
    "Undecided",
    "Verdict",
    "block",
    "check_durable",
    "check_linearizable",
    "check_mutual_exclusion",
    "check_order",
    "check_serializable",
    "crashes",
    "replay",
    "search",
    "simulate",
]
