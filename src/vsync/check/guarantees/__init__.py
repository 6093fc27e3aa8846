"""One checker for each guarantee of virtual synchrony, named after its formula in the specification.

A checker sees one event at a time, together with everything that happened before, and returns a violation at the first
event that makes its formula false. It uses no other checker and no code of the protocols, so a mistake there cannot
hide itself. Begin with `properties`, which has the base class `Checker`, the `Violation` and the registry; then read
`SelfInclusion` in `membership`, the simplest case. `past` is the index of past events that all checkers read: the views
and deliveries of each process, and the causal past of each multicast. `after_gap` has the events that follow a gap in
their log.

- `membership`: views, their order, the ranks of members, the primary component, and the state at a join. `succession`
  tracks for it whether some member survives from each view to the next.
- `multicasts`: single messages are not invented, duplicated, attributed to the wrong sender or delivered in another
  view.
- `no_loss`: no message is lost at a view change (Virtual Synchrony, Atomicity, Uniform Agreement, Safe Indication).
- `order`: FIFO and causal order.
- `total_order`: the order of ABCASTs, uniform ABCASTs and GBCASTs.
- `failure_order`: processes see failures in one order, across groups.
- `clean_failure`: a process that has seen another fail, in any group, delivers nothing more from it.
- `custom`: guarantees that users write as functions.

One event often breaks several guarantees. If p multicasts a and then b, and q delivers b and then a, both FIFO and
Causal are false, but there is only one bug. The table `FOLLOWS` in `properties` lets the result report FIFO, and list
Causal as following from it. Each checker also counts how often its guarantee was exercised: a run without a view change
says nothing about Virtual Synchrony, so the result is "not checked" rather than "held".

The checkers use these terms, besides those that `vsync.check` defines:

- A process *moves* when it goes from one view of a group directly to another. Processes *go together* if they move from
  the same view to the same view.
- A process *ends* or *leaves a view* when it moves, leaves the group or, for some guarantees, crashes.
- The *past* of a multicast is the set of messages that may have caused it.
- The *place* of an event is its position among the events of its process.
- A multicast is *belated* if an earlier event has already multicast or delivered its message.
- A process *sees a failure* when it installs a view without a member that has crashed.
- The parameter `now` is the event that is being checked, usually as an `Observation`.

Importing this package registers the checkers, in the order in which results list them.
src/vsync/README.md shows how to add one.

Spec: VSProperties, VSGroups. Paper: 2.4, 3.1, 3.2.
"""

from vsync.check.guarantees import membership, multicasts, no_loss, order, failure_order, clean_failure, total_order  # noqa: I001
from vsync.check.guarantees.properties import GUARANTEES

__all__ = [
    "GUARANTEES",
    "clean_failure",
    "failure_order",
    "membership",
    "multicasts",
    "no_loss",
    "order",
    "total_order",
]
