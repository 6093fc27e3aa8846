"""The state machine of CbcastLists.

- `machine`: which runs are made. Their rules and faults are in `multicast.machine`.
- `step_rules`: what each action of the module may do, and when one is due.

The guarantees are those of all multicasts, in `multicast.guarantees`.
"""
