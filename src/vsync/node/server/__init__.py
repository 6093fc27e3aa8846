"""The site's end of a process: it makes the process's calls, and turns the site's effects into notices.

The other end is ``vsync.node.client``, and ``vsync.node.values.calls`` defines what passes between them. Each process
has one ``ProcessProxy``, which it reaches in one of three ways::

    an application with an embedded node  -------------------------------------+
    an application with a daemon  -- Unix socket --+-- ClientConnection -------+-- ProcessProxy -- Driver
    an operator's command  -- tunnel, on TCP ------+

- ``process_proxy``: queues the calls of one process, makes them in order while the site has a lease, and passes
  deliveries on. It crashes the process, but not its site, when that has to be excluded. Begin here.
- ``memberships``: the groups of one process, from the call to join until it has left. It decides which member saves the
  state for a joiner, starts the stream, and tells a joiner to try again if its donor is gone.
- ``hand_over``: with the setting ``steps``, records digests of what the process is handed.
- ``client_connection``: one connection to a daemon. It stops reading from a process that sends faster than the site
  accepts, excludes one that hangs, and reports a closed connection as a crash. (A process that runs but reads too
  slowly asks for its own exclusion, in ``vsync.node.client.process``.)
- ``hangs``: excludes a process sooner if it holds up a logged service whose other members are well.
- ``timeouts``: keeps the timeout of a frozen process's session running through its exclusion.
- ``tunnel``: carries such a connection over the node's TCP port, so that a command such as ``vsync backup`` can run a
  process at a remote node.
- ``embedded``: opens and closes the whole node in this event loop: the supervisor, the listening ports, and the tick
  that drives its timeouts. A daemon contains one, too.

Terms:

- A *call* is a request from a process to its site. A *notice* is an answer or an event that the site sends back.
- In identifiers, the ``holders`` of a state are the members that have it. Those of a log are the nodes with a copy.
- A process is *frozen* while its daemon hears nothing from it.
- A *marker* is a group whose name shows that a frozen process's session has timed out.
- A *stand-in* and a *deputy* are processes that the daemon starts to act for a frozen process. A stand-in keeps a
  group in existence. A deputy asks the other members of a service to *vouch*: to confirm that they are healthy.
- A membership is *given up* once the process gets no more notices about it, although it may not have left yet.
- A *ticket* is a number that identifies a flush or a monitor at the site.

The failure detector watches sites, not processes. Suppose that a member attached to a daemon is stopped by a signal.
Its socket stays open and the daemon keeps sending heartbeats, so nobody is suspected. Its unread events pile up, and
backpressure would then stop all senders to its groups forever. So ``client_connection`` excludes a process that has
hung for ``unread_seconds_max``, unless a joiner waits for a state and this is the youngest member with it. So if all
those members hang, one stays. A membership with a shorter timeout of its own, which is a session, ends sooner.
"""
