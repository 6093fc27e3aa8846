"""The files of the tutorial docs/start/test-against-tla.md: two-phase commit, which no node runs.

`TwoPhase.tla` is the specification, and `two_phase` the code. `test_two_phase` compares them with `vsync.tla`.
"""
