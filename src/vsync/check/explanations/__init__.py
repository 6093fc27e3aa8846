"""Turns a violation into a few events and an argument that a person can follow, for `vsync explain`.

The checker names the event at which a guarantee became false, but its causes may lie thousands of lines earlier. Begin
with `explain`, which first finds a small set of events that violate the guarantee by themselves, and then puts them
into words.

- `minimise` shrinks a violating trace by delta debugging, and writes the result as a trace (`--minimise`). It only
  leaves out recorded events, and runs nothing but the checker.
- `order_constraints` handles violations of the form "no order exists", where z3's unsat core names the conflicting
  events. It also finds the shortest causal chain between two messages.
- `reasoning` has the argument for each guarantee: what must follow from the events, and what happened instead.

It is not enough that the smaller trace still fails. Suppose that p delivers a and b, q delivers only a, and both
install the next view: Virtual Synchrony is violated because q lacks b. A careless search could drop b altogether, and
q's delivery of a as well. The rest still violates the guarantee, but now blames q for lacking a message that it did
deliver. So a candidate must be *faithful*: among other conditions, it must still fail when all events about its
processes and messages are put back.

The sentences for single events are in `vsync.check.wording`. Shrinking a failing *test*, by running it again with fewer
faults, happens in `vsync.testing.failures` for applications and in `vsync.conform.shrinking` for other programs.
"""
