"""Carries out the lifecycle of a node: finds the cluster, starts a site in it, and replaces that site when it ends.

``SiteSupervisor`` owns all that survives a site: the connections, the persistent state, the roster and the watermarks.
Nodes coordinate mostly by describing themselves in a ``Hello``, and not by requests. Whenever a ``Hello`` arrives, a
view is installed, a site ends or a second passes, ``reconsider`` looks at the whole situation, takes the steps that
``vsync.node.lifecycle`` allows, stores the result, and announces it. So a lost announcement needs no retry: the next
connection begins with the current one.

- ``supervisor``: that loop. It also suspects a site whose port refuses connections, and stops the node if its storage
  fails. Begin with ``reconsider``.
- ``dispatch``: passes an incoming request, such as one for the status or an eviction, to the part that serves it.

Health:

- ``service_health``: whether a logged service waits for members, this node lacks one, and who is sick.
- ``node_sickness``: a node whose disk is too slow stays out of the view.

The list of nodes:

- ``enrolment``: how a new or moved node asks to be put on the list (the setting ``join``).
- ``node_changes``: serves a request to add, move or remove a node, refuses unsafe ones, and promotes a learner to a
  voter. The operator's end is ``vsync.node.operations.admin``.
- ``absences``: which non-voter makes room when the list is full.
- ``data_guard``: holds a removal or a promotion back while it would endanger the data of a service.

Reports:

- ``readiness``: why the node is not ready, and what the operator can do about it.
- ``running_groups``: the groups for which a node without the setting ``services`` waits before it is ready.
- ``disk_gauge``: the space at the data directory.
- ``status``: the fields of ``vsync status``, on which the gauges and counters of the metrics are based.

The *roster* is what a node knows of its cluster's list of nodes. A *contact* is an address from the settings at which a
node asks for that list. A *system* is one run of the cluster. A member is *sick* if its disk is slow or full, or it
hangs or keeps crashing. ``vsync.node.lifecycle`` and ``vsync.node.durability`` define the other terms.

A running node decides its own removal. Suppose that A and B both have the latest log of a service, and C checks this
and asks for a list without A. Before that list is agreed, the member at B fails, and the one at A acknowledges further
updates by itself. A is then removed with the only log that has them. So the request is passed on to A, which checks and
asks in one step, and from then on acknowledges nothing in a view that only it has logged.
"""
