"""The state machine of `vsync.protocols.failure_detector`: one detector among peers that do whatever is drawn.

- ``machine``: what Hypothesis can do to the detector and its peers. Begin here.
- ``observer``: what has really happened: how long each peer has been silent, and what it has reported.
- ``guarantees``: crashed sites are suspected, slow ones only until the timeout has adapted, and partitions end.
- ``step_rules``: whom the detector may suspect, trust, blame and report at each input.

Spec: FailureDetector.
"""
