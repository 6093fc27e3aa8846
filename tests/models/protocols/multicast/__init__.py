"""What the state machines of Flush, Cbcast, CbcastLists, Abcast and Gbcast share.

Each of these protocols builds on the one before, and all serve the same users. So they have one environment and one set
of guarantees, which are here. Each protocol's own package has its step rules, and a machine that chooses its runs.

- `machine`: the rules that Hypothesis chooses among: traffic, slow channels, crashes, joins and exclusions.
- `run`: the members of one run, their channels and their views.
- `member`: gives one member its inputs, under the step rules.
- `guarantees`: what users may see.
- `bad_input`: forged packets and stale ones.
- `wording`: short forms of packets and effects, for reports.
"""
