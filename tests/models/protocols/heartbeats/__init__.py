"""The state machine of the heartbeats (`vsync.protocols.heartbeats`, `Heartbeats.tla`).

`machine` runs whole sites under faults, `guarantees` bounds the silences that their failure detectors measure, and
`step_rules` says which sign of life will do for a peer, and which vouches count.
"""
