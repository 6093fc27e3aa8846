"""A site: the protocols composed, with the indexes, batching, delivery queues and links that make them fast.

A *site* is one incarnation of a node in the protocols, and serves all processes of that node. ``Site`` is a state
machine like its parts: each input returns a list of effects, and it does no I/O and reads no clock. A *driver* gives it
its inputs and carries out the effects. The simulator is one driver. The one for real networks is in
``vsync.node.site``, along with leases, flow control and all else that needs a clock or a connection.

A request goes down on the left, and deliveries and views come up on the right::

    Site.multicast, join_group, ...          effects for processes
          |                                        ^
    BatchingQueue                            DeliveryQueue  <-->  state transfer
          v                                        |
          +------------ IndexedGroups -------------+
          +----------- IndexedMulticast -----------+  <--  site views  <--  failure detector
          v                                        |
          +-------------- LinkedSite --------------+       packets to and from datagrams

Begin with ``site``, and then read ``layers``.

- ``site``: the inputs of a ``Site``: the calls of processes, packets and timers, and the checks of each.
- ``queries``: what a driver may ask without changing anything, such as the view, or the votes that it must store.
- ``arrivals``: notes which packets a site receives, so that a replay can name them.
- ``layers``: owns the state machines, and passes the effects of each to the next.
- ``admission``: when a queued call may begin, and when the site lets a GBCAST of another site go ahead.
- ``membership``: connects the failure detector with the agreement on views.
- ``outputs``: the last stage, which tells the processes and the driver of deliveries, views and failures.
- ``batching``: holds multicasts back while a similar ABCAST is in flight, and then sends them as one.
- ``delivery_queue``: keeps all events of a process in order while it waits for a state or a welcome.
- ``flush_calls``: completes a process's call of ``flush`` when its multicasts are delivered everywhere. The flush
  before a view change is another thing, and is in ``vsync.protocols.flush``.
- ``replies``: sends a reply over the link alone, and delivers it after the site view that it names.
- ``monitors``: turns view changes into notifications that a site or a process has joined, left or failed.
- ``indexed_multicast``, ``indexed_groups``: subclasses of the protocols that answer their scans from an index. They
  override no action, so the rules stay in ``vsync.protocols``. The first builds on ``message_index``, which keeps its
  index up to date, and on ``indexed_order``, which has the scans of ABCAST.
- ``linked_site``: wraps a ``Site`` with its links. It encodes packets, and queues them while a link is full.
- ``packet_sizes``: leaves out of a packet the contents that its receiver has had, and rejoins packets from their parts.
- ``link_heartbeats``: sends the heartbeats of a linked site.

A request is addressed only at the moment when the multicast protocols can begin it. Suppose that p multicasts to a
group while the sites are closing the epoch that adds q, at a site where the group had no member. If the site chose the
destinations at once, the message would be sent in the next epoch to the sites of the old members. Then q would miss a
message of a view that it is in. So requests wait in the site's queue, unaddressed, until ``admission`` lets them begin.

Spec: System.
"""

from vsync.site.site import Site

__all__ = ["Site"]
