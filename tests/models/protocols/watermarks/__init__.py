"""The state machine of the watermarks (`vsync.protocols.watermarks`, `Watermarks.tla`).

`machine` has the Hypothesis rules, with a model of views, disks and announcements. `guarantees` says that nothing goes
back, and `step_rules` what a node must adopt and store, and when a raise is complete.
"""
