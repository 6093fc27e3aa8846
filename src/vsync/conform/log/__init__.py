"""The level `log`: conformance of Raft, Paxos, Viewstamped Replication and other replicated logs.

The replicated state machine is a list, and a proposal appends its own name to it. So an *index* is a position in that
list, and the harness needs to know nothing of terms, ballots, no-op entries or the library's own indexes.
docs/reference/conform-log.md specifies the level.

Begin with `run`, which plays the clients and the operator. It records what they see as the `events` of a trace, and
`rules` checks those events. `connections` makes the network behave as TCP does. `episodes` is the adversary that
chooses the moves of a search, and `actions` has its building blocks. `timeline` describes a run to the user, and
`stalls` describes a lack of progress.

The *overtime* is an extra wait, nine times the timeout `patience_ms`, before a log fails for lack of progress.
`vsync.conform.strategies` defines the terms of the adversary, such as *turn* and *lost node*.
"""
