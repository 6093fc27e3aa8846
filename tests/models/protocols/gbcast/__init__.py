"""The state machine of Gbcast.

- `machine`: which runs are made. Their rules and faults are in `multicast.machine`.
- `step_rules`: what each action of the module may do, and when one is due.
- `one_member`: a second machine, which draws the inputs of a single member, and so reaches rare branches.

The guarantees are those of all multicasts, in `multicast.guarantees`.
"""
