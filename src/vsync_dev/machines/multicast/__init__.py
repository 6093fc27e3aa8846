"""Runs of the multicast protocols in which each step of each member is checked at once.

A wrong step breaks a guarantee only in rare runs. A member that leaves a message out of its Flush does harm only if all
other holders crash, for example. But the step itself is wrong in every run. So a checker follows each member: it sees
the member's inputs, keeps what the member can know from them in plain sets, and requires that each effect is allowed
and that no step is left due. It reads the member's variables to compare them, and calls none of its methods.

- `run`: the members, their channels and the moves. `multicast_models` lets Hypothesis choose among these moves.
- `flush_rules`: the base class of the checkers. `cbcast_rules` extends it for one group. `list_rules`, `order_rules`
  and `epoch_rules` extend it, each on top of the one before, for CbcastLists, Abcast and Gbcast.
- `one_member`: a state machine that draws the inputs of a single member, and so reaches its rare branches.
- `any_order`: a trivial protocol over Flush, so that Flush can run alone.
- `forgeries`: forged packets and stale ones.
"""
