"""Distributed locks: semaphores with fencing tokens, and nested transactions with two-phase locking.

There is no lock server. Each request for a lock, and each release, is multicast to the members of a service in total
order. Each member feeds it to the same state machine, so all compute the same grants and the same deadlocks. A member
finds the outcome of its own request in its replica. A client first *attaches*, and then the members send it its
outcomes. The failure of a holder is one more input in that order. Semaphores and transactions have a machine each, and
neither sees the waits of the other. Begin with ``attachments``, then read ``semaphores`` and ``claims``.

The package uses these terms:

- A *permit* is the right to hold a semaphore. *P* is the request for one, and *V* its release.
- A *claim* is the members' record of such a request, while it waits or holds.
- A *kept* permit is not released when its holder fails (``free_on_failure=False``). It is then *abandoned*.
- An *attachment* is one process's connection to the locks of one service. It ends when they may be lost.
- An *actor* is the task or thread that holds a permit, or waits for one.
- An *heir* is the member that inherits the permits of the member that it replaces in a migration.
- After a restart, a service grants nothing during a *grace period*, so that sessions can reclaim their permits. A
  watermark stores the length of that period. In identifiers, ``mark`` is a value of this watermark.
- A *branch* is a transaction with its descendants, and a *family* is the branch of an outermost transaction.
- A *sibling* is another child of the same parent transaction. The *age* of a retried transaction is its priority.
- A *ticket* is the number of a request within its session. It stays the same when the request is repeated.
- A *detached* permit belongs to no task, so any task of its process may release it.
- A *filter* is an access check of a service, such as ``check_senders``. *Upkeep* is a request that bypasses the
  filters, such as the release of one's own lock.
- A *presence* is a session that lasts as long as its process. The members notice a client's failure by its end.
- A *generation* is the part of the watermark's value that grows when the service restarts or shortens its grace period.
- To *give back* a kept permit is to repeat its release until the release cannot be lost.
- A *journal* is the recorded inputs of an application, from which its run can be replayed.

Semaphores:

- ``semaphores``: ``Semaphores``, the handle that applications use.
- ``process_permits``, ``semaphore_entries``: a permit that ends with its process, at its holder and at the members.
- ``fencing``: keeps fencing tokens increasing across restarts.
- ``actors``: who holds a semaphore and waits for one: a task, or a thread of a blocking program.
- ``blocked_holders``: a holder that awaits another task also waits for that task's semaphore.
- ``claims``: their state machine: the queue of each semaphore, who is granted next and with which token, what becomes
  of a failed holder's permit, and the detection of deadlocks among *semaphores*.
- ``session_permits``, ``session_entries``: a permit that belongs to a ``Session``, at its holder and at the members.
- ``kept_locks``: a permit that stays taken when its holder fails is logged, and survives a restart.
- ``grace_period``: how long a service that has lost its locks waits for sessions to reclaim theirs.
- ``lowering``: shortens that wait again when sessions have released their locks.

Transactions:

- ``transactions``: ``Store`` and ``Transaction``, at the process that runs one: taking locks, buffering writes, commit
  and abort.
- ``stores``: the members' side: the entries that lock and read, and that apply a commit to all its stores at once.
- ``locks``: the state machine of their locks: it grants requests, and passes a child's locks to its parent.
- ``lock_table``: that machine's indexes, and which locks on keys and prefixes conflict.
- ``deadlocks``: the detection of deadlocks among *transactions*, and the choice of the victim.
- ``withdrawals``: a request whose wait is cancelled leaves its queue.
- ``interruptions``: in a session, a transaction that has lost its locks is known to be aborted.
- ``retries``: the next attempt of a victim keeps its age, so that it does not starve.

Both:

- ``attachments``: attaching a client, detaching it when its process has failed, and telling it that its locks are lost
  when all members that knew of them are gone.
- ``lock_listings``: what ``vsync inspect`` shows of them.
- ``refusals``: ``Deadlock`` and ``Abandoned``.
- ``wait_graph``: reachability in a graph of waits.

A lock alone cannot protect an outside resource. Suppose that the holder A pauses just before a write, and is excluded.
B gets the semaphore, and then A wakes up and writes. So each grant has a fencing token, and the resource rejects a
token that is smaller than one that it has seen.

A child transaction's locks go to its parent when it commits. If they were released, another transaction could read the
old value of a key that the child has written, and update it; the parent's commit would then overwrite that update.
"""
