"""Client histories: record the calls that clients make and the results that they get, then check them for consistency.

The checkers know nothing of the protocols. They see only a ``History``, so they also find faults in the layers above
the protocols, and in the application itself. ``docs/guides/histories.md`` is the manual.

Begin with ``history``, which records each operation twice, before it starts and after it ends, in memory or in a file.
``values`` copies and compares the arguments and results.

A checker takes these operations and returns a ``Verdict`` (``verdict``): the property holds, is violated by a few
operations that the verdict names, or is undecided.

- ``linearizability`` searches for an order of the operations that respects real time, and that a sequential model
  accepts. ``models`` has the models of a register, a counter, a key-value store, a queue and a lock. ``projections``
  shortens the search for these models. ``unwritten`` finds, without a search, a read of a value that nobody wrote.
  ``contradiction`` reduces a violation to the operations that are necessary to show it.
- ``serializability`` checks transactions that read and write keys.
- ``exclusion`` checks locks and semaphores: mutual exclusion, and increasing fencing tokens.
- ``durability`` checks that nothing disappears that was acknowledged or read.
- ``order`` checks the causal or total order of messages, as applications see it.
- ``jepsen`` reads what Jepsen and Maelstrom write, and checks their workloads.
- ``files`` checks history files, vsync's own or Jepsen's, for ``vsync check`` and ``vsync.check.check_file``.
- ``report`` adds to a verdict what ``vsync check`` shows: the lines of the operations, and a minimal contradiction.
- ``late_start`` finds the initial state that would explain a violation, if a history begins in the middle of its run.
- ``progress`` reports to ``vsync check`` how far the check of a long history has come.
- ``graph`` finds cycles in a precedence graph, for the checkers that need one.

An operation has three possible outcomes, not two. Suppose that a client writes 1 and times out, the write takes effect
a second later, and another client then reads 1. If the timeout were recorded as a failure, a correct system would seem
to return a value that nobody wrote. So such an operation is *unknown*: it may take effect at any time after its start,
or never. Only an operation that certainly had no effect is *failed*.

The package uses these further terms:

- A *position* is the index of a record (the start or the end of an operation) in the history. Positions, and not clock
  times, define the real-time order.
- A *key* names the object on which an operation acts, such as one register among many.
- The *budget* is the greatest number of steps that a search may take. When it runs out, the verdict is undecided.
- A history has *evidence* if it could have shown a violation, for example because a read succeeded. A history without
  evidence is *vacuous*, and its verdict is undecided.

``vsync.testing.campaign.histories`` uses this package. ``vsync.testing`` exports the public names.
"""

from vsync.check.histories.durability import check_durable
from vsync.check.histories.exclusion import check_mutual_exclusion
from vsync.check.histories.history import History, Operation, Outcome
from vsync.check.histories.linearizability import check_linearizable
from vsync.check.histories.models import COUNTER, KEY_VALUE, REGISTER, Model
from vsync.check.histories.order import check_order
from vsync.check.histories.serializability import check_serializable
from vsync.check.histories.verdict import HistoryViolation, Undecided, Verdict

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
