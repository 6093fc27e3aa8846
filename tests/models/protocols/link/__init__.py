"""The state machines of `vsync.protocols.link`: ``LinkSearch`` over datagrams, and ``StreamSearch`` over connections.

- ``machine``: what Hypothesis can do to three sites, and the two networks. Begin here.
- ``sites``: the sites in virtual time, and their steps in words.
- ``guarantees``: each message arrives once and in order, memory is bounded, and backpressure ends.
- ``step_rules``: what a site may send, deliver and forget at each input, and what it must send in time.

Spec: Link.
"""
