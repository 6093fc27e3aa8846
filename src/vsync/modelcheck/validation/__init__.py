"""Has TLC check recorded traces against the specification. This ties the Python code to the TLA+ text.

A trace has two kinds of events, and each has its own check. Both write the trace as a TLA+ module, which a module in
`spec/checks/traces/` reads.

- *Service events* are what applications see: views, multicasts and deliveries. `service` has TLC evaluate the formulas
  of the guarantees on them. That is slow for many messages, so `parts` cuts a long trace into pieces.
- *Protocol events* are the steps of the state machines, with their variables. `protocol` has TLC take the same steps in
  the specification, and finds the first one that is not allowed. The subpackage `recorded` translates the steps of each
  protocol, and `node_steps` first merges the logs of real nodes into one run, with the help of `restarts` and
  `start_orders`. `pieces` gives TLC a few thousand steps at a time, in the modules that `piece_modules` writes, and
  `scope` says which names are alive in each.
  `by_value` spares TLC from evaluating expensive arguments again and again, and `pruning` from parsing what no step
  uses. `omissions` says what a verdict leaves out, and `replacements` which edits of the specification TLC has not
  read. `remarks` collects what TLC says beside a verdict.

`rejection` tells a step that is not allowed. `step_words` says what the site did, `condition_words` what the
specification has instead, and `mismatches` which message was skipped or changed. `step_values` and `run_names` turn
TLC's numbers back into the names of a replay, and `methods` finds the Python behind the step.

Begin with `agreement.check_by_spec`, which runs both checks, and compares TLC's verdict on the guarantees with that of
the Python checker in `vsync.check`. If they differ, one of the two has a bug.

The subpackage `own` is for a trace module that a user has written. It takes the steps one by one, without pieces.

`histories` is for what clients see of a logged service, and not for traces. It has TLC check that against `Store`.

The guarantees alone would miss mistakes. A process that installs a view before the flush is complete violates none of
them in a run where no message happens to be in flight. Its step is forbidden in that run too, so the replay reports it.
"""
