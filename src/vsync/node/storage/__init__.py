"""The files of a node: its persistent state, and the ways of writing files that the tools use too.

- ``persistent_state``: where votes are stored. The file ``memory.sqlite`` in the data directory has one record: the
  views, promises and accepted proposals of the node's sites, its watermarks, the list of nodes, and its attempt to
  become a site. Begin here.
- ``database``: a SQLite file with one owner, a format version, and a sync at each commit. It turns every failure into
  ``StorageError``. The logs of services are such files too.
- ``disk_space``: the size and the free space of a disk, real or simulated.
- ``headroom``: how much more data the logs on a disk may take.
- ``integrity``: the checks that such a file passes before it is opened, or else it is damaged.
- ``wal``: finds damage in the middle of SQLite's write-ahead log.
- ``progress``: a count of the commits, kept beside the file, which shows that the last ones are missing.
- ``file_locks``: the locks that give such a file its one owner, whatever else the process does with the directory.
- ``scratch_copy``: reads such a file of a stopped node without changing it, for restores.
- ``atomic``: makes a file or a directory appear whole or not at all, for backups and restores.
- ``append_file``: the append-only file of a trace or a journal, with rotation into parts. It is not synced.

A node stores a vote before it sends it. Suppose that A proposes a view, B accepts, and A commits with that vote and is
then partitioned. B crashes and restarts, and C, which has seen none of this, asks B what its old site had accepted. If
B had answered A before writing, it could now say "nothing", and C would commit a different view with the same number.
So ``vsync.node.site.driver`` stores changed votes before any datagram leaves, and a node that cannot write them
stops. A failed write to a trace or a journal only ends the recording.

Without a data directory nothing is stored, and a restarted node cannot vote for its earlier sites. The application's
data is never in the persistent state: a service keeps that in its own log (``vsync.tools.logs``).
"""
