"""Checks recorded traces against the specification, with TLC. This ties the Python code to the TLA+ text.

A trace has two kinds of events, and each kind has its own check. Both checks write the trace as a TLA+ module, which a
module in `spec/checks/traces/` reads.

*Service events* are what applications see: views, multicasts and deliveries. `service` has TLC evaluate the formulas of
the guarantees on them. That is slow for many messages, so `parts` selects excerpts of a long trace.

*Protocol events* are the steps of the state machines, with their variables. `protocol` has TLC replay those steps in
the specification, and finds the first step that is not allowed. It relies on these modules:

- `node_steps` merges the logs of real nodes into one run. `restarts` and `start_orders` order it across restarts.
- The subpackage `recorded` translates the steps of each protocol into TLA+.
- `pieces` gives TLC a few thousand steps at a time, in the modules that `piece_modules` writes. `scope` determines
  which sites, processes and groups each piece needs.
- `by_value` saves TLC from evaluating expensive arguments repeatedly, and `pruning` from parsing unused definitions.
- `omissions` lists what a verdict does not cover, and `replacements` lists the edits of the specification that TLC has
  not read. `remarks` collects TLC's warnings.

`rejection` writes the report of a step that is not allowed. `step_words` describes what the site did, `condition_words`
what the specification demands instead, and `mismatches` which message was skipped or changed. `step_values` and
`run_names` turn TLC's numbers back into readable names, and `methods` finds the Python methods that took the step.

Begin with `agreement.check_by_spec`, which runs both checks. TLC's verdict on the guarantees is then compared with that
of the Python checker in `vsync.check`. If they differ, one of the two has a bug.

The subpackage `own` is for a trace module that a user has written. It takes the steps one by one, without pieces.

`histories` does not check traces. It has TLC check the calls and replies of a logged service's clients against `Store`.

Checking only the guarantees would miss mistakes. Suppose that a process installs a view before the flush is complete.
If no message happens to be in flight, no guarantee is violated. But the step is still forbidden, so the replay reports
it.

Terms:

- A *trace module*, or *Trace module*, is a TLA+ module `TraceX.tla` that replays recorded steps on the specification X.
- A *line* is one JSON object of a trace. The header is line 1, so the line at index i after the header is line i + 2.
- A *writer* (`recorded.writing.Writer`) translates lines into TLA+ for one trace module.
- A *part* (`piece_modules.Recorded`) has the steps that one trace module checks together, such as those of one group.
  In the modules `parts` and `service`, a part is instead an excerpt of the service events.
- A *piece* (`piece_modules.Piece`) is the slice of a part that TLC replays in one run.
- The *scope* of a piece is the set of the sites, processes and groups that TLC's constants have for that piece.
- An *obstacle* (`tlc.facts.Obstacle`) is the false condition that prevents the specification from taking a step.
- A *start* of a node is one run of that node, from its launch until it stops. Each start has its own log of steps.
- An *attempt* is one try of a node to become a site. A start may make several attempts.
- A *system* is one life of the cluster, from a bootstrap until the whole cluster restarts.
- A *witness* answers in the agreement on views on behalf of a node's earlier site, from that site's stored votes.
- A *gap* is a stretch of a log from which events are missing.
- A *conflict* is an apparent violation at the end of the logs, which incomplete logs could also explain.
"""
