"""The operator's end of a running cluster: changing its nodes, evicting a process, and forcing quorum or recovery.

This code runs in the operator's program, on any host that has the cluster key, and is not a member of anything. It
sends single requests to the port of a node (``vsync.node.net.requests``), where ``vsync.node.supervision.dispatch``
receives them. The commands in ``vsync.cli.cluster`` add the arguments and the output.

- ``admin``: ``Admin``, which lists, adds, removes and replaces nodes (``vsync member``). The nodes decide, in
  ``vsync.node.supervision.node_changes``. Begin here.
- ``initialization``: creates a cluster of running nodes with empty or restored directories (``vsync member init``).
- ``force_quorum``: finds the survivors of a lost majority, and tells each to continue without the rest
  (``vsync force-quorum``). They do so in ``vsync.node.site.quorum_recovery``.
- ``operator_commands``: excludes a process (``vsync evict``), and lets the waiting members of a logged service restart
  it from a log that may be outdated (``vsync force-recovery``).
- ``kept_directories``: determines whether the data directories of removed nodes must be kept.

Backup and restore are in ``vsync.tools.durability``.

An order to force something names the situation that the operator has seen. Suppose that the operator is shown that A
has lost B and C, and confirms a minute later, when B is back. An order that only said "continue" would now drop a node
that is running. So the order lists the lost sites, and A refuses it if it has its majority again, or suspects other
sites than those. Likewise, a forced recovery is valid only for the processes that were waiting.
"""
