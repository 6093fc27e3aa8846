"""Compares the replicas of a run, and finds the point at which two of them diverged.

Replicas are compared at views and at the end, but the cause of a difference may lie thousands of events earlier.

- ``watching`` records the state of each member after each event, in a search and in a replay. ``reading`` notifies it
  of each event that the application reads.
- ``trails`` defines that record, and ``comparing`` raises ``ReplicasDiffer`` if two records end with different states.
  ``at_end`` decides up to which event two members are compared at the end of a run.
- ``locating`` searches both records backwards for the events that are to blame. It needs to know which event has
  changed which part of a state, so ``fields`` splits saved states into their fields.
- ``telling`` finds those events among the numbered steps of the run, for the report, the page and the commands.

The modules use these terms:

- A *trail* is the record of one member in one view: each event that it has read, with its state afterwards.
- A *meeting* is a point in two trails at which both members have read the same events, in any order.
- Two events have *crossed* if the two members have read them in opposite orders.
- The *culprits* are the events that are blamed for a difference.
"""
