"""Runs one ``Site`` on a real node, from its start until it ends.

``vsync.site`` is the state machine, which does no I/O. This package is its driver, and adds what needs a clock, a
connection or a disk. When the site ends, ``vsync.node.supervision`` builds a new driver for the next one; of the parts
below, only ``watermarks`` and ``witnesses`` last longer. Begin with ``driver``.

- ``driver``: gives the site its datagrams, timers and calls, and carries out its effects. It stores changed votes
  (``vsync.node.storage``) before it sends anything, and decides when to acknowledge deliveries.
- ``site_services``: creates the helpers below, such as leases and flow control, and passes each change to them. It
  also answers a process that has raised a watermark.
- ``notices``: the queue of notices for one process, which holds them back while the site has no lease.
- ``recorder``: the lines and files of a trace, for ``vsync check``.
- ``recording``: writes the trace, and the inputs as ``recording_format`` says. ``replay`` runs sites on them again,
  and ``old_recordings`` has what only the recordings of earlier releases need.

While the site runs:

- ``leases``: renews the site's lease on a timer, grants those of the others, and determines whom the site may vote out.
  The rules that it follows are in ``vsync.protocols.lease``.
- ``view_checks``: asks a majority whether the site's view is still the latest, for reads that rely on no clock.
- ``flow``: flow control. It announces which destinations have a slow reader here, and tells the local processes for
  which ones they must wait.
- ``watermarks``: counters that all nodes share and store, and that only grow. Fencing tokens and the recovery of logs
  build on them.

When a process joins a group with a state:

- ``transfers``: streams the state from the donor's node to the joiner's, on a connection of its own, with credit.
  The donor's process has cut it into pieces already, in ``vsync.node.client.state``.
- ``holders``: keeps a node from being excluded while it is silent because it saves or loads that state.

When sites end:

- ``quorum_recovery``: a site without a majority continues with the stored votes of ended sites, its *witnesses*, or on
  an operator's order to force quorum.
- ``witnesses``: the other end, at which a node replies for its ended sites.
- ``resignation``: at a clean stop, the node stays as a witness until the others have a view without it.

A *system* is one run of the cluster, and a ``Hello`` is what each node announces about itself to the others. A *notice*
is an event or a result that the site sends to one of its processes. A site is *active* while it holds a lease. A silent
site is *spared* if the others suspect it, but do not exclude it yet.

A site serves its processes only while it holds a lease. Suppose that A is partitioned, and B and C install a view
without it and complete an update. A's failure detector may not have noticed anything yet, so A would still answer reads
with the old value. But A's lease needs grants from a majority, and whoever grants one promises not to vote A out while
it lasts. So A's processes have stopped being served before B and C can install that view.

This assumes that the clocks of the hosts run at the same rate, within 5%. A lease also ends early when its site's
port refuses connections, if the setting ``trust_refusals`` takes that as proof of its death.
"""
