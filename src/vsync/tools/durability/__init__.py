"""Durability: members log their updates, a service restarts after all its members have failed, and backups are made.

This package does the I/O. The state machine that makes the decisions is ``vsync.node.durability``, and the formats of
the files are in ``vsync.tools.logs``. A log contains a service's replicated items, and so its maps, queues, counters,
boards, stores and schedules. It also contains the service's configurations. Restarting the cluster of nodes itself is
the job of ``vsync.node.lifecycle``.

``Recovery`` wraps the join of a service. If the group is running, the member joins it, gets the state, and replaces its
log with a checkpoint of that state. Otherwise it waits in a *lobby*, a group in which the waiting members compare how
far their logs go. One of them reloads its log and creates the group, and the others join. From then on each member
writes updates in batches, and sends its replies only after the write. Begin with ``Recovery._serving``.

These terms recur:

- A ``Mark`` is the position of a log or a replica: how often the service has started, the view, and the number of
  updates.
- In the code, ``holders`` names the nodes that have a copy of the service's log. Quorums are counted among them.
- A view is *covered* when it includes at least half of those nodes, all its members have logged it, and the service's
  watermark has been raised to it. Updates are acknowledged only in a covered view.
- A checkpoint is *staged* while it is being written beside the log that it will replace. It consists of *chunks*.
- A member is *sick* if its disk is slow or full, if it hangs, or if it is *flapping* (restarting again and again). It
  then stays out of the service until it has been healthy for a *probation*, unless the service needs it.
- A member *vouches* by confirming that it is healthy, so that a sick member can safely leave.
- The *headroom* is the disk space that remains after each log has reserved room for its next checkpoint. When none is
  left, a member raises the *space alarm*, and the service refuses updates that add data.
- A *tool* is a map, queue or similar part of a service. In a rolling upgrade, a new tool is *pending* until all members
  have it, and is then *enabled*.
- An item is *retained* if the log has its data, but the running program has no tool for it.

The modules are:

- ``recovery``: ``Recovery`` and ``force_recovery``: replaying a log, and what happens to a member whose log is damaged,
  or is ahead of the group.
- ``health``: a member that is slow, hung or flapping leaves and returns, by ``vsync.node.durability.sickness``.
- ``waiting_clients``: the clients at a flapping node share its probation.
- ``status_groups``: the groups by which the nodes' status shows a sick member, a full disk or too few members.
- ``driver``: gives the state machine the list of nodes and the watermarks, and carries out its effects.
- ``lobby``: the wait for a restart.
- ``coverage``: asks whether all members have logged a view, so that updates can be acknowledged in it.
- ``log_writer``: the write path: when updates are written and acknowledged (group commit).
- ``checkpoints``: what a write consists of, and when a checkpoint is taken to compact the log.
- ``last_checkpoint``: the checkpoint of a clean stop, after which a new release has no update to apply again.
- ``new_tools``: which tools are still pending after a restart, and the era in which a new one begins.
- ``log_space``: how much room the log needs on its disk, and the warning and the alarm when that runs out.
- ``log_reuse``: how a member starts without room for a second copy of its log.
- ``retained``: items of a log for which the service has no tool, as after a rollback: they are kept until it has one.
- ``backups``: ``backup``: a process collects a checkpoint of each logged service, and then the watermarks, into a file.
- ``backup_source``: the member's side of that: it checks the caller, takes the checkpoint, and hands it out in pieces.
- ``restoring``: ``restore``: it makes the data directory of a new cluster from backups or from old directories, and
  moves the fencing tokens ahead.

A member applies an update before it has logged it, but must not reply that early. Otherwise all members could reply,
and lose power before their writes are done. The caller would then have an acknowledgement of an update that no log has.

A joiner writes nothing until an older member has logged a view that includes it. Suppose that A runs alone, B joins,
and A fails before it has logged that view. Then B would continue to log updates, while A's log says that A was the last
member. After B has failed too, that log would give A no reason to wait for B.
"""
