"""The state machine that decides which data of a logged service survives. It does no I/O.

Each member of such a service has a log. After all members have failed, they compare how far their logs go, and one of
them restarts the service. ``vsync.tools.durability`` drives the machine: it writes the files, sends the messages, and
decides nothing.

Why can't the first member that is back restart the service? Suppose that a fails, b and c acknowledge the update x, and
then they fail too. If a restarted from its own log, x would be lost. So before a member acknowledges anything in a
view, it raises a *watermark* to that view: a counter that all nodes store, outside the logs. The log of a falls short
of the watermark, so a waits for a better log. The log of b reaches the watermark, so b needs neither of the others.

The code shares these terms with the specification:

- A *start* is one run of a service, from the creation of its group until all members have failed. Starts are numbered.
- A ``Mark`` says how far a log or a replica goes: its start, its view and its number of updates.
- A *position* packs the numbers of a start and of a view into one integer, so that a watermark can store both.
- The *view watermark* is the position of the latest view in which an update may have been acknowledged. The *start
  watermark* is the number of the latest start. A log *reaches* the view watermark if its position is at least as great.
- A log *suffices* if it is known to have every acknowledged update.
- In identifiers, ``holders`` are the nodes with a copy of a service's log. Quorums are counted among these nodes.
- A view is *covered* once all its members have logged it, they are at least half of the nodes with a copy of the log,
  and the view watermark has been raised to it. Updates are acknowledged only in covered views.
- The *lobby* is a group in which members wait, and compare their logs, while their service is down.

Begin with ``marks``, and then read ``machine``.

- ``marks``: the ``Mark`` of a log, and the ``Known`` watermarks with which it is compared.
- ``machine``: ``DurabilityMachine``, the steps of one member: restarting, joining, writing and acknowledging.
- ``holders``: the nodes among which the quorums of a service are counted.
- ``restarts``: whether a log suffices to restart a service, and the number and era of that start.
- ``joins``: what becomes of a joiner's log if it has updates that the running group lacks.
- ``list_changes``: whether the removal or the promotion of a node would endanger the data.
- ``sickness``: a separate machine, ``SicknessMachine``, which decides when a slow member or node leaves and returns.
"""
