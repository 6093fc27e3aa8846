"""Compares the replicas of a run, and finds the place at which two of them diverged.

Replicas are compared at views and at the end, but what has made them differ may lie thousands of events earlier.

- ``watching`` records the state of each member after each event, in a search and in a replay. ``reading`` tells it
  which message the application has just read.
- ``trails`` has such a record, and ``comparing`` raises ``ReplicasDiffer`` if two end with different states.
  ``at_end`` says up to which event they are compared at the end of a run.
- ``locating`` goes back through both to the events that are to blame. It needs to know which event has changed which
  part of a state, so ``fields`` takes saved states apart.
- ``telling`` finds those events among the numbered steps of the run, for the report, the page and the commands.
"""
