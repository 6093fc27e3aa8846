"""Tools for coordination: who leads, what time it is, when things run, and where processes run.

Each module is one tool and can be read alone; only the scheduler uses another one, the clock. Several rest on one fact:
all members of a group see the same views, so they agree on who is oldest without a message, and on who takes over when
that one fails. Begin with ``elections``, which is little more than that. Locks are in ``vsync.tools.locking``, and
coordinator-cohort, where one member acts on a request, is in ``members.cohorts``.

Tools that need no service of the application:

- ``elections``: ``Election``. The candidates form a group, whose oldest member leads and gets a fencing token. Any
  process can ask who leads, or follow the leaders.
- ``news``: ``News``: publish and subscribe. The subscribers of a subject are a group, and postings are not stored.
- ``monitors``: ``watching``, which calls functions when a process or a site joins, leaves or fails.
- ``launcher``: ``Launcher``, ``launch`` and ``start_program``: starting registered programs at the least loaded node,
  stopping them, and restarting failed ones with backoff. ``commands`` runs those that are not functions.

Tools that are added to a service:

- ``clocks``: ``Clock``, which follows the clock of the oldest member, and ``Sensors``, which groups timestamped
  readings into intervals that are the same at all members.
- ``scheduler``: ``Scheduler``: a replicated schedule, whose actions the oldest member runs when they are due.
- ``configuration``: ``Configuration``: a setting that changes by GBCAST, so that all members have the same value at
  each request. The settings of a node are in ``vsync.node``.
- ``migration``: ``Migration``: a new process takes over the rank of a member, and its deferred requests.

Being oldest is not enough to lead. Suppose that leader A is cut off, the others exclude it, and B becomes the
oldest. But A has seen no new view, and still has rank 0. So a leader runs under its node's lease, which ends before the
others can exclude it, and its block is then interrupted with ``LockLost``.

The scheduler removes an action only after it has run. In the other order, an oldest member that failed between the two
steps would lose the action. In this order the next member runs it again, so actions run at least once.

A successor does not simply join while the old member leaves. If A, B and C divide keys by rank, and D replaces A in
that way, then B and C both move up and D comes last, so every key changes its owner. Instead D joins without a rank,
and one GBCAST gives it the rank of A.
"""
