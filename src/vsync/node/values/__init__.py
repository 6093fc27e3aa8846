"""The values that pass between applications, sites and nodes, and the settings of a node.

A node has three boundaries, and one module says what crosses each::

    application  <--events--  process  --calls-->  site, at its node  <--frames-->  other nodes, operators
                                       <--notices--

- ``events``: what an application reads (``View``, ``Message`` and the like), the errors that it gets (``Refused``,
  ``Excluded``), and the ``State`` that it provides for joiners.
- ``calls``: the calls of a process and the notices of its site, and the interfaces through which they pass. This is
  also the protocol of the daemon's socket, and what a journal stores. Begin here.
- ``releases``: which releases work together.
- ``frames``: what goes over a connection to a node's port, its length prefix, and the wire versions. Besides datagrams
  there are leases, state streams and operators' requests. The most important frame is ``Hello``, in which a node
  describes itself to all others, again after every change.
- ``bodies``: the MessagePack encoding of an application's messages, and of batches of them.
- ``rpc``: the bodies of a request to a service, and of an answer to it.
- ``settings``: ``Settings``, and how they and addresses are validated. ``vsync.node.host.environment`` reads them.
- ``watermark_names``: the watermarks that vsync itself uses.
- ``sick_members``: the groups whose names show which members of logged services are sick, and why; and
  the messages about a process that hangs.
- ``eras``: the numbers from which a history continues after a forced quorum, a forced recovery or a restore.

Terms:

- A *system* is one run of the cluster, from a bootstrap or a restart of all nodes until the next. Addresses of sites
  and processes are unique within a system. The *generation* counts these runs.
- An *attempt* is a node's try at becoming a site. A node that has no system *seeks* one.
- A field ``holders`` lists the nodes that have a copy of a service's log. A *start* of the service is one run of it.
- A member is *sick* if its disk or its process holds up the other members. A healthy member *vouches* when it confirms
  that it is far ahead of the sick one.
- A state is saved as *chunks* of any size, and sent as *pieces* of a bounded size.

Nodes are upgraded one at a time, and a daemon apart from its applications, so both sides of a boundary may run
different releases. Unknown keys of a frame are therefore skipped. Those of a call are rejected, but a call omits the
fields that have their default, so an older daemon understands it as long as it uses nothing new.

Several names occur more than once. ``calls.View`` is the notice from which the client makes an ``events.View``, and the
protocols use ``vsync.types.View``. The packets inside a datagram are in ``vsync.messages``.
"""
