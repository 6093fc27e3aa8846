"""Tests your own application on simulated sites, with crashes, joins and wrong suspicions.

Write the application as a subclass of `Application`: the state of one process, and its reactions to messages and new
views. Then either

- search for a failing run: derive from `vsync.testing.machine.ApplicationMachine`, a Hypothesis state machine; or
- write one run yourself: with a `SimulatedGroup`, or with the pytest fixture in `vsync.testing.fixtures`. You can also
  draw runs from the strategies in `vsync.testing.faults`.

Each event is checked against all guarantees of virtual synchrony. All members must have the same state at each view and
at the end, and your own conditions must hold.

An application that is written for real nodes (`vsync.node`) runs as it is under `simulate`, `search` and `replay`.
Record what its clients are told in a `History`, and check that with `check_linearizable` and the other checkers.

`README.md` in this folder is the manual, and `vsync.testing.cars` an example. Searching needs Hypothesis, which the
extra `testing` of the package installs.
"""

from vsync.symbol_table import SymbolTable
from vsync.testing.application import Application, Call
from vsync.testing.cluster import Cluster, crashes, simulate
from vsync.testing.group import SimulatedGroup
from vsync.testing.histories import (
    COUNTER,
    KEY_VALUE,
    REGISTER,
    History,
    HistoryViolation,
    Model,
    Operation,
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
from vsync.testing.states import ReplicasDiffer
from vsync.testing.virtual_loop import block
from vsync.types import Address, View

__all__ = [
    "COUNTER",
    "KEY_VALUE",
    "REGISTER",
    "Address",
    "Application",
    "Call",
    "Cluster",
    "Diverged",
    "History",
    "HistoryViolation",
    "Model",
    "Operation",
    "ReplicasDiffer",
    "SimulatedGroup",
    "SymbolTable",
    "Undecided",
    "Verdict",
    "View",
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
