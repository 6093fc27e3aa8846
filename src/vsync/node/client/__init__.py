"""The application's end of a node: groups, streams of events, and the process behind them.

This code runs in the application's event loop. It reaches its site only through the calls and notices of
``vsync.node.values.calls``, so it is the same with an embedded node and with a daemon. The other end is
``vsync.node.server``. The ``Client`` that calls a service is one layer up, in ``vsync.tools.rpc``.

All groups of a ``Node`` share one ``Process``. It sends calls in order, and puts each event into the stream of its
group, where it waits until the application reads it. Begin with ``group``, and then read ``process``.

- ``group``: ``Group``, the application's handle on a membership.
- ``process``: sends calls, matches their answers, and routes notices. It reports a reader that is far behind, which
  causes backpressure, and asks for the process's exclusion if it blocks others for too long. (A daemon excludes one
  that hangs altogether, in ``vsync.node.server.client_connection``.)
- ``joining``: joins and leaves a group, and retries a join whose state transfer has failed, a limited number of times.
- ``exclusions``: makes a call of the node raise if the program has lost its groups, and has not heard of that.
- ``conduct``: notes what decides whether ``vsync.run`` may call ``main`` again after an exclusion.

Sending:

- ``outbox``: batches consecutive multicasts of one event-loop iteration that have the same kind and destinations.
- ``senders``: the tasks that wait under backpressure, and the order in which they are woken.

Receiving:

- ``stream``: a queue of events for ``async for``. It decodes messages, and counts the unread bytes.
- ``membership``: the stream of one group, with its current view. It decides when the state is saved for a joiner.
- ``state``: calls the application's ``save`` and ``load``, and splits a state into pieces and joins them again.
- ``plain_members``: what a member that is no service does with a request, so that no caller waits for it.
- ``merged``: all groups as one stream, for ``Node.events``.
- ``monitor``: the stream of joins, leaves and failures, for ``Node.monitor``.
- ``user_code``: calls the synchronous callbacks, and turns a stray ``CancelledError`` of any into an ordinary error.
  A stray ``CancelledError`` of a group's ``save`` is only logged, by ``membership``.

Reaching the site:

- ``attached``: connects and reconnects to a daemon. It also times the daemon's lease on its own clock, because a paused
  daemon cannot report that its lease has expired.

Recording a run, for ``vsync.testing.replay``:

- ``inputs``: what an application depends on besides notices: the order of its callbacks, timers, clocks and disks.
- ``journal``: writes these inputs, the notices and the calls to a file.
- ``journal_format``: the entries of that file, and how they are read.

Terms:

- A *call* is a request from a process to its site. A *notice* is an answer or an event that the site sends back.
- An *access* starts processes at a site, and a *line* is the channel between one process and its site.
- The *reader* of a stream is the task that iterates over it. The *position* of an event is its index in the order in
  which the process received the events of all its streams.
- A *route* is the destinations and the kind of a multicast.
- A state is saved as *chunks* of any size, and sent as *pieces* of a bounded size. A *donation* is an outgoing state
  transfer. The *lineage* identifies a group's state, and changes when that state is lost.
- A *plain* group or member is one that the application reads itself, rather than a service or another tool.
- A *journal* is a file with the recorded inputs of an application. A *step* is one callback of the application.

The application lags behind its site by the events that it has not read. Suppose that the oldest member has ten updates
unread when a view adds a joiner. If it saved its state as soon as the site asked, the state would lack these ten, and
the joiner would never get them, because they belong to the view before. So the request to save is an item in the
stream. It is carried out when the reader reaches it, and the reader gets no further event until then.
"""
