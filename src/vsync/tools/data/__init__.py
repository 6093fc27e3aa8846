"""Replicated data: items with a replica at each member, and the map, queue, counter and board that are made of them.

An *item* is a deterministic state machine. An update is multicast to all members, by default in total order, and
returns when all have applied it, and logged it if they have logs. A read goes to one replica. Each structure has two
halves: its data, which runs at every member, and a handle, which members and clients call. Begin with ``replicated``,
then read ``counters`` as the smallest example. Applying an update at a member is in ``members.replica``; ``Store`` and
its transactions are in ``vsync.tools.locking``.

- ``replicated``: ``Replicated`` and ``Item``: sending an update and waiting for all members, and plain and linearizable
  reads.
- ``hosted``: what maps, queues and the scheduler add to an item: waiting for a change, which for a client is a long
  poll; releasing what a session held; the size of pages.
- ``lifetimes``: how the members end a key with a ``ttl``, or the delay of a job.
- ``countdown``: how such a lifetime continues after a restart of the service.
- ``values``: values are stored as bytes: what callers and members check, and when two values are equal.
- ``prefixes``: finds the keys with a prefix, in a map, a table or among locks.
- ``maps``: the handle ``Map``: put, compare-and-set, transactions and paged scans.
- ``map_watches``: ``Watch``. It keeps its revision at the reader, and resumes from it, or raises ``Compacted``.
- ``map_data``: the map's state machine: revisions, the comparison of a compare-and-set, and the deletion of keys that
  have expired or lost their owner.
- ``map_upkeep``: when the history is trimmed, and what else members do as time passes.
- ``map_history``: the recent changes that watches read, and how many of them are kept.
- ``map_backlogs``: the older changes that a member keeps for the watches that are reading from it.
- ``map_epochs``: how a handle detects that a revision is from before the map lost its state.
- ``map_eras``: how the owner of keys with ``ephemeral=True`` notices that a forced recovery may have lost them.
- ``queues``: the handle ``Queue``, and the block of a worker.
- ``queue_outcomes``: whether a job whose block was interrupted is given back, or has failed.
- ``queue_claims``: a worker's messages: it waits in line, starts a job in its session, and reports the end.
- ``queue_data``: the queue's state machine: which job goes to which worker, how attempts count, and where a failed job
  goes: back into the queue after a delay, or after its last attempt to the dead letters.
- ``listings``, ``queue_listing``: the entry by which ``vsync inspect`` lists a tool, and what it shows of a queue.
- ``counters``: ``Counter``.
- ``boards``: ``Board``, and the table of values that boards and stores are made of.

These terms recur:

- A *handle* is the object, such as a ``Map``, through which a process uses an item. A *change* is an update's argument.
- A *revision* numbers the changes of a map. Its *history* has the recent changes, from which watches read.
- A *lifetime* is the time after which a part of the data expires: a key's ``ttl``, or a job's delay.
- The *owner* of an ephemeral key or a job is the session with which it ends. To *reap* is to release what an ended
  session owned. The *default session* is the one that a node opens when the application passes none.
- A *claim* is a worker's request for one job, and its *ticket* is its unique name.
- During a *space alarm*, a member's disk is nearly full, and the service refuses updates that add data.
- A *filter* is a function with which an application accepts or rejects requests or replies.

What an update does never depends on a clock, or on who is alive. If each member deleted a key when its own timer ran
out, a compare-and-set could arrive just before that at A and just after it at B, and the replicas would differ from
then on. So the oldest member sends the expiry as an update, which is ordered like any other. It names the key's
revision, so that it does not delete a value that was put meanwhile. What a session held is also released by an update.

A plain read is not linearizable. Suppose that member A applies x=1 and shows it to a reader. The reader then asks B,
where the update has yet to arrive, and sees x=0. So a linearizable read, after it has read, waits until all members
have what it saw. With a log, a plain read waits for that too, since the failure of all members could otherwise undo
what it has shown.
"""
