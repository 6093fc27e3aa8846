"""Planted bugs of the protocols. They show that the tests notice a broken protocol, and lessons show what they break.

A test that has never failed may be unable to fail. So each *mutant* breaks one rule of the real state machines, and
some test must then fail. A mutant is not a copy of a protocol: it is a function that replaces one method or decision,
and the replacement lasts only for a `with mutant.applied():` block. Begin with `planting`, which has that mechanism and
the catalogue `MUTANTS`.

There is one module for each protocol, and importing it adds its mutants to the catalogue:

- `cbcast_lists`: causal multicast to lists of destinations.
- `abcast`: totally ordered multicast, plain and uniform.
- `gbcast`: the multicast that is ordered with respect to all others.
- `flush`: view changes.
- `site_views`: the agreement on which sites are members.
- `groups`: process groups, with their joins, leaves and ranks.
- `state_transfer`: giving a group's state to a joiner.

`examples` provides the ten violating traces that `vsync explain` uses as examples; it makes the long ones by running
mutants in the simulator.

Planted bugs of nodes and tools are in `vsync.testing.campaign.mutants`, and the beginners' mistakes of the lessons in
`vsync.learn.mistakes`. The mutants of the remaining protocols are in `tests/support/mutants`, and the tests that
have to catch each mutant in `tests/cases/dev/test_mutants.py`.
"""
