"""The state machine of the lease (`vsync.protocols.lease`, `Lease.tla`).

- `machine` has the Hypothesis rules, and the environment: time, the network, and the agreement on views.
- `sites` has what the environment knows of one site.
- `guarantees` says what users rely on, such as that an excluded site holds no lease.
- `step_rules` says what a site may do with one input, and what it must do.
"""
