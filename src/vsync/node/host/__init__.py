"""What a node needs from its host: settings, logging, metrics, systemd, forks, and waiting in the event loop.

These modules know nothing of the protocols, and each can be read by itself.

- ``environment``: reads the settings from arguments, environment variables and a TOML file, in that precedence.
- ``log``: the structured log for operators, with its rate limit. It is not the log in which a service stores its
  updates (``vsync.tools.logs``), nor the trace (``vsync.node.site.recorder``).
- ``metrics``: the HTTP endpoints ``/metrics``, ``/ready`` and ``/live``, the names of the metrics, and the latency
  histograms. The other figures come from ``vsync.node.supervision.status``.
- ``systemd``: tells systemd that the node is ready, or what it waits for.
- ``forks``: keeps a forked child from holding on to the node's sockets, SQLite files and signal handlers.
- ``allocator``: has the C library keep the freed buffers of large messages for the next ones.
- ``tasks``: starts each task of the node and the tools, so that a task factory changes nothing for them.
- ``task_graph``: finds the tasks that await another one.
- ``waiters``: lets tasks wait for a condition, and wakes only those whose condition holds.

An application may fork at any time, for example for a process pool, and the child gets a copy of every descriptor.
Suppose that the node's process is then killed while an idle worker lives on. The other nodes would see its connections
stay open, and the node could not start again, because the worker would still hold its port. So a node registers its
sockets with ``forks.close_on_fork``, and a child drops them at once.
"""
