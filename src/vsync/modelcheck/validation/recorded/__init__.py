"""Translates recorded steps into TLA+, with one writer for each module `Trace*.tla` that replays them.

A writer selects the lines of a trace that its module checks, and writes each as a TLA+ record with the action, its
arguments and the recorded variables. `vsync.modelcheck.validation.protocol` chooses the writers for a trace, and runs
TLC on their output. Begin with `writing`, which defines `Writer` and the notation of values, and then read `cbcast`,
which is short. `numbering` has the numbers that stand for names. `packed` stores the lines of a long trace, and their
text, compressed.

- `cbcast`: the flush and CBCAST between the processes of one group.
- `gbcast`: the flush and all three multicasts between sites.
- `site_views`: agreement on site views.
- `system`: whole sites. It combines `site_views`, `gbcast` and `groups`, which writes the steps of process groups.
- `boundary`: the calls of processes and the events that they get, as a further layer of `system`.
- `contents`: what each process has received, and what was sent. `configurations` follows the settings of groups.
- `state_transfer`: the transfer of state to a joiner, for each group separately.
- `link`: reliable links, for each pair of sites separately.
- `failure_detector`: the failure detector, for each site separately.
- `lease`: leases, for each site separately.
- `watermarks`: the watermarks of all nodes, for each name separately.
- `lifecycle`: how nodes become sites, for each cluster separately.
- `announcements`: the packets of watermarks and lifecycles, for each run of a node separately.
- `durability`: the members of a logged service, for each service separately.
- `tools`: the tools, whose steps are already recorded in the shape of the specification.

A trace has only what the state machines did, but the specification also has steps of the environment. Writers such as
`link` and `failure_detector` add those: a datagram is lost, or time passes. Without them, TLC would reject a correct
suspicion, because no time would have passed since the last heartbeat.

The docstring of `vsync.modelcheck.validation` defines the terms that these modules use, such as *part* and *witness*.
"""
