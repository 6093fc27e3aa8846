"""The files of a durable service, and the rules that decide which member's log restarts it.

Nothing here knows of a running service or sends a message. The code that uses these files and rules, by logging
updates, restarting a group, or making and restoring a backup, is in ``vsync.tools.durability``. A node's own files and
its diagnostic log belong to ``vsync.node``.

Each member has one log: a checkpoint of its items, the updates since, and a ``Mark``. The mark is the log's position:
the number of the service's start, the last view with its nodes, and the count of updates. After all members have
failed, they compare their marks. Begin with ``marks``, and then read ``restart``.

- ``marks``: the ``Mark``.
- ``log``: the SQLite file: its records and checksums, appending, and how a new checkpoint is staged and then replaces
  the old log in one transaction.
- ``restart``: pure functions of marks. They decide whose log restarts a service, whom it has to wait for, whether the
  best log may be outdated, and whether a joiner's log has updates that the running group lacks.
- ``log_copies``: the names of the logs in a data directory, and writing a whole log as a new file.
- ``backup_format``: the records of a backup file, with their writer and their reader.
- ``streams``: pipes and devices as the target or the source of a backup.
- ``file_thread``: the thread that does blocking work on files, away from the event loop.

Why can't the first member that is back restart the service? The member a fails, b and c acknowledge the update x, and
then they fail too. If a restarted from its own log, x would be lost. So a waits for the nodes of the latest view that
any of the waiting logs has, and the one whose log goes farthest restarts the group (``last_to_fail``).

Marks alone are not enough, because logs get lost, or are put back from copies. If in that run the logs of b and c are
replaced by copies from before a failed, all three logs agree, and none has x. So before a member acknowledges anything
in a view, it raises a *watermark* to that view: a counter that all running nodes store, outside the logs. If the best
log falls short of the watermark, the service waits for a better one or for an operator. If it reaches the watermark,
the other members are not needed (``by_the_watermark``). If the watermark itself may be lost, more than half of the logs
have to be intact (``by_the_logs``).
"""
