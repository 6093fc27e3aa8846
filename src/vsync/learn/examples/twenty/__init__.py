"""Twenty questions, in the seven steps of Birman and Joseph 1987, section 5. Each step builds on the one before.

A service answers questions about a table; `vsync demo twenty` plays the game against it. `relation` has the table and
its queries, and knows nothing of other processes. `front_end` is the client, and is the same for all steps. Read the
steps in order: each `Server` is a subclass of the previous one, so a file shows just what its step adds.

- `step1`: one server, called by RPC.
- `step2`: five members share the work by rank, and joiners get the table by state transfer.
- `step3`: the oldest member starts new members until there are enough.
- `step4`: a hot standby takes over when a member fails.
- `step5`: the table can be updated, by GBCAST.
- `step6`: logs let the service restart after all members have failed.
- `step7`: an overloaded member hands its share to the standby.

`problems` has the problem that each step solves, as a run that can be played against any step. `races` has two runs
that would go wrong without virtual synchrony, and `play` prints either kind.
The tutorial is docs/start/twenty-questions.md.
"""
