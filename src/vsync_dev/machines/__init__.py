"""Hypothesis state machines that search for a run in which the protocols break a rule.

These are not the protocols' own state machines (`vsync.protocols`), but their environment. A Hypothesis rule is a call
or a fault, such as a multicast or a crash, and is mostly followed by many steps of the system. Hypothesis chooses the
rules, and shrinks a failing run. At the end the faults stop and the system must settle, so a protocol that is safe only
because it is stuck fails too. The tests run these searches on the correct code, and `vsync dev mutants` on mutants.

Each protocol has a package with its machine, its guarantees and its step rules. Begin with `lease`.

- The multicasts: `flush`, `cbcast`, `cbcast_lists`, `abcast` and `gbcast`. `multicast` has what they share.
- Views and their state: `site_views`, `groups` and `state_transfer`.
- Between a site and its peers: `link`, `failure_detector`, `heartbeats`, `lease` and `watermarks`.

`vsync_dev.protocol_searches` lists their machines, which stand on these modules:

- `state_machine` has their base class, `Search`. `stepping` extends it for those that draw the order of their steps.
- `broken` has the check of a guarantee, and `step_rules` those of a step. `lockstep` compares a protocol with its
  indexed twin in `vsync.site`.
- `searching` runs a machine, and shrinks a failure. `reports` tells that, with the short phrases of `wording`.
- `numbered_runs` numbers the runs, so that another process can repeat one.
- `mutant_search` finds the run that kills a mutant, and `mutant_killers` names the machine for each kind of mutant.

Two packages search more than one protocol. `system` runs them all together, as whole sites in the simulator, and
`durability` searches whole nodes, with disks and an operator.
"""
