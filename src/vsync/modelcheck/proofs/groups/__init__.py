"""The proofs about process groups: one transition system, and a chain of proofs about it.

Begin with `state`, which has the relations. `next_directory` says how changes turn one directory into the next.
`site_actions` has the steps that keep the directory, and `process_actions` has the calls and the events of processes.
`system` puts these together with the axioms, and with what is assumed of the multicasts between sites.
`clauses` has the formulas of the guarantees.

The argument is about epochs. The sites that end an epoch have delivered the same in it, so they compute the same
directory for the next. A process gets its events in the order of their epochs, however long they are held for it.

1. `informed`: a joining site gets the directory before it needs it, from a site that has it if any does.
2. `directories`: the sites that know the directory of an epoch have the same.
3. `group_views`: each group has one sequence of views.
4. `group_synchrony`: members install those views without a gap, and deliver the same messages in each.
5. `welcomes`: a member continues into each view before a joiner installs it.
6. `failure_order`: all groups see a process fail at one point, after its last message.

Spec: `spec/groups/Groups.tla`, `spec/checks/proofs/PRGroups.tla`.
"""
