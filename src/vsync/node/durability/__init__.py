"""The state machine that decides which data of a logged service survives. It does no I/O.

Each member of such a service has a log, and a ``Mark`` that says how far the log goes. After all members have failed,
they compare their marks, and one of them restarts the service. ``vsync.tools.durability`` drives the machine: it writes
the files, sends the messages, and decides nothing.

Why can't the first member that is back restart the service? Suppose that a fails, b and c acknowledge the update x, and
then they fail too. If a restarted from its own log, x would be lost. So before a member acknowledges anything in a
view, it raises a *watermark* to that view: a counter that all nodes store, outside the logs. The log of a falls short
of the watermark, so a waits for a better log. That of b reaches it, so b needs neither of the others.

Begin with ``marks``, and then read ``machine``.

- ``marks``: the ``Mark`` of a log, and the ``Known`` watermarks with which it is compared.
- ``machine``: ``DurabilityMachine``, the steps of one member: restarting, joining, writing and acknowledging.
- ``holders``: the nodes among which the quorums of a service are counted.
- ``restarts``: whether a log suffices to restart a service, and the number and era of that start.
- ``joins``: what becomes of the log of a joiner that has more than the running group.
- ``list_changes``: whether the removal or the promotion of a node would endanger the data.
- ``sickness``: a machine of its own, ``SicknessMachine``: which member or node stays out, and for how long.
"""
