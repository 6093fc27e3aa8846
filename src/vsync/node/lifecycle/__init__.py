"""The rules by which a node becomes a site: bootstrapping a cluster, joining it, and restarting it. They do no I/O.

The protocols assume that the first sites start with a common view, and that no incarnation of a node occurs twice. This
package provides both. A *system* is one run of a cluster, from its first view on. A node that starts, or whose site has
ended, makes an *attempt* to become a site, and decides from the ``Hello`` that each other node announces:

- If a system is running, its oldest site grants the node a new incarnation, with which it joins.
- If all nodes that may vote are looking for a system, one proposes a new one, the others pledge themselves to it, and
  they start. If they are all empty, they need a permission for that.
- If only a majority is there, it may start a new system if its stored votes prove that the old one can never act again.

A majority without that proof is not enough, as views shrink. Suppose that A and then B stop cleanly, and C
continues in a view of its own. A and B start again while C is partitioned from them. They are two of three nodes, but
if they started a system, it would run beside that of C: split brain. B has stored its vote for the view of C alone, so
they know that C may have continued, and wait for it.

In a cluster with a logged service, sites are *bound*: C gets no lease without half of the listed voters. Once the nodes
have stored that, the cluster is *guarded*, and any majority may restart it.

The code uses these further terms:

- A node *seeks* while it looks for a system. It *pledges* itself by promising to start in one proposed system, and in
  no other. The *founders* are the nodes that start a system together.
- A node is *empty* if it has no stored state. The *first list* is the list of nodes with which a cluster was created.
- Each system has a *generation*, a number that grows with each restart of the cluster.
- A node's *record* summarizes its stored votes. The node announces the record while it is *willing* to take part in a
  restart by a majority. The node *counts* in such a restart only if it has lost no vote that matters.
- A *witness* answers for an ended site from its stored votes, so that the other sites can still decide the next view.
  The votes are then said to *testify*. A pledge *seals* the votes, which means that they no longer testify.
- A node is *strict* if it does not set ``prefer_availability``, and either has a data directory or does not vote.

The modules are:

- ``machine``: the state machine: its inputs and its actions. Begin here.
- ``state``: its variables, and the decisions that read them.
- ``interface``: its phases, what it observes, and its effects.
- ``stored``: what it stores on disk across restarts.
- ``discovery``: one attempt: proposing, pledging, and granting incarnations.
- ``creation``: when nodes with empty data directories may begin a cluster.
- ``giving_way``: which node leaves the view if a broken link keeps a healthy majority from serving.
- ``majority_restart``: the pure functions that decide whether the stored votes allow a restart, and which of two
  systems is the later.
- ``snapshots``: the state of a node as it appears in recorded steps.
- ``roster``: what a node knows of the list of nodes, its own number in it, and the identity of its cluster.

``vsync.node.supervision`` gives the machine its inputs, and carries out its effects. The restart of a
*service* from its logs is a separate matter, in ``vsync.node.durability``.

Spec: Discovery, Lifecycle, Creation, GivingWay.
"""
