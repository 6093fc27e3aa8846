"""Client histories: record what the clients of a system asked and were told, then check that for consistency.

The checkers know nothing of the protocols. They see only a ``History``, so they also find faults in the layers above
the protocols, and in the application itself. ``docs/guides/histories.md`` is the manual.
"""

from vsync.testing.histories.durability import check_durable
from vsync.testing.histories.exclusion import check_mutual_exclusion
from vsync.testing.histories.history import History, Operation, Outcome
from vsync.testing.histories.linearizability import check_linearizable
from vsync.testing.histories.models import COUNTER, KEY_VALUE, REGISTER, Model
from vsync.testing.histories.order import check_order
from vsync.testing.histories.serializability import check_serializable
from vsync.testing.histories.verdict import HistoryViolation, Undecided, Verdict

__all__ = [
    "COUNTER",
    "KEY_VALUE",
    "REGISTER",
    "History",
    "HistoryViolation",
    "Model",
    "Operation",
    "Outcome",
    "Undecided",
    "Verdict",
    "check_durable",
    "check_linearizable",
    "check_mutual_exclusion",
    "check_order",
    "check_serializable",
]
