"""The files of a durable service.

Nothing here knows of a running service or sends a message. The code that uses these files, by logging updates,
restarting a group, or making and restoring a backup, is in ``vsync.tools.durability``. A node's own files and its
diagnostic log belong to ``vsync.node``.

Each member has one log: a checkpoint of its items, the updates since, and a ``Mark``, the position that it has reached
(``vsync.node.durability.marks``). An *item* is one replicated structure of the service, such as a map. An item's
checkpoint is a list of byte strings, called *chunks*, and each of its logged updates is a *change*. Begin with ``log``.

- ``log``: the SQLite file: its records and checksums, appending, and how a new checkpoint is staged and then replaces
  the old log in one transaction.
- ``log_tail``: the last updates of a log, by their numbers.
- ``log_copies``: the names of the logs in a data directory, and writing a whole log as a new file.
- ``backup_format``: the records of a backup file, with their writer and their reader.
- ``streams``: pipes and devices as the target or the source of a backup.
- ``file_thread``: the thread that does blocking work on files, away from the event loop.
"""
