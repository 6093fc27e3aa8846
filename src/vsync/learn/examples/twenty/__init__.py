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

The members divide the work without talking to each other. Suppose that the oldest fails while a query is in flight. If
one member took the query before it learned of the failure and another afterwards, both could have rank 1: they would
answer for the same rows, and nobody for some others. Virtual synchrony rules that out, because all members deliver the
query in the same view. If an answer is missing, the front end simply asks again.
"""
