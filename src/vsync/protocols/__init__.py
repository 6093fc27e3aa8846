"""The reference implementation: for each TLA+ module of a protocol, a state machine that does no I/O.

A state machine is the state of one participant. Each input (a call, a packet, a timer) is a method that changes this
state and returns a list of effects (``vsync.effects``) for the caller to carry out. A method marked ``@action`` is the
TLA+ action of that name, and its steps are validated against the specification. ``heartbeats`` has no such marks: it
cites the formulas that it follows, and records no steps.

The participants are *sites*. A site is one incarnation of a node, and serves that node's processes. From the bottom:

- ``link``: reliable FIFO channels over datagrams, with acknowledgements and retransmission.
- ``failure_detector``: suspects a site that is silent for longer than an adaptive timeout.
- ``heartbeats``: decides which heartbeats are really sent, and relays them in large views.
- ``site_views``: turns suspicions and joins into one agreed sequence of views, by Paxos.
- ``lease``: when a lease may be granted, when it expires, and how long it delays its holder's exclusion.
- ``watermarks``: counters that all nodes share, and that only grow. ``vsync.node.site`` drives this and ``lease``.
- ``flush``: brings the survivors to the same set of messages before they install an agreed view. An application's call
  of ``flush`` is something else, and is in ``vsync.site.flush_calls``.
- ``cbcast``: causal order in a single group, with vector clocks. Sites do not run it; it is the simple case.
- ``cbcast_lists``: causal order across overlapping destinations, and the acknowledgements by which a message becomes
  stable and is forgotten.
- ``abcast``: total order. The destinations propose numbers, and the sender takes the greatest.
- ``gbcast``: multicasts that are ordered relative to all others. Each ends an *epoch* of the view.
- ``groups``: process groups, as a directory that all sites change by GBCAST.
- ``state_transfer``: gives a process that joins a group the state that a member had at the join.

``flush``, ``cbcast_lists``, ``abcast`` and ``gbcast`` are a chain of subclasses, so a site has one object for the four.
``vsync.site`` connects the state machines, and adds the indexes and batching that make them fast. Begin with ``flush``
and ``cbcast``, each beside its TLA+ module.

The central promise is virtual synchrony: members that go from one view to the next together have delivered the same
messages in between. Suppose that D multicasts m and crashes, and m reaches only A. If A, B and C simply installed the
view without D, only A would have delivered m. So each first sends the others all that it holds.

One such round is not enough. A hears from B and C, delivers m and installs the view, but its own packets are delayed,
and it is excluded by mistake. B and C now ignore it, and pass through the same view without m. So there is a second
round, in which each says that it has everything, and nobody installs the view before that.

This package is internal.
"""
