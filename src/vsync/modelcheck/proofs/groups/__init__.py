"""The proofs about process groups: one transition system, and a chain of proofs about it.

Begin with `state`, which has the relations. `next_directory` says how changes turn one directory into the next.
`site_actions` has the steps that maintain the directory, and `process_actions` has the calls and the events of
processes. `system` puts these together with the axioms, and with the assumptions about the multicasts between sites.
`clauses` has the formulas of the guarantees.

The argument is about epochs. The sites that end an epoch have delivered the same packets in it, so they compute the
same directory for the next epoch. A process gets its events in the order of their epochs, however long its site delays
them.

1. `informed`: a joining site gets the directory before it needs it, from a site that has it if any does.
2. `directories`: the sites that know the directory of an epoch have the same one.
3. `group_views`: each group has one sequence of views.
4. `group_synchrony`: members install those views without a gap, and deliver the same messages in each.
5. `welcomes`: an existing member installs each view before a joiner does.
6. `failure_order`: all groups see a process fail at one point, after its last message.

The proofs use these terms, mostly as names of relations:

- The *directory* is a site's table of all groups and their current views.
- A *change* creates a group, adds or removes a member, or reports that a process has failed. Changes travel in GBCASTs,
  and take effect as the next epoch begins.
- A *packet* is a multicast between sites. A *message* is a packet that carries a multicast of a process.
- A site is *briefed* in an epoch in which it sends or receives the directory. The epoch has a *briefing* if all sites
  that end it are briefed.
- A site is *due* to know the directory once it has been in an epoch with a briefing, or in an epoch that it never ends.
- A *newcomer* is a member that has not been welcomed yet.
- The *log* of a process lists its multicasts and events. An event is an *install* of a view, a *leave* (the notice that
  the process is no longer a member), or a delivery.
- An event *comes* for a process when its site queues it, and is *held* until it enters the log. For an install or a
  leave, the relations `shown` and `told` record these two steps.
- A *spell* is the current, uninterrupted membership of a process in a group. A membership *lapses* if the process is
  removed before it was welcomed.
- A process *departs* with the first epoch that begins with its failure, or without its site.
- A crashed process is *excused* in a group that it was leaving. Its removal then does not count as a failure.

Spec: `spec/groups/Groups.tla`, `spec/checks/proofs/PRGroups.tla`.
"""
